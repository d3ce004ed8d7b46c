// `#/tickets`: the chain knows what is sold and paid; only signers know what is spent.
import { chainNow, head } from "../read/blocks.js";
import { absent } from "../read/http.js";
import { anySigner } from "../read/reading.js";
import { events } from "../read/transactions.js";
import { stored } from "../read/values.js";
import { h } from "../view/elements.js";
import { ago, coins, count, date, nym } from "../view/format.js";
import { addressLink, blockLink, link, short, txLink } from "../view/links.js";
import { pagedPanel, panel } from "../view/panel.js";
import { figures } from "../view/parts.js";
import { cards, table } from "../view/table.js";

const TICKETS_IN_A_BOOK = 50;

/** @returns {Page} */
export default () => ({
  title: "Tickets",
  lead: "Users buy ticketbooks and pay gateways with the tickets. The quorum pays the gateways from the deposits.",
  parts: [
    panel("Sold", sold, { half: true }),
    panel("Paid", paid, { half: true }),
    panel("Issued and spent, as reported by one signer", days, { every: 15 }),
    pagedPanel("Payments to providers", 1, payments, { half: true }),
    panel("Blacklisted for double spending", blacklist, { half: true, every: 60 }),
  ],
});

/** @param {Reading} ask */
async function sold(ask) {
  const [deposits, price] = await Promise.all([ask.query("ecash").getDepositsStatistics(), ask.query("ecash").getRequiredDepositAmount()]);
  const books = deposits.total_deposits_made;
  return figures(
    ["Ticketbooks", count(books), `${count(books * TICKETS_IN_A_BOOK)} tickets`],
    ["Deposited", coins([deposits.total_deposited])],
    ["Price", coins([price]), "per ticketbook"],
  );
}

/** @param {Reading} ask */
async function paid(ask) {
  const ecash = ask.query("ecash");
  const [pool, pause, limit, sweeping] = await Promise.all([ecash.getPool(), stored(ask, "ecash", "payout_pause"), ecash.getPayoutLimit().catch(absent), ecash.getSweep().catch(absent), head(ask)]);
  const isAhead = (/** @type {number} */ seconds) => seconds * 1000 > chainNow();
  const until = (/** @type {number} */ seconds) => [`until ${date(seconds * 1000)} (`, ago(seconds * 1000), ")"];
  return [figures(
    ["Tickets", count(pool.tickets_paid)],
    ["To providers", coins([pool.total_paid])],
    ["Remaining", coins([pool.left]), `for ${count(pool.tickets_payable)} tickets`],
  ),
  pause && isAhead(pause.until) && h("p.warn", "The quorum has paused payouts ", until(pause.until), "."),
  limit && isAhead(limit.payable_from) && limit.payable_from !== pause?.until && h("p.warn", "The daily limit holds payouts back ", until(limit.payable_from), "."),
  sweeping?.sweep && h("p.warn", `The quorum lets the deposits from before ${date(Number(sweeping.sweep.begun_at) / 1e6)} expire. What is unredeemed, now `, coins([sweeping.amount]),
    ", can go to ", addressLink(sweeping.sweep.recipient), ` from ${date(Number(sweeping.sweep.due_at) / 1e6)}.`)];
}

/** @param {Reading} ask */
async function days(ask) {
  const signer = await anySigner();
  /** @type {[{ issued: { issuanceDate: string, count: number }[] }, { days: { spend_date: string, shard_entries: number, aggregate_entries: number }[] }]} */
  const [{ issued }, { days }] = await Promise.all([ask.api("v1/ecash/issued-ticketbooks-count?per_page=100", signer), ask.api("v1/ecash/spent-tickets", signer)]);
  const spent = new Map(days.filter((day) => day.shard_entries || day.aggregate_entries).map((day) => [day.spend_date, day]));
  const dates = new Set([...issued.map((books) => books.issuanceDate), ...spent.keys()]);
  // A signer publishes a ticketbook only after its expiration date.
  const signed = (/** @type {string} */ day) => issued.reduce((all, books) => all + (books.issuanceDate === day ? books.count : 0), 0);
  return cards([...dates].sort().reverse(), "No records within the signer's retention period.", [
    { head: "Day", cell: (day) => day },
    { head: "Ticketbooks signed, since expired", cell: (day) => count(signed(day) || "–"), figure: true },
    { head: "Spent tickets verified", cell: (day) => count(spent.get(day)?.shard_entries ?? "–"), figure: true },
    { head: "Spent across all signers", cell: (day) => count(spent.get(day)?.aggregate_entries ?? "–"), figure: true },
  ]);
}

/** @param {Reading} ask @param {number} page */
async function payments(ask, page) {
  const { found, next } = await events(ask, "ecash", "ticket_payout", {}, page);
  const content = cards(found, "None in the transaction index.", [
    { head: "Provider", cell: ({ event }) => addressLink(event.gateway) },
    { head: "Tickets", cell: ({ event }) => count(event.tickets), figure: true },
    { head: "Amount", cell: ({ event }) => nym(event.amount.replace("unym", "")), figure: true },
    { head: "Transaction", cell: ({ tx }) => txLink(tx.hash), figure: true },
  ]);
  return { content, next };
}

/** @param {Reading} ask */
async function blacklist(ask) {
  return table(await ask.list("ecash").getBlacklistPaged(), "None.", [
    { head: "Key", cell: ({ public_key }) => short(public_key) },
    { head: "Proposal", cell: ({ info }) => link("governance", info.proposal_id, info.proposal_id) },
    { head: "Blacklisted in block", cell: ({ info }) => (info.finalized_at_height ? blockLink(info.finalized_at_height) : "only proposed") },
  ]);
}
