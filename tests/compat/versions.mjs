// Contract versions, as facts of the form `PACKAGE VERSION DIGEST`. The digest covers the sources of the contract and of the
// workspace's crates below it, without comment lines and test files, and the versions of the other crates that those name.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";

export function versionFacts(checkout) {
  const cargo = (...words) => execFileSync("cargo", words, { cwd: checkout, encoding: "utf8", maxBuffer: 1 << 26 });
  const { packages, resolve } = JSON.parse(cargo("metadata", "--locked", "--format-version=1"));
  function digest(id) {
    const { name, version, source, manifest_path } = packages.find((crate) => crate.id === id);
    if (source) return `${name} ${version}`;
    const [hash, sources] = [createHash("sha256"), join(dirname(manifest_path), "src")];
    for (const file of readdirSync(sources, { recursive: true }).sort()) {
      if (file.endsWith(".rs") && !/\btests\b/.test(file)) hash.update(readFileSync(join(sources, file), "utf8").replace(/^\s*\/\/.*\n/gm, ""));
    }
    for (const { pkg, dep_kinds } of resolve.nodes.find((node) => node.id === id).deps) {
      if (dep_kinds.some(({ kind }) => kind === null)) hash.update(digest(pkg));
    }
    return hash.digest("hex");
  }
  const contracts = packages.filter(({ source, features }) => !source && "entry-points" in features);
  return contracts.map(({ id, name, version }) => `${name} ${version} ${digest(id)}`);
}

export function versionBreaks(released, current) {
  return released.flatMap((fact) => {
    const [name, version] = fact.split(" ");
    const now = current.find((other) => other.startsWith(`${name} `));
    if (!now) return [`gone: ${name}`];
    const hasRisen = now.split(" ")[1].localeCompare(version, "en", { numeric: true }) > 0;
    return now === fact || hasRisen ? [] : [`${name} has changed: raise its version above ${version}`];
  });
}
