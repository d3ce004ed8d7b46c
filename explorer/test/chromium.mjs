import { execFileSync } from "node:child_process";

import { chromium } from "playwright-core";

export const executablePath = execFileSync("sh", ["-c", 'command -v "${CHROMIUM:-chromium}"'], { encoding: "utf8" }).trim();
export const launch = () => chromium.launch({ executablePath, args: ["--disable-gpu"] });

/** Opens a deep link, and waits until every part of its page has an answer. */
export async function go(page, url) {
  const target = new URL(url, page.url().startsWith("http") ? page.url() : undefined).href;
  if (target !== page.url()) {
    await page.evaluate(() => document.querySelector("h1")?.remove());
    await page.goto(target);
  }
  await page.locator('main:has(h1):not(:has([aria-busy="true"]))').waitFor();
}
