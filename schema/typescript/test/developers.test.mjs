// What a web developer meets: the manual's programs with what npm installs today, and the example page in a browser.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { isDeepStrictEqual, promisify } from "node:util";

import { ContractEvents, HistoryClient, Mixnet, connect } from "nyx-contracts";
import { chromium } from "playwright-core";

import { startLocalnet } from "../../../tests/interop/js/localnet.mjs";
import { checkRoutes } from "./routes.mjs";
import { assertCompiles, collect, eventually, nextEpoch, root, run, signingOf, waitingDelegations } from "./support.mjs";

const repository = join(root, "../..");
const { report, envFile, stop } = await startLocalnet(["--demo", "--signers", "2", "--no-monitors", "--signer-port", "0"]);
after(stop);
const { addresses, contracts, endpoints, mnemonics } = report;
const chain = await connect(endpoints.rpc);
const mixnet = new Mixnet.QueryClient(chain, contracts.mixnet);
const history = new HistoryClient(endpoints.nym_api);
const nodeTypes = "declare const process: { env: Record<string, string | undefined> };\n";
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
  assertCompiles(nodeTypes + program);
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

test("the examples for explorers' authors run", async (t) => {
  const folder = besideRepository(t);
  const cwd = join(folder, "explorer");
  for (const name of ["explorer", "network"]) mkdirSync(join(folder, name));
  symlinkSync(envFile, join(folder, "network/localnet.env"));
  symlinkSync(report.signers[0].home, join(folder, "network/signer-1"));
  const commands = (heading) => block("docs/explorers.md", heading, "console").match(/(?<=^\$ ).*/gm).join("\n");
  /** Saves a section's program under the name that its command ends with, and returns that command. */
  const example = (heading, language = "ts") => {
    const program = block("docs/explorers.md", heading, language);
    if (language === "ts") assertCompiles(nodeTypes + program);
    writeFileSync(join(cwd, commands(heading).split(" ").at(-1)), program);
    return commands(heading);
  };
  const shell = async (command) => (await promisify(execFile)("bash", ["-ec", command], { cwd, timeout: 300_000 })).stdout;
  await shell(commands("Set up"));

  await t.test("search", async () => {
    const said = await shell(example("Search for events"));
    const [{ owner, amount }] = await collect(mixnet.list.getNodeDelegations({ node_id: 1 }));
    assert.ok(said.includes(` ${owner} ${amount.amount}\n`), said);
  });

  await t.test("subscription", async (t) => {
    const child = spawn("bash", ["-ec", example("Subscribe to events")], { cwd, detached: true, stdio: ["ignore", "pipe", "inherit"] });
    t.after(() => process.kill(-child.pid));
    let said = "";
    child.stdout.on("data", (text) => (said += text));
    // An epoch may end before the program has subscribed.
    await eventually("a reward to be printed", async () => {
      await nextEpoch(mixnet, endpoints.rpc);
      return /^epoch \d+, node \d: [\d.]+$/m.test(said);
    });
  });

  await historyCaughtUp();
  await t.test("history", async () => {
    const command = example("Read the history");
    // A payout for tickets may arrive in between.
    await eventually("the statement to end with the chain's balance", async () => {
      const said = await shell(command);
      assert.match(said, /^\d{4}-\d\d-\d\d \d+ \d+\n.*Z Bonded node 1 /s);
      return said.endsWith(`Balance: ${(await chain.getBalance(bonds[0].owner, "unym")).amount}\n`);
    });
  });

  await t.test("curl", async () => {
    writeFileSync(join(folder, "network/localnet.env.sh"), `export NYM_API=${endpoints.nym_api}\n`);
    const said = await shell(`set -o pipefail\n${commands("Which route gives what")}`);
    assert.match(said, /^\[1,.*^\[9,.*^Bonded node 1$.*^Date,Sent Amount,/ms);
  });

  await t.test("SQL", async () => {
    const rows = (await shell(example("Query with SQL", "sql"))).trim().split("\n").map((line) => line.split("|").map(Number));
    assert.ok(rows.length === 5 && rows[0][1] > 0, `${rows}`);
    for (const [node, earned] of rows) {
      assert.equal((await collect(history.nodeDays(node))).reduce((sum, day) => sum + Number(day.delegator_reward), 0), earned);
    }
  });
});

test("a nym-api's history has the client's types and errors", async () => {
  const { nodes: [node] } = await mixnet.query.getRoleAssignment({ role: "l1" });
  await nextEpoch(mixnet, endpoints.rpc);
  await historyCaughtUp();
  const answers = Object.entries({
    Coverage: [await history.status()],
    Statement: [await history.statement(bonds[0].owner)],
    NodeDay: await collect(history.nodeDays(node)),
    NodeEpoch: await collect(history.nodeEpochs(node)),
    NetworkDay: await collect(history.networkDays()),
    NetworkEpoch: await collect(history.networkEpochs()),
  });
  for (const [type, values] of answers) assert.ok(values.length, type);
  const checks = answers.map(([type, values]) => `${JSON.stringify(values, null, 1)} satisfies nyx.${type}[];`);
  assertCompiles(`import type * as nyx from "nyx-contracts";\n${checks.join("\n")}`);
  await assert.rejects(history.statement("nobody"), { kind: "bad_request" });
  await assert.rejects(collect(history.networkDays({ since: "yesterday" })), { kind: "bad_request" });
  await assert.rejects(history.statement(bonds[0].owner, { since: "2001-01-01", until: "2001-12-31" }), { kind: "not_found" });
});

test("every GET route of a nym-api answers as its OpenAPI document says", async () => {
  const [{ owner, node: { identity_key: identity } }] = bonds;
  const { epoch, time } = await served("nym-nodes/table");
  const date = new Date(time * 1000).toISOString().slice(0, 10);
  const { valid, refused, faults } = await checkRoutes(endpoints.nym_api, {
    node_id: 1, mix_id: 1, address: owner, identity, identity_key: identity, epoch: epoch - 1, country: "DE", position: "entry", id: "latest",
    date, expiration_date: date, issuance_date: date, spend_date: date, version: "latest", base: "0", hash: "0".repeat(64), nonce: 1,
  });
  assert.deepEqual(faults, []);
  assert.ok(valid.length > 100, `only ${valid.length} routes answered, and these refused: ${refused}`);
});

test("a nym-api serves what nym-cli prints", async () => {
  const printed = (/** @type {string} */ command) =>
    JSON.parse(run(join(repository, "target/release/nym-cli"), ["-c", envFile, "-o", "json", ...command.split(" ")], { env: { ...process.env, MNEMONIC: mnemonics["signer-1"] } }));
  const { proposal_id: proposed } = printed("quorum propose periods --voting-period 5days");
  await eventually("the proposal to be served", async () => (await served("governance/pending")).proposals.some(({ id }) => id === proposed));
  // That of an open proposal moves with the clock.
  const settled = (/** @type {{ proposals: object[] }} */ { proposals }) => proposals.map((proposal) => ({ ...proposal, earliest: null }));
  assert.deepEqual(settled(await served("governance/pending")), settled(printed("quorum proposals --pending")));
  assert.deepEqual((await served("governance/members")).keys, printed("status").member.keys);

  await eventually("the table to equal nym-cli's", async () => isDeepStrictEqual((await served("nym-nodes/table")).nodes, printed("mixnet query nodes")));
  const { nodes: [usual] } = await served("nym-nodes/table");
  const { nodes: large } = await served("nym-nodes/table?node_id=1&amount=1000000000000000");
  assert.deepEqual(large.map((node) => node.bond_information), [usual.bond_information]);
  assert.ok(Number(large[0].yield_if_active) < Number(usual.yield_if_active), "a large delegation dilutes its yield");
});

test("a node's tickets are those that the chain paid its owner", async () => {
  const events = new ContractEvents({ ecash: contracts.ecash });
  const filter = { type: "ticket_payout" };
  const payouts = (await chain.searchTx(events.query(filter))).flatMap((tx) => events.parse(tx.events, filter));
  const paid = bonds.map(({ node_id, owner }) => ({ node_id, own: payouts.filter(({ account }) => account === owner) })).filter(({ own }) => own.length);
  assert.ok(paid.length, "the localnet has paid no node's owner");
  await historyCaughtUp();
  const { nodes } = await history.ticketIncomes();
  const sums = (/** @type {any[]} */ rows) => ["tickets", "ticket_income"].map((key) => rows.reduce((sum, row) => sum + Number(row[key]), 0));
  for (const { node_id, own } of paid) {
    const expected = sums(own.map(({ tickets, amount }) => ({ tickets, ticket_income: amount.amount })));
    assert.deepEqual(sums(await collect(history.nodeDays(node_id))), expected);
    assert.deepEqual(sums(nodes.filter((node) => node.node_id === node_id)), expected);
  }
});

/** @param {string} route below `/v1` */
async function served(route) {
  const response = await fetch(new URL(`/v1/${route}`, endpoints.nym_api));
  assert.equal(response.status, 200, await response.clone().text());
  return response.json();
}

async function historyCaughtUp() {
  const height = await chain.getHeight();
  const backfilling = (error) => assert.equal(error.kind, "unavailable", error);
  await eventually("the history", () => history.status().then((status) => status.checked_height && status.height >= height, backfilling));
}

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
