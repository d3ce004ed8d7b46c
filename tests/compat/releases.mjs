// The recorded releases, and the differences from them that are accepted.
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";

const folder = join(import.meta.dirname, "released");
const file = (release, name) => join(folder, release, `${name}.txt.gz`);

export const releases = readdirSync(folder);

export const recorded = (release, name) => gunzipSync(readFileSync(file(release, name))).toString().trimEnd().split("\n");

export function record(release, name, facts) {
  if (existsSync(file(release, name))) throw new Error(`${file(release, name)} exists: a release is recorded once`);
  mkdirSync(dirname(file(release, name)), { recursive: true });
  writeFileSync(file(release, name), gzipSync([...new Set(facts)].sort().join("\n") + "\n"));
}

/** Prints the differences that are not accepted, and makes the process fail if there are any. */
export function report(release, name, differences, checked) {
  const accepted = new Set(readFileSync(join(import.meta.dirname, "accepted.txt"), "utf8").split("\n"));
  const lines = [...new Set(differences)].map((difference) => `${release} ${name} ${difference}`);
  const breaks = lines.filter((line) => !accepted.has(line));
  for (const line of breaks) console.error(line);
  console.log(`${name} of ${release}: ${checked} checked, ${lines.length - breaks.length} accepted, ${breaks.length} broken`);
  if (breaks.length) process.exitCode = 1;
}
