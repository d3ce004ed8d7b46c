// JSON output, as facts of the form `COMMAND => .KEY.KEY: TYPE`, from running commands.txt on a localnet.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

export function* valueFacts(path, value) {
  yield `${path}: ${value === null ? "null" : Array.isArray(value) ? "array" : typeof value}`;
  if (typeof value !== "object" || value === null) return;
  for (const [key, inner] of Object.entries(value)) {
    const isData = /^(\d+|n1\w{38,})$/.test(key);
    yield* valueFacts(`${path}.${isData ? "*" : key}`, inner);
  }
}

export async function outputFacts(programs, contracts) {
  const cwd = mkdtempSync(join(tmpdir(), "nym-compat-"));
  const env = { HOME: cwd, PATH: `${programs}:${process.env.PATH}` };
  const options = "--home net --env-file env --json report --rpc 127.0.0.1:0 --signer-port 0 --processes --nodes 5 --signers 2 --no-monitors --warp --pace 1d";
  const log = openSync(join(cwd, "log"), "w");
  const localnet = spawn(join(programs, "localnet"), [...options.split(" "), "--contracts", contracts], { cwd, env, stdio: ["ignore", log, log], timeout: 900_000 });
  const ended = once(localnet, "exit");
  try {
    while (!existsSync(join(cwd, "report")) && localnet.exitCode === null && localnet.signalCode === null) await setTimeout(100);
    const report = existsSync(join(cwd, "report")) && JSON.parse(readFileSync(join(cwd, "report")));
    if (!report.ok) throw new Error(`the localnet did not start:\n${readFileSync(join(cwd, "log"))}`);
    Object.assign(env, {
      MNEMONIC: report.mnemonics["user-1"],
      OTHER: report.addresses["user-2"],
      GROUP: report.contracts.group,
      GATEWAY: report.nodes[0].identity,
      WASM: join(contracts, "cw4_group.wasm"),
      VESTING_ADMIN: report.mnemonics["vesting-admin"],
    });
    const commands = readFileSync(join(import.meta.dirname, "commands.txt"), "utf8").match(/^[^#\n].*/gm);
    const functions = ["nym-cli", "nym-api", "nym-node", "nym-client", "nym-vpnc"].map((name) => `${name}() { command ${name} -c env -o json "$@"; }`);
    return commands.flatMap((command) => {
      const script = `${functions.join("\n")}\nset -o pipefail\n{ ${command}; } | jq --slurp`;
      const values = JSON.parse(execFileSync("bash", ["-c", script], { cwd, env, stdio: ["ignore", "pipe", "pipe"], encoding: "utf8", timeout: 300_000, maxBuffer: 1 << 26 }));
      return values.flatMap((value) => [...valueFacts(`${command} => `, value)]);
    });
  } finally {
    localnet.kill();
    await ended;
    rmSync(cwd, { recursive: true });
  }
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
