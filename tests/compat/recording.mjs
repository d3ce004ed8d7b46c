// The interfaces of the last release, in released/COMMIT, and the differences from them that are accepted.
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";

const folder = join(import.meta.dirname, "released");
const file = (commit, name) => join(folder, commit, `${name}.txt.gz`);

const [release] = readdirSync(folder);

export const recorded = (name) => gunzipSync(readFileSync(file(release, name))).toString().trimEnd().split("\n");

/** Replaces the recording. `parts` holds pairs of a name and its facts. */
export function record(commit, parts) {
  rmSync(join(folder, release), { recursive: true });
  mkdirSync(join(folder, commit));
  for (const [name, facts] of parts) writeFileSync(file(commit, name), gzipSync([...new Set(facts)].sort().join("\n") + "\n"));
}

/** Prints the differences that are not accepted, and makes the process fail if there are any. */
export function report(name, differences, checked) {
  const accepted = new Set(readFileSync(join(import.meta.dirname, "accepted.txt"), "utf8").split("\n"));
  const lines = [...new Set(differences)].map((difference) => `${release} ${name} ${difference}`);
  const breaks = lines.filter((line) => !accepted.has(line));
  for (const line of breaks) console.error(line);
  console.log(`${name} of ${release}: ${checked} checked, ${lines.length - breaks.length} accepted, ${breaks.length} broken`);
  if (breaks.length) process.exitCode = 1;
}
