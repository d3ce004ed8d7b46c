// The packages in Chromium, on a localnet. PLAYGROUND=URL takes one that runs already.
import { after, describe } from "node:test";

import { messages } from "./messages.mjs";
import { playground } from "./playground.mjs";
import { stop } from "./support.mjs";
import { tunnel } from "./tunnel.mjs";

describe("in a browser", () => {
  after(stop);
  for (const suite of [messages, tunnel, playground]) describe(suite.name, { timeout: 400_000 }, suite);
});
