// The scripts of docs/chain.md, as they are printed, on a fresh chain.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const inRepository = (path) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const all = (text, pattern) => [...text.matchAll(pattern)].map((found) => found[1]).join("");

test("docs/chain.md deploys a contract, impersonates and reverts", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "nyxlet-readme-"));
  const chain = spawn(inRepository("target/release/nyxlet"), ["-q", "--port", "0"], { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => {
    chain.kill();
    rmSync(folder, { recursive: true });
  });
  const { value: RPC } = await createInterface(chain.stdout)[Symbol.asyncIterator]().next();
  assert.ok(RPC, "nyxlet does not start");

  const script = all(readFileSync(inRepository("docs/chain.md"), "utf8"), /```js\n(.*?)```/gs);
  writeFileSync(join(folder, "deploy.mjs"), script);
  symlinkSync(inRepository("tests/interop/js/node_modules"), join(folder, "node_modules"));
  symlinkSync(inRepository("target/contracts/cw4_group.wasm"), join(folder, "cw4_group.wasm"));
  const printed = execFileSync(process.execPath, ["deploy.mjs"], { cwd: folder, env: { RPC }, encoding: "utf8" });
  assert.match(printed, /weight/);
  assert.equal(printed, all(script, /^console\.log.* \/\/ (.*\n)/gm));
});
