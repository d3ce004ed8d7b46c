// `#/governance`: what the signers are about to change in the contracts, and what validators vote on.
import { chainNow, head } from "../read/blocks.js";
import { fromHex, hex, utf8 } from "../read/bytes.js";
import { absent } from "../read/http.js";
import { inWords } from "../read/proposals.js";
import { addressOf, contracts } from "../read/reading.js";
import { clip, h } from "../view/elements.js";
import { ago, date, duration, words } from "../view/format.js";
import { addressLink, nameOf } from "../view/links.js";
import { pagedPanel } from "../view/panel.js";
import { badge, facts } from "../view/parts.js";
import { table } from "../view/table.js";
import { openProposals } from "../view/votes.js";

const PER_PAGE = 10;
const MOST_MESSAGES = 16;
const MOST_CODES = 1000;
/** After its delay a proposal can be executed for so long (docs/protocol/governance.md §2). */
const EXECUTABLE_MS = 7 * 86_400_000;
/** `cosmos.gov.v1.ProposalStatus` */
const CHAIN_STATES = ["Unknown", "Collecting deposits", "Open", "Passed", "Rejected", "Failed"];
/** @type {Uint8Array} */
const START = new Uint8Array();

/** @typedef {{ delay_secs: number, passed_at: number | null, previous: number | null }} Schedule */

/** @returns {Page} */
export default () => ({
  title: "Governance",
  lead: "The signers change the contracts by vote. A change that can affect stakes waits after it has passed, so that you can undelegate first. "
    + "It can wait longer than its delay while undelegations are queued, or after a halt of the chain.",
  parts: [
    openProposals(),
    pagedPanel("Proposals of the signers", 0, ofSigners, { every: 30 }),
    pagedPanel("Proposals of the chain", START, ofChain, { every: 120 }),
  ],
});

/** They are linked in the contract's storage, so the many proposals about tickets need not be read. @param {Reading} ask @param {number} first */
async function ofSigners(ask, first) {
  const [multisig] = await Promise.all([addressOf("multisig"), contracts(), head(ask)]);
  const stored = async (/** @type {Uint8Array} */ key) =>
    JSON.parse((await ask.wasm("RawContractState", { 1: multisig, 2: key }, "multisig contract")).text(1) || "null");
  /** @type {[number, Schedule][]} */
  const found = [];
  /** @type {number | null} */
  let next = first || (await stored(utf8("governance_last")));
  while (next && found.length < PER_PAGE) {
    const map = utf8("governance_schedules");
    /** @type {Schedule} */
    const schedule = await stored(Uint8Array.of(0, map.length, ...map, ...fromHex(next.toString(16).padStart(16, "0"))));
    found.push([next, schedule]);
    next = schedule.previous;
  }
  const shown = await Promise.all(found.map(([id, schedule]) => proposal(ask, id, schedule)));
  const advice = h("p.quiet", "The list under each proposal is made from its messages: trust it over the description. Before voting, run ",
    h("code", "nym-cli quorum show"), ", which also warns of fields that a contract would ignore.");
  return { content: shown.length ? [shown, advice] : h("p.quiet", "No proposals."), next: next ?? undefined };
}

/** @param {Reading} ask @param {number} proposal_id @param {Schedule} schedule */
async function proposal(ask, proposal_id, schedule) {
  const multisig = ask.query("multisig");
  const [{ msgs, description, proposer, status, expires }, { votes }] = await Promise.all([multisig.proposal({ proposal_id }), multisig.listVotes({ proposal_id, limit: 30 })]);
  const codes = msgs.some((message) => "wasm" in message && message.wasm && "migrate" in message.wasm) ? await ask.wasm("Codes", { 1: { 3: MOST_CODES } }) : undefined;
  const codeOf = (/** @type {number} */ id) => {
    const code = codes?.all(1).find((code) => code.number(1) === String(id));
    if (code) return `SHA-256 ${hex(code.bytes(3)).toLowerCase()}, uploaded by ${code.text(2)}`;
    return codes?.nextKey() ? "whose checksum was not read" : "which DOES NOT EXIST YET, so it could become anything";
  };
  const voters = (/** @type {string[]} */ ...kinds) => {
    const cast = votes.filter(({ vote, weight }) => weight > 0 && kinds.includes(vote));
    return cast.length ? h("div.row", cast.map(({ voter }) => addressLink(voter)), votes.length >= 30 && "(of the first 30 votes)") : "nobody";
  };
  return h("article.stack",
    h("div.row", h("h3", `Proposal ${proposal_id}`), standing(status, schedule, "at_time" in expires ? Number(expires.at_time) / 1e6 : undefined)),
    h("ul", msgs.slice(0, MOST_MESSAGES).map((message) => h("li", inWords(message, nameOf, codeOf)))),
    msgs.length > MOST_MESSAGES && h("p.bad", `${msgs.length - MOST_MESSAGES} more messages are not shown.`),
    facts([["Proposed by", addressLink(proposer)], ["The proposer says", clip(description, 1024)], ["Yes", voters("yes")], ["No", voters("no", "veto")]]));
}

/** @param {string} status @param {Schedule} schedule @param {number} [end] of the vote @returns {Content} */
function standing(status, { delay_secs, passed_at }, end) {
  if (status === "open") return [badge("Open", "info"), h("span", end && ["voting ends ", ago(end), "; "], `waits at least ${duration(delay_secs * 1000)} after it passes`)];
  if (status === "rejected") return badge(passed_at == null ? "Rejected" : "Cancelled", "bad");
  // One that passes by expiring has no deciding vote.
  const passed = passed_at == null ? end : passed_at * 1000;
  if (status !== "passed" || passed === undefined) return badge(words(status), status === "executed" ? "good" : "info");
  const from = passed + delay_secs * 1000;
  if (from + EXECUTABLE_MS < chainNow()) return badge("Passed, but not executed in time", "quiet");
  return [badge("Passed", "warn"), h("span", `can be executed on ${date(from)} at the earliest, and expires on ${date(from + EXECUTABLE_MS)}`)];
}

/** @param {Reading} ask @param {Uint8Array} key */
async function ofChain(ask, key) {
  const page = await ask.module("/cosmos.gov.v1.Query/Proposals", { 4: { 1: key, 3: PER_PAGE, 5: 1 } }, "gov module").catch(absent);
  const content = table(page?.all(1).slice(0, PER_PAGE) ?? [], "No proposals.", [
    { head: "Number", cell: (one) => one.number(1) },
    { head: "State", cell: (one) => badge(CHAIN_STATES[Number(one.number(3))] ?? CHAIN_STATES[0], "info") },
    { head: "Messages", cell: (one) => one.all(2).slice(0, MOST_MESSAGES).map((message) => h("p", h("code", clip(message.text(1), 100)))) },
    { head: "The proposer says", cell: (one) => [h("p", h("strong", clip(one.text(11), 140))), h("p", clip(one.text(12), 600))] },
    { head: "Voting ends", cell: (one) => (one.bytes(9).length ? ago(Number(one.one(9).number(1)) * 1000) : null) },
  ]);
  return { content, next: page?.nextKey() };
}
