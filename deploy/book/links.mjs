// `links.mjs SITE` prints each link to a missing file or anchor, and whatever a page would load from another host.
import { readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";

/**
 * Rustdoc writes ids percent-encoded, and those of source lines without quotes. Its script resolves a range of lines.
 * @param {string} html @param {string} anchor
 */
function hasAnchor(html, anchor) {
  if (/^\d+(-\d+)?$/.test(anchor) && anchor.split("-").every((line) => html.includes(` id=${line} `))) return true;
  return [anchor, decodeURIComponent(anchor)].some((id) => html.includes(` id="${id}"`));
}

/** @param {string} site */
export function brokenLinks(site) {
  const files = new Set(readdirSync(site, { recursive: true, encoding: "utf8" }).filter((path) => /\.\w+$/.test(path)));
  const pages = new Map([...files].filter((path) => path.endsWith(".html")).map((path) => [path, readFileSync(join(site, path), "utf8")]));
  return [...pages].flatMap(([path, html]) =>
    [...html.matchAll(/<(\w+)\s(?:[^<>]*\s)?(?:href|src)="([^"]*)"/g)].flatMap(([, tag, url]) => {
      if (/^(\w+:|\/\/)/.test(url)) return tag === "a" ? [] : [`${path}: loads from another host: ${url}`];
      // Rustdoc asks for a trait's implementations in other crates, and writes that file only if there are any.
      if (tag === "script" && url.includes("/trait.impl/")) return [];
      const [file, anchor] = url.split("#");
      const target = file ? join(dirname(path), decodeURIComponent(file)) : path;
      const exists = !file.startsWith("/") && files.has(target) && (!anchor || hasAnchor(pages.get(target) ?? "", anchor));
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
