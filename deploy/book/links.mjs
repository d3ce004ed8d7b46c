// `links.mjs SITE` prints each link to a missing file or anchor, and whatever a page would load from another host.
import { readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";

/** @param {string} site */
export function brokenLinks(site) {
  const files = new Set(readdirSync(site, { recursive: true, encoding: "utf8" }).filter((path) => /\.\w+$/.test(path)));
  const pages = new Map([...files].filter((path) => path.endsWith(".html")).map((path) => [path, readFileSync(join(site, path), "utf8")]));
  return [...pages].flatMap(([path, html]) =>
    [...html.matchAll(/<(\w+)\s(?:[^<>]*\s)?(?:href|src)="([^"]*)"/g)].flatMap(([, tag, url]) => {
      if (/^(\w+:|\/\/)/.test(url)) return tag === "a" ? [] : [`${path}: loads from another host: ${url}`];
      const [file, anchor] = url.split("#").map(decodeURIComponent);
      const target = file ? join(dirname(path), file) : path;
      const exists = !file.startsWith("/") && files.has(target) && (!anchor || pages.get(target)?.includes(` id="${anchor}"`));
      return exists ? [] : [`${path}: not found: ${url}`];
    }),
  );
}

if (process.argv[1] === import.meta.filename) {
  for (const problem of new Set(brokenLinks(process.argv[2]))) {
    console.error(problem);
    process.exitCode = 1;
  }
}
