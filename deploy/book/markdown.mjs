// Pieces of Markdown for generated pages.

/**
 * Links to the file or folder `source` lead to this page.
 * @typedef {{ path: string, title: string, text: string, below?: Page[], source?: string }} Page
 */

/** @param {string} path @param {string} title @param {string[]} blocks @param {Page[]} [below] @returns {Page} */
export const page = (path, title, blocks, below) => ({ path, title, text: `${[`# ${title}`, ...blocks].filter(Boolean).join("\n\n")}\n`, below });

/** A page that lists those below it. @param {string} path @param {string} title @param {string} introduction @param {Page[]} below */
export function overview(path, title, introduction, below) {
  const links = below.map((entry) => `- [${entry.title}](/${entry.path})`);
  return page(path, title, [introduction, links.join("\n")], below);
}

/** @param {string} language @param {string} text */
export function codeBlock(language, text) {
  const fence = "`".repeat(Math.max(2, ...(text.match(/`+/g) ?? []).map((run) => run.length)) + 1);
  return `${fence}${language}\n${text.trimEnd()}\n${fence}`;
}

/** A help text or Rust comment as one paragraph. Only its code spans stay Markdown, and the pages that it names become links. */
export function prose(text = "") {
  return text
    .replace(/^#+ (.*)/gm, "$1:")
    .replace(/^```.*\n([^]*?)^```/gm, (_, code) => `\`${code.replaceAll("`", "'").trim()}\``)
    .replace(/\s+/g, " ")
    .replace(/\[(`[^`]+`)\](\([^)]*\))?/g, "$1")
    .replace(/`?(?<![\w/])(docs\/[\w/-]+\.md(?:#[\w-]+)?)`?|`[^`]+`|[\\<[\]*_|~`]/g, (found, path) => {
      if (path) return `[${path}](/${path})`;
      return found.length === 1 ? `\\${found}` : found;
    })
    .trim();
}
