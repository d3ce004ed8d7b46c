import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { get } from "node:http";
import { test } from "node:test";

import { NAMES } from "./ethereum.mjs";
import { startServers } from "./servers.mjs";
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
  });

  test("it resolves, echoes, downloads and looks an ENS name up, all through the tunnel", async (t) => {
    const { root, secure, plain, dns, stop } = await startServers();
    t.after(stop);
    const page = await browser.newPage();
    t.after(() => page.close());
    page.setDefaultTimeout(90_000);
    const [errors, direct] = [[], []];
    page.on("pageerror", (error) => errors.push(error));
    page.on("request", (request) => direct.push(request.url()));
    page.on("websocket", (socket) => direct.push(socket.url()));
    await page.goto(site);
    const submit = async (form, fields = {}) => {
      for (const [name, value] of Object.entries(fields)) await page.fill(`#${form} [name=${name}]`, value);
      await page.click(`#${form} button`);
      await page.locator(`#${form} button:enabled`).waitFor();
      return page.textContent(`#${form} output`);
    };

    await page.click("summary");
    await page.fill("#settings [name=root]", root);
    await page.fill("#settings [name=dns]", "127.0.0.1");
    assert.match(await submit("dns", { host: "site.test" }), /primaryDns/);
    await page.fill("#settings [name=dns]", dns);
    assert.match(await submit("dns"), /^site\.test is 127\.0\.0\.1 after \d+ ms/);
    assert.match(await submit("dns", { host: "nowhere.test" }), /has no address/);

    assert.match(await submit("websocket", { text: "<b>grüß</b>" }), /^A reply after \d+ ms\n<b>grüß<\/b>$/);
    assert.match(await submit("websocket", { url: plain.replace("http", "ws") }), /is not a websocket/);

    const file = Buffer.from(await (await fetch(await page.inputValue("#download [name=url]"))).arrayBuffer());
    const hash = createHash("sha256").update(file).digest("hex");
    assert.match(await submit("download"), new RegExp(`^131072 bytes after \\d+ ms\nSHA-256 ${hash}$`));
    const [saved] = await Promise.all([page.waitForEvent("download"), page.click("#download a")]);
    assert.deepEqual([saved.suggestedFilename(), readFileSync(await saved.path())], ["numbers.txt", file]);
    assert.match(await submit("download", { url: `${site}missing` }), /404/);
    assert.ok(await page.isHidden("#download a"));

    const found = await submit("ens", { ens: "alice.eth", url: `${secure}/rpc` });
    assert.match(found, new RegExp(`^alice\\.eth is ${NAMES["alice.eth"]} after`));
    assert.match(await submit("ens", { ens: "nobody.eth" }), /nobody\.eth has no address/);

    assert.deepEqual(errors, []);
    assert.deepEqual(
      direct.filter((url) => /site\.test|\/echo|numbers/.test(url)),
      [],
    );
    if (process.env.SCREENSHOT) await page.screenshot({ path: process.env.SCREENSHOT, fullPage: true });
  });

  test("its server gives no file from outside its folder", async () => {
    for (const path of ["/../site/page.js", `/${import.meta.dirname.replace(/test$/, "playground/page.js")}`]) {
      const response = await new Promise((resolve) => get(site, { path }, resolve));
      assert.equal(response.resume().statusCode, 404, path);
    }
  });
}
