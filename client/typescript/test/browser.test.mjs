// The packages in Chromium, on a localnet. PLAYGROUND=URL takes one that runs already.
import { after, describe } from "node:test";

import { applications } from "./applications.mjs";
import { entries } from "./entries.mjs";
import { messages } from "./messages.mjs";
import { playground } from "./playground.mjs";
import { published } from "./published.mjs";
import { socks } from "./socks.mjs";
import { stakes } from "./stakes.mjs";
import { stop } from "./support.mjs";
import { tunnel } from "./tunnel.mjs";

describe("in a browser", () => {
  after(stop);
  for (const suite of [messages, stakes, entries, tunnel, applications, playground, published, socks])
    describe(suite.name, { timeout: 400_000 }, suite);
});
