// The past, from a nym-api with the history role (docs/history.md). Its last block is "now", whatever the browser's clock says.
import { historyServer } from "./history-server.js";
import { Refusal, absent, fetchText } from "./http.js";
import { Missing } from "./reading.js";

/** The lengths, in days, over which the server adds up what nodes have paid. */
export const WINDOWS = [7, 30, 365];
const MAX_PAGES = 200;
const MAX_ROWS = 50_000;
export const DAY_SECONDS = 86_400;

/** The UTC day, as in `2026-12-31`. @param {number} seconds since 1970 */
export const dayOf = (seconds, daysBack = 0) => new Date((seconds - daysBack * DAY_SECONDS) * 1000).toISOString().slice(0, 10);

/** The first of so many whole days before today, within the coverage. @param {Coverage} covered @param {number} days */
export const firstDay = ({ first_time, time }, days) => dayOf(Math.max(first_time, time - days * DAY_SECONDS));

/** @param {Coverage} covered @param {string} since @param {string} until */
export const gapsIn = ({ gaps }, since, until) => gaps.filter((gap) => dayOf(gap.to_time) >= since && dayOf(gap.from_time) <= until);

/** @param {Reading} ask @param {string} lack what the reader misses without a history server @returns {Promise<Coverage>} */
export async function coverage(ask, lack) {
  /** @type {Coverage | undefined} */
  const covered = await get(ask, "status").catch(absent);
  if (!covered) throw new Missing(`No history server is available. ${lack} You can set one under Sources.`);
  if (covered.checked_height == null) throw new Error(`The history server is still reading old blocks, and has reached block ${covered.height}.`);
  return covered;
}

/**
 * All pages of a statement as one. An empty date leaves that end of the range open.
 * @param {Reading} ask @param {string} address @param {{ since: string, until: string }} range @returns {Promise<Statement>}
 */
export async function statement(ask, address, range) {
  const all = await pages(ask, `accounts/${address}/statement`, range);
  return { ...all.at(-1), since: all[0].since, opening: all[0].opening, rows: all.flatMap((page) => page.rows) };
}

/**
 * Today and so many whole days before it, as in the list of nodes, from the first figures or the first gap on. A day of which nothing is known has no `row`.
 * @template {{ date: string }} Row
 * @param {Reading} ask @param {string} subject `network` or `nodes/ID` @param {Coverage} covered @param {number} length @returns {Promise<Day<Row>[]>}
 */
export async function days(ask, subject, covered, length) {
  /** @type {Row[]} */
  const rows = (await pages(ask, `${subject}/days`, { since: firstDay(covered, length) }).catch(absent))?.flatMap((page) => page.rows) ?? [];
  const byDate = new Map(rows.map((row) => [row.date, row]));
  const all = Array.from({ length: length + 1 }, (_, at) => dayOf(covered.time, length - at)).map((date) => ({ date, row: byDate.get(date) }));
  return all.some(({ row }) => row) ? all.slice(all.findIndex(({ date, row }) => row || gapsIn(covered, date, date).length)) : [];
}

/** Per year and without compounding, like the estimate. Only whole days count. @param {(NodeDay | undefined)[]} rows */
export function realisedYield(rows) {
  const growths = rows.flatMap((row) => (row?.growth == null || row.partial ? [] : row.growth));
  return growths.length ? { yearly: (growths.reduce((a, b) => a + b) / growths.length) * 365, days: growths.length } : undefined;
}

/** What every node has paid, by node and by the window's length in days. Older servers and those without a history have nothing. @param {Reading} ask @returns {Promise<RealisedYields | undefined>} */
export async function realisedYields(ask) {
  /** @type {{ until: string, windows: number[], costs_since: number | null, nodes: any[] } | undefined} */
  const answer = await get(ask, "nodes/yields").catch(absent);
  if (!answer) return undefined;
  const figures = (/** @type {any} */ node, /** @type {number} */ at) => {
    const [yearly, days, roleShare, activeShare, costChanges, costRises] = ["yield", "days", "role_share", "active_share", "cost_changes", "cost_rises"]
      .map((name) => node[name]?.[at]).map((value) => (Number.isFinite(value) && value >= 0 ? value : undefined));
    return { yearly, days, roleShare, activeShare, costChanges, costRises };
  };
  const nodes = new Map(answer.nodes.map((node) => [node.node_id, new Map(WINDOWS.map((days) => [days, figures(node, answer.windows.indexOf(days))]))]));
  return { until: String(answer.until).slice(0, 10), costsSince: answer.costs_since ?? undefined, nodes };
}

/** A part of a range is never returned, because its sums would be wrong. @param {Reading} ask @param {string} route @param {Record<string, string>} range */
async function pages(ask, route, range) {
  const all = [];
  for (let cursor = "", rows = 0; all.length < MAX_PAGES; ) {
    const page = await get(ask, `${route}?${query({ ...range, cursor })}`);
    if ((rows += page.rows.length) > MAX_ROWS) break;
    all.push(page);
    if (page.next == null) return all;
    if (page.next === cursor) throw new Error("The history server repeats a page: choose another under Sources.");
    cursor = page.next;
  }
  throw new Missing("This range is too long for the explorer. Choose a shorter one, or use nym-cli mixnet statement.");
}

/**
 * A period's tax file, which the server makes with the code of `nym-cli mixnet statement`.
 * @param {string} address @param {import("./zones.js").Period} period @param {"paid" | "accrued"} rewards when they count as income
 */
export async function taxFile(address, { since, until, zone = "UTC" }, rewards) {
  const route = `v1/history/accounts/${address}/tax.csv?${query({ since, until, time_zone: zone, rewards })}`;
  return fetchText(new URL(route, await historyServer())).catch((error) => {
    if (!(error instanceof Refusal && error.cause === "")) throw error;
    throw new Error("This history server makes no tax files: it is of an earlier release. Choose another under Sources, or use nym-cli mixnet statement.");
  });
}

/** Without the empty ones. @param {Record<string, string>} parameters */
const query = (parameters) => new URLSearchParams(Object.entries(parameters).filter(([, value]) => value));

/** @param {Reading} ask @param {string} route */
async function get(ask, route) {
  const server = await historyServer();
  // A refusal has a source too.
  ask.note("nym-api", server);
  return ask.api(`v1/history/${route}`, server);
}
