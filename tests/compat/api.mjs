// Runs cargo-semver-checks on the rustdoc JSON that scripts/compat has written: `api.mjs FOLDER RUST_VERSION`.
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { releases, report } from "./releases.mjs";

const [folder, rust] = process.argv.slice(2);

function breaks(baseline, current) {
  if (!existsSync(current)) return ["gone"];
  const words = ["semver-checks", "--color=never", "--release-type=minor", "--baseline-rustdoc", baseline, "--current-rustdoc", current];
  const { status, stdout, stderr, error } = spawnSync("cargo-semver-checks", words, { encoding: "utf8", maxBuffer: 1 << 26 });
  if (error) throw error;
  const found = [...stdout.matchAll(/^--- failure (\w+):[^]*?^Failed in:\n((?: .*\n)+)/gm)].flatMap(([, lint, items]) =>
    // Without files and lines, which move.
    items.trim().split("\n").map((item) => `${lint}: ${item.trim().replace(/,? (previously )?(in|at) (file )?\S+:\d+/g, "")}`),
  );
  if (status !== 0 && !found.length) throw new Error(stdout + stderr);
  // A hidden item still compiles.
  return found.filter((line) => !/^\w+_now_doc_hidden:/.test(line));
}

for (const release of releases) {
  const baselines = join(folder, `${release}-${rust}`);
  const files = readdirSync(baselines);
  const found = files.flatMap((file) => breaks(join(baselines, file), join(folder, "tree", file)).map((line) => `${basename(file, ".json")} ${line}`));
  report(release, "api", found, files.length);
}
