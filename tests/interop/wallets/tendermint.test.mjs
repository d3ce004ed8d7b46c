import assert from "node:assert/strict";
import { test } from "node:test";

import { STRANGER, call, credit, nyxlet, run } from "./chain.mjs";

test("tendermint-rpc reads blocks and transactions, and subscribes", async (t) => {
  const { rpc, websocket, chain_id } = await nyxlet(t, "--faucet");
  await credit(rpc, STRANGER);
  // It ends with 0 after an error, too, but prints no JSON then.
  const ask = async (...words) => JSON.parse(await run("tendermint-rpc", ["--url", rpc, ...words]));
  assert.equal((await ask("status")).node_info.network, chain_id);
  assert.equal((await ask("genesis")).chain_id, chain_id);
  assert.equal((await ask("abci-info")).last_block_height, "2");
  assert.deepEqual((await ask("commit", "2")).signed_header.commit.block_id, (await ask("latest-block")).block_id);
  assert.equal((await ask("blockchain", "1", "2")).block_metas.length, 2);
  assert.equal((await ask("block-results", "2")).txs_results.length, 1);
  assert.equal((await ask("validators", "2")).validators.length, 1);
  const { txs } = await ask("tx-search", `transfer.recipient='${STRANGER}'`);
  assert.equal((await ask("tx", txs[0].hash, "--prove")).proof.data, txs[0].tx);

  await call(rpc, "nyxlet_setInterval", [0.1]);
  assert.match(await run("tendermint-rpc", ["--url", websocket, "subscribe", "tm.event='NewBlock'", "--max-events", "1"]), new RegExp(chain_id));
});

test("the light client verifies from the first block to the last, and not from another's hash", async (t) => {
  const { rpc, chain_id } = await nyxlet(t, "--faucet");
  await credit(rpc, STRANGER);
  await call(rpc, "nyxlet_mine", [20]);
  async function verify(height) {
    const trust = ["--trusted-height", "1", "--trusted-hash", (await call(rpc, "block", { height })).block_id.hash];
    return run("tendermint-light-client-cli", ["--chain-id", chain_id, "--primary", rpc, "--witnesses", rpc, ...trust], { RUST_LOG: "info" });
  }
  assert.match(await verify("1"), /Verified to height 22 .*no divergence found/s);
  await assert.rejects(verify("2"), /hash mismatch/);
});
