// Compares the programs and schemas below the working directory with the releases (`check`), or records them (`record NAME`).
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { flagBreaks, flagFacts, help } from "./flags.mjs";
import { outputBreaks, outputFacts } from "./output.mjs";
import { record, recorded, releases, report } from "./releases.mjs";
import { contractFacts, routeFacts, schemaBreaks } from "./schemas.mjs";
import { versionBreaks, versionFacts } from "./versions.mjs";

const programs = resolve("target/release");
const openapi = (program) => JSON.parse(execFileSync(join(programs, program), ["openapi"], { maxBuffer: 1 << 26 }));
const contracts = readdirSync("schema").filter((name) => existsSync(`schema/${name}/api.json`));

const parts = {
  flags: [
    () => ["localnet", "nym-api", "nym-cli", "nym-client", "nym-node", "nym-vpnc", "nyxlet"].flatMap((name) => flagFacts(programs, name)),
    (released, current) => flagBreaks(released, current, (...words) => help(programs, ...words)),
  ],
  routes: [() => ["nym-api", "nym-node"].flatMap((name) => [...routeFacts(name, openapi(name))]), schemaBreaks],
  schemas: [() => contracts.flatMap((name) => [...contractFacts(name, JSON.parse(readFileSync(`schema/${name}/api.json`)))]), schemaBreaks],
  versions: [() => versionFacts("."), versionBreaks],
  output: [() => outputFacts(programs, resolve("target/contracts")), outputBreaks],
};

const [action, newRelease] = process.argv.slice(2);
for (const [name, [facts, breaks]] of Object.entries(parts)) {
  const current = await facts();
  if (action === "record") {
    record(newRelease, name, current);
    continue;
  }
  for (const release of releases) {
    const released = recorded(release, name);
    report(release, name, breaks(released, current), released.length);
  }
}
