// What the witnesses share: programs that end with their test, and a nyxlet.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

export const here = (path) => fileURLToPath(new URL(path, import.meta.url));
export const WORDS = "test test test test test test test test test test test junk";
export const STRANGER = "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6";
/** A contract: members with weights. */
export const GROUP = here("../../../target/contracts/cw4_group.wasm");

export const folder = mkdtempSync(join(tmpdir(), "wallets-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));

/** What a program prints; rejects if it fails. */
export async function run(program, words, env = {}) {
  return (await promisify(execFile)(program, words, { env: { ...process.env, ...env }, timeout: 300_000 })).stdout;
}

/** Starts a server, and gives the first line that it prints in JSON. */
export function serve(t, program, words, env = {}) {
  const child = spawn(program, words, { env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "exit");
  t.after(() => (child.kill(), ended));
  return new Promise((resolve, reject) => {
    createInterface(child.stdout).on("line", (line) => line.startsWith('{"') && resolve(JSON.parse(line)));
    ended.then(() => reject(new Error(`${program} has ended`)), reject);
  });
}

/** A new chain's banner. */
export const nyxlet = (t, ...words) => serve(t, process.env.NYXLET, ["--port", "0", "-o", "json", "--log", "error", ...words]);

export async function call(rpc, method, params = {}) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const { result, error } = await (await fetch(rpc, { method: "POST", body, headers: { connection: "close" } })).json();
  if (error) throw new Error(error.data);
  return result;
}

/** Asks a faucet for unym. */
export async function credit(base, address) {
  const body = JSON.stringify({ address, denom: "unym" });
  const answer = await fetch(`${base}/credit`, { method: "POST", headers: { "content-type": "application/json" }, body });
  if (answer.status !== 200) throw new Error(await answer.text());
}
