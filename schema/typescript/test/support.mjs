// What the tests share.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

import { decodeTxRaw } from "@cosmjs/proto-signing";

export const root = join(import.meta.dirname, "..");

/** What a program prints; it has to succeed. */
export function run(program, options, settings) {
  const { status, stdout, stderr, error } = spawnSync(program, options, { encoding: "utf8", timeout: 300_000, ...settings });
  assert.equal(status, 0, `${program}: ${error ?? ""}\n${stdout}\n${stderr}`);
  return stdout;
}

/** Has the compiler check a module that imports the package. */
export function assertCompiles(source) {
  // Inside the package, where its own name resolves.
  const folder = mkdtempSync(join(root, "src/generated/check-"));
  try {
    writeFileSync(join(folder, "check.ts"), source);
    const compilerOptions = { module: "nodenext", strict: true, noEmit: true, skipLibCheck: true };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
    run(join(root, "node_modules/.bin/tsc"), ["--pretty"], { cwd: folder });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** How a transaction on the chain was signed. */
export async function signingOf(chain, hash) {
  const { authInfo } = decodeTxRaw((await chain.getTx(hash)).tx);
  return { 1: "direct", 127: "amino" }[authInfo.signerInfos[0].modeInfo.single.mode];
}

export async function collect(list) {
  const all = [];
  for await (const item of list) all.push(item);
  return all;
}

/** Waits until a condition holds. */
export async function eventually(what, holds) {
  for (const end = Date.now() + 120_000; !(await holds()); await setTimeout(300)) assert.ok(Date.now() < end, `gave up waiting for ${what}`);
}

/** Moves the clock, and waits for the signers to end the epoch. */
export async function nextEpoch({ query }, rpc) {
  const epoch = async () => (await query.getCurrentIntervalDetails()).interval.total_elapsed_epochs;
  const before = await epoch();
  await fetch(rpc, { method: "POST", body: JSON.stringify({ id: 1, method: "nyxlet_warp", params: [3600] }) });
  await eventually("the end of the epoch", async () => (await epoch()) !== before);
}

/** Node and amount of an account's delegations that wait for the end of the epoch. */
export async function waitingDelegations(mixnet, owner) {
  const delegations = (await collect(mixnet.list.getPendingEpochEvents())).map(({ event }) => event.kind.delegate);
  return delegations.filter((one) => one?.owner === owner).map(({ node_id, amount }) => [node_id, amount.amount]);
}
