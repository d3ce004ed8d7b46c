// Runs cargo-semver-checks on the rustdoc JSON that scripts/compat has written: `api.mjs RELEASE_FOLDER TREE_FOLDER`.
import { spawnSync } from "node:child_process";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { report } from "./recording.mjs";

const [released, tree] = process.argv.slice(2);

/**
 * A file with the documented part of the release's crate. The checker passes over `#[doc(hidden)]` items by itself. The items of the
 * release's feature `internals` are in the JSON too: without a parent they cannot be imported, so it passes over them as well.
 */
function promised(file) {
  const crate = JSON.parse(readFileSync(file, "utf8"));
  const isInternal = (id) => crate.index[id]?.attrs.some((attribute) => /^#\[attr = CfgTrace\(\[NameValue \{ name: "feature", value: Some\("internals"\)/.test(attribute.other));
  for (const { inner } of Object.values(crate.index)) {
    const parent = inner.module ?? inner.impl;
    if (parent) parent.items = parent.items.filter((id) => !isInternal(id));
  }
  const pruned = join(released, "..", "promised.json");
  writeFileSync(pruned, JSON.stringify(crate));
  return pruned;
}

function breaks(baseline, current) {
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

const files = readdirSync(released);
const found = files.flatMap((file) => breaks(promised(join(released, file)), join(tree, file)).map((line) => `${basename(file, ".json")} ${line}`));
report("api", found, files.length);
