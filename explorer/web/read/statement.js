// A statement's sums, what it lacks, and its rows as a file.
import { csv, inNym } from "./csv.js";
import { isEarning } from "./earnings.js";
import { dayOf } from "./history.js";
import { localTime, spanOfRows } from "./zones.js";

export const HOLDINGS = /** @type {const} */ (["balance", "vesting", "staked", "rewards"]);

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

/** Outside UTC, earnings have only their date. @param {Movement} row @param {string} zone */
export const timeOf = (row, zone) => (zone !== "UTC" && isEarning(row) ? dayOf(row.time) : localTime(row.time, zone));

/** Every row with its change of each holding, between the opening and the closing totals. @param {Statement} statement */
export function statementCsv({ since, until, zone = "UTC", opening, closing, rows }) {
  const amounts = (/** @type {string[]} */ ...units) => units.map((amount) => inNym(BigInt(amount)));
  const held = (/** @type {Holdings} */ holdings) => amounts(...HOLDINGS.map((name) => holdings[name]));
  const heads = "time time_zone kind balance_nym vesting_nym staked_nym rewards_nym amount_nym fee_nym reward_nym description node_id counterparty transaction memo".split(" ");
  return csv([
    heads,
    [since, zone, "opening_total", ...held(opening)],
    ...rows.map((row) => [timeOf(row, zone), zone, row.kind, ...held(row.change), ...amounts(row.amount, row.fee, row.reward),
      row.description, row.node_id, row.counterparty, row.transaction, row.memo]),
    [until, zone, "closing_total", ...held(closing)],
  ].map((cells) => heads.map((_, at) => cells[at] ?? undefined)));
}
