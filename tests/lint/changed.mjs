// What `scripts/test --changed` runs: `changed.mjs COMMIT` prints a line of stages and a line with nextest's filter.
import { execFileSync } from "node:child_process";
import { dirname, relative } from "node:path";

/** @typedef {{ name: string, folder: string }} Package */

/** Files that every crate's build or tests depend on. */
const WORKSPACE = /^(Cargo\.(toml|lock)$|\.cargo\/|\.config\/|tests\/loopback-only$|scripts\/(test|stages\.sh|runner\.sh|contracts|wasm\.sh)$)/;

/**
 * The stages that read files, apart from `tests`.
 * @type {[string, RegExp][]}
 */
const STAGES = [
  ["formatting", /\.rs$/],
  ["lints", /\.(rs|sh|go|[cm]?[jt]s)$|Cargo\.toml$|^tests\/lint\/|(^|\/)[^./]+$/],
  ["features", /Cargo\.(toml|lock)$/],
  ["documents", /./],
  ["licences", /Cargo\.(toml|lock)$|deny\.toml$/],
  ["clippy", /\.rs$|(Cargo|clippy)\.toml$/],
  ["interfaces", /^(tests\/compat|schema)\/|^scripts\/compat$/],
  ["book", /\.md$|^(docs|schema|deploy\/(book|config|prometheus))\/|^scripts\/book$/],
  ["witnesses", /^(client\/typescript|explorer|schema)\/|^scripts\/(mixnet-client|wg-quick|typescript|explorer|browser)$/],
  ["vpn-daemon", /^client\/vpn\/|^scripts\/vpn-daemon$/],
  ["deployment", /^(deploy|tests\/nginx)\/|^scripts\/package$/],
];

/**
 * @param {string[]} files
 * @param {Package[]} packages
 * @param {string[]} includers Rust files that include one of `files`
 * @returns {{ stages: string[], filter: string }}
 */
export function select(files, packages, includers = []) {
  const innermostFirst = packages.toSorted((one, other) => other.folder.length - one.folder.length);
  /** @type {(file: string) => string[]} */
  const testsOf = (file) => {
    if (WORKSPACE.test(file)) return ["all()"];
    if (file.endsWith(".md")) return ["test(readme::)"];
    // Crates read the test vectors and the schemas.
    if (/^(docs\/protocol\/vectors|schema)\//.test(file)) return ["all()"];
    const owner = innermostFirst.find(({ folder }) => file.startsWith(`${folder}/`));
    if (!owner) return [];
    // These tests run the program without depending on its crate.
    if (owner.name === "nym-client") return ["package(=nym-client)", "package(=e2e)"];
    // They share a package with its tests, and do not use it.
    if (file.startsWith("nym-cli/src/")) return ["(rdeps(=nym-cli) - test(/^contract_scenarios::/))"];
    return [`${file.startsWith(`${owner.folder}/tests/`) ? "package" : "rdeps"}(=${owner.name})`];
  };
  const filter = [...new Set([...files, ...includers].flatMap(testsOf))].join(" | ");
  const stages = STAGES.filter(([, pattern]) => files.some((file) => pattern.test(file))).map(([stage]) => stage);
  return { stages: filter ? [...stages, "tests"] : stages, filter };
}

/** @type {(program: string, ...words: string[]) => string} */
const run = (program, ...words) => execFileSync(program, words, { encoding: "utf8", maxBuffer: 1 << 26 });

if (process.argv[1] === import.meta.filename) {
  const differing = run("git", "diff", "-z", "--name-only", "--no-renames", process.argv[2], "--");
  const files = (differing + run("git", "ls-files", "-z", "--others", "--exclude-standard")).split("\0").filter(Boolean);
  /** @type {{ workspace_root: string, packages: { name: string, manifest_path: string }[] }} */
  const metadata = JSON.parse(run("cargo", "metadata", "--no-deps", "--format-version=1"));
  const packages = metadata.packages.map(({ name, manifest_path }) => ({ name, folder: relative(metadata.workspace_root, dirname(manifest_path)) }));
  const mentions = run("git", "grep", "-oE", String.raw`"[^" ]*\.\./[^" ]+"`, "--", "*.rs").trim().split("\n").map((line) => line.split(":"));
  const includers = mentions.filter(([, path]) => files.some((file) => file.endsWith(path.replace(/^.*\.\.\/|"$/g, "")))).map(([file]) => file);
  const { stages, filter } = select(files, packages, includers);
  console.log(`${stages.join(" ")}\n${filter}`);
}
