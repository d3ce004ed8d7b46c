// The explorer in Chromium on nyxd, with 1,000 nodes, the validators' proposals, a jailed validator, and a node that prunes.
// The nodes are bonded on a localnet, whose contracts then go into nyxd's genesis. Its signers stay behind, and a new nym-api follows nyxd.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";

import { bondSilentNodes } from "./silent-nodes.mjs";

process.env.EXPLORER_LOCALNET = "--signers 3 --nodes 7 --signer-port 0 --params mainnet --no-monitors";
const {
  DirectSecp256k1HdWallet, Mixnet, Sender, contracts, endpoints, envFile, fitsWindow, go, isAccessible, mixnet, part, press, sender, shows, stop, unym, until, visit,
} = await import("./browser/world.mjs");

const NODES = 1000;
const NO_SIGNER = "No signer answers. Try again";
const WORDS = `${"abandon ".repeat(23)}art`;
const PORT = Number(process.env.NYXD_RPC_PORT ?? 27957);
const [archive, pruning, api] = [0, 10, 20].map((step) => `http://127.0.0.1:${PORT + step}`);
/** A node keeps blocks for as long as evidence of double signing counts. */
const GENESIS = `.consensus.params.evidence += {max_age_num_blocks: "10", max_age_duration: "1000000000"}
  | .app_state.gov.params.expedited_voting_period = "20s" | .app_state.slashing.params.signed_blocks_window = "20"`;

const repository = join(import.meta.dirname, "../..");
const folder = mkdtempSync(join(tmpdir(), "explorer-nyxd-"));
const home = (validator) => join(folder, `nyxd/validator-${validator}`);
const run = async (program, ...words) => (await promisify(execFile)(program, words, { env: { ...process.env, NYXD_MNEMONIC: WORDS } })).stdout.trim();
const network = (command, ...words) => run(join(repository, "scripts/nyxd"), command, "--home", join(folder, "nyxd"), ...words);
const rpc = async (url, method, params = {}) => (await (await fetch(url, { method: "POST", body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }) })).json()).result;
const binary = await network("build");
const query = async (...words) => JSON.parse(await run(binary, "query", ...words, "--home", home(0), "--node", archive, "--output", "json"));

async function send(...words) {
  const { code, raw_log, txhash } = JSON.parse(await run(binary, "tx", ...words, "--from", "account-0", "--home", home(0), "--keyring-backend", "test", "--node", archive,
    "--chain-id", "nyx-local-1", "--gas", "1000000", "--gas-prices", "0.025unym", "--yes", "--output", "json"));
  assert.equal(code, 0, raw_log);
  const { tx_result } = await until("a block", () => rpc(archive, "tx", { hash: Buffer.from(txhash, "hex").toString("base64") }));
  assert.equal(tx_result.code, 0, tx_result.log);
  return txhash;
}

async function propose(message, expedited) {
  const authority = (await query("auth", "module-account", "gov")).account.value.address;
  writeFileSync(join(folder, "proposal.json"), JSON.stringify({ title: "A title", summary: "A summary", deposit: "50000000unyx", expedited, messages: [message(authority)] }));
  await send("gov", "submit-proposal", join(folder, "proposal.json"));
  await send("gov", "vote", (await query("gov", "proposals")).proposals.at(-1).id, "yes");
}

async function halt(validator) {
  const pid = Number(readFileSync(join(home(validator), "pid"), "utf8"));
  process.kill(pid);
  await until("the node to end", () => run("sh", "-c", `kill -0 ${pid}`).then(() => false, () => true));
}

/** Starts the second validator's node again, with other settings. */
async function revive(...settings) {
  for (const setting of settings) await run(binary, "config", "set", ...setting.split(" "), "--skip-validate", "--home", home(1));
  await network("revive", "--validator", "1");
  const tip = Number((await rpc(archive, "status")).sync_info.latest_block_height);
  return until("the node to catch up", async () => {
    const status = (await rpc(pruning, "status").catch(() => undefined))?.sync_info;
    return status && !status.catching_up && Number(status.latest_block_height) > tip && status;
  });
}

// Nothing listens at port 1.
await bondSilentNodes(endpoints.rpc, contracts.mixnet, await sender("user-1"), NODES - (await mixnet.query.getTotals()).nodes, 1);
writeFileSync(join(folder, "state.json"), JSON.stringify(await rpc(endpoints.rpc, "nyxlet_dumpState")));
writeFileSync(join(folder, "network.env"), readFileSync(envFile, "utf8").replaceAll(new URL(endpoints.rpc).host, new URL(archive).host));
stop();
let server;
async function cleanUp() {
  server?.kill("SIGKILL");
  await network("stop");
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
}
after(cleanUp);
// `after` does not run if this file fails while it is loaded.
const { user, operator, early, delegation, failed } = await prepare().catch((error) => cleanUp().then(() => Promise.reject(error)));

async function prepare() {
  await network("start", "--validators", "2", "--accounts", "1", "--rpc-port", String(PORT), "--block-pause", "500", "--contracts-of", join(folder, "state.json"), "--genesis", GENESIS);
  const nymApi = [join(repository, "target/release/nym-api"), "-c", join(folder, "network.env")];
  await run(...nymApi, "init", "--folder", join(folder, "api"), "--enable-history", "--nyxd-validator", archive, "--bind-address", new URL(api).host, "--metrics-address", `127.0.0.1:${PORT + 21}`);
  // Or the history would wait some minutes for the blocks before the genesis.
  const options = join(folder, "api/data/options.toml");
  const first = (await rpc(archive, "status")).sync_info.earliest_block_height;
  writeFileSync(options, readFileSync(options, "utf8").replace(/^start_height = .*/m, `start_height = ${first}`));
  server = spawn(nymApi[0], [...nymApi.slice(1), "run", "--folder", join(folder, "api")], { stdio: "ignore" });

  // The first validator gets enough stake to go on alone.
  const operator = await run(binary, "keys", "show", "validator", "--bech", "val", "--address", "--keyring-backend", "test", "--home", home(0));
  const early = await send("staking", "delegate", operator, "9800000000000unyx");
  const user = await Sender.connect(archive, await DirectSecp256k1HdWallet.fromMnemonic(WORDS, { prefix: "n" }));
  await propose((authority) => ({ "@type": "/cosmos.upgrade.v1beta1.MsgSoftwareUpgrade", authority, plan: { name: "v9.0.0", height: "1000000" } }), true);
  await halt(1);
  await propose((sender) => ({ "@type": "/cosmwasm.wasm.v1.MsgUpdateAdmin", sender, new_admin: user.address, contract: contracts.mixnet }), false);
  const delegation = await new Mixnet.SigningClient(user, contracts.mixnet).execute.delegate({ node_id: 1000 }, { funds: unym(100e6) });
  const transfer = (amount) => ({ typeUrl: "/cosmos.bank.v1beta1.MsgSend", value: { fromAddress: user.address, toAddress: user.address, amount: unym(amount) } });
  const failed = await user.chain.signAndBroadcast(user.address, [transfer(1), transfer(10n ** 18n)], { amount: unym(10_000), gas: "400000" });
  await until("the upgrade to pass", async () => (await query("gov", "proposal", "1")).proposal.status === "PROPOSAL_STATUS_PASSED");
  await until("the jail", async () => (await query("staking", "validators")).validators.some(({ jailed }) => jailed));
  await until("the nym-api", async () => (await fetch(`${api}/v1/history/status`).then((answer) => answer.json()).catch(() => ({}))).checked_height);
  return { user, operator, early, delegation, failed };
}

/** Opens each page, which must fit a phone and show these facts. No part may fail, except for want of a signer. */
async function walk(t, settings, pages) {
  const page = await visit(t, "#/sources", { settings, viewport: { width: 360, height: 800 } });
  for (const [hash, facts] of Object.entries(pages)) {
    await t.test(`#/${hash}`, async () => {
      await go(page, `#/${hash}`);
      await shows(page.locator("main"), ...facts);
      assert.deepEqual(await page.locator(".problem:visible").allTextContents(), facts.filter((fact) => fact === NO_SIGNER));
      await fitsWindow(page);
    });
  }
  return page;
}

const ON_EVERY_NODE = {
  "": ["Bonded nodes1,000", "Ready to sign: 0 of 3"],
  nodes: ["1,000 of 1,000 nodes"],
  "node/1000": ["Waiting for the end of the epoch"],
  [`account/${user.address}`]: ["Queued stake100 NYM"],
  validators: [/validator-0Active100\s%(\d+) of \1none/, "validator-1Jailed"],
  governance: [/Chain proposal 2Open.*Votes so farYes: 9,800,000 NYX.*Votes from 33\.4\s% of the 9,900,000 NYX staked, Yes from over 50\s%/s, /Chain proposal 1Passed.*VotesYes: 9,800,000 NYX/s],
  "governance/2": [`mixnet: give ${user.address} the right to replace its code`],
  "governance/99": [/none with this number.*none with this number/s],
  contracts: ["mixnet “"],
  [`contract/${contracts.mixnet}`]: ["crate:nym-mixnet-contract"],
  quorum: ["Does not answer", "Signer 1: confirmed"],
  tickets: ["Deposited", NO_SIGNER],
};

test("on nyxd every page shows its facts, and the banner has the validators' vote and their upgrade", async (t) => {
  const page = await walk(t, { rpc: archive, api, contracts }, {
    ...ON_EVERY_NODE,
    blocks: ["Page 1"],
    [`block/${delegation.height}`]: ["Delegate 100 NYM to node 1000"],
    [`tx/${early}`]: ["9,800,000 NYX", operator, "Success"],
    [`tx/${failed.transactionHash}`]: ["Message 2 failed", /Message 1: .*Undone.*Message 2: .*Failed/s],
  });
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.reload();
  await shows(part(page, "Pending governance"), /Chain upgrade at block 1000000Passed.*Chain proposal 2Open/s, `mixnet: give ${user.address} the right`);
  assert.doesNotMatch(await part(page, "Pending governance").textContent(), /could not be read|A title/);
  for (const hash of ["validators", "governance"]) {
    await go(page, `#/${hash}`);
    await isAccessible(page);
  }
});

test("a node that prunes says which blocks it lacks, and shows all that is in the state", async (t) => {
  await revive("app pruning everything", "app min-retain-blocks 10");
  await until("the pruning", async () => Number((await rpc(pruning, "status")).sync_info.earliest_block_height) > failed.height);
  const page = await walk(t, { rpc: pruning, api, contracts }, {
    ...ON_EVERY_NODE,
    blocks: ["This node keeps blocks from"],
    [`block/${delegation.height}`]: ["This node keeps blocks from"],
    [`tx/${early}`]: ["The node did not return the block", "Success"],
  });
  await go(page, `#/account/${user.address}`);
  await press(page, "Sent");
  await shows(part(page, "Sent"), "time unknown");
});

test("a node without an index of transactions says so", async (t) => {
  await halt(1);
  await revive('config tx_index.indexer "null"');
  const lack = "This RPC node keeps no index of transactions";
  await walk(t, { rpc: pruning, api, contracts }, { [`tx/${early}`]: [lack], "node/1": [lack], tickets: [lack, NO_SIGNER], quorum: ["Signer 1: confirmed"], "": ["Bonded nodes1,000"] });
});
