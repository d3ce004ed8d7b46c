// An account's earnings and statement for a range of days.
import { isEarning } from "../read/earnings.js";
import { coverage, dayOf, statement, taxFile } from "../read/history.js";
import { Refusal, reason } from "../read/http.js";
import { withMovesJoined } from "../read/moves.js";
import { Missing, heights } from "../read/reading.js";
import { stored } from "../read/settings.js";
import { HOLDINGS, missing, statementCsv, timeOf, total, totals } from "../read/statement.js";
import { cut, utcDays, zoneNamed } from "../read/zones.js";
import { choose, chosen } from "./address.js";
import { earningsChart } from "./earnings.js";
import { button, fill, form, h, input, set } from "./elements.js";
import { date, nym, signedNym, words } from "./format.js";
import { gapWarnings } from "./history.js";
import { addressLink, blockLink, download, txLink } from "./links.js";
import { memo } from "./messages.js";
import { namedNode } from "./named.js";
import { panel, reload, reloadSoon } from "./panel.js";
import { figures, folded } from "./parts.js";
import { cards } from "./table.js";

const FIRST_ROWS = 5;
const TWO_MIDNIGHTS = "Earnings count by UTC date and payouts by local date, so unclaimed rewards are not those of one moment. They are negative if a payout "
  + "includes earnings of the next UTC date. Choose UTC for the totals at one midnight.";
const CORRECTED = "Some holdings of this account changed in a way that no block explains. The history server has set them to the chain's, in the rows marked as corrections.";
const LACK = "The transactions below are incomplete: they lack daily earnings, rewards that were added to the stake, and anything older than the RPC node's index.";

/** @typedef {import("../read/zones.js").Period} Period */

/** @param {string} address @param {() => void} fallback is called if there is no history to read */
export function statementPanel(address, fallback) {
  const [since, until] = ["from", "to"].map((key) => input({ type: "date", max: "9999-12-31", value: chosen(key) }));
  const zoneName = input({ list: "zones", size: "18", maxlength: "64", value: chosen("zone", stored.get("zone") || "UTC") });
  const zones = set(h("datalist", ["UTC", ...Intl.supportedValuesOf("timeZone")].map((value) => set(h("option"), { value }))), { id: "zones" });
  const fields = h("div.row", h("label", "From ", since), h("label", "To ", until), h("label", "Time zone ", zoneName), zones, h("button", "Show"));
  const controls = set(form(() => reload(section), fields), { hidden: "" });
  controls.addEventListener("input", () => {
    // A period is all three, so an empty date is written too.
    for (const [key, { value }] of Object.entries({ from: since, to: until, zone: zoneName })) choose(key, value, "-");
    // Periods fit together only if they have the same zone.
    if (zoneNamed(zoneName.value)) stored.set("zone", zoneName.value);
    reloadSoon(section);
  });
  /** @type {{ range: string, whole: Statement } | undefined} */
  let kept;
  // A range can take many requests, so it is not read again by itself.
  const section = panel("Statement", async (ask) => {
    const covered = await coverage(ask, LACK).catch((error) => {
      fallback();
      throw error;
    });
    if (controls.hidden && chosen("from", "-") === "-") since.value = yearStart(covered);
    controls.hidden = false;
    if (until.value && since.value > until.value) return h("p.warn", "The first day is after the last day. Change one of them.");
    const zone = zoneNamed(zoneName.value);
    if (!zone) return h("p.warn", "This browser knows no such time zone. Choose a name from the list, such as Europe/Berlin or UTC.");
    const period = { since: since.value, until: until.value, zone };
    const days = utcDays(period);
    const range = JSON.stringify(days);
    // While the server lacks the reader's transaction, asking for all pages again is of no use.
    const whole = kept?.range === range && covered.height < heights.needed ? kept.whole
      : await statement(ask, address, days).catch((error) => Promise.reject(error instanceof Refusal ? new Missing(error.message) : error));
    kept = { range, whole };
    ask.saw(whole.coverage.height);
    return shown(address, cut(whole, period), period);
  }, { controls, every: 0 });
  return section;
}

/** The first day of the last twelve months, of which the present one is the last. @param {Coverage} covered */
function yearStart({ first_time, time }) {
  const now = new Date(time * 1000);
  return dayOf(Math.max(first_time, Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - 11) / 1000));
}

/** @param {string} address @param {Statement} whole @param {Period} period */
function shown(address, whole, period) {
  const { since, until, opening, closing, rows, coverage: covered, zone = "UTC" } = whole;
  const { earned, paid, tickets, fees, change, reconciles } = totals(whole);
  const sums = [{ name: `Opening, ${since}`, of: opening, write: nym }, { name: "Sum of the rows", of: change, write: signedNym }, { name: `Closing, ${until}`, of: closing, write: nym }];
  /** @type {Column<(typeof sums)[number]>[]} */
  const holdings = HOLDINGS.filter((name) => name !== "vesting" || sums.some(({ of }) => of.vesting !== "0"))
    .map((name) => ({ head: name === "rewards" ? "Unclaimed rewards" : words(name), cell: ({ of, write }) => write(of[name]), figure: true }));
  const gaps = missing(whole);
  return [
    h("h3", `${since} to ${until}, in ${zone}`),
    gapWarnings(gaps),
    rows.some(({ kind }) => kind === "correction") && h("p.warn", CORRECTED),
    h("div.parts", figures(
      ["Earned", nym(earned), "by staking in this range"],
      ["Rewards paid out", nym(paid), "or added to the stake"],
      ...(tickets ? [["Income from tickets", nym(tickets)]] : []),
      ["Fees", nym(fees)],
    )),
    earningsChart(whole),
    folded("Opening and closing totals", () => [
      cards(sums, "", [{ head: "Holdings", cell: ({ name }) => name, lead: true }, ...holdings, { head: "Total", cell: ({ of, write }) => write(total(of)), figure: true }]),
      reconciles && h("p.good", "The opening totals and the rows add up to the closing totals."),
      zone !== "UTC" && sums.some(({ of }) => of.rewards !== "0") && h("p.quiet", TWO_MIDNIGHTS),
    ]),
    !reconciles && h("p.bad", "The rows do not add up to the closing totals. Press Show to read them again, or choose another history server under Sources."),
    gaps.length > 0 && h("p.warn", "An incomplete statement is not exported. Choose days before or after the missing time, or another history server under Sources."),
    reconciles && !gaps.length && files(address, whole, period),
    movements(rows, zone),
    h("p.quiet", `The history runs from ${date(covered.first_time * 1000)} to ${date(covered.time * 1000)} (block `, blockLink(covered.height), "). Clear both dates to see all of it."),
  ];
}

/** @param {string} address @param {Statement} whole @param {Period} period */
function files(address, whole, period) {
  const status = set(h("p.quiet"), { role: "status" });
  /** @param {string} kind @param {() => string | Promise<string>} content */
  const save = (kind, content) => async () => {
    fill(status, "Making the file…");
    try {
      download(`${[address, whole.since, whole.until, whole.zone?.replaceAll("/", "_"), kind].join("-")}.csv`, "text/csv", await content());
      fill(status);
    } catch (error) {
      fill(status, h("span.bad", `No file. ${reason(error)}`));
    }
  };
  return [
    h("div.row.files",
      button("Download the statement", save("statement", () => statementCsv(whole))),
      button("Export CSV, rewards when paid", save("paid", () => taxFile(address, period, "paid"))),
      button("Export CSV, rewards when earned", save("accrued", () => taxFile(address, period, "accrued")))),
    h("p.quiet", "The exports are for tax tools. They have a day's earnings once that UTC day has ended."),
    status,
  ];
}

/** The chart has the earnings, and a row for each node and day would bury the rest. @param {Movement[]} rows @param {string} zone */
function movements(rows, zone) {
  /** @type {Column<Movement>} */
  const time = { head: `Time (${zone})`, cell: (row) => timeOf(row, zone) };
  const [daily, place] = [input({ type: "checkbox" }), h("div")];
  const draw = () => fill(place, cards(withMovesJoined(rows).filter((row) => daily.checked || !isEarning(row)).reverse(), "Nothing was moved in this range.", [time, ...COLUMNS], { shown: FIRST_ROWS }));
  daily.addEventListener("input", draw);
  return [h("div.row", h("h3", "Movements"), rows.some(isEarning) && h("label", daily, " With daily earnings")), draw()];
}

/** By how much a row changes the account's total, apart from its fee. @param {Movement} row */
const gain = ({ change, fee }) => total(change) + BigInt(fee);

/** A claim or a delegation only moves what the account owns already, so it has its own column and no sign. @type {Column<Movement>[]} */
const COLUMNS = [
  { head: "Description", cell: (row) => h("p", described(row), row.counterparty && [" · ", addressLink(row.counterparty)], memo(row.memo)), lead: true },
  { head: "In or out", cell: (row) => (gain(row) ? signedNym(gain(row)) : null), figure: true },
  {
    head: "Moved",
    cell: (row) => (row.amount === "0" || BigInt(row.amount) === gain(row) ? null
      : [nym(row.amount.replace("-", "")), row.reward !== "0" && row.reward !== row.amount.replace("-", "") && h("span.below.quiet", "rewards: ", nym(row.reward))]),
    figure: true,
  },
  { head: "Fee", cell: ({ fee }) => (fee === "0" ? null : nym(fee)), figure: true },
  { head: "Transaction", cell: ({ transaction }) => transaction && txLink(transaction) },
];

/** The server's words, in which the node becomes a link. @param {Movement & { to_node_id?: number | null }} row @returns {Content} */
function described({ description, node_id, to_node_id }) {
  const name = `node ${node_id}`;
  return [
    node_id != null && description.endsWith(name) ? [description.slice(0, -name.length), namedNode(node_id, name)] : description,
    to_node_id != null && [" to ", namedNode(to_node_id, `node ${to_node_id}`)],
  ];
}
