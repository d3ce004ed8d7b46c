// The stake among which clients choose each hop, as a nym-api reports it.
import { Refusal } from "./http.js";
import { api, shared } from "./reading.js";

/** Every mixnet client needs these. The others are services, which a network need not offer. */
const REQUIRED = ["mixnet_entry", "layer1", "layer2", "layer3"];

/** @type {(ask: Reading) => Promise<Hops>} */
export const hops = shared(2000, async (ask) => ask.api("v1/nym-nodes/hops", await api()).catch((error) => {
  if (!(error instanceof Refusal)) throw error;
  throw new Refusal(`This needs a newer nym-api or a newer mixnet contract. You can choose another nym-api under Sources. ${error.message}`);
}));

/** How a hop stands against its floor. @param {Hop} hop */
export function standing({ hop, stake, floor, nodes }) {
  if (!nodes.length && !REQUIRED.includes(hop)) return "not offered";
  if ((stake ?? 0) < floor) return "below";
  if (!nodes.length) return "empty";
  return floor ? "held" : "unset";
}

/** The sum of a hop's weights. Its `stake` can be less, because that counts only nodes that signed their role. @param {Hop} hop */
export const weightOf = ({ nodes }) => nodes.reduce((sum, { stake }) => sum + stake, 0);

/** A node's expected share of a hop's new choices; nothing if clients do not choose it there. @param {Hop} hop @param {number} id */
export function shareOf(hop, id) {
  const [node, whole] = [hop.nodes.find(({ node_id }) => node_id === id), weightOf(hop)];
  return node && (whole ? node.stake / whole : 1 / hop.nodes.length);
}
