import assert from "node:assert/strict";
import { test } from "node:test";

import { STRANGER, credit, nyxlet, run } from "./chain.mjs";

test("grpcurl learns everything by reflection", async (t) => {
  const { rpc, chain_id } = await nyxlet(t, "--faucet", "7");
  const { host } = new URL(rpc);
  const grpcurl = (...words) => run("grpcurl", ["-plaintext", ...words]);
  const ask = async (method, request = {}) => JSON.parse(await grpcurl("-d", JSON.stringify(request), host, method));
  assert.match(await grpcurl(host, "list"), /^cosmwasm\.wasm\.v1\.Query$/m);
  // Of all services, so that every file must resolve.
  assert.match(await grpcurl(host, "describe"), /rpc SmartContractState/);

  const account = () => ask("cosmos.auth.v1beta1.Query/Account", { address: STRANGER });
  await assert.rejects(account(), /Code: NotFound/);
  await credit(rpc, STRANGER);
  assert.equal((await account()).account.address, STRANGER);
  assert.equal((await ask("cosmos.bank.v1beta1.Query/Balance", { address: STRANGER, denom: "unym" })).balance.amount, "7");
  assert.equal((await ask("cosmos.base.tendermint.v1beta1.Service/GetNodeInfo")).defaultNodeInfo.network, chain_id);
  const { txs } = await ask("cosmos.tx.v1beta1.Service/GetTxsEvent", { query: `transfer.recipient='${STRANGER}'` });
  assert.equal(txs[0].body.messages[0].toAddress, STRANGER);
});
