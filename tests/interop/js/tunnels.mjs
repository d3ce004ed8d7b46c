// Published clients build tunnels through the packet routers of a localnet, and others' programs for the SDK run on it.
//   node tunnels.mjs PROGRAM...
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { startLocalnet } from "./localnet.mjs";

const run = (program, ...words) => execFileSync(program, words, { stdio: "inherit", timeout: 180_000 });
const { report, envFile, stop } = await startLocalnet(["--signers", "1", "--signer-port", "0", "--no-monitors"]);
const mixTunnel = [fileURLToPath(new URL("../../mixnet-client/exit.mjs", import.meta.url)), new URL(report.signers[0].url).href];

run(process.execPath, ...mixTunnel, report.exits[0].ip_packet_router);
for (const program of process.argv.slice(2)) run("sh", "-aec", '. "$0"; exec "$1"', envFile, program);
stop();
