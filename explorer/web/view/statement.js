// An account's statement for a range of days.
import { utc } from "../read/blocks.js";
import { coverage, firstDay, statement } from "../read/history.js";
import { Refusal } from "../read/http.js";
import { Missing } from "../read/reading.js";
import { HOLDINGS, taxCsv, total, totals } from "../read/statement.js";
import { button, form, h, input, set } from "./elements.js";
import { date, nym, signedNym, words } from "./format.js";
import { gapWarnings } from "./history.js";
import { addressLink, blockLink, download, nodeLink, txLink } from "./links.js";
import { memo } from "./messages.js";
import { panel, reload } from "./panel.js";
import { figures } from "./parts.js";
import { cards } from "./table.js";

const USUAL_DAYS = 30;
const FIRST_ROWS = 15;
const LACK = "The tables below are incomplete: they lack daily earnings, rewards that were added to the stake, and anything older than the RPC node's index.";

/** @param {string} address */
export function statementPanel(address) {
  const [since, until] = [1, 2].map(() => input({ type: "date", max: "9999-12-31" }));
  const fields = h("div.row", h("label", "From ", since), h("label", "To ", until), h("button", "Show"));
  const controls = set(form(() => reload(set(section, { "aria-busy": "true" })), fields), { hidden: "" });
  // A range can take many requests, so it is read again only when the reader asks.
  const section = panel("Statement", async (ask) => {
    const covered = await coverage(ask, LACK);
    if (controls.hidden) since.value = firstDay(covered, USUAL_DAYS);
    controls.hidden = false;
    if (until.value && since.value > until.value) return h("p.warn", "The first day is after the last day. Change one of them.");
    const read = statement(ask, address, { since: since.value, until: until.value });
    return shown(address, await read.catch((error) => Promise.reject(error instanceof Refusal ? new Missing(error.message) : error)));
  }, { controls, every: 0 });
  return section;
}

/** @param {string} address @param {Statement} whole */
function shown(address, whole) {
  const { since, until, opening, closing, rows, coverage: covered } = whole;
  const { earned, paid, tickets, fees, change, reconciles } = totals(whole);
  const sums = [{ name: `Opening, ${since}`, of: opening, write: nym }, { name: "Sum of the rows", of: change, write: signedNym }, { name: `Closing, ${until}`, of: closing, write: nym }];
  /** @type {Column<(typeof sums)[number]>[]} */
  const holdings = HOLDINGS.filter((name) => name !== "vesting" || sums.some(({ of }) => of.vesting !== "0"))
    .map((name) => ({ head: name === "rewards" ? "Unclaimed rewards" : words(name), cell: ({ of, write }) => write(of[name]), figure: true }));
  const save = (/** @type {"paid" | "accrued"} */ basis) => () => download(`${address}-${since}-${until}-${basis}.csv`, "text/csv", taxCsv(whole, basis));
  return [
    gapWarnings(covered, since, until),
    figures(
      ["Earned", nym(earned), "by staking in this range"],
      ["Paid out", nym(paid), "or added to the stake"],
      ...(tickets ? [["Income from tickets", nym(tickets)]] : []),
      ["Fees", nym(fees)],
    ),
    cards(sums, "", [{ head: "Holdings", cell: ({ name }) => name, lead: true }, ...holdings, { head: "Total", cell: ({ of, write }) => write(total(of)), figure: true }]),
    reconciles ? h("p.good", "The opening totals and the rows add up to the closing totals.")
      : h("p.bad", "The rows do not add up to the closing totals. Press Show to read them again, or choose another history server under Sources."),
    reconciles && h("div.row", button("Export CSV, rewards when paid", save("paid")), button("Export CSV, rewards when earned", save("accrued"))),
    cards(rows.toReversed(), "Nothing happened in this range.", COLUMNS, { shown: FIRST_ROWS }),
    h("p.quiet", `The history runs from ${date(covered.first_time * 1000)} to ${date(covered.time * 1000)} (block `, blockLink(covered.height), "). Clear both dates to see all of it."),
  ];
}

/** @type {Column<Movement>[]} */
const COLUMNS = [
  { head: "Time (UTC)", cell: ({ time }) => utc(time * 1000) },
  { head: "Description", cell: (row) => h("p", row.description, row.counterparty && [" · ", addressLink(row.counterparty)], memo(row.memo)), lead: true },
  { head: "Amount", cell: ({ amount, reward }) => [signedNym(amount), reward !== "0" && reward !== amount && h("span.below.quiet", "rewards: ", nym(reward))], figure: true },
  { head: "Fee", cell: ({ fee }) => (fee === "0" ? null : nym(fee)), figure: true },
  { head: "Node", cell: ({ node_id }) => (node_id == null ? null : nodeLink(node_id)) },
  { head: "Transaction", cell: ({ transaction }) => transaction && txLink(transaction) },
];
