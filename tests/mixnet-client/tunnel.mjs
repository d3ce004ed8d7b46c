// The worker of the published `mix-tunnel`, adapted to Node (worker.mjs): it registers, authenticates, and its cover traffic comes
// back. It wants a tunnel over an exit, which is not there.
//   node tunnel.mjs NYM-API-URL
import { acked } from "./browser.mjs";
import { startWorker } from "./worker.mjs";

const ACKS = 100;
const [nymApi] = process.argv.slice(2);

const gateways = await (await fetch(`${nymApi}v2/unstable/nym-nodes/skimmed/entry-gateways`)).json();
const [{ ed25519_identity_pubkey: identity, x25519_sphinx_pubkey: encryption }] = gateways.nodes.data;
const nobody = `${identity}.${encryption}@${identity}`;
const failed = (await startWorker(nymApi)).setupMixTunnel({ preferredIpr: nobody, forceTls: false });
await Promise.race([acked(ACKS), failed]);
console.log(ACKS, "packets have come back");
process.exit(0);
