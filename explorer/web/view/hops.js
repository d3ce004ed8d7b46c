// Hops, their stakes and shares in words, and a node's part in them.
import { hops, shareOf } from "../read/hops.js";
import { h } from "./elements.js";
import { count, nym, percent, words } from "./format.js";
import { link } from "./links.js";
import { figures } from "./parts.js";

const NAMES = new Map(Object.entries({
  mixnet_entry: "Mixnet entry", layer1: "Layer 1", layer2: "Layer 2", layer3: "Layer 3",
  network_requester: "SOCKS5 exit", packet_router: "IP exit", vpn_entry: "VPN entry", vpn_exit: "VPN exit",
}));

/** @param {Hop} hop */
export const hopName = ({ hop }) => NAMES.get(hop) ?? words(hop);

/** @param {number} amount in whole NYM */
export const wholeNym = (amount) => nym(BigInt(amount) * 1_000_000n);

/** A small share does not read as none. @param {number} share of 1 */
export const smallPercent = (share) => (share > 0 && share < 0.001 ? "under 0.1\u00a0%" : percent(share));

/** @param {Reading} ask @param {number} id */
export async function expectedShares(ask, id) {
  const { epoch, hops: all } = await hops(ask);
  const served = all.flatMap((hop) => {
    const share = shareOf(hop, id);
    return share === undefined ? [] : [[hopName(hop), smallPercent(share), `nodes: ${count(hop.nodes.length)}${hop.stake == null ? ", chosen evenly" : ""}`]];
  });
  if (!served.length) return h("p.quiet", `None: clients do not choose this node for any hop in epoch ${count(epoch)}.`);
  return [
    figures(...served),
    h("p.quiet", `Its share of the new choices of each hop in epoch ${count(epoch)}, among clients that ask for no particular gateway or country. `,
      "In a layer, this is its share of the packets. See ", link("hops", "", "the stake of all hops"), "."),
  ];
}
