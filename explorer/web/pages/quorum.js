// `#/quorum`, `#/quorum/EPOCH`: the signers, their keys, and a key ceremony step by step.
import { timeOf } from "../read/blocks.js";
import { endpoint } from "../read/http.js";
import { signers } from "../read/reading.js";
import { events } from "../read/transactions.js";
import { clip, h } from "../view/elements.js";
import { ago, date, duration, words } from "../view/format.js";
import { NUMBER, addressLink, blockLink, expect, link } from "../view/links.js";
import { namedAccount } from "../view/named.js";
import { pagedPanel, panel } from "../view/panel.js";
import { badge } from "../view/parts.js";
import { cards } from "../view/table.js";

const PROPOSALS = 10;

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
      panel("Signers", members, { half: true, every: 30 }),
      panel("Key generations", generations, { half: true, every: 15 }),
      panel("Ceremony", (ask) => ceremony(ask, wanted), { every: 10 }),
      pagedPanel("Proposals", 0, proposals, { controls: link("governance", "", "Governance proposals in plain text") }),
    ],
  };
}

/** @param {string} nanoseconds */
const time = (nanoseconds) => Number(nanoseconds) / 1e6;

/** @param {Reading} ask */
async function members(ask) {
  const rows = await Promise.all((await signers(ask)).map(async (signer) => {
    const url = endpoint(signer.announce_address);
    return { ...signer, status: url && (await ask.api("v1/ecash/signer-status", url).catch(() => undefined))?.body };
  }));
  return cards(rows, "None yet.", [
    { head: "Signer", cell: ({ assigned_index }) => assigned_index },
    { head: "State", cell: ({ status }) => (!status ? badge("Unreachable", "bad") : status.hasSigningKeys && !status.signerDisabled ? badge("Signing", "good") : badge("Not signing", "warn")) },
    { head: "Account", cell: ({ address }) => addressLink(address) },
    { head: "API", cell: ({ announce_address }) => clip(announce_address, 60) },
  ]);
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
      { head: "State", cell: ({ usable_until: end }) => (end ? [badge("Retired", "quiet"), " validity ends ", ago(time(end))] : badge("In service", "good")) },
    ]),
  ];
}

/** @param {Reading} ask @param {number} [wanted] */
async function ceremony(ask, wanted) {
  const { ceremony: running, in_service, retry } = await ask.query("dkg").getKeyGenerations();
  const latest = running?.epoch_id ?? retry?.failed_epoch_id ?? in_service?.epoch_id ?? 0;
  const epoch_id = wanted ?? latest;
  const [dealers, changes, { found: [failure] }] = await Promise.all([
    parts(ask, epoch_id), events(ask, "dkg", "dkg-state-change", { epoch_id }), events(ask, "dkg", "dkg-ceremony-failed", { epoch_id }),
  ]);
  if (!dealers.length && !changes.found.length) return h("p.quiet", `Ceremony ${epoch_id} has not begun.`);
  const steps = await Promise.all(STEPS.map(async ([state, title, part]) => {
    const height = changes.found.findLast(({ event }) => event.state === state)?.tx.height;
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
    running?.epoch_id === epoch_id && running.deadline && h("p.info", "In progress. Deadline of this phase: ", ago(time(running.deadline))),
    failure && h("p.bad", "Failed in block ", blockLink(failure.tx.height), `: ${failure.event.reason}`),
    h("div.row.quiet", dealers.map(({ node_index, dealer }) => h("span", `Signer ${node_index} is `, namedAccount(dealer), "."))),
  ];
}

/** @param {Reading} ask @param {number} epoch_id */
async function parts(ask, epoch_id) {
  const dealers = (await ask.list("dkg").getCeremonyProgress({ epoch_id })).slice(0, 100).sort((a, b) => a.node_index - b.node_index);
  const voters = (await Promise.all(dealers.map(({ proposal_id }) => (proposal_id == null ? [] : votersOf(ask, proposal_id))))).flat();
  return dealers.map((dealer) => ({ ...dealer, votes: voters.filter((voter) => voter === dealer.dealer).length }));
}

/** @param {Reading} ask @param {number} proposal_id */
async function votersOf(ask, proposal_id) {
  /** @type {string[]} */
  const voters = [];
  for (let full = true; full && voters.length <= 100; ) {
    const { votes } = await ask.query("multisig").listVotes({ proposal_id, limit: 30, start_after: voters.at(-1) });
    voters.push(...votes.map(({ voter }) => voter));
    full = votes.length === 30;
  }
  return voters;
}

/** @param {Reading} ask @param {number} before */
async function proposals(ask, before) {
  const { proposals } = await ask.query("multisig").reverseProposals({ limit: PROPOSALS, start_before: before || undefined });
  const content = cards(proposals, "No proposals.", [
    { head: "Number", cell: ({ id }) => link("governance", id, id) },
    { head: "Title", cell: ({ title }) => clip(title, 70), lead: true },
    { head: "Proposed by", cell: ({ proposer }) => namedAccount(proposer) },
    { head: "State", cell: ({ status }) => badge(words(status), status === "executed" ? "good" : status === "rejected" ? "bad" : "info") },
  ]);
  const oldest = proposals.at(-1)?.id ?? 1;
  return { content, next: oldest > 1 ? oldest : undefined };
}
