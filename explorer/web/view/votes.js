// The notice about proposals that the chain's validators are voting on.
import { absent } from "../read/http.js";
import { clip, h, set } from "./elements.js";
import { ago } from "./format.js";
import { panel } from "./panel.js";

/** `cosmos.gov.v1.PROPOSAL_STATUS_VOTING_PERIOD` */
const VOTING = 2;
const MOST_PROPOSALS = 10;

/** A panel that is hidden while no proposal is open. */
export function openProposals() {
  /** @type {HTMLElement} */
  const section = panel("Open proposals of the chain", async (ask) => {
    const page = await ask.module("/cosmos.gov.v1.Query/Proposals", { 1: VOTING, 4: { 3: MOST_PROPOSALS } }, "gov module").catch(absent);
    const open = page?.all(1).slice(0, MOST_PROPOSALS) ?? [];
    section.hidden = !open.length;
    return open.length > 0 && [
      h("p.warn", "The validators are voting. A proposal that passes takes effect at once, and can replace any contract."),
      h("ul", open.map((one) => h("li",
        `Proposal ${one.number(1)}: `, h("code", messageTypes(one)), "; voting ends ", ago(Number(one.one(9).number(1)) * 1000),
        h("p.quiet", "The proposer says: ", clip(one.text(11), 140))))),
      page?.nextKey() && h("p.bad", `Only the oldest ${MOST_PROPOSALS} open proposals are shown.`),
    ];
  }, { every: 60 });
  return set(section, { hidden: "" });
}

/** Each type once, so that none can hide behind many others. @param {import("../read/protobuf.js").Message} proposal */
function messageTypes(proposal) {
  return [...new Set(proposal.all(2).map((message) => clip(message.text(1), 100)))].join(", ") || "no messages";
}
