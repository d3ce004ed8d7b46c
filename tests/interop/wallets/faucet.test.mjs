import assert from "node:assert/strict";
import { test } from "node:test";

import { FaucetClient } from "@cosmjs/faucet-client";
import { StargateClient } from "@cosmjs/stargate";

import { STRANGER, WORDS, credit, here, nyxlet, serve } from "./chain.mjs";

const holdings = async (rpc) => (await StargateClient.connect(rpc)).getAllBalances(STRANGER);

test("CosmJS's faucet fills its distributor and pays on nyxlet", async (t) => {
  const { rpc } = await nyxlet(t, "--accounts", "1");
  const words = ["--import", here("loopback.mjs"), here("node_modules/@cosmjs/faucet/bin/cosmos-faucet"), "start", rpc];
  const { port } = await serve(t, process.execPath, words, {
    FAUCET_MNEMONIC: WORDS,
    FAUCET_ADDRESS_PREFIX: "n",
    FAUCET_TOKENS: "unym",
    FAUCET_GAS_PRICE: "0.025unym",
    FAUCET_GAS_LIMIT: "200000",
    FAUCET_CONCURRENCY: "1",
  });
  await credit(`http://127.0.0.1:${port}`, STRANGER);
  assert.deepEqual(await holdings(rpc), [{ amount: "10000000", denom: "unym" }]);
});

test("nyxlet's faucet pays CosmJS's client", async (t) => {
  const { rpc } = await nyxlet(t, "--faucet");
  await new FaucetClient(rpc).credit(STRANGER, "unyx");
  assert.deepEqual(await holdings(rpc), [{ amount: "1000000000", denom: "unyx" }]);
});
