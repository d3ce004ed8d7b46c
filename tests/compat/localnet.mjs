// A localnet for the commands whose output is compared with the last release's.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

/** Calls `use` with its report, and the folder and environment in which commands find the network. */
export async function withLocalnet(programs, contracts, use) {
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
      // With epochs of an hour, a purchase would wait for 30 minutes. tests/compat/localnet-home buys with the wait.
      NYM_BUY_NOW: "1",
      OTHER: report.addresses["user-2"],
      GROUP: report.contracts.group,
      GATEWAY: report.nodes[0].identity,
      WASM: join(contracts, "cw4_group.wasm"),
      VESTING_ADMIN: report.mnemonics["vesting-admin"],
    });
    return await use({ cwd, env, report });
  } finally {
    localnet.kill();
    await ended;
    rmSync(cwd, { recursive: true });
  }
}
