// A localnet whose epochs turn when a test says so, and a browser that may ask nobody else.
import assert from "node:assert/strict";
import { after } from "node:test";
import { setTimeout } from "node:timers/promises";

import axe from "axe-core";

import { DirectSecp256k1HdWallet, Mixnet, Multisig, Sender, connect } from "../../../schema/typescript/dist/index.js";
import { startLocalnet } from "../../../tests/interop/js/localnet.mjs";
import { serve } from "../../serve.mjs";
import { go, launch } from "../chromium.mjs";

export * from "../../../schema/typescript/dist/index.js";
export { go };

const TIMEOUT_MS = 120_000;
const options = process.env.EXPLORER_LOCALNET ?? "--demo --signers 3 --nodes 7 --signer-port 0 --lose 3=0.3";
const { report, envFile, stop } = await startLocalnet(options.split(" "));
// If a file fails while it is loaded, the test runner ends without the event `exit`.
process.once("uncaughtExceptionMonitor", stop);
export { envFile, stop };
export const { addresses, contracts, endpoints, mnemonics, chain_id: chainId } = report;
export const chain = await connect(endpoints.rpc);
export const mixnet = new Mixnet.QueryClient(chain, contracts.mixnet);
export const browser = await launch();
after(() => browser.close().finally(stop));

/** A page on a static server of its own, or at `site`. It must not throw, break its policy, or ask outside this machine. */
export async function visit(t, hash, { settings = { rpc: endpoints.rpc }, site, before, ...options } = {}) {
  const { url, server } = await serve(settings);
  const page = await browser.newPage(options);
  const faults = [];
  page.setDefaultTimeout(TIMEOUT_MS);
  page.on("pageerror", (error) => faults.push(error.stack));
  page.on("console", (message) => message.type() === "error" && !message.text().startsWith("Failed to load") && faults.push(message.text()));
  page.on("request", (request) => new URL(request.url()).hostname !== "127.0.0.1" && faults.push(request.url()));
  t.after(async () => {
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await page.close();
    server.close();
    assert.deepEqual(faults, []);
  });
  await before?.(page);
  await go(page, (site ?? url) + hash);
  return page;
}

export const part = (page, title) => page.locator(`section[aria-label="${title}"]`);
export const press = (within, name) => within.getByRole("button", { name, exact: true }).click();
export const sender = async (role) => Sender.connect(endpoints.rpc, await DirectSecp256k1HdWallet.fromMnemonic(mnemonics[role], { prefix: "n" }));
/** The multisig's messages from a signer's account. The signer sends from it too, so a message that loses that race is sent again. */
export async function member(number) {
  const { execute } = new Multisig.SigningClient(await sender(`signer-${number}`), contracts.multisig);
  const send = (name) => (fields) => until(name, () => execute[name](fields).catch((error) => (/account sequence mismatch/.test(error.message) ? undefined : Promise.reject(error))));
  return { proposeGovernance: send("proposeGovernance"), vote: send("vote") };
}
export const written = (units) => `${(Number(units) / 1e6).toLocaleString("en", { maximumFractionDigits: 6 })} NYM`;
export const fitsWindow = async (page) => assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${page.url()} is too wide`);

/** Waits until all of these stand in it. */
export async function shows(place, ...texts) {
  for (const hasText of texts) {
    await place.filter({ hasText }).waitFor().catch(async () => assert.fail(`no ${hasText} in: ${String(await place.allTextContents()).replace(/\s+/g, " ")}`));
  }
}

export async function isAccessible(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const violations = await page.evaluate(async () => (await axe.run({ resultTypes: ["violations"], preload: false })).violations);
  assert.deepEqual(violations.map(({ id, nodes }) => `${page.url()} ${id}: ${nodes[0].html}`), []);
}

export async function until(what, ask, pauseMs = 300) {
  for (const end = Date.now() + TIMEOUT_MS; Date.now() < end; await setTimeout(pauseMs)) {
    const answer = await ask();
    if (answer) return answer;
  }
  assert.fail(`waited in vain for ${what}`);
}

/** Moves the clock, and the signers do the rest. */
export async function nextEpoch(seconds = 3600) {
  const epoch = async () => (await mixnet.query.getCurrentIntervalDetails()).interval.total_elapsed_epochs;
  const before = await epoch();
  await fetch(endpoints.rpc, { method: "POST", body: JSON.stringify({ id: 1, method: "nyxlet_warp", params: [seconds] }) });
  await until("the next epoch", async () => (await epoch()) > before);
}

/** Stands between the page and the real node. `change(ask, params)` gives a result, or nothing to lose the answer. */
export async function tamper(page, method, change) {
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.route(`${endpoints.rpc}/`, async (route) => {
    const call = JSON.parse(route.request().postData());
    if (call.method !== method) return route.continue();
    const ask = async (params = call.params) => (await (await route.fetch({ postData: { ...call, params } })).json()).result;
    const result = await change(ask, call.params);
    return result ? route.fulfill({ json: { result } }) : route.abort();
  });
}
