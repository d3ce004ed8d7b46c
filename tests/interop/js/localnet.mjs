// Starts our localnet as a separate program; what it reports goes to the published packages.
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const repository = fileURLToPath(new URL("../../..", import.meta.url));
export const contractsFolder = join(repository, "target/contracts");

export async function startLocalnet(options = ["--no-quorum"]) {
  const files = mkdtempSync(join(tmpdir(), "interop-js-"));
  const json = join(files, "report.json");
  const envFile = join(files, "localnet.env");
  const child = spawn(
    join(repository, "target/release/localnet"),
    // Epochs of an hour: none turns while a test looks.
    [...options, "--epoch", "1h", "--rpc", "127.0.0.1:0", "--contracts", contractsFolder,
      "--env-file", envFile, "--json", json],
    { stdio: ["ignore", "ignore", "inherit"] },
  );
  const stop = () => {
    child.kill();
    rmSync(files, { recursive: true, force: true });
  };
  // Also when a test file fails while it is loaded.
  process.once("exit", stop);
  const deadline = Date.now() + 300_000;
  while (!existsSync(json)) {
    if (child.exitCode !== null || Date.now() > deadline) {
      stop();
      throw new Error("the localnet did not finish its walk");
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return { report: JSON.parse(readFileSync(json, "utf8")), envFile, stop };
}
