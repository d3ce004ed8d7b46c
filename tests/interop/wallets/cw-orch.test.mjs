import assert from "node:assert/strict";
import { test } from "node:test";

import { GROUP, WORDS, call, folder, nyxlet, run } from "./chain.mjs";

test("cw-orch uploads, instantiates, executes and asks", async (t) => {
  // It waits for a height above 1.
  const { rpc, chain_id } = await nyxlet(t);
  await call(rpc, "nyxlet_mine", [2]);
  const printed = await run("cw-orch-script", [], { GRPC: rpc, CHAIN_ID: chain_id, WORDS, GROUP, HOME: folder });
  assert.match(printed, /^{"weight":5}$/m);
});
