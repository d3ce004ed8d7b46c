import assert from "node:assert/strict";
import { test } from "node:test";

import { GROUP, STRANGER, WORDS, here, nyxlet, run } from "./chain.mjs";

for (const face of ["rest", "grpc"]) {
  test(`cosmpy sends, deploys, executes and asks over ${face}`, async (t) => {
    const { rpc, chain_id } = await nyxlet(t);
    const printed = await run("python3", [here("deploy.py"), `${face}+${rpc}`, chain_id, WORDS, GROUP, STRANGER]);
    assert.deepEqual(JSON.parse(printed), { balance: 7, group: { weight: 5 }, height: 5 });
  });
}
