import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";

import { CosmWasmClient } from "@cosmjs/cosmwasm";

import { WORDS, folder, here, nyxlet, run } from "./chain.mjs";
import { signEverything } from "./signing.mjs";

async function nyxd(t) {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address();
  await once(probe.close(), "close");
  const script = (...words) => run(here("../../../scripts/nyxd"), [...words, "--home", folder], { NYXD_MNEMONIC: WORDS });
  t.after(() => script("stop"));
  // Heights cost gas by their length, which from here on stays the same on both chains.
  return (await script("start", "--initial-height", "100000", "--accounts", "1", "--rpc-port", `${port}`)).trim();
}

test("a node of the production chain", async (t) => {
  const node = await nyxd(t);
  const { steps, contract } = await signEverything(node);

  await t.test("gives the same codes, errors, gas and events for all that CosmJS signs", async (t) => {
    const { rpc } = await nyxlet(t, "--block-time", "0.05", "--load-state", `${folder}/validator-0/config/genesis.json`);
    const ours = (await signEverything(rpc)).steps;
    for (const name in steps) await t.test(name, () => assert.deepEqual(ours[name], steps[name]));
  });

  await t.test("hands a contract over to a fork", async (t) => {
    const { rpc } = await nyxlet(t, "--fork-url", node, "--fork-contract", contract);
    async function facts(url) {
      const client = await CosmWasmClient.connect(url);
      const members = client.queryContractSmart(contract, { list_members: {} });
      return Promise.all([members, client.getContract(contract), client.getContractCodeHistory(contract), client.getBalance(contract, "unym")]);
    }
    assert.deepEqual(await facts(rpc), await facts(node));
  });
});
