// What web applications need: POST on a connection that is there already, a bundler, and ethers.
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { build } from "vite";

import { startServers } from "./servers.mjs";
import { browser, network, newPage } from "./support.mjs";
import { packages, serve } from "./webpack.mjs";

const PAGE = `
import { setupMixTunnel } from "@nymproject/mix-fetch";
import { FetchRequest, JsonRpcProvider, toBeHex } from "ethers";
import { throughMixnet } from "./ethers-transport.js";

window.readBalances = async (options, url) => {
  await setupMixTunnel(options);
  FetchRequest.registerGetUrl(throughMixnet);
  const provider = new JsonRpcProvider(url, "mainnet", { staticNetwork: true });
  const calls = [];
  for (let account = 1; account <= 10; account++) {
    const started = performance.now();
    calls.push([Number(await provider.getBalance(toBeHex(account, 20))), Math.round(performance.now() - started)]);
  }
  return calls;
};`;

export function applications() {
  test("a page built with Vite makes ten JSON-RPC calls with ethers over one TLS connection", async (t) => {
    const { secure, seen, options } = await servers(t);
    const page = await pageFromVite(t);
    const calls = await page.evaluate((args) => window.readBalances(...args), [options, `${secure}/rpc`]);
    t.diagnostic(`the calls took ${calls.map(([, ms]) => ms).join(", ")} ms`);
    assert.deepEqual(
      calls.map(([balance]) => balance),
      Array.from({ length: 10 }, (_, index) => 1000 * (index + 1)),
    );
    assert.deepEqual(seen, { handshakes: 1, requests: Array(10).fill("POST /rpc") });
  });

  test("a POST is not repeated when its connection is lost, and a GET once", async (t) => {
    const { ask, seen } = await pageWithTunnel(t);
    await ask("POST", "/");
    await assert.rejects(ask("POST", "/drop"), /the POST may have arrived, so it is not sent again/);
    assert.deepEqual(seen, { handshakes: 1, requests: ["POST /", "POST /drop"] });
    await ask("POST", "/");
    await assert.rejects(ask("GET", "/drop"), /broke|closed/);
    assert.deepEqual([seen.handshakes, seen.requests.slice(2)], [3, ["POST /", "GET /drop", "GET /drop"]]);
  });

  test("a POST takes no connection that the server is about to close", async (t) => {
    const { ask } = await pageWithTunnel(t);
    // Each answer is the port that the request came from.
    const brief = await ask("POST", "/keep?keep-alive=timeout=2");
    assert.equal(await ask("GET", "/keep?keep-alive=timeout=2"), brief);
    const unannounced = await ask("POST", "/keep");
    assert.notEqual(unannounced, brief);
    assert.equal(await ask("POST", "/keep"), unannounced);
    await sleep(3100);
    const lasting = await ask("POST", "/keep?keep-alive=max=9,timeout=60");
    assert.ok(![brief, unannounced].includes(lasting));
    await sleep(3100);
    assert.equal(await ask("POST", "/keep"), lasting);
  });
}

async function servers(t) {
  const { root, dns, stop, ...rest } = await startServers();
  t.after(stop);
  return { ...rest, options: { ...network, primaryDns: dns, rootCertificates: [root] } };
}

async function pageWithTunnel(t) {
  const { secure, seen, options } = await servers(t);
  const page = await newPage(t, ["mix-fetch"]);
  await page.evaluate((options) => window.setupMixTunnel(options), options);
  const ask = (method, path) =>
    page.evaluate(async (args) => (await window.mixFetch(...args)).text(), [secure + path, { method }]);
  return { ask, seen };
}

/** A build for production. The assets lie beside the page, because `serve` knows no folders. */
async function pageFromVite(t) {
  const root = mkdtempSync(join(tmpdir(), "browser-"));
  t.after(() => rmSync(root, { recursive: true }));
  for (const name of ["mix-fetch", "mix-tunnel"])
    cpSync(join(packages, name), join(root, "node_modules/@nymproject", name), { recursive: true });
  symlinkSync(join(import.meta.dirname, "../node_modules/ethers"), join(root, "node_modules/ethers"));
  cpSync(join(import.meta.dirname, "../playground/ethers-transport.js"), join(root, "ethers-transport.js"));
  writeFileSync(join(root, "main.js"), PAGE);
  writeFileSync(join(root, "index.html"), '<!doctype html><script type="module" src="/main.js"></script>');
  await build({ root, logLevel: "error", build: { assetsDir: "" } });

  const page = await browser.newPage();
  t.after(() => page.close());
  await page.goto(`${await serve(t, join(root, "dist"))}index.html`);
  return page;
}
