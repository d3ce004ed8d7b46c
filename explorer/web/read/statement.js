// A statement's sums, and its CSV file in Koinly's universal format. The file equals that of `nym-cli/src/mixnet/statement/tax.rs` byte for byte.
import { utc } from "./blocks.js";
import { escapeFormulas, inNym } from "./csv.js";
import { isEarning } from "./earnings.js";
import { DAY_SECONDS, dayOf } from "./history.js";
import { spanOfRows } from "./zones.js";

export const HOLDINGS = /** @type {const} */ (["balance", "vesting", "staked", "rewards"]);

const HEADER = "Date,Sent Amount,Sent Currency,Received Amount,Received Currency,Fee Amount,Fee Currency,Label,Description,TxHash";
/** At 10:00 UTC, all zones from -10:00 to +13:45 have the same date. */
const EARNINGS_TIME = 36_000;
/** In these the tokens keep their owner. Every other kind, including those of later releases, is income or a transfer. */
const INTERNAL = new Set([
  "fee", "failed", "delegated", "undelegated", "redelegated_from", "redelegated_to", "bonded", "unbonded", "pledge_increased", "pledge_decreased",
  "refunded", "converted", "payment_held", "payment_released", "claimed", "compounded", "vesting_withdrawn",
]);
/** The other account has a record of these too. */
const TRANSFERS = new Set(["sent", "received", "handed_over", "vesting_granted", "vesting_transferred"]);
/** The most seconds by which a transfer's record is moved. */
const MAX_SHIFT = 59;
/** What `nym_files::escape` spells out. */
const UNPRINTABLE = /[\p{Cc}\xad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u2064\u2066-\u206f\ufeff\ufff9-\ufffb\u{e0000}-\u{e007f}]/gu;

/** @param {Holdings} holdings */
export const total = (holdings) => HOLDINGS.reduce((sum, name) => sum + BigInt(holdings[name]), 0n);

/** @param {Movement[]} rows */
const changeOf = (rows) => /** @type {Holdings} */ (Object.fromEntries(HOLDINGS.map((name) => [name, String(rows.reduce((sum, row) => sum + BigInt(row.change[name]), 0n))])));

/** The sums of the rows, and whether they lead from the opening to the closing value of every holding. @param {Statement} statement */
export function totals({ opening, closing, rows }) {
  const sum = (/** @type {(row: Movement) => string | 0} */ amount) => rows.reduce((sum, row) => sum + BigInt(amount(row)), 0n);
  const change = changeOf(rows);
  return {
    change,
    earned: sum((row) => (isEarning(row) ? row.amount : 0)),
    paid: sum((row) => row.reward),
    tickets: sum((row) => (row.kind === "ticket_income" ? row.amount : 0)),
    fees: sum((row) => row.fee),
    reconciles: HOLDINGS.every((name) => BigInt(opening[name]) + BigInt(change[name]) === BigInt(closing[name])),
  };
}

/**
 * The times within a statement's days of which its server knows nothing, in seconds. `from` is null for all before the history's first block.
 * @param {Statement} statement @returns {{ from: number | null, to: number }[]}
 */
export function missing(statement) {
  const [{ from, to }, { first_height, first_time, gaps }] = [spanOfRows(statement), statement.coverage];
  const within = gaps.filter((gap) => gap.to_time >= from && gap.from_time <= to).map((gap) => ({ from: gap.from_time, to: gap.to_time }));
  return first_height > 1 && from <= first_time ? [{ from: null, to: first_time }, ...within] : within;
}

/**
 * A record never changes between exports, has an identity of its own, and has one amount. So the earnings of the running day are left out.
 * @param {Statement} statement @param {"paid" | "accrued"} basis when rewards count as income
 */
export function taxCsv(statement, basis) {
  const { rows, coverage } = statement;
  const identify = identities();
  const records = withOneOpening(rows).flatMap((row) => {
    if (isEarning(row) && dayOf(row.time) >= dayOf(coverage.time)) return [];
    const time = isEarning(row) ? row.time - (row.time % DAY_SECONDS) + EARNINGS_TIME : row.time;
    const name = isEarning(row) ? `earnings-${dayOf(time)}-node-${row.node_id ?? 0}` : (row.transaction ?? `history-${time}`);
    const description = [row.description, row.counterparty, row.memo].filter((part) => part != null).join(" | ");
    return amounts(row, basis === "paid").filter(({ amount }) => amount).map((part) => {
      const isTransfer = row.transaction != null && TRANSFERS.has(row.kind) && !part.label;
      return { ...part, description, ...identify(name, time, part.amount, isTransfer ? row.counterparty : null) };
    });
  });
  const currency = text(coverage.denom.replace(/^u/, "").toUpperCase());
  const lines = records.sort((a, b) => a.time - b.time).map(({ time, amount, label, description, id }) => {
    const cells = amount < 0n ? `${inNym(-amount).decimal},${currency},,` : `,,${inNym(amount).decimal},${currency}`;
    return [utc(time * 1000), cells, "", "", label, text(description), text(id)].join(",");
  });
  return `${[HEADER, ...lines].join("\n")}\n`;
}

/**
 * Gives each record of a file its time and id. The importer merges a withdrawal with a later deposit of the same id, and skips a record that
 * equals another. So both sides of a transfer get the same id, and equal ones are moved apart by seconds: withdrawals back, deposits forward.
 */
function identities() {
  const [counts, taken] = [new Map(), new Set()];
  /** @param {string} name @param {string} [series] */
  function numbered(name, series = name) {
    const count = counts.set(series, (counts.get(series) ?? 0) + 1).get(series);
    return count > 1 ? `${name}-${count}` : name;
  }
  /** @param {string} name @param {number} time @param {bigint} amount @param {string | null} counterparty of a transfer */
  return (name, time, amount, counterparty) => {
    const key = (/** @type {{ time: number, id: string }} */ one) => `${one.time} ${amount} ${one.id}`;
    const usual = { time, id: numbered(name) };
    const id = counterparty == null ? undefined : numbered(name, `${name} ${counterparty} ${amount < 0n}`);
    const shifted = id ? Array.from({ length: MAX_SHIFT + 1 }, (_, shift) => ({ time: amount < 0n ? time - shift : time + shift, id })) : [];
    const chosen = shifted.find((one) => !taken.has(key(one))) ?? usual;
    taken.add(key(chosen));
    return chosen;
  };
}

/** The opening rows come first, and become one. @param {Movement[]} rows */
function withOneOpening(rows) {
  const opening = rows.filter((row) => row.kind === "opening");
  return opening.length ? [{ ...opening[0], change: changeOf(opening) }, ...rows.filter((row) => row.kind !== "opening")] : rows;
}

/** Stake stays its owner's, so a row about it counts only with its reward and its fee. @param {Movement} row @param {boolean} whenPaid */
function amounts(row, whenPaid) {
  const [fee, unpaid, isInternal] = [BigInt(row.fee), BigInt(row.change.rewards), INTERNAL.has(row.kind)];
  const amount = isInternal ? BigInt(whenPaid ? row.reward : 0) : total(row.change) + fee - (whenPaid ? unpaid : 0n);
  const isReward = isInternal || isEarning(row) || row.kind === "validator_income";
  const label = isReward ? "reward" : row.kind === "ticket_income" ? "income" : "";
  return [{ amount, label }, { amount: -fee, label: "cost" }];
}

/** Keeps a spreadsheet from running a cell as a formula, also one that splits lines at semicolons. @param {string} cell */
function text(cell) {
  const spell = (/** @type {string} */ sign) => ({ "\t": "\\t", "\n": "\\n", "\r": "\\r" })[sign] ?? `\\u{${sign.codePointAt(0)?.toString(16)}}`;
  const safe = escapeFormulas(cell.replace(UNPRINTABLE, spell));
  return /[",]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
