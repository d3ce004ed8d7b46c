// A statement's sums, and its CSV file in Koinly's universal format. The file equals that of `nym-cli/src/mixnet/statement/tax.rs` byte for byte.
import { utc } from "./blocks.js";
import { escapeFormulas, inNym } from "./csv.js";

export const HOLDINGS = /** @type {const} */ (["balance", "vesting", "staked", "rewards"]);

const HEADER = "Date,Sent Amount,Sent Currency,Received Amount,Received Currency,Fee Amount,Fee Currency,Label,Description,TxHash";
const EARNINGS = new Set(["earned_as_delegator", "earned_as_operator"]);
/** In these the tokens keep their owner. Every other kind, including those of later releases, is income or a transfer. */
const INTERNAL = new Set([
  "fee", "failed", "delegated", "undelegated", "redelegated_from", "redelegated_to", "bonded", "unbonded", "pledge_increased", "pledge_decreased",
  "refunded", "converted", "payment_held", "payment_released", "claimed", "compounded", "vesting_withdrawn",
]);
/** What `nym_input::escape` spells out. */
const UNPRINTABLE = /[\p{Cc}\xad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u2064\u2066-\u206f\ufeff\ufff9-\ufffb\u{e0000}-\u{e007f}]/gu;

/** @param {Holdings} holdings */
export const total = (holdings) => HOLDINGS.reduce((sum, name) => sum + BigInt(holdings[name]), 0n);

/** The sums of the rows, and whether they lead from the opening to the closing value of every holding. @param {Statement} statement */
export function totals({ opening, closing, rows }) {
  const sum = (/** @type {(row: Movement) => string | 0} */ amount) => rows.reduce((sum, row) => sum + BigInt(amount(row)), 0n);
  const change = /** @type {Holdings} */ (Object.fromEntries(HOLDINGS.map((name) => [name, String(sum((row) => row.change[name]))])));
  return {
    change,
    earned: sum((row) => (EARNINGS.has(row.kind) ? row.amount : 0)),
    paid: sum((row) => row.reward),
    tickets: sum((row) => (row.kind === "ticket_income" ? row.amount : 0)),
    fees: sum((row) => row.fee),
    reconciles: HOLDINGS.every((name) => BigInt(opening[name]) + BigInt(change[name]) === BigInt(closing[name])),
  };
}

/** @param {Statement} statement @param {"paid" | "accrued"} basis when rewards count as income */
export function taxCsv({ rows, coverage }, basis) {
  const currency = text(coverage.denom.replace(/^u/, "").toUpperCase());
  const cells = (/** @type {bigint} */ amount) => (amount > 0n ? [inNym(amount).decimal, currency] : ["", ""]);
  const lines = rows.flatMap((row) => {
    const { amount, fee, label } = taxed(row, basis === "paid");
    const description = [row.description, row.counterparty, row.memo].filter((part) => part != null).join(" | ");
    return amount ? [utc(row.time * 1000), ...[-amount, amount, fee].flatMap(cells), label, text(description), text(row.transaction ?? "")].join(",") : [];
  });
  return `${[HEADER, ...lines].join("\n")}\n`;
}

/** Stake stays its owner's, so a row about it counts only with its reward or its fee. @param {Movement} row @param {boolean} whenPaid */
function taxed(row, whenPaid) {
  const [fee, isInternal] = [BigInt(row.fee), INTERNAL.has(row.kind)];
  const amount = isInternal ? BigInt(whenPaid ? row.reward : 0) : total(row.change) + fee - BigInt(whenPaid ? row.change.rewards : 0);
  if (!amount) return { amount: -fee, fee: 0n, label: "cost" };
  const isReward = isInternal || EARNINGS.has(row.kind) || row.kind === "validator_income";
  return { amount, fee, label: isReward ? "reward" : row.kind === "ticket_income" ? "income" : "" };
}

/** Keeps a spreadsheet from running a cell as a formula, also one that splits lines at semicolons. @param {string} cell */
function text(cell) {
  const spell = (/** @type {string} */ sign) => ({ "\t": "\\t", "\n": "\\n", "\r": "\\r" })[sign] ?? `\\u{${sign.codePointAt(0)?.toString(16)}}`;
  const safe = escapeFormulas(cell.replace(UNPRINTABLE, spell));
  return /[",]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
