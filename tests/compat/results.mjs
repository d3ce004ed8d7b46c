// What old command lines print and how they exit, as facts of the form `CASE LINE: TEXT`, from running results.sh on a localnet.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";

const file = join(import.meta.dirname, "results.sh");

export function resultFacts({ cwd, env }) {
  return readFileSync(file, "utf8").match(/(?<=^case_)\w+/gm).flatMap((name) => {
    const options = { cwd: mkdtempSync(join(cwd, "case-")), env, stdio: ["ignore", "pipe", "pipe"], encoding: "utf8", timeout: 300_000 };
    const printed = execFileSync("bash", ["-ec", `. "$0"; case_${name}`, file], options);
    return printed.trimEnd().split("\n").map((line, index) => `${name} ${index + 1}: ${line}`);
  });
}

/** For facts that must stay exactly as they were. */
export function changedFacts(released, current) {
  const now = new Set(current);
  return released.filter((fact) => !now.has(fact)).map((fact) => `gone: ${fact}`);
}
