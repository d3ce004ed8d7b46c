// Lists the refusals that no test has reached: `refusals.mjs REPORT FILE…`, where the report is the JSON of `cargo llvm-cov`.
// It fails unless each of them has a reason in unreached.txt, and each reason there is still needed.
import { readFileSync } from "node:fs";
import { resolve } from "node:path";

/** @typedef {[number, number, number, boolean, boolean, boolean]} Segment line, column, count, has a count, opens a region, is a gap */
/** @typedef {{ line: number, text: string, isReached: boolean }} Refusal */

/** Code that makes an error or a negative verdict, and is no pattern. */
const MAKES = /\b(Err|refused|Never|NotYet)\((?![^=]*\)\s*(=>|=[^=]|if |\|))/g;
/** A condition that refuses through `?`. */
const CHECKS = /\b(ok_or|ok_or_else|assert_admin|nonpayable|ensure\w*|require\w*|check\w+(?<!checked_\w*))\(/;

/**
 * The refusals of a file, without those of its tests.
 * @type {(source: string, segments: Segment[]) => Refusal[]}
 */
export function refusals(source, segments) {
  /** @type {(line: number, column: number) => Segment | undefined} */
  const at = (line, column) => {
    const around = segments.findLast(([l, c]) => l < line || (l === line && c <= column));
    // In `Err(future.await)`, only the argument has a region.
    return around?.[3] ? around : segments.find(([l, c, , hasCount]) => l === line && c > column && hasCount);
  };
  const lines = source.split(/^#\[cfg\(test\)\]\nmod \w+ \{/m)[0].split("\n");
  return lines.flatMap((code, index) => {
    const text = code.trim();
    // A closure that makes errors is counted where it is called.
    if (/^(\/\/|let \w+ = \|)|\bmatches!\(/.test(text)) return [];
    const places = [...code.matchAll(MAKES)].map((match) => match.index);
    // The region of a `?` counts the returns.
    if (CHECKS.test(code) && /\?;?$/.test(code)) places.push(code.lastIndexOf("?"));
    if (places.length === 0) return [];
    // Code that was not measured counts as not reached.
    return [{ line: index + 1, text, isReached: places.every((place) => (at(index + 1, place + 1)?.[2] ?? 0) > 0) }];
  });
}

/**
 * Each entry is a line with the reason, which starts with `#`, and then lines of the form `FILE: CODE`.
 * @type {(list: string) => Set<string>}
 */
function explained(list) {
  const entries = list.split(/\n{2,}/).map((entry) => entry.trim().split("\n"));
  const unexplained = entries.find(([reason]) => !reason.startsWith("# "));
  if (unexplained) throw new Error(`unreached.txt gives no reason for ${unexplained[0]}`);
  return new Set(entries.flat().filter((line) => !line.startsWith("#")));
}

/** @type {(report: string, files: string[]) => boolean} */
function check(report, files) {
  /** @type {{ filename: string, segments: Segment[] }[]} */
  const measured = JSON.parse(readFileSync(report, "utf8")).data[0].files;
  const reasons = explained(readFileSync(new URL("unreached.txt", import.meta.url), "utf8"));
  const found = files.flatMap((file) => {
    const segments = measured.find(({ filename }) => filename === resolve(file))?.segments ?? [];
    return refusals(readFileSync(file, "utf8"), segments).map((refusal) => ({ ...refusal, file, key: `${file}: ${refusal.text}` }));
  });
  const unreached = found.filter(({ isReached }) => !isReached);
  const missing = unreached.filter(({ key }) => !reasons.has(key));
  const stale = [...reasons].filter((key) => files.includes(key.split(": ")[0]) && !unreached.some((it) => it.key === key));
  for (const { file, line, text } of missing) console.log(`no test reaches ${file}:${line}: ${text}`);
  for (const key of stale) console.log(`remove from unreached.txt: ${key}`);
  console.log(`${found.length} refusals; ${unreached.length} are not reached, and ${missing.length} of those have no reason`);
  return found.length > 0 && missing.length === 0 && stale.length === 0;
}

if (process.argv[1] === new URL(import.meta.url).pathname) {
  const [report, ...files] = process.argv.slice(2);
  process.exitCode = check(report, files) ? 0 : 1;
}
