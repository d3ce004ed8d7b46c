import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

import { executablePath } from "../chromium.mjs";
import { chainId, endpoints, go, part, press, shows, visit } from "./world.mjs";

test("the files as they are ask for a node; a nym-api alone is enough, too", async (t) => {
  const page = await visit(t, "#/nodes", { settings: null });
  await page.getByLabel("RPC endpoint").fill(endpoints.rpc);
  await press(page, "Save");
  await shows(part(page, "Bonded nodes"), "Node 7");
  await shows(part(await visit(t, "#/sources", { settings: { api: endpoints.nym_api } }), "In use"), chainId, "configured by", "mixnetvestingdkgecashgroupmultisignamesservicesmonitors");
});

test("a signer serves it, and /scores leads there", async (t) => {
  const page = await visit(t, "", { site: new URL("scores/2", endpoints.nym_api).href });
  await shows(page.locator("main"), "Node 2", "Saturation");
  await go(page, "../scores");
  await shows(part(page, "Bonded nodes"), "Node 7");
});

test("nyxlet serves it compressed, and once", async (t) => {
  const { headers } = await fetch(endpoints.explorer);
  assert.equal(headers.get("content-encoding"), "gzip");
  assert.equal((await fetch(endpoints.explorer, { headers: { "if-none-match": headers.get("etag") } })).status, 304);

  const before = (page) => page.addInitScript(() => {
    new MutationObserver(() => (window.firstFigure ??= document.querySelector("dd") && performance.now())).observe(document, { childList: true, subtree: true });
  });
  const page = await visit(t, "", { site: endpoints.explorer, before });
  await shows(part(page, "Chain"), chainId);
  const [paint, figure] = await page.evaluate(() => [performance.getEntriesByName("first-contentful-paint")[0]?.startTime, window.firstFigure].map(Math.round));
  t.diagnostic(`with an empty cache: first content after ${paint} ms, the chain's first figure after ${figure} ms`);
});

test("Lighthouse gives at least 95 for accessibility", async (t) => {
  const flags = `--headless --disable-gpu --disable-background-networking ${process.getuid?.() === 0 ? "--no-sandbox" : ""}`;
  const options = ["--only-categories=accessibility", "--output=json", "--quiet", "--no-enable-error-reporting", "--disable-full-page-screenshot", `--chrome-flags=${flags}`];
  for (const hash of ["#/", "#/node/3"]) {
    const { stdout } = await promisify(execFile)(join(import.meta.dirname, "../../node_modules/.bin/lighthouse"), [endpoints.explorer + hash, ...options],
      { env: { ...process.env, CHROME_PATH: executablePath }, timeout: 300_000, maxBuffer: 1 << 26 });
    const { categories: { accessibility: { score } }, audits } = JSON.parse(stdout);
    t.diagnostic(`${hash}: ${score * 100}`);
    assert.equal(audits["definition-list"].score, 1, "it has seen figures, not an empty frame");
    assert.ok(score >= 0.95, Object.keys(audits).filter((id) => audits[id].score === 0).join());
  }
});
