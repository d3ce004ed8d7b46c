// The quorum's margin, as the overview and the Quorum page state it.
import { margin, quorum } from "../read/quorum.js";
import { h } from "./elements.js";

/** @param {Reading} ask */
export async function marginNotice(ask) {
  const { signers, threshold } = await quorum(ask);
  const { tone, text } = margin(signers.map(({ state }) => state), threshold);
  return h(`p.${tone}`, text);
}
