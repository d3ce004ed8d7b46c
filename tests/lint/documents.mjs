// Run by scripts/documents: prints every reference to a file, heading or numbered section that does not exist,
// and checks the sizes of the manual and the protocol.
import { execFileSync } from "node:child_process";
import { readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

/** The most bytes of Markdown in docs/protocol, and in the rest of docs. */
const MAX_BYTES = { manual: 315_000, protocol: 700_000 };

const listing = execFileSync("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard"], { encoding: "utf8" });
const files = listing.split("\0").filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile());
const paths = new Set(["."]);
for (const file of files) for (let path = file; path !== "."; path = dirname(path)) paths.add(path);

/** Replaces text with spaces, keeping line numbers. @param {string} text */
const blank = (text) => text.replace(/[^\n]/g, " ");
/** @param {string} text */
const withoutCodeBlocks = (text) => text.replace(/^ *```[^]*?^ *```/gm, blank);
/** @param {string} path */
const exists = (path) => paths.has(path.replace(/\/$/, ""));

const headings = new Map(
  files.filter((file) => file.endsWith(".md")).map((page) => {
    const lines = withoutCodeBlocks(readFileSync(page, "utf8")).matchAll(/^#+ (.*)/gm);
    return [page, Array.from(lines, (line) => line[1])];
  }),
);

/** A page's anchors, as GitHub derives them. @param {string} page */
function anchors(page) {
  const names = (headings.get(page) ?? []).map((title) => title.toLowerCase().replace(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-"));
  return names.map((name, index) => {
    const repeats = names.slice(0, index).filter((earlier) => earlier === name).length;
    return repeats ? `${name}-${repeats}` : name;
  });
}

/** @param {string} path @param {string} [anchor] @param {string} [section] */
function resolves(path, anchor, section) {
  if (!headings.has(path)) return exists(path);
  const numbers = headings.get(path)?.map((title) => title.split(/\.? /)[0]);
  return (!anchor || anchors(path).includes(anchor)) && (!section || Boolean(numbers?.includes(section)));
}

/** @param {string} file @param {string} text @param {RegExp} pattern @param {(...groups: string[]) => boolean} isValid */
function check(file, text, pattern, isValid) {
  for (const match of text.matchAll(pattern)) {
    if (isValid(...match.slice(1))) continue;
    console.error(`${file}:${text.slice(0, match.index).split("\n").length}: not found: ${match[0]}`);
    process.exitCode = 1;
  }
}

/** @param {string} page @param {string} text */
function checkPage(page, text) {
  const prose = withoutCodeBlocks(text);
  const folder = dirname(page);
  // A bracket after a letter or digit is a formula, such as H[tag](message).
  const links = /(?:(?<!\w)\[[^\]]*\]\(|^\[[^\]]+\]: +|\b(?:src|href)=")(?!\w+:)([^\s)#"]*)(?:#([^\s)"]*))?/gm;
  check(page, prose.replace(/`[^`]*`/g, blank), links, (path, anchor) => resolves(path ? join(folder, path) : page, anchor));
  check(page, prose, /`([\w.-]+(?:\/[\w.-]*)+|[\w-]+\.md)`(?: §(\d+(?:\.\d+)*))?/g, (path, section) => {
    const top = path.split("/")[0];
    const isInRepository = /\.(rs|md)$/.test(path) || (/\w/.test(top) && (exists(top) || exists(join(folder, top))));
    const hasPlaceholder = /\/[A-Z]{2,}(\/|$)/.test(path);
    return !isInRepository || hasPlaceholder || [join(folder, path), path].some((full) => resolves(full, undefined, section));
  });
  check(page, text, /(?<![\w/])(scripts\/[\w-]+(?:\.sh)?)/g, exists);
}

for (const file of files) {
  // Recordings of earlier releases name the pages of their time, and these tests invent pages.
  if (file.includes("/released/") || /^tests\/lint\/(book|documents)\.test\.mjs$/.test(file)) continue;
  const text = readFileSync(file, "utf8");
  if (headings.has(file)) checkPage(file, text);
  else check(file, text, /(?<!\w\/|\w)(docs\/[\w/-]+\.md)(?:#([\w-]+)|`? §?(\d+(?:\.\d+)*))?/g, resolves);
}

const sizes = { manual: 0, protocol: 0 };
for (const page of headings.keys()) {
  if (page.startsWith("docs/")) sizes[page.startsWith("docs/protocol/") ? "protocol" : "manual"] += statSync(page).size;
}
for (const part of /** @type {const} */ (["manual", "protocol"])) {
  console.log(`${part}: ${sizes[part]} of ${MAX_BYTES[part]} bytes`);
  if (sizes[part] <= MAX_BYTES[part]) continue;
  console.error(`the ${part} is too long by ${sizes[part] - MAX_BYTES[part]} bytes: remove what is repeated or no longer true`);
  process.exitCode = 1;
}
