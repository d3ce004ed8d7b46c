// Takes the pictures in `docs/explorer/` anew: `node test/screenshots.mjs URL`, of a localnet with `--lose 3=0.3`.
import { writeFileSync } from "node:fs";

import { go, launch } from "./chromium.mjs";

const browser = await launch();
for (const [name, hash, colorScheme, width, height] of [
  ["overview", "#/", "light", 1200, 900],
  ["node", "#/node/3", "dark", 1200, 1000],
  ["quorum", "#/quorum", "light", 1200, 1100],
  ["phone", "#/nodes", "dark", 360, 800],
]) {
  const page = await browser.newPage({ colorScheme, viewport: { width, height } });
  await go(page, process.argv[2] + hash);
  const { data } = await (await page.context().newCDPSession(page)).send("Page.captureScreenshot", { format: "webp", quality: 60 });
  writeFileSync(new URL(`../../docs/explorer/${name}.webp`, import.meta.url), data, "base64");
  await page.close();
}
await browser.close();
