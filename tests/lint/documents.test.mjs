import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const PAGE = "## 1.2 A `node`'s keys\n## Twice\n## Twice\n```sh\n# comment\n```\n";

/** Runs the checker in a repository with one page and this file. @param {string} file @param {string[]} lines */
function run(file, lines) {
  const cwd = mkdtempSync(join(tmpdir(), "documents-"));
  // Inside a git hook, the inherited variables would point at the real repository.
  const env = { PATH: process.env.PATH };
  try {
    execFileSync("git", ["init", "--quiet"], { cwd, env });
    mkdirSync(join(cwd, "docs/protocol"), { recursive: true });
    writeFileSync(join(cwd, "docs/a.md"), PAGE);
    writeFileSync(join(cwd, file), lines.join("\n"));
    return spawnSync(process.execPath, [fileURLToPath(new URL("documents.mjs", import.meta.url))], { cwd, env, encoding: "utf8" });
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

test("valid references, formulas and run-time paths pass", () => {
  const links = ["[a](docs/a.md#12-a-nodes-keys)", "[a](docs/a.md#twice-1)", "[a](docs/)", "[a](https://example.org/b.md)"];
  const { status, stderr } = run("README.md", [...links, "`docs/a.md` §1.2", "H[tag](m)", "`data/config.toml`", "`docs/NAME`"]);
  assert.deepEqual([status, stderr], [0, ""]);
});

const broken = {
  "README.md": ["[`b`](b.md)", "![b](b.png)", "[a](docs/a.md#comment)", "[a](#a)", "[b]: b.md", "`docs/b`", "`src/b.rs`", "`docs/a.md` §1", "scripts/b"],
  "lib.rs": ["//! `docs/b.md`", "//! `docs/a.md` §1.3", '"see docs/a.md#thrice"', 'include_str!("../docs/b.md")'],
};
for (const [file, lines] of Object.entries(broken)) {
  test(`every broken reference in ${file} is reported with its line`, () => {
    const { status, stderr } = run(file, lines);
    assert.equal(status, 1);
    assert.deepEqual(stderr.match(/^\S+/gm), lines.map((_, index) => `${file}:${index + 1}:`));
  });
}

const budgets = [
  { part: "manual", file: "docs/b.md", room: 315_000 - PAGE.length },
  { part: "protocol", file: "docs/protocol/b.md", room: 700_000 },
];
for (const { part, file, room } of budgets) {
  test(`the ${part} may fill its budget of bytes, but not exceed it`, () => {
    assert.equal(run(file, [" ".repeat(room)]).status, 0);
    const { status, stderr } = run(file, [" ".repeat(room - 1) + "‖"]);
    assert.equal(status, 1);
    assert.match(stderr, new RegExp(`^the ${part} is too long by 2 bytes`));
  });
}
