// `#/quorum`, `#/quorum/EPOCH`: the signers, their keys, and a key ceremony step by step.
import { timeOf } from "../read/blocks.js";
import { quorumProposal } from "../read/governance.js";
import { absent } from "../read/http.js";
import { awaited, ballots, keyInService, members, quorum } from "../read/quorum.js";
import { events } from "../read/transactions.js";
import { clip, h } from "../view/elements.js";
import { ago, date, duration } from "../view/format.js";
import { NUMBER, addressLink, blockLink, expect, link } from "../view/links.js";
import { marginNotice } from "../view/margin.js";
import { namedAccount } from "../view/named.js";
import { pagedPanel, panel } from "../view/panel.js";
import { badge } from "../view/parts.js";
import { cards } from "../view/table.js";
import { accounts, stateBadge } from "../view/votes.js";

const PROPOSALS = 10;

/** @type {Record<import("../read/quorum.js").SignerState, [string, Tone]>} */
const STATES = {
  ready: ["Signing", "good"],
  silent: ["Does not answer", "bad"],
  unasked: ["Cannot be asked", "quiet"],
  keyless: ["Lacks its key share", "bad"],
  disabled: ["Cannot sign", "bad"],
  "no share": ["Has no key share", "bad"],
};

/** The steps, and what a signer has done in each. @type {[state: string, title: string, part?: (dealer: DealerProgress & { votes: number }) => string | false][]} */
const STEPS = [
  ["public_key_submission", "Signers register", () => "registered"],
  ["dealing_exchange", "Signers exchange dealings", ({ complete_dealings: dealt, key_share_submitted }) => (dealt ? `${dealt} dealings` : key_share_submitted && "no dealings stored")],
  ["verification_key_submission", "Signers publish verification key shares", (dealer) => dealer.key_share_submitted && "published"],
  ["verification_key_validation", "Signers validate the shares and vote", ({ votes }) => votes > 0 && `voted on ${votes}`],
  ["verification_key_finalization", "Key shares are finalized", (dealer) => dealer.key_share_verified && "confirmed"],
  ["in_progress", "The key is in service"],
];

/** @param {string} epoch @returns {Page} */
export default function (epoch) {
  const wanted = epoch ? Number(expect(epoch, NUMBER, "ceremony number")) : undefined;
  return {
    title: "Quorum",
    lead: "The signers issue ticketbooks with a threshold key. Each gets one share of it in a distributed key generation (DKG) ceremony.",
    parts: [
      panel("Signers", signers, { every: 15 }),
      panel("Ceremony", (ask) => ceremony(ask, wanted), { every: 10 }),
      panel("Key generations", generations, { every: 15 }),
      pagedPanel("Proposals", 0, proposals, { controls: link("governance", "", "Governance proposals in plain text") }),
    ],
  };
}

/** @param {string} nanoseconds */
const time = (nanoseconds) => Number(nanoseconds) / 1e6;

/** @param {Reading} ask */
async function signers(ask) {
  const [all, notice] = await Promise.all([quorum(ask), marginNotice(ask)]);
  return [
    notice,
    cards(all.signers, "None yet.", [
      { head: "Account", cell: ({ address }) => addressLink(address), lead: true },
      { head: "Signer", cell: ({ index }) => index },
      { head: "State", cell: ({ state, isMember }) => [badge(...STATES[state]), !isMember && [" ", badge("No longer a member", "warn")]] },
      { head: "API", cell: ({ url }) => url && clip(url, 60) },
    ]),
    all.signers.some(({ state }) => state === "no share") && h("p.quiet", "A member without a key share can vote, but not sign. It gets one by taking part in a ceremony."),
  ];
}

/** @param {Reading} ask */
async function generations(ask) {
  const [all, { retry }] = await Promise.all([ask.list("dkg").getKeyGenerationsHistory(), ask.query("dkg").getKeyGenerations()]);
  return [
    retry && h("p.warn", link("quorum", retry.failed_epoch_id, `Ceremony ${retry.failed_epoch_id}`), " has failed. Next attempt: ", ago(time(retry.not_before))),
    cards(all.reverse(), "No key has been generated.", [
      { head: "From", cell: ({ epoch_id }) => link("quorum", epoch_id, `Ceremony ${epoch_id}`) },
      { head: "Key", cell: ({ resharing }) => (resharing ? "reshared" : "new") },
      { head: "Threshold", cell: ({ threshold, verified_keys }) => `${threshold} of ${verified_keys}` },
      { head: "State", cell: ({ usable_until: end }) => (end ? [badge("Retired", "quiet"), " end of validity: ", ago(time(end))] : badge("In service", "good")) },
    ]),
  ];
}

/** @param {Reading} ask @param {number} [wanted] */
async function ceremony(ask, wanted) {
  const { ceremony: running, in_service, retry } = await ask.query("dkg").getKeyGenerations();
  const latest = running?.epoch_id ?? retry?.failed_epoch_id ?? in_service?.epoch_id ?? 0;
  const epoch_id = wanted ?? latest;
  const isRunning = running?.epoch_id === epoch_id;
  const indexed = async (/** @type {string} */ name) => (await events(ask, "dkg", name, { epoch_id }).catch(absent))?.found ?? [];
  const [dealers, changes, [failure]] = await Promise.all([parts(ask, epoch_id), indexed("dkg-state-change"), indexed("dkg-ceremony-failed")]);
  if (!dealers.length && !changes.length && !isRunning) return h("p.quiet", `Ceremony ${epoch_id} has not begun.`);
  const waiting = isRunning && accounts(await waitsFor(ask, running.state, dealers));
  const steps = await Promise.all(STEPS.map(async ([state, title, part]) => {
    const height = changes.findLast(({ event }) => event.state === state)?.tx.height;
    return { title, part, height, began: height && (await timeOf(ask, height)) };
  }));
  // The contract knows who did what even where the index has forgotten when.
  const reached = steps.filter(({ height, part }) => height || (part && dealers.some(part)));
  const neighbours = [epoch_id > 0 && link("quorum", epoch_id - 1, "← Earlier"), epoch_id < latest && link("quorum", epoch_id + 1, "Later →")];
  return [
    h("div.row", h("h3", `DKG epoch ${epoch_id}`), neighbours),
    h("ol.timeline", reached.map(({ title, part, height, began }, at) => {
      const ended = reached[at + 1]?.began;
      const when = height ? ["Block ", blockLink(height), began && [` · ${date(began)}`, ended && ` · took ${duration(ended - began)}`]] : "The transaction index has no time for this phase.";
      const done = part && dealers.map((dealer) => badge(`Signer ${dealer.node_index}: ${part(dealer) || "nothing"}`, part(dealer) ? "good" : "warn"));
      return h("li", h("strong", title), h("span.quiet", when), h("div.row", done));
    })),
    isRunning && running.deadline && h("p.info", "In progress. Deadline of this phase: ", ago(time(running.deadline))),
    waiting && h("div.row", h("span.warn", "It waits for"), waiting),
    failure && h("p.bad", "Failed in block ", blockLink(failure.tx.height), `: ${failure.event.reason}`),
    h("div.row.quiet", dealers.map(({ node_index, dealer }) => h("span", `Signer ${node_index} is `, namedAccount(dealer)))),
  ];
}

/** @param {Reading} ask @param {string | Record<string, { resharing: boolean }>} state @param {Awaited<ReturnType<typeof parts>>} dealers */
async function waitsFor(ask, state, dealers) {
  if (typeof state === "string") return [];
  const [[phase, { resharing }]] = Object.entries(state);
  const [voters, { key_size }, key] = await Promise.all([members(ask), ask.query("dkg").getState(), resharing ? keyInService(ask) : undefined]);
  return awaited(phase, { voters, dealers, dealings: key_size, holders: key?.shares.map(({ owner }) => owner) });
}

/** @param {Reading} ask @param {number} epoch_id */
async function parts(ask, epoch_id) {
  const dealers = (await ask.list("dkg").getCeremonyProgress({ epoch_id })).slice(0, 100).sort((a, b) => a.node_index - b.node_index);
  const voters = (await Promise.all(dealers.map(({ proposal_id }) => (proposal_id == null ? [] : ballots(ask, proposal_id))))).flat();
  return dealers.map((dealer) => ({ ...dealer, votes: voters.filter(({ voter }) => voter === dealer.dealer).length }));
}

/** @param {Reading} ask @param {number} before */
async function proposals(ask, before) {
  const { proposals } = await ask.query("multisig").reverseProposals({ limit: PROPOSALS, start_before: before || undefined });
  // cw3 calls a cancelled or expired proposal rejected, and a lapsed one passed.
  const rows = await Promise.all(proposals.map((one) => (one.status === "executed" ? { ...one, state: one.status } : quorumProposal(ask, one.id))));
  const content = cards(rows, "No proposals.", [
    { head: "Number", cell: ({ id }) => link("governance", id, id) },
    { head: "Title", cell: ({ title }) => clip(title, 70), lead: true },
    { head: "Proposed by", cell: ({ proposer }) => namedAccount(proposer) },
    { head: "State", cell: stateBadge },
  ]);
  const oldest = proposals.at(-1)?.id ?? 1;
  return { content, next: oldest > 1 ? oldest : undefined };
}
