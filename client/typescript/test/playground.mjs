import assert from "node:assert/strict";
import { get } from "node:http";
import { test } from "node:test";

import { browser, site } from "./support.mjs";

export function playground() {
  test("it shows a message and a fetched page, hop by hop", async (t) => {
    const page = await browser.newPage();
    t.after(() => page.close());
    page.setDefaultTimeout(90_000);
    const errors = [];
    page.on("pageerror", (error) => errors.push(error));
    await page.goto(site);
    for (const [form, hasText] of [
      ["message", "Arrived: “Hello, mixnet”"],
      ["fetch", "Hello, whoever you are"],
    ]) {
      await page.click(`#${form} button`);
      await page.locator(`#${form} output`, { hasText }).waitFor();
      const row = await page.locator(`tr.${form}`, { hasText: "after" }).last().innerText();
      assert.match(row, /^\w+\tnode \d+\t(node \d+, \d+ ms\t){3}node \d+\tafter \d+ ms$/);
    }
    assert.match(await page.innerText("#status"), /checked by one endpoint of the chain/);
    assert.deepEqual(errors, []);
    if (process.env.SCREENSHOT) await page.screenshot({ path: process.env.SCREENSHOT, fullPage: true });
  });

  test("its server gives no file from outside its folder", async () => {
    for (const path of ["/../site/page.js", `/${import.meta.dirname.replace(/test$/, "playground/page.js")}`]) {
      const response = await new Promise((resolve) => get(site, { path }, resolve));
      assert.equal(response.resume().statusCode, 404, path);
    }
  });
}
