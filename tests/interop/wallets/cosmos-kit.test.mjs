import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";

import { build } from "esbuild";
import { chromium } from "playwright-core";

import { STRANGER, here, nyxlet } from "./chain.mjs";

test("Cosmos Kit, on a page of another origin, finds the endpoints, estimates, signs and sends", async (t) => {
  const banner = await nyxlet(t);
  const { outputFiles } = await build({ entryPoints: [here("page.mjs")], bundle: true, write: false, external: ["crypto"], define: { global: "globalThis" } });
  const site = createServer((_, answer) => answer.end("<!doctype html><title>Cosmos Kit</title>")).listen(0, "127.0.0.1");
  t.after(() => site.close());
  await once(site, "listening");
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
  t.after(() => browser.close());
  const page = await browser.newPage();
  const errors = [];
  page.on("pageerror", (error) => errors.push(error));
  await page.goto(`http://127.0.0.1:${site.address().port}`);
  await page.addScriptTag({ content: outputFiles[0].text });
  assert.deepEqual(errors, []);

  for (const [mode, name] of [["direct", "SIGN_MODE_DIRECT"], ["amino", "SIGN_MODE_LEGACY_AMINO_JSON"]]) {
    const { tx, tx_response } = await page.evaluate((order) => window.pay(order), { banner, mode, to: STRANGER });
    assert.equal(tx_response.code, 0, tx_response.raw_log);
    assert.equal(tx.auth_info.signer_infos[0].mode_info.single.mode, name);
  }
});
