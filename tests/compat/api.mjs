// Runs cargo-semver-checks on the rustdoc JSON that scripts/compat has written: `api.mjs FOLDER RUST_VERSION`.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { releases, report } from "./releases.mjs";

const [folder, rust] = process.argv.slice(2);

/**
 * A file with the part of a release's crate that was promised, if any was. Our own crates enable the feature `internals`, so its items
 * are in the JSON. Without a parent they cannot be imported, and the checker passes over them.
 */
function promised(file) {
  const crate = JSON.parse(readFileSync(file, "utf8"));
  if (crate.index[crate.root].docs?.includes("This crate is for this project's crates alone")) return null;
  const isInternal = (id) => crate.index[id]?.attrs.some((attribute) => /^#\[attr = CfgTrace\(\[NameValue \{ name: "feature", value: Some\("internals"\)/.test(attribute.other));
  for (const { inner } of Object.values(crate.index)) {
    const parent = inner.module ?? inner.impl;
    if (parent) parent.items = parent.items.filter((id) => !isInternal(id));
  }
  const pruned = join(folder, "promised.json");
  writeFileSync(pruned, JSON.stringify(crate));
  return pruned;
}

function breaks(released, current) {
  const baseline = promised(released);
  if (!baseline) return [];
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
