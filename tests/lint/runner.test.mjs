// scripts/runner.sh, with small stages in a repository of its own.
import { deepEqual, equal, match } from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

const SCRIPT = `
. "$SCRIPTS/stages.sh"; . "$SCRIPTS/runner.sh"; cd "$FOLDER/tree"
prepare_stage() { :; }
step() {
    echo "$1" >>../ran
    [ "$1" != "\${INTERRUPT:-}" ] || kill -TERM $$
    [ "$1" != "\${SKIP:-}" ] || skipped "no database"
    [ "$1" != "\${FAIL:-}" ]
    echo "$1 went on"
}
define build default - "" step build
define first default build "" step first
define second long build "" step second
define third long - "" step third
[ -z "\${MERGED:-}" ] || define merged long - "" parts "step one" "step two" "step three"
run_stages ../results "$@"`;

function repository(context) {
  const folder = mkdtempSync(join(tmpdir(), "nym-runner-"));
  context.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, "tree"));
  const git = (...words) => execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.org", ...words], { cwd: join(folder, "tree") });
  const commit = () => git("commit", "--quiet", "--allow-empty", "--message=test");
  git("init", "--quiet");
  commit();
  function run(words, variables) {
    writeFileSync(join(folder, "ran"), "");
    const env = { PATH: process.env.PATH, SCRIPTS: join(import.meta.dirname, "../../scripts"), FOLDER: folder, ...variables };
    const { status, stderr } = spawnSync("bash", ["-c", SCRIPT, "test", ...words], { env, encoding: "utf8" });
    return { status, summary: stderr.split("== summary")[1], ran: readFileSync(join(folder, "ran"), "utf8").split("\n").filter(Boolean) };
  }
  return { folder, commit, run };
}

test("a failure does not stop the others, and the next run repeats only what has not passed", (context) => {
  const { run, commit } = repository(context);
  const first = run(["--all"], { FAIL: "first", SKIP: "third" });
  deepEqual([first.status, first.ran], [1, ["build", "first", "second", "third"]]);
  match(first.summary, /first +FAILED[^]*second +passed[^]*third +skipped.*no database/);
  const second = run(["--all"]);
  deepEqual([second.status, second.ran], [0, ["build", "first", "third"]]);
  deepEqual(run(["--all"]).ran, []);
  equal(run(["--all", "--again"]).ran.length, 4);
  commit();
  equal(run(["--all"]).ran.length, 4);
});

test("an interrupted run is continued", (context) => {
  const { run } = repository(context);
  const interrupted = run(["--all"], { INTERRUPT: "second" });
  equal(interrupted.status, 130);
  match(interrupted.summary, /second +interrupted/);
  deepEqual(run(["--all"]).ran, ["build", "second", "third"]);
});

test("stages are chosen by name, and wait for their build", (context) => {
  const { run } = repository(context);
  deepEqual(run([]).ran, ["build", "first"]);
  deepEqual(run(["third"]).ran, ["third"]);
  const broken = run(["third", "second"], { FAIL: "build" });
  deepEqual([broken.status, broken.ran], [1, ["build", "third"]]);
  match(broken.summary, /second +not run/);
  const unknown = run(["fourth"]);
  deepEqual([unknown.status, unknown.ran], [1, []]);
});

test("a stage runs all its parts, and fails if one has failed", (context) => {
  const { run } = repository(context);
  const merged = (variables) => run(["merged"], { MERGED: "yes", ...variables });
  for (const part of ["one", "three"]) {
    const { status, ran, summary } = merged({ FAIL: part });
    deepEqual([status, ran], [1, ["one", "two", "three"]]);
    match(summary, /merged +FAILED/);
  }
  match(merged({ SKIP: "two" }).summary, /merged +skipped.*no database/);
  match(merged({}).summary, /merged +passed/);
});

test("results of changed files are not kept", (context) => {
  const { run, folder } = repository(context);
  writeFileSync(join(folder, "tree", "new"), "");
  run(["--all"]);
  equal(run(["--all"]).ran.length, 4);
});
