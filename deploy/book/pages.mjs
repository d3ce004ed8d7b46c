// Collects the site's pages. They keep their paths in the repository, and each other file that they link to gets a page too.
import { existsSync, readFileSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, extname, join, relative } from "node:path";
import { codeBlock, page } from "./markdown.mjs";

/** @typedef {import("./markdown.mjs").Page} Page */

const PICTURE = /\.(png|jpg|svg|webp)$/;
const CODE = /^ *(?<fence>`{3,})[^]*?^ *\k<fence>|\\`|(?<!`)(?<ticks>`+)(?!`)(?:(?!\n\n)[^])*?(?<!`)\k<ticks>(?!`)/;
const LINK = /(?<start>(?<![\w\\])\[(?:[^\]`]|`[^`]*`)*\]\(|^\[[^\]]+\]: +|\b(?:src|href)=")(?!\w+:)(?<link>[^\s)#"]+)/;
/** The brackets of H[tag](message) and Vec<u8>, which Markdown would take for a link and a tag. */
const NOTATION = /(?<=\w)(?<bracket>\[(?=[^\]]*\]\()|<(?!(?:br|su[bp])\b)(?=[A-Za-z]))/;
const TOKENS = new RegExp([CODE, LINK, NOTATION].map(({ source }) => source).join("|"), "gm");

/** @param {string} path */
const pagePath = (path) => path.replace(/(^|\/)README\.md$/, "$1index.md");

/** @param {string} path */
function sourcePage(path) {
  if (!statSync(path).isDirectory()) {
    return page(`source/${path}.md`, `\`${path}\``, [codeBlock(extname(path).slice(1) || "text", readFileSync(path, "utf8"))]);
  }
  const entries = readdirSync(path, { withFileTypes: true }).filter(({ name }) => !/^(\.|target$|node_modules$)/.test(name));
  const lines = entries.map((entry) => (entry.isFile() ? `- [\`${entry.name}\`](/${path}/${entry.name})` : `- \`${entry.name}/\``));
  return page(`source/${path}.md`, `\`${path}/\``, [lines.sort().join("\n")]);
}

/**
 * The files of mdBook's source folder, by path. It reads the repository in the working directory.
 * @param {Page[]} reference generated pages, whose links start with `/`, the repository's root
 */
export function collect(reference) {
  /** @type {Map<string, string | Buffer>} */
  const files = new Map();
  /** @type {Map<string, string>} */
  const titles = new Map();
  /** @type {(entry: Page) => Page[]} */
  const flatten = (entry) => [entry, ...(entry.below ?? []).flatMap(flatten)];
  const generated = reference.flatMap(flatten);

  /** Adds a file or folder, and returns its path in the site. A missing one is left to the link check. @param {string} path @returns {string} */
  function include(path) {
    const entry = generated.find((candidate) => candidate.path === path || candidate.source === path);
    if (entry) return add(entry);
    if (existsSync(join(path, "README.md"))) return include(join(path, "README.md"));
    if (!existsSync(path) || path.startsWith("..")) return path;
    if (PICTURE.test(path)) {
      files.set(path, readFileSync(path));
      return path;
    }
    if (path === "docs/SUMMARY.md") return add({ path: path.replace("SUMMARY", "contents"), title: "Contents", text: readFileSync(path, "utf8") });
    if (!path.endsWith(".md")) return add(sourcePage(path));
    const text = readFileSync(path, "utf8");
    return add({ path: pagePath(path), title: text.match(/^# (.*)/m)?.[1] ?? basename(path), text });
  }

  /** @param {Page} entry */
  function add({ path, title, text }) {
    if (!titles.has(path)) {
      titles.set(path, title);
      files.set(path, relink(text, dirname(path), dirname(path)));
    }
    return path;
  }

  /** @param {string} text @param {string} from its folder in the repository @param {string} to its folder in the site */
  function relink(text, from, to) {
    return text.replace(TOKENS, (found, ...rest) => {
      const { start, link, bracket } = rest.at(-1);
      if (!start) return bracket ? `\\${bracket}` : found;
      return start + relative(to, include(join(link.startsWith("/") ? "." : from, link).replace(/\/$/, "")));
    });
  }

  // The first page is also the site's index.html, where only the links of a page in the root work.
  const front = `[Overview](${include("README.md")})`;
  const written = relink(readFileSync("docs/SUMMARY.md", "utf8"), "docs", ".").replace(/^# .*/, "").replace(/^(- )?\[.*\]\(index\.md\)\n/m, "");
  /** @type {(entry: Page, indent: string) => string[]} */
  const outline = (entry, indent) => [`${indent}- [${entry.title}](${add(entry)})`, ...(entry.below ?? []).flatMap((next) => outline(next, `${indent}  `))];
  const [before, after = ""] = written.split(/^# Reference\n+/m);
  const summary = ["# Summary\n", front, before, "# Reference\n", ...reference.flatMap((entry) => outline(entry, "")), after].join("\n");

  for (const name of readdirSync("docs", { recursive: true, encoding: "utf8" })) {
    if (name.endsWith(".md") && name !== "SUMMARY.md") include(join("docs", name));
  }
  const licences = `- [Licences of this site](${include("deploy/book/NOTICE")})`;
  const unlisted = [...titles.keys()].filter((path) => !(summary + licences).includes(`](${path})`)).sort();
  /** @type {(title: string, paths: string[]) => string[]} */
  const group = (title, paths) => (paths.length ? [`- [${title}]()`, ...paths.map((path) => `  - [${titles.get(path)}](${path})`)] : []);
  const others = [
    ...group("Other pages", unlisted.filter((path) => !path.startsWith("source/"))),
    ...group("Linked files", unlisted.filter((path) => path.startsWith("source/"))),
    licences,
  ];
  return files.set("SUMMARY.md", `${summary}\n\n# Appendix\n\n${others.join("\n")}\n`);
}
