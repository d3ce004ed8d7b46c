// `#/governance`: what the signers are about to change in the contracts, and what validators vote on. `#/governance/NUMBER`: the proposals with that number.
import { head } from "../read/blocks.js";
import { VOTING, actionsOf, chainActionsOf, governanceProposals, presentValues, quorumProposal, withoutModule } from "../read/governance.js";
import { Refusal } from "../read/http.js";
import { reachesStakes } from "../read/proposals.js";
import { ballots, votesNeeded } from "../read/quorum.js";
import { contracts, nameOf } from "../read/reading.js";
import { votingRules } from "../read/values.js";
import { clip, h } from "../view/elements.js";
import { ago, date, duration, nym, percent } from "../view/format.js";
import { NUMBER, expect, link } from "../view/links.js";
import { namedAccount } from "../view/named.js";
import { pagedPanel, panel } from "../view/panel.js";
import { badge, facts, figures } from "../view/parts.js";
import { atomFeed } from "../view/pending.js";
import { accounts, stateBadge, voteCount } from "../view/votes.js";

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
  parts: [
    panel("Rules of the signers' votes", rules, { every: 60 }),
    pagedPanel("Proposals of the signers", 0, ofSigners, { every: 30 }),
    pagedPanel("Proposals of the chain", START, ofChain, { every: 30 }),
  ],
});

/** @param {Reading} ask */
async function rules(ask) {
  const [threshold, times] = await Promise.all([ask.query("multisig").threshold(), votingRules(ask)]);
  const { needed, total } = votesNeeded(threshold);
  return figures(["Yes votes needed", `${needed} of ${total}`],
    ...(times ? [["A vote lasts", duration(times.voting_period_secs * 1000)], ["Delay after it passes", duration(times.delay_secs * 1000)]] : []));
}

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
      }, { every: 30 }),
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
  const { id, msgs, title, description, proposer, schedule, votes } = found;
  const isPending = ["open", "passed"].includes(found.state);
  const [cast, actions, now] = await Promise.all([votes ?? withoutCount(ask, id), actionsOf(ask, msgs), isPending ? presentValues(ask, msgs) : []]);
  return h("article.stack",
    h("div.row", h("h3", link("governance", id, `Proposal ${id}`)), stateBadge(found), h("span", standing(found)),
      schedule && isPending && msgs.some((message) => reachesStakes(message, nameOf)) && badge("Can reach stakes", "bad")),
    actionList(actions),
    facts([
      ["At present", now.length > 0 && now.map((line) => h("p", line))],
      ["Proposed by", namedAccount(proposer)],
      ["The proposer says", clip(schedule ? description : title, 1024)],
      ["Votes", isPending && votes && voteCount(votes)],
      ["Yes", accounts(cast.yes) || "nobody"], ["No", accounts(cast.no)], ["Abstained", accounts(cast.abstain)],
      ["Yet to vote", !votes?.passes && accounts(votes?.can_vote)],
    ]));
}

/** For a multisig that does not count them itself. @param {Reading} ask @param {number} id */
async function withoutCount(ask, id) {
  const all = await ballots(ask, id);
  const voters = (/** @type {string[]} */ ...kinds) => all.filter(({ vote, weight }) => weight > 0 && kinds.includes(vote)).map(({ voter }) => voter);
  return { yes: voters("yes"), no: voters("no", "veto"), abstain: voters("abstain") };
}

/** What follows the badge of its state. @param {Proposal} proposal @returns {Content} */
function standing({ state, isBlocked, schedule, votingEnds, from, until }) {
  const waits = schedule?.delay_secs ? `; waits at least ${duration(schedule.delay_secs * 1000)} after it passes` : "; has no delay";
  const times = from && until && `can be executed on ${date(from)} at the earliest, and expires on ${date(until)}`;
  switch (state) {
    case "open": return [votingEnds ? ["voting ends ", ago(votingEnds)] : "voting goes on", waits];
    case "passed": return isBlocked ? ["it passed, but the members or the threshold have changed", times && `; with enough votes it ${times}`] : times;
    case "expired": return from ? "it passed, but was not executed in time" : "the vote ended undecided";
    case "cancelled": return "by another proposal";
    default: return undefined;
  }
}

/** @param {Reading} ask @param {Uint8Array} key */
async function ofChain(ask, key) {
  const [page] = await Promise.all([ask.module("/cosmos.gov.v1.Query/Proposals", { 4: { 1: key, 3: PER_PAGE, 5: 1 } }, "gov module").catch(withoutModule), contracts()]);
  const shown = await Promise.all(page?.all(1).slice(0, PER_PAGE).map((one) => chainProposal(ask, one)) ?? []);
  return { content: shown.length ? shown : h("p.quiet", "No proposals."), next: page?.nextKey() };
}

/** @param {Reading} ask @param {Message} one */
async function chainProposal(ask, one) {
  const isOpen = Number(one.number(3)) === VOTING;
  const [actions, votes] = await Promise.all([chainActionsOf(ask, one), isOpen ? openVote(ask, one) : [["Votes", one.bytes(9).length > 0 && tally(one.one(4))]]]);
  return h("article.stack",
    h("div.row", h("h3", link("governance", one.number(1), `Chain proposal ${one.number(1)}`)), badge(CHAIN_STATES[Number(one.number(3))] ?? CHAIN_STATES[0], "info"),
      one.bytes(9).length > 0 && h("span", "end of the vote: ", ago(Number(one.one(9).number(1)) * 1000)), isOpen && actions.length > 0 && badge("Can reach stakes", "bad")),
    actionList(actions),
    facts([["The proposer says", [h("p", clip(one.text(11), 140)), h("p", clip(one.text(12), 600))]], ...votes, ["It failed because", clip(one.text(15), 600)]]));
}

/** Of a `cosmos.gov.v1.TallyResult`. @param {Message} result */
const tally = (result) => h("div.row", Object.entries({ Yes: 1, No: 3, Veto: 4, Abstained: 2 }).map(([name, field]) => h("span", `${name}: `, nym(result.text(field) || "0", 0, "NYX"))));

/** Votes weigh by stake. @param {Reading} ask @param {Message} one @returns {Promise<Content[][]>} */
async function openVote(ask, one) {
  const [counted, rules, pool] = await Promise.all([
    ask.module("/cosmos.gov.v1.Query/TallyResult", { 1: BigInt(one.number(1)) }, "gov module").catch(withoutModule),
    ask.module("/cosmos.gov.v1.Query/Params", { 1: "tallying" }, "gov module").catch(withoutModule),
    ask.module("/cosmos.staking.v1beta1.Query/Pool", {}, "staking module").catch(withoutModule),
  ]);
  if (!counted || !rules || !pool) return [];
  const [turnout, yes, veto] = [4, one.number(14) === "1" ? 11 : 5, 6].map((field) => percent(rules.one(4).text(field)));
  return [
    ["Votes so far", tally(counted.one(1))],
    ["Needed", [`Votes from ${turnout} of the `, nym(pool.one(1).text(2) || "0", 0, "NYX"), ` staked, Yes from over ${yes} of those that do not abstain, and a veto from at most ${veto}.`]],
  ];
}
