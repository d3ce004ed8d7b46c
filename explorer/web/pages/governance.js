// `#/governance`: what the signers are about to change in the contracts, and what validators vote on. `#/governance/NUMBER`: the proposals with that number.
import { head } from "../read/blocks.js";
import { VOTING, actionsOf, chainActionsOf, governanceProposals, quorumProposal, withoutModule } from "../read/governance.js";
import { Refusal } from "../read/http.js";
import { reachesStakes } from "../read/proposals.js";
import { contracts, nameOf } from "../read/reading.js";
import { clip, h } from "../view/elements.js";
import { ago, date, duration, words } from "../view/format.js";
import { NUMBER, expect, link } from "../view/links.js";
import { namedAccount } from "../view/named.js";
import { pagedPanel, panel } from "../view/panel.js";
import { badge, facts } from "../view/parts.js";
import { atomFeed } from "../view/pending.js";

const PER_PAGE = 10;
const MOST_MESSAGES = 16;
/** `cosmos.gov.v1.ProposalStatus` */
const CHAIN_STATES = ["Unknown", "Collecting deposits", "Open", "Passed", "Rejected", "Failed"];
/** @type {Uint8Array} */
const START = new Uint8Array();

/** @typedef {import("../read/governance.js").Proposal} Proposal */

/** @param {string} number @returns {Page} */
export default (number) => (number ? numbered(Number(expect(number, NUMBER, "proposal number"))) : {
  title: "Governance",
  lead: h("p", "The signers change the contracts by vote. A change that can affect stakes waits after it has passed, so that you can undelegate first. ",
    "It can wait longer than its delay while undelegations are queued, or after a halt of the chain. ", atomFeed("To be told of proposals, follow the ")),
  parts: [pagedPanel("Proposals of the signers", 0, ofSigners, { every: 30 }), pagedPanel("Proposals of the chain", START, ofChain, { every: 120 })],
});

/** The signers and the validators number their proposals separately. @param {number} id @returns {Page} */
function numbered(id) {
  const none = h("p.quiet", "There is none with this number.");
  const notFound = (/** @type {unknown} */ error) => (error instanceof Refusal && /not ?found|doesn't exist|can not be 0/i.test(error.message) ? undefined : withoutModule(error));
  return {
    title: `Proposal ${id}`,
    lead: link("governance", "", "All governance proposals"),
    parts: [
      panel("Of the signers", async (ask) => {
        const [found] = await Promise.all([quorumProposal(ask, id).catch(notFound), contracts(), head(ask)]);
        return found ? [await proposal(ask, found), advice()] : none;
      }, { every: 30 }),
      panel("Of the chain", async (ask) => {
        const [found] = await Promise.all([ask.module("/cosmos.gov.v1.Query/Proposal", { 1: id }, "gov module").catch(notFound), contracts()]);
        return found ? chainProposal(ask, found.one(1)) : none.cloneNode(true);
      }, { every: 120 }),
    ],
  };
}

/** @param {Reading} ask @param {number} first */
async function ofSigners(ask, first) {
  await Promise.all([contracts(), head(ask)]);
  const found = [];
  for await (const one of governanceProposals(ask, first)) if (found.push(one) === PER_PAGE) break;
  const shown = await Promise.all(found.map((one) => proposal(ask, one)));
  return { content: shown.length ? [shown, advice()] : h("p.quiet", "No proposals."), next: found.at(-1)?.schedule?.previous ?? undefined };
}

const advice = () => h("p.quiet", "The list under each proposal is made from its messages: trust it over the description. Before voting, run ",
  h("code", "nym-cli quorum show"), ", which also warns of fields that a contract would ignore.");

/** @param {string[]} actions */
const actionList = (actions) => [
  h("ul", actions.slice(0, MOST_MESSAGES).map((action) => h("li", action))),
  actions.length > MOST_MESSAGES && h("p.bad", `${actions.length - MOST_MESSAGES} more messages are not shown.`),
];

/** @param {Reading} ask @param {Proposal} found */
async function proposal(ask, found) {
  const { id, msgs, title, description, proposer, schedule } = found;
  const [{ votes }, actions] = await Promise.all([ask.query("multisig").listVotes({ proposal_id: id, limit: 30 }), actionsOf(ask, msgs)]);
  const voters = (/** @type {string[]} */ ...kinds) => {
    const cast = votes.filter(({ vote, weight }) => weight > 0 && kinds.includes(vote));
    return cast.length ? h("div.row", cast.map(({ voter }) => h("span", namedAccount(voter))), votes.length >= 30 && "(of the first 30 votes)") : "nobody";
  };
  return h("article.stack",
    h("div.row", h("h3", link("governance", id, `Proposal ${id}`)), standing(found),
      schedule && ["open", "passed"].includes(found.state) && msgs.some((message) => reachesStakes(message, nameOf)) && badge("Can reach stakes", "bad")),
    actionList(actions),
    facts([["Proposed by", namedAccount(proposer)], ["The proposer says", clip(schedule ? description : title, 1024)], ["Yes", voters("yes")], ["No", voters("no", "veto")]]));
}

/** @param {Proposal} proposal @returns {Content} */
function standing({ state, schedule, votingEnds, from, until }) {
  if (state === "open") {
    const waits = schedule?.delay_secs ? `; waits at least ${duration(schedule.delay_secs * 1000)} after it passes` : "; has no delay";
    return [badge("Open", "info"), h("span", votingEnds ? ["voting ends ", ago(votingEnds)] : "voting goes on", waits)];
  }
  if (state === "expired") return [badge("Expired", "quiet"), h("span", from ? "it passed, but was not executed in time" : "the vote ended undecided")];
  if (state !== "passed") return badge(words(state), state === "executed" ? "good" : "bad");
  if (!from || !until) return badge("Passed", "info");
  return [badge("Passed", "warn"), h("span", `can be executed on ${date(from)} at the earliest, and expires on ${date(until)}`)];
}

/** @param {Reading} ask @param {Uint8Array} key */
async function ofChain(ask, key) {
  const [page] = await Promise.all([ask.module("/cosmos.gov.v1.Query/Proposals", { 4: { 1: key, 3: PER_PAGE, 5: 1 } }, "gov module").catch(withoutModule), contracts()]);
  const shown = await Promise.all(page?.all(1).slice(0, PER_PAGE).map((one) => chainProposal(ask, one)) ?? []);
  return { content: shown.length ? shown : h("p.quiet", "No proposals."), next: page?.nextKey() };
}

/** @param {Reading} ask @param {Message} one */
async function chainProposal(ask, one) {
  const actions = await chainActionsOf(ask, one);
  return h("article.stack",
    h("div.row", h("h3", link("governance", one.number(1), `Chain proposal ${one.number(1)}`)), badge(CHAIN_STATES[Number(one.number(3))] ?? CHAIN_STATES[0], "info"),
      one.bytes(9).length > 0 && h("span", "end of the vote: ", ago(Number(one.one(9).number(1)) * 1000)), Number(one.number(3)) === VOTING && actions.length > 0 && badge("Can reach stakes", "bad")),
    actionList(actions),
    facts([["The proposer says", [h("p", clip(one.text(11), 140)), h("p", clip(one.text(12), 600))]]]));
}
