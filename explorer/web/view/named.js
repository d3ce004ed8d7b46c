// Nodes and members with the names that they give themselves. A name follows the ID or address, and is filled in when it arrives.
import { endpoint, remembered } from "../read/http.js";
import { profiles } from "../read/profiles.js";
import { Reading, signers } from "../read/reading.js";
import { clip, fill, h, set } from "./elements.js";
import { addressLink, link, pageOf } from "./links.js";

const KEPT_MS = 60_000;

const nodes = remembered(KEPT_MS, () => profiles(new Reading()));
/** A member's name is the host that it has announced. */
const members = remembered(KEPT_MS, async () => new Map((await signers(new Reading())).map(({ address, announce_address }) => [address, endpoint(announce_address)?.host])));

/** @param {number} id @returns {Content} */
export const namedNode = (id, label = `Node ${id}`) => [link("node", id, label), alias(nodes().then((all) => all.get(id)?.name))];

/** With its name if it is one of the signers. @param {string} address @returns {Content} */
export const namedAccount = (address) => [addressLink(address), pageOf(address) === "account" && alias(members().then((all) => all.get(address)))];

/** In quotes and in another colour, so that it cannot pass for the explorer's own words. @param {Promise<string | undefined>} name */
function alias(name) {
  const place = h("span");
  name.then((text) => text && fill(place, " ", set(h("bdi.alias", `“${clip(text, 64)}”`), { title: `Calls itself: ${clip(text, 64)}` })), () => undefined);
  return place;
}
