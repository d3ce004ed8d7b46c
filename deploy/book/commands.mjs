// The pages of commands and flags, from --help.
import { execFileSync } from "node:child_process";
import { codeBlock, page, prose } from "./markdown.mjs";

/** A section of a help text as a definition list. @param {string} section */
function definitions(section) {
  return section.split(/^(?= {2}\S| {6}--)/m).slice(1).map((entry) => {
    const [, term, meaning] = entry.trim().match(/^(.*?)(?: {2}|\n|$)([^]*)/) ?? [];
    return `\`${term}\`\n: ${prose(meaning.replace(/(\[env: \w+)=/, "$1")) || "&nbsp;"}`;
  });
}

/**
 * One command's help as blocks of Markdown, and its subcommands.
 * @param {string} help
 * @param {boolean} isProgram only there are the global options listed
 */
export function readHelp(help, isProgram) {
  const start = help.search(/^Usage: /m);
  const [about, [usage, ...sections]] = [help.slice(0, start), help.slice(start).split(/\n\n(?=\S)/)];
  const names = sections.find((section) => section.startsWith("Commands:"))?.match(/(?<=^ {2})[\w-]+/gm) ?? [];
  const rest = sections.flatMap((section) => {
    const title = section.match(/^(.*):\n {2}(?:[-<[]| {4}--)/)?.[1];
    if (section.startsWith("Commands:") || (title === "Global options" && !isProgram)) return [];
    if (!title) return [section.trim().includes("\n") ? codeBlock("text", section) : prose(section)];
    const entries = definitions(section).filter((entry) => isProgram || !entry.startsWith("`-h, --help`"));
    return entries.length && !["Options", "Arguments"].includes(title) ? [`**${title}**`, ...entries] : entries;
  });
  return {
    blocks: [...about.trim().split("\n\n").map((paragraph) => (paragraph.startsWith("Example") ? codeBlock("text", paragraph) : prose(paragraph))), codeBlock("text", usage.replace(/^(Usage: | {7})/gm, "")), ...rest],
    subcommands: names.filter((name) => name !== "help"),
  };
}

/** @param {string} program its name @param {string} file */
export function commandsPage(program, file) {
  /** @type {(words: string[]) => string[]} */
  const describe = (words) => {
    // Help shows the values of variables that are set.
    const help = execFileSync(file, [...words, "--help"], { encoding: "utf8", env: {} });
    const { blocks, subcommands } = readHelp(help, words.length === 0);
    const heading = words.length ? `${words.length === 1 ? "##" : "###"} ${[program, ...words].join(" ")}` : "";
    const links = subcommands.map((name) => `[\`${name}\`](#${[program, ...words, name].join("-")})`);
    return [heading, ...blocks, links.length ? `Commands: ${links.join(", ")}.` : "", ...subcommands.flatMap((name) => describe([...words, name]))];
  };
  return page(`reference/commands/${program}.md`, program, describe([]));
}
