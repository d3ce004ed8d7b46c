// A node that its owner has offered to another account.
import { absent } from "../read/http.js";
import { h } from "./elements.js";
import { ago, date } from "./format.js";
import { addressLink } from "./links.js";

/** Earlier contracts cannot tell. @param {Reading} ask @param {number} node_id */
export async function offerNotice(ask, node_id) {
  const [offer] = (await ask.query("mixnet").getNodeOffers({ start_after: Math.max(0, node_id - 1), limit: 1 }).catch(absent))?.offers ?? [];
  return offer?.node_id === node_id && h("p.warn", "Its owner has offered this node to ", addressLink(offer.to),
    `, which can take it over with its pledge until ${date(offer.until * 1000)} (`, ago(offer.until * 1000), "). Delegations stay with the node.");
}
