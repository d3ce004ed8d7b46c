// A browser behind the SOCKS proxy, as in docs/clients.md.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";

import { envFile, launch, site } from "./support.mjs";

const program = join(import.meta.dirname, "../../../target/release/nym-client");

export function socks() {
  const skip = !envFile && "the env file of a localnet that runs already is not known";

  test("a page loads through nym-client, and not once that is stopped", { skip }, async (t) => {
    const proxy = spawn(program, ["-c", envFile, "socks5", "run", "--port", "0", "-o", "json"], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    t.after(() => proxy.kill());
    const ended = once(proxy, "exit");
    const address = await listening(proxy);
    const browser = await launch([`--proxy-server=socks5://${address}`, "--proxy-bypass-list=<-loopback>"]);
    t.after(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(90_000);
    await page.goto(`${site}hello`);
    assert.match(await page.innerText("body"), /Hello, whoever you are/);

    proxy.kill();
    await ended;
    await assert.rejects(page.reload(), /ERR_PROXY_CONNECTION_FAILED/);
  });
}

async function listening(proxy) {
  let said = "";
  for await (const part of proxy.stdout.iterator({ destroyOnReturn: false })) {
    said += part;
    if (said.endsWith("}\n")) return JSON.parse(said).listening;
  }
  assert.fail(`the proxy has ended before it listened: ${said}`);
}
