// `@nymproject/mix-tunnel` from npm, byte for byte. It knows only the live nym-api, so the localnet's answers in that one's place.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { startServers } from "./servers.mjs";
import { network, newPage, site } from "./support.mjs";

const LIVE_NYM_API = "https://validator.nymtech.net/api/";

export function published() {
  test("mix-tunnel, unmodified, finds a router, resolves a name and fetches a page", async (t) => {
    const { plain, dns, stop } = await startServers();
    t.after(stop);
    const page = await newPage(t, []);
    const path = fileURLToPath(import.meta.resolve("published-mix-tunnel"));
    await page.route(`${site}published.js`, (route) => route.fulfill({ path }));
    await page.route(`${LIVE_NYM_API}**`, async (route) => {
      const url = route.request().url().replace(LIVE_NYM_API, new URL(network.nymApiUrl[0]).href);
      await route.fulfill({ response: await route.fetch({ url }) });
    });
    const got = await page.evaluate(
      async ([plain, dns]) => {
        const { getMixTunnel, getTunnelState, setupMixTunnel } = await import("/published.js");
        await setupMixTunnel({ forceTls: false, primaryDns: dns, fallbackDns: dns });
        const tunnel = await getMixTunnel();
        return [
          (await getTunnelState()).state,
          await tunnel.mixDNS("site.test"),
          new TextDecoder().decode((await tunnel.mixFetch(plain, {})).body),
        ];
      },
      [plain, dns],
    );
    assert.deepEqual(got, ["ready", "127.0.0.1", "<h1>A page</h1>"]);
  });
}
