// One localnet and one browser for all tests.
import { execSync } from "node:child_process";

import { chromium } from "playwright-core";

import { startLocalnet } from "../../../tests/interop/js/localnet.mjs";

const localnet = process.env.PLAYGROUND ? undefined : await startLocalnet(["--no-monitors", "--signer-port", "0"]);
export const site = process.env.PLAYGROUND ?? localnet.report.endpoints.playground;
export const { options: network } = await (await fetch(`${site}network.json`)).json();
export const envFile = localnet?.envFile;
export const browser = await launch();

export function launch(args) {
  const executablePath = process.env.CHROMIUM ?? String(execSync("command -v chromium")).trim();
  return chromium.launch({ executablePath, args });
}

export async function stop() {
  await browser.close();
  localnet?.stop();
}

/** A page with storage of its own, or with that of a context, in which the packages' exports are globals. */
export async function newPage(t, names, context = browser) {
  const page = await context.newPage();
  t.after(() => page.close());
  await page.goto(`${site}hello`);
  const imports = { "@nymproject/mix-tunnel": "/packages/mix-tunnel/index.js" };
  await page.addScriptTag({ type: "importmap", content: JSON.stringify({ imports }) });
  for (const name of names)
    await page.evaluate(async (name) => void Object.assign(window, await import(`/packages/${name}/index.js`)), name);
  await page.evaluate((network) => (window.nymNetwork = network), network);
  return page;
}

/** Gives a test its hands on the worker's websockets, as `sockets`. */
export function watchSockets(page) {
  return page.workers()[0].evaluate(() => {
    self.sockets = [];
    self.WebSocket = new Proxy(WebSocket, { construct: (Real, args) => sockets[sockets.push(new Real(...args)) - 1] });
  });
}
