// What a web developer meets: the manual's programs with what npm installs today, and the example page in a browser.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { Mixnet, connect } from "nyx-contracts";
import { chromium } from "playwright-core";

import { startLocalnet } from "../../../tests/interop/js/localnet.mjs";
import { assertCompiles, collect, root, run, signingOf, waitingDelegations } from "./support.mjs";

const repository = join(root, "../..");
const { report, envFile, stop } = await startLocalnet();
after(stop);
const { addresses, contracts, endpoints, mnemonics } = report;
const chain = await connect(endpoints.rpc);
const mixnet = new Mixnet.QueryClient(chain, contracts.mixnet);
const bonds = await collect(mixnet.list.getNymNodeBondsPaged());

test("a page lists the nodes and delegates with a key in memory", async (t) => {
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? run("sh", ["-c", "command -v chromium"]).trim() });
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  const errors = [];
  page.on("pageerror", (error) => errors.push(error));
  await page.goto(`${await serve(t)}/example/index.html`);
  assert.deepEqual(errors, []);
  const press = async (name) => {
    await page.getByRole("button", { name }).click();
    return page.getByRole("status").filter({ hasNotText: "Waiting" }).textContent();
  };

  await page.getByLabel("RPC").fill(endpoints.rpc);
  await page.getByLabel("Mixnet contract").fill(contracts.mixnet);
  assert.equal(await press("List nodes"), "9 nodes are bonded.");
  assert.deepEqual(await page.locator("td:nth-child(3)").allTextContents(), bonds.map((bond) => bond.node.identity_key));

  await page.getByLabel("Mnemonic").fill("no mnemonic");
  assert.match(await press("Delegate"), /^Failed: .*mnemonic/i);
  await page.getByLabel("Mnemonic").fill(mnemonics["user-2"]);
  for (const [signing, node] of [["direct", "3"], ["amino", "5"]]) {
    await page.getByLabel("Signing").selectOption(signing);
    await page.getByLabel("Node").selectOption(node);
    const said = await press("Delegate");
    assert.match(said, /^10 NYM are delegated/);
    assert.equal(await signingOf(chain, said.split(" ").at(-1)), signing);
  }
  assert.deepEqual(await waitingDelegations(mixnet, addresses["user-2"]), [[3, "10000000"], [5, "10000000"]]);
});

test("the manual's example lists the nodes", (t) => {
  const [program, walk] = ["ts", "console"].map((language) => block("docs/chain.md", "Query from TypeScript", language));
  assertCompiles(`declare const process: { env: Record<string, string | undefined> };\n${program}`);
  const cwd = join(besideRepository(t), "explorer");
  mkdirSync(cwd);
  writeFileSync(join(cwd, "nodes.mts"), program);
  const said = run("bash", ["-ec", walk.match(/(?<=^\$ ).*/gm).join("\n")], { cwd });
  assert.ok(said.endsWith(bonds.map(({ node_id, node }) => `${node_id} ${node.host} ${node.identity_key}\n`).join("")), said);
});

test("the manual's contract from CosmJS runs", (t) => {
  const program = block("docs/chain.md", "Deploy a contract with CosmJS", "js");
  const cwd = join(besideRepository(t), "nym");
  symlinkSync(join(repository, "target/contracts/cw4_group.wasm"), join(cwd, "cw4_group.wasm"));
  writeFileSync(join(cwd, "contract.mjs"), program.replace("http://127.0.0.1:26657", endpoints.rpc));
  run("bash", ["-ec", `npm init -y; ${program.match(/npm install .*/)}`], { cwd });
  assert.equal(run("node", ["contract.mjs"], { cwd, env: { ...process.env, MNEMONIC: mnemonics["user-1"] } }), "{ weight: 1 }\n");
});

test("the package's own README compiles", () => {
  assertCompiles(`declare const rpc: string, address: string, mnemonic: string;\n${block("schema/typescript/README.md", "Use", "ts")}`);
});

/** The first block of a language after a document's heading. */
function block(document, heading, language) {
  const [, section] = readFileSync(join(repository, document), "utf8").split(`\n## ${heading}\n`);
  return section.split(`\`\`\`${language}\n`)[1].split("```")[0];
}

/** A new folder in which `nym` has what the repository has built, and the localnet's env file. */
function besideRepository(t) {
  const folder = mkdtempSync(join(tmpdir(), "web-developer-"));
  t.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, "nym"));
  symlinkSync(join(repository, "target"), join(folder, "nym/target"));
  symlinkSync(envFile, join(folder, "nym/localnet.env"));
  return folder;
}

/** Serves the three files that the page consists of, as they are; gives the server's URL. */
async function serve(t) {
  const types = { "/example/index.html": "text/html", "/example/page.js": "text/javascript", "/dist/browser.js": "text/javascript" };
  const server = createServer(({ url }, answer) => {
    if (types[url]) answer.writeHead(200, { "content-type": types[url] }).end(readFileSync(join(root, url)));
    else answer.writeHead(404).end();
  });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}
