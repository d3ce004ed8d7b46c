// JSON output, as facts of the form `COMMAND => .KEY.KEY: TYPE`, from running commands.txt on a localnet.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

export function* valueFacts(path, value) {
  yield `${path}: ${value === null ? "null" : Array.isArray(value) ? "array" : typeof value}`;
  if (typeof value !== "object" || value === null) return;
  for (const [key, inner] of Object.entries(value)) {
    const isData = /^(\d+|n1\w{38,})$/.test(key);
    yield* valueFacts(`${path}.${isData ? "*" : key}`, inner);
  }
}

export function outputFacts({ cwd, env }) {
  const commands = readFileSync(join(import.meta.dirname, "commands.txt"), "utf8").match(/^[^#\n].*/gm);
  const functions = ["nym-cli", "nym-api", "nym-node", "nym-client", "nym-vpnc"].map((name) => `${name}() { command ${name} -c env -o json "$@"; }`);
  return commands.flatMap((command) => {
    // A young network's reward may be less than the fee of its claim.
    const line = command.endsWith("rewards claim") ? `${command} || ${command} --force` : command;
    const script = `${functions.join("\n")}\nset -o pipefail\n{ ${line}; } | jq --slurp`;
    const values = JSON.parse(execFileSync("bash", ["-c", script], { cwd, env, stdio: ["ignore", "pipe", "pipe"], encoding: "utf8", timeout: 300_000, maxBuffer: 1 << 26 }));
    return values.flatMap((value) => [...valueFacts(`${command} => `, value)]);
  });
}

/** Nulls and empty lists vary between runs. So a key counts as gone only if the object that held it was printed. */
export function outputBreaks(released, current) {
  const place = (fact) => fact.slice(0, fact.lastIndexOf(": "));
  const [now, places] = [new Set(current), new Set(current.map(place))];
  const isBroken = (fact) => {
    const path = place(fact);
    if (places.has(path)) return !now.has(fact) && !fact.endsWith(": null") && !now.has(`${path}: null`);
    return path.endsWith(" => ") || (!path.endsWith(".*") && now.has(`${path.slice(0, path.lastIndexOf("."))}: object`));
  };
  return released.filter(isBroken).map((fact) => `gone: ${fact}`);
}
