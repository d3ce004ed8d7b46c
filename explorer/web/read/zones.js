// The days of a statement in a named time zone, by the browser's zone database. `nym-cli/src/mixnet/statement/days.rs` has the same rules.
import { utc } from "./blocks.js";
import { isEarning } from "./earnings.js";
import { DAY_SECONDS, dayOf } from "./history.js";

/** Dates are written as `2026-12-31`, and both are included. An empty one leaves that end open. @typedef {{ since: string, until: string, zone?: string }} Period */

/** @type {Map<string, Intl.DateTimeFormat>} */
const formats = new Map();

/** The zone's name as the browser spells it, or nothing if it knows no such zone. @param {string} typed */
export function zoneNamed(typed) {
  try {
    return formatOf(typed.trim() || "UTC").resolvedOptions().timeZone;
  } catch {
    return undefined;
  }
}

/** What the zone's clocks show, as in `2026-12-31 23:59:59`. @param {number} time in seconds @param {string} zone */
export const localTime = (time, zone) => utc((time + offsetAt(time, zone)) * 1000);

/**
 * The first and the last second of a period. It ends just before the next day begins, so adjacent periods neither overlap nor leave a gap.
 * @param {Period} period
 */
export const spanOf = ({ since, until, zone = "UTC" }) => ({
  from: since ? startOfDay(Date.parse(since) / 1000, zone) : -Infinity,
  to: until ? startOfDay(Date.parse(until) / 1000 + DAY_SECONDS, zone) - 1 : Infinity,
});

/** The time that a period's rows depend on. Earnings are known only by UTC day, so it covers the dates in both zones. @param {Period} period */
export function spanOfRows(period) {
  const [local, inUtc] = [spanOf(period), spanOf({ ...period, zone: "UTC" })];
  return { from: Math.min(local.from, inUtc.from), to: Math.max(local.to, inUtc.to) };
}

/** The UTC days to request from a history server. @param {Period} period */
export function utcDays(period) {
  const { from, to } = spanOfRows(period);
  return { since: period.since && dayOf(Math.max(0, from)), until: period.until && dayOf(Math.min(to, Date.parse("9999-12-31") / 1000)) };
}

/** Reduces a statement of whole UTC days to a period. Earnings belong to their UTC date in every zone. @param {Statement} whole @param {Period} period @returns {Statement} */
export function cut(whole, period) {
  const { since, until, zone = "UTC" } = period;
  const [local, inUtc] = [spanOf(period), spanOf({ since, until })];
  const span = (/** @type {Movement} */ row) => (isEarning(row) ? inUtc : local);
  const [earlier, later] = [whole.rows.filter((row) => row.time < span(row).from), whole.rows.filter((row) => row.time > span(row).to)];
  // The server's dates are in UTC, and the history's first or last block may have another date in this zone.
  const [first] = [whole.since, localTime(whole.coverage.first_time, zone).slice(0, 10)].sort();
  const [, last] = [whole.until, localTime(whole.coverage.time, zone).slice(0, 10)].sort();
  return {
    ...whole, zone,
    since: since > first ? since : first,
    until: until && until < last ? until : last,
    opening: moved(whole.opening, earlier, 1n),
    // From the server's total and not from the rows, so that a missing row still shows.
    closing: moved(whole.closing, later, -1n),
    rows: whole.rows.filter((row) => row.time >= span(row).from && row.time <= span(row).to),
  };
}

/** @param {Holdings} holdings @param {Movement[]} rows @param {bigint} sign */
function moved(holdings, rows, sign) {
  const names = /** @type {(keyof Holdings)[]} */ (Object.keys(holdings));
  return /** @type {Holdings} */ (Object.fromEntries(names.map((name) => [name, String(rows.reduce((sum, row) => sum + sign * BigInt(row.change[name]), BigInt(holdings[name])))])));
}

/** The first of two midnights, and the end of the skipped time where there is none. @param {number} midnight of that date in UTC @param {string} zone */
function startOfDay(midnight, zone) {
  const [before, after] = [-DAY_SECONDS, DAY_SECONDS].map((step) => midnight - offsetAt(midnight + step, zone));
  return [before, after].find((time) => time + offsetAt(time, zone) === midnight) ?? before;
}

/** Seconds east of UTC. @param {number} time @param {string} zone */
function offsetAt(time, zone) {
  const [, sign, hours = 0, minutes = 0, seconds = 0] = formatOf(zone).format(time * 1000).match(/GMT([-+−])(\d+):(\d+)(?::(\d+))?/) ?? [];
  return (sign === "+" ? 1 : -1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds));
}

/** @param {string} timeZone */
function formatOf(timeZone) {
  const format = formats.get(timeZone) ?? new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  formats.set(timeZone, format);
  return format;
}
