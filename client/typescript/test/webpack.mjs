import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFile, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { promisify } from "node:util";

import webpack from "webpack";

import { browser, network } from "./support.mjs";

export const packages = join(import.meta.dirname, "../../../target/browser/site/packages");

/** A page whose `createNymMixnetClient` comes from a build for production, with Webpack's defaults. */
export async function pageFromWebpack(t, name) {
  const context = mkdtempSync(join(tmpdir(), "browser-"));
  t.after(() => rmSync(context, { recursive: true }));
  cpSync(join(packages, name), join(context, "node_modules/@nymproject", name), { recursive: true });
  writeFileSync(
    join(context, "page.js"),
    `import { createNymMixnetClient } from "@nymproject/${name}"; Object.assign(window, { createNymMixnetClient });`,
  );
  const path = join(context, "dist");
  const built = await promisify(webpack)({ mode: "production", context, entry: "./page.js", output: { path } });
  assert.ok(!built.hasErrors(), built.toString());
  // As the README asks.
  if (name === "sdk-commonjs") cpSync(join(packages, name, "web-worker-0.js"), join(path, "web-worker-0.js"));

  writeFileSync(join(path, "index.html"), '<script src="main.js"></script>');
  const page = await browser.newPage();
  t.after(() => page.close());
  await page.goto(`${await serve(t, path)}index.html`);
  await page.evaluate((network) => (window.nymNetwork = network), network);
  return page;
}

/** A real server: a worker that comes from a route of Playwright does not reach the localnet. */
export async function serve(t, folder) {
  const server = createServer(({ url }, response) => {
    response.setHeader("content-type", url.endsWith(".js") ? "text/javascript" : "text/html");
    readFile(join(folder, basename(url)), (error, content) => response.writeHead(error ? 404 : 200).end(content));
  });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}/`;
}
