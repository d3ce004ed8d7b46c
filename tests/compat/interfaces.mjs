// Compares the programs and schemas below the working directory with the last release (`check`), or records them (`record COMMIT`).
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { defaultFacts, flagBreaks, help, pageFacts, pages } from "./flags.mjs";
import { withLocalnet } from "./localnet.mjs";
import { outputBreaks, outputFacts } from "./output.mjs";
import { record, recorded, report } from "./recording.mjs";
import { changedFacts, resultFacts } from "./results.mjs";
import { contractFacts, routeFacts, schemaBreaks } from "./schemas.mjs";
import { versionBreaks, versionFacts } from "./versions.mjs";

const programs = resolve("target/release");
const openapi = (program) => JSON.parse(execFileSync(join(programs, program), ["openapi"], { maxBuffer: 1 << 26 }));
const contracts = readdirSync("schema").filter((name) => existsSync(`schema/${name}/api.json`));

const names = ["localnet", "nym-api", "nym-cli", "nym-client", "nym-credential-proxy", "nym-node", "nym-vpnc", "nym-vpnd", "nyxlet"];
const helpPages = names.flatMap((name) => pages(programs, name));
const [proxyApi, output, results] = await withLocalnet(programs, resolve("target/contracts"), async (network) => [
  await (await fetch(new URL("/api/v1/openapi.json", network.report.credential_proxy.url))).json(),
  outputFacts(network),
  resultFacts(network),
]);
const apis = { "nym-api": openapi("nym-api"), "nym-node": openapi("nym-node"), "nym-credential-proxy": proxyApi };

const parts = {
  flags: [
    () => helpPages.flatMap((page) => pageFacts(...page)),
    (released, current) => flagBreaks(released, current, (...words) => help(programs, ...words)),
  ],
  defaults: [() => helpPages.flatMap((page) => defaultFacts(...page)), changedFacts],
  routes: [() => Object.entries(apis).flatMap((api) => [...routeFacts(...api)]), schemaBreaks],
  schemas: [() => contracts.flatMap((name) => [...contractFacts(name, JSON.parse(readFileSync(`schema/${name}/api.json`)))]), schemaBreaks],
  versions: [() => versionFacts("."), versionBreaks],
  output: [() => output, outputBreaks],
  results: [() => results, changedFacts],
};

const [action, commit] = process.argv.slice(2);
if (action === "record") {
  record(commit, Object.entries(parts).map(([name, [facts]]) => [name, facts()]));
} else {
  for (const [name, [facts, breaks]] of Object.entries(parts)) {
    const released = recorded(name);
    report(name, breaks(released, facts()), released.length);
  }
}
