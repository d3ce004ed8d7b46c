// The warning about a mixnet contract that lacks funds.
import { h } from "./elements.js";
import { nym } from "./format.js";

/** @param {{ deficit: bigint, unfunded: bigint } | undefined} funds */
export function fundingWarning(funds) {
  if (funds?.deficit) {
    return h("p.bad", "The mixnet contract owes ", nym(funds.deficit), " more than it holds. Until it is funded, not every stake can be returned, including new ones.");
  }
  return funds?.unfunded ? h("p.warn", "The reward pool is underfunded by ", nym(funds.unfunded), ".") : undefined;
}
