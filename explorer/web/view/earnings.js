// What each node has earned an account, month by month.
import { monthlyEarnings } from "../read/earnings.js";
import { sum } from "../read/mixnet.js";
import { barChart } from "./chart.js";
import { h } from "./elements.js";
import { nym, roughNym } from "./format.js";
import { namedNode } from "./named.js";
import { folded } from "./parts.js";
import { cards } from "./table.js";

/** The last is for all other nodes. @type {Tone[]} */
const TONES = ["info", "good", "warn", "accent", "quiet"];

/** @param {Statement} statement */
export function earningsChart(statement) {
  const { months, nodes } = monthlyEarnings(statement);
  if (!nodes.length) return undefined;
  const named = nodes.length > TONES.length ? TONES.length - 1 : nodes.length;
  const series = nodes.slice(0, named).map(({ id, amounts }) => ({ name: `Node ${id}`, amounts }));
  const others = nodes.slice(named);
  if (others.length) series.push({ name: `${others.length} other nodes`, amounts: months.map((_, at) => sum(others.map(({ amounts }) => amounts[at]))) });
  const bars = months.map((month, at) => ({ at: month, parts: series.map(({ name, amounts }, place) => ({ name, value: Number(amounts[at]), tone: TONES[place] })) }));
  /** @type {Column<(typeof nodes)[number]>[]} */
  const columns = months.map((month, at) => ({ head: month, cell: ({ amounts }) => (amounts[at] ? nym(amounts[at], 2, "") : null), figure: true }));
  return [
    h(months.length > 4 ? "div.tall" : "div.tall.short", barChart("Earnings by node and month", bars, roughNym)),
    folded("Earnings as a table, in NYM", () => cards(nodes, "", [
      { head: "Node", cell: ({ id }) => namedNode(id), lead: true }, { head: "Total", cell: ({ total }) => nym(total, 2, ""), figure: true }, ...columns,
    ], { shown: 10 })),
  ];
}
