// The archives as a developer gets them.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

const root = join(import.meta.dirname, "..");
const built = join(root, "../../target/browser");

test("the README's programs pass the strict compiler and a bundler, with nothing from a registry", (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "browser-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  const run = (program, ...options) => execFileSync(program, options, { cwd, stdio: "inherit", timeout: 300_000 });
  writeFileSync(join(cwd, "package.json"), '{"type": "module"}');
  run(
    "npm",
    "install",
    "--offline",
    "--silent",
    ...readdirSync(built)
      .filter((file) => file.endsWith(".tgz"))
      .map((file) => join(built, file)),
  );

  const programs = Array.from(
    readFileSync(join(root, "README.md"), "utf8").matchAll(/```ts\n(.*?)```/gs),
    ([, program], index) => {
      writeFileSync(join(cwd, `${index}.ts`), program);
      return `${index}.ts`;
    },
  );
  assert.equal(programs.length, 2);
  run(join(root, "node_modules/.bin/tsc"), "--strict", "--noEmit", "--module", "nodenext", ...programs);
  run(
    join(root, "node_modules/.bin/esbuild"),
    "--bundle",
    "--format=esm",
    "--outdir=out",
    "--log-level=warning",
    ...programs,
  );
});
