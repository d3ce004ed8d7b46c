import { test } from "node:test";

import { nyxlet } from "./chain.mjs";
import { signEverything } from "./signing.mjs";

test("CosmJS signs every message directly and in amino JSON, and for a multisig account", async (t) => {
  await signEverything((await nyxlet(t, "--block-time", "0.05")).rpc);
});
