// A node's and the network's figures by day.
import { coverage, dayOf, days, firstDay, gapsIn, realisedYield } from "../read/history.js";
import { choose, chosen } from "./address.js";
import { barChart } from "./chart.js";
import { button, h, set } from "./elements.js";
import { count, date, nym, percent, roughNym, words } from "./format.js";
import { panel, reload } from "./panel.js";
import { figures, folded } from "./parts.js";
import { table } from "./table.js";

const LENGTHS = [30, 90, 365];
const MAX_GAPS = 10;
/** @type {Tone[]} */
const TONES = ["info", "good", "warn", "quiet", "bad"];

/**
 * A chart. `values` are stacked, in the order of `names`; without them the day is a gap. `exact` writes a value in the table.
 * With `wholeDays`, a first or last day that is covered only in part is left out.
 * @template Row
 * @typedef {{ caption: string, names?: string[], values: (row: Row) => (string | number)[] | undefined, written?: (value: number) => string,
 *   exact?: (value: string) => Content, mark?: { name: string, value: number }, wholeDays?: boolean }} Measure
 */

const MONEY = { names: ["Operators", "Delegators"], written: roughNym, exact: nym };
/** @type {Measure<DayFigures>} */
const STAKE = { caption: "Stake", values: (row) => [row.pledged, row.delegated], ...MONEY };
/** @type {Measure<DayFigures>} */
const REWARDS = { caption: "Rewards", values: (row) => [row.operator_reward, row.delegator_reward], ...MONEY };
/** @type {Measure<DayFigures>} */
const DELEGATIONS = { caption: "Delegations", values: (row) => [row.delegations] };
/** @type {Measure<NodeDay>} */
const TICKETS = { caption: "Income from tickets", values: (row) => (row.ticket_income == null ? undefined : [row.ticket_income]), written: roughNym, exact: nym };
const ROLES = ["entry", "mix", "exit", "standby", "unknown"];

export const networkHistory = () => historyPanel("network", "This page shows only the present.", async (_, /** @type {Day<NetworkDay>[]} */ all) => charts(all, [
  STAKE, { caption: "Bonded nodes", values: (row) => [row.nodes] }, DELEGATIONS, REWARDS,
  { caption: "Ticketbooks sold", values: (row) => [row.ticketbooks] }, { caption: "Tickets paid for", values: (row) => [row.tickets] },
]));

/** @param {number} id @param {(ask: Reading) => Promise<number | undefined>} estimate of the yield per year */
export function nodeHistory(id, estimate) {
  const lack = "Past stake, roles and realised yield are missing, and rewards go back only as far as the RPC node's index.";
  return historyPanel(`nodes/${id}`, lack, async (ask, /** @type {Day<NodeDay>[]} */ all) => {
    const [realised, expected] = [realisedYield(all.map(({ row }) => row)), await estimate(ask)];
    const names = ["Operator", "Delegators"];
    return [
      figures(
        ["Realised yield per year", realised ? percent(realised.yearly) : "–", `whole days with delegations: ${realised?.days ?? 0}`],
        ["Estimated yield per year", expected === undefined ? "–" : percent(expected), "for a new delegation, in this epoch's role"],
      ),
      charts(all, [
        {
          caption: "Realised yield",
          wholeDays: true,
          values(row) {
            const day = realisedYield([row]);
            return day && [day.yearly * 100];
          },
          written: (value) => percent(value / 100),
          mark: expected === undefined ? undefined : { name: "Estimate", value: expected * 100 },
        },
        { ...STAKE, names }, DELEGATIONS, { ...REWARDS, names },
        ...(all.some(({ row }) => row?.tickets) ? [TICKETS] : []),
        { caption: "Epochs by role", names: ROLES.map(words), values: (row) => ROLES.map((role) => row.roles[role] ?? 0) },
      ]),
    ];
  });
}

/** @param {{ from: number | null, to: number }[]} times in seconds; `from` is null for all before the history's first block */
export function gapWarnings(times) {
  const gaps = times.map(({ from, to }) => (from == null
    ? `This history begins at ${date(to * 1000)}. Earlier earnings and transfers are missing.`
    : `The history has a gap from ${date(from * 1000)} to ${date(to * 1000)}. What happened in it is unknown.`));
  return [gaps.slice(0, MAX_GAPS).map((gap) => h("p.warn", gap)), gaps.length > MAX_GAPS && h("p.warn", `This range has ${count(gaps.length)} gaps in all.`)];
}

/** @template {DayFigures} Row @param {string} subject @param {string} lack @param {(ask: Reading, all: Day<Row>[]) => Promise<Content>} show */
function historyPanel(subject, lack, show) {
  let length = LENGTHS.find((days) => String(days) === chosen("days")) ?? LENGTHS[0];
  const choices = LENGTHS.map((choice) => button(`${choice} days`, () => {
    length = choice;
    choose("days", String(choice), String(LENGTHS[0]));
    reload(section);
  }, "button.small"));
  const controls = set(h("div.row", choices), { hidden: "" });
  const section = panel("History", async (ask) => {
    choices.forEach((choice, at) => (choice.ariaPressed = String(LENGTHS[at] === length)));
    const covered = await coverage(ask, lack);
    controls.hidden = false;
    /** @type {Day<Row>[]} */
    const all = await days(ask, subject, covered, length);
    const gaps = gapsIn(covered, firstDay(covered, length), dayOf(covered.time)).map((gap) => ({ from: gap.from_time, to: gap.to_time }));
    return [gapWarnings(gaps), all.length ? await show(ask, all) : h("p.quiet", "The history has no figures for these days.")];
  }, { controls, every: 60 });
  return section;
}

/** @template {DayFigures} Row @param {Day<Row>[]} all @param {Measure<Row>[]} measures */
function charts(all, measures) {
  const whole = all.filter(({ row }, at) => !row?.partial || (at > 0 && at < all.length - 1));
  const drawn = measures.map(({ caption, names, values, written = count, mark, wholeDays }) => barChart(caption, (wholeDays ? whole : all).map(({ date, row }) => ({
    at: date, partial: row?.partial, parts: row && values(row)?.map((value, at) => ({ value: Number(value), tone: TONES[at], name: names?.[at] })),
  })), written, { mark }));
  /** @type {Column<Day<Row>>[]} */
  const columns = measures.map(({ caption, names, values, written = count, exact }) => ({
    head: caption,
    cell({ row }) {
      const lines = row && values(row)?.map((value, at) => Number(value) !== 0 && h("span.below", names && `${names[at]} `, exact?.(String(value)) ?? written(Number(value))));
      return !lines ? "no data" : lines.some(Boolean) ? lines : written(0);
    },
    figure: true,
  }));
  return [
    h("div.charts", drawn),
    h("p.quiet", "Days are in UTC. A pale bar covers only a part of its day."),
    folded("These figures as a table", () => table(all.toReversed(), "", [{ head: "Day", cell: ({ date, row }) => [date, row?.partial && " (part)"] }, ...columns])),
  ];
}
