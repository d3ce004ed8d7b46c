// A proposal's state and votes, in the same words on every page and in `nym-cli`.
import { h } from "./elements.js";
import { words } from "./format.js";
import { namedAccount } from "./named.js";
import { badge } from "./parts.js";

/** @typedef {import("../read/governance.js").Proposal} Proposal */
/** @typedef {NonNullable<Proposal["votes"]>} Votes */

/** @type {Record<Proposal["state"], Tone>} */
const TONES = { open: "info", passed: "warn", executed: "good", cancelled: "quiet", expired: "quiet", rejected: "bad" };

/** @param {{ state: Proposal["state"], isBlocked?: boolean }} proposal */
export const stateBadge = ({ state, isBlocked }) => badge(isBlocked ? "Blocked" : words(state), TONES[state] ?? "quiet");

/** @param {Votes} votes */
export const voteCount = ({ yes_weight, total_weight, needed }) => `${yes_weight} yes of ${total_weight}, ${needed} needed`;

/** Nothing for nobody. @param {string[]} [addresses] */
export const accounts = (addresses = []) => addresses.length > 0 && h("div.row", addresses.map((address) => h("span", namedAccount(address))));
