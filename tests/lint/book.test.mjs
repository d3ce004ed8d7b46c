// The site's generator and its link check.
import { deepEqual, equal, throws } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { readHelp } from "../../deploy/book/commands.mjs";
import { brokenLinks } from "../../deploy/book/links.mjs";
import { prose } from "../../deploy/book/markdown.mjs";
import { readAlerts } from "../../deploy/book/monitoring.mjs";
import { collect } from "../../deploy/book/pages.mjs";

/** Changes into a new folder with these files. */
function enter(context, files) {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), "nym-book-"))];
  process.chdir(folder);
  context.after(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}

test("missing files and anchors are found, and whatever loads from another host", (context) => {
  const good = '<a href="../b.html#x"> <a href="#own" id="own"> <a href="https://example.org">';
  const bad = '<a href="c.html"> <a href="../b.html#y"> <a href="/b.html"> <img alt="" src="https://example.org/a.png">';
  enter(context, { "docs/a.html": good + bad, "b.html": '<h2 id="x">' });
  deepEqual(brokenLinks("."), [
    "docs/a.html: not found: c.html",
    "docs/a.html: not found: ../b.html#y",
    "docs/a.html: not found: /b.html",
    "docs/a.html: loads from another host: https://example.org/a.png",
  ]);
});

test("rustdoc's anchors are understood", (context) => {
  const good = '<a href="#impl-From%3CT%3E" id="impl-From%3CT%3E"> <a href="b.html#1-2"> <script src="../trait.impl/c.js">';
  const bad = '<a href="b.html#2-3"> <script src="c.js">';
  enter(context, { "a.html": good + bad, "b.html": "<a href=#1 id=1 data-nosnippet> <a href=#2 id=2 data-nosnippet>" });
  deepEqual(brokenLinks("."), ["a.html: not found: b.html#2-3", "a.html: not found: c.js"]);
});

test("files outside docs get pages, and code stays as it is", (context) => {
  const code = "`[a](../README.md)`\n```\n[a](../README.md)\n```";
  enter(context, {
    "README.md": "# Front",
    "docs/SUMMARY.md": "# Summary\n\n[Front](../README.md)\n\n- [A](a.md)\n",
    "docs/a.md": `[front](../README.md#front) [\`file\`](../deploy/a.conf) [folder](../deploy/) ${code}`,
    "docs/unlisted.md": "H[tag](m) of Vec<u8><br>",
    "deploy/a.conf": "```",
  });
  const files = collect([]);
  equal(files.get("docs/a.md"), `[front](../index.md#front) [\`file\`](../source/deploy/a.conf.md) [folder](../source/deploy.md) ${code}`);
  equal(files.get("docs/unlisted.md"), "H\\[tag](m) of Vec\\<u8><br>");
  equal(files.get("source/deploy/a.conf.md"), "# `deploy/a.conf`\n\n````conf\n```\n````\n");
  const listed = files.get("SUMMARY.md").match(/(?<=\()[\w/.]+\.md/g);
  deepEqual(listed, ["index.md", "docs/a.md", "docs/unlisted.md", "source/deploy.md", "source/deploy/a.conf.md"]);
});

test("comments keep their code and lose their markup", () => {
  equal(prose("See [`A::b`] in\n<ID>_x, `<ID>`."), "See `A::b` in \\<ID>\\_x, `<ID>`.");
});

test("short and long help give each flag its text", () => {
  for (const gap of ["  ", "\n          "]) {
    const help = `About\n\nUsage: a [OPTIONS]\n\nCommands:\n  run   Run\n  help  Help\n\nOptions:\n      --id <ID>${gap}Name [env: ID=]\n\n  -q${gap}Quiet\n`;
    deepEqual(readHelp(help, true), {
      blocks: ["About", "```text\na [OPTIONS]\n```", "`--id <ID>`\n: Name \\[env: ID\\]", "`-q`\n: Quiet"],
      subcommands: ["run"],
    });
  }
});

test("an alert needs advice", () => {
  const rule = '- alert: A\n  expr: >\n    up\n    == 0\n  labels: { severity: page }\n  annotations:\n    summary: "down"\n';
  throws(() => readAlerts(rule), /A needs what_to_do/);
  equal(readAlerts(`${rule}    what_to_do: start it`)[0].fields.expr, "up == 0");
});
