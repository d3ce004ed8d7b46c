// `#/nodes`, `#/nodes/FILTER`: every bonded node from the moment of its bond, whatever the monitors think of it.
import { csv, inNym } from "../read/csv.js";
import { lastAudit } from "../read/draw.js";
import { WINDOWS, dayOf, realisedYields } from "../read/history.js";
import { reason } from "../read/http.js";
import { ROLES, sum } from "../read/mixnet.js";
import { REFERENCE_AMOUNT, matches, nodeTable } from "../read/nodes.js";
import { asScore, inTime, profiles } from "../read/profiles.js";
import { signers } from "../read/reading.js";
import { choose, chosen, inAddress, orderInAddress } from "../view/address.js";
import { button, clip, h, input, set } from "../view/elements.js";
import { favouriteButton, favourites } from "../view/favourites.js";
import { count, countryName, day, nym, parseNym, percent } from "../view/format.js";
import { download, nodeLink, short } from "../view/links.js";
import { namedAccount } from "../view/named.js";
import { panel, redraw, reloadSoon } from "../view/panel.js";
import { badge, hundredths, roleBadge, saturation, score, scoreHistory } from "../view/parts.js";
import { cards, sorted } from "../view/table.js";

const USUAL_DAYS = 30;
const LEGEND = "Yield is what a new delegation earns in a year, without compounding, if the node keeps this epoch's role and score. "
  + "Roles are drawn every epoch; “If active” assumes one as a gateway or in a layer. Score = delivery × configuration. "
  + "An arrow marks a rise of margin or cost that is queued for the next interval, with its date; yields and the margin filter include it. "
  + "Stake above 100\u00a0% saturation earns no additional rewards. Names and countries are the operators' own words.";

/** @typedef {Awaited<ReturnType<typeof nodes>>[number]} Bonded */
/** `past` is what the node did in the chosen `period`, in days. @typedef {Bonded & { period: number, past: Realised }} Row */

/** @param {string} wanted @returns {Page} */
export default function (wanted) {
  const words = inAddress("filter", input({ type: "search", value: wanted, placeholder: "ID, name, country…", "aria-label": "Filter the nodes" }));
  const amount = inAddress("amount", input({ inputmode: "decimal", size: "9", value: String(REFERENCE_AMOUNT / 1_000_000n) }));
  const leastScore = inAddress("score", input({ type: "number", min: "0", max: "1", step: "0.01" }));
  const mostMargin = inAddress("margin", input({ type: "number", min: "0", max: "100", step: "any" }));
  const [withRole, unsaturated, marked] = ["role", "unsaturated", "favourites"].map((key) => inAddress(key, input({ type: "checkbox" })));
  const state = orderInAddress();
  let period = WINDOWS.find((days) => String(days) === chosen("days")) ?? USUAL_DAYS;
  const choices = WINDOWS.map((days) => button(`${days} days`, () => {
    period = days;
    choose("days", String(days), String(USUAL_DAYS));
    redraw(section);
  }, "button.small"));
  const controls = h("div.row.filters", words, h("div.row.periods", "Realised in", choices),
    h("label", "Yield for ", amount, " NYM"), h("label", "Score from ", leastScore), h("label", "Margin up to ", mostMargin, " %"),
    h("label", withRole, " Has a role"), h("label", unsaturated, " Not saturated"), h("label", marked, " Favourites"));

  /** @param {Bonded[]} all @param {RealisedYields} [realised] @returns {Row[]} */
  function filtered(all, realised) {
    const own = favourites();
    const fits = (/** @type {Bonded} */ node) => matches(words.value, node)
      && (!leastScore.value || (node.score ?? 0) / 100 >= Number(leastScore.value))
      && (!mostMargin.value || (node.rise?.margin ?? node.margin) * 100 <= Number(mostMargin.value) + 1e-9)
      && (!withRole.checked || node.role) && (!unsaturated.checked || node.saturated < 1) && (!marked.checked || own.has(node.id));
    return all.filter(fits).map((node) => ({ ...node, period, past: realised?.nodes.get(node.id)?.get(period) ?? {} }));
  }
  /** @param {Bonded[]} all @param {RealisedYields} [realised] */
  function listing(all, realised) {
    const rows = filtered(all, realised);
    choices.forEach((choice, at) => (choice.ariaPressed = String(WINDOWS[at] === period)));
    const save = () => download("nym-nodes.csv", "text/csv", exported(sorted(rows, COLUMNS, state), realised));
    return [
      h(realised ? "div.nodes.realised" : "div.nodes", cards(rows, "No such node is bonded.", COLUMNS.filter((column) => realised || !PAST.includes(column)), state)),
      h("div.row", h("span.quiet", `${count(rows.length)} of ${count(all.length)} nodes`), button("Export CSV", save, "button.small")),
      h("p.quiet", realised ? pastLegend(realised, period) : "Realised yields need a history server that offers them. You can set one under Sources."),
      h("p.quiet", LEGEND),
    ];
  }

  const section = panel("Bonded nodes", async (ask) => {
    const size = typed(amount);
    if (!size) return h("p.warn", "Enter an amount such as 1000 or 12.5.");
    const [all, realised] = await Promise.all([nodes(ask, size), inTime(realisedYields(ask)).catch((error) => void ask.caveats.add(`No realised yields. ${reason(error)}`))]);
    return () => listing(all, realised);
  }, { controls, every: 10 });
  controls.addEventListener("input", ({ target }) => (target === amount ? reloadSoon(section) : redraw(section)));
  return {
    title: "Nodes",
    lead: "Yields are per year. “Yield” is an estimate for this epoch's role.",
    parts: [section, panel("Network monitors", monitors, { every: 60 })],
  };
}

/** @param {RealisedYields} realised @param {number} period */
function pastLegend({ until, costsSince }, period) {
  const isShort = costsSince === undefined || dayOf(costsSince, 1 - period) > until;
  return `Realised yield is what delegations earned on the whole days of the ${period} days up to ${until} (UTC), per year. Where fewer days count, their number is shown. `
    + "“Active” is the share of epochs as a gateway or in a layer; standby, which earns less, is counted apart. “Cost changes” counts changes of the margin or the operating cost"
    + (!isShort ? "." : costsSince === undefined ? ", which this server has not recorded yet." : `, as recorded since ${dayOf(costsSince)}.`);
}

/** In base units; 0 for what is no amount. @param {HTMLInputElement} field */
function typed(field) {
  try {
    return BigInt(parseNym(field.value));
  } catch {
    return 0n;
  }
}

/** @param {Reading} ask @param {bigint} amount of the delegation that the yields are for */
async function nodes(ask, amount) {
  const [rows, known, measured] = await Promise.all([
    nodeTable(ask, amount),
    profiles(ask),
    inTime(measurements(ask)).catch((error) => void ask.caveats.add(`No scores or rewards. ${reason(error)}`)),
  ]);
  return rows.map((row) => {
    const { id, host, identity, owner, role } = row;
    const { name = "", country = "", history = [], missingPorts = "", score } = known.get(id) ?? {};
    const scored = measured?.scores?.[id];
    return {
      ...row, name, country, missingPorts, history, scored,
      score: row.score ?? score ?? asScore(scored?.score),
      paid: measured?.paid.get(id),
      keys: [identity, owner],
      words: [name, country, countryName(country), host, (role && ROLES.get(role)) ?? "not selected"],
    };
  });
}

/** @param {Reading} ask */
async function measurements(ask) {
  /** @type {{ epoch: number, nodes?: Record<number, Score> }} */
  const { epoch, nodes: scores } = await ask.api("v1/scores/nodes");
  const rewards = (await lastAudit(ask, epoch))?.rewards ?? [];
  return { scores, paid: new Map(rewards.map((paid) => [paid.node_id, sum([paid.operator, paid.delegates])])) };
}

/** Over the days on which it was measured. @param {Row} row */
function meanScore({ history }) {
  const scores = history.flatMap(({ score }) => score ?? []);
  return scores.length ? scores.reduce((a, b) => a + b) / scores.length : -1;
}

/** @param {Content} label @param {number} [time] */
const rising = (label, time) => set(h("span.below.warn", "↑ ", label, time && h("span.below.remark", day(time))), { title: "Rises with the next interval" });

/** Older history servers do not tell standby apart, and then there is no figure. @param {Realised} past */
function activeShare({ activeShare: active, roleShare = 0 }) {
  if (active === undefined) return null;
  return [percent(active), roleShare - active >= 0.0005 && h("span.below.remark.quiet", `${percent(roleShare - active)} standby`)];
}

/** They need a history server. @type {Column<Row>[]} */
const PAST = [
  {
    head: "Realised",
    cell: ({ past: { yearly, days = 0 }, period }) => (yearly === undefined ? null : [h("strong", percent(yearly)), days < period && h("span.below.remark.quiet", days === 1 ? "1 day" : `${days} days`)]),
    by: ({ past }) => past.yearly ?? -1,
    figure: true,
  },
  { head: "Active", cell: ({ past }) => activeShare(past), by: ({ past }) => past.activeShare ?? -1, figure: true },
  {
    head: "Cost changes",
    cell: ({ past: { costChanges, costRises } }) => (costChanges === undefined ? null : [costChanges, costRises ? h("span.below.warn", `${costRises} up`) : null]),
    by: ({ past }) => past.costChanges ?? -1,
    figure: true,
  },
];

/** On a phone each node is a card, headed by its ID and name. @type {Column<Row>[]} */
const COLUMNS = [
  { head: "Node", cell: ({ id, name }) => [nodeLink(id), h("span.narrow", favouriteButton(id)), name && h("span.name.narrow.quiet", name)], by: ({ id }) => id, lead: true },
  { head: "Name", cell: ({ id, name }) => h("div.named", favouriteButton(id), set(h("span.name", name), { title: name })), by: ({ name }) => name.toLowerCase(), wide: true },
  { head: "Stake", cell: ({ stake }) => nym(stake, 0), by: ({ stake }) => Number(stake), figure: true },
  { head: "Margin", cell: ({ margin, rise, riseAt }) => [percent(margin), rise && rising(rise.margin === undefined ? "cost" : percent(rise.margin), riseAt)], by: ({ margin, rise }) => rise?.margin ?? margin, figure: true },
  { head: "Yield", cell: ({ expected }) => (expected === undefined ? null : percent(expected)), by: ({ expected }) => expected ?? -1, figure: true },
  { head: "If active", cell: ({ ifActive }) => (ifActive === undefined ? null : percent(ifActive)), by: ({ ifActive }) => ifActive ?? -1, figure: true },
  ...PAST,
  { head: "Role", cell: ({ role, leaving, missingPorts }) => [roleBadge(role), leaving && h("span.below", badge("Unbonding", "bad")),
    missingPorts && h("span.below", badge("Restricted exit", "warn"))], by: ({ role }) => role ?? "" },
  { head: "Score", cell: (row) => (row.score === undefined ? null : score(row.score)), by: ({ score }) => score ?? -1 },
  { head: "History", cell: (row) => (meanScore(row) < 0 ? null : scoreHistory(row.history)), by: meanScore, wide: true },
  { head: "Saturation", cell: ({ saturated }) => saturation(saturated), by: ({ saturated }) => saturated },
  { head: "Country", cell: ({ country }) => (country ? set(h("span.name", countryName(country)), { title: countryName(country) }) : null), by: ({ country }) => countryName(country) },
  { head: "Cost", cell: ({ cost, rise }) => [nym(cost, 0), rise?.cost !== undefined && rising(nym(rise.cost, 0))], by: ({ cost, rise }) => Number(rise?.cost ?? cost), figure: true },
  { head: "Delivery × config", cell: ({ scored }) => (scored?.score == null ? null : h("span.quiet", `${hundredths(scored.delivery)} × ${hundredths(scored.configuration?.score ?? 0)}`)), spare: true },
  { head: "Last reward", cell: ({ paid }) => (paid === undefined ? null : nym(paid, 2)), by: ({ paid }) => Number(paid ?? -1), figure: true, spare: true },
  { head: "Host", cell: ({ host }) => clip(host, 28), by: ({ host }) => host, spare: true },
];

/** All rows that pass the filters, not only those on the screen. @param {Row[]} rows @param {RealisedYields} [realised] */
function exported(rows, realised) {
  const share = (/** @type {number | undefined} */ value) => (value === undefined ? undefined : Number(value.toFixed(6)));
  const heads = "node_id name country role unbonding stake_nym saturation margin cost_nym score score_history expected_yield yield_if_active last_reward_nym host identity_key owner raised_margin raised_cost_nym";
  const pastHeads = WINDOWS.flatMap((days) => ["realised_yield", "realised_days", "role_share", "cost_changes", "cost_rises"].map((name) => `${name}_${days}d`));
  const past = (/** @type {number} */ id) => WINDOWS.map((days) => realised?.nodes.get(id)?.get(days) ?? {})
    .flatMap(({ yearly, days, roleShare, costChanges, costRises }) => [yearly, days, roleShare, costChanges, costRises]);
  const active = (/** @type {number} */ id) => WINDOWS.map((days) => realised?.nodes.get(id)?.get(days)?.activeShare);
  return csv([[...heads.split(" "), ...pastHeads, ...WINDOWS.map((days) => `active_share_${days}d`)], ...rows.map((row) => [
    row.id, row.name, row.country, row.role && ROLES.get(row.role), String(row.leaving), inNym(row.stake), share(row.saturated), row.margin, inNym(row.cost),
    row.score === undefined ? undefined : row.score / 100,
    row.history.flatMap(({ day, score }) => (score === undefined ? [] : `${day}:${hundredths(score)}`)).join(" "),
    share(row.expected), share(row.ifActive), row.paid === undefined ? undefined : inNym(row.paid), row.host, row.identity, row.owner,
    row.rise?.margin, row.rise?.cost === undefined ? undefined : inNym(row.rise.cost), ...past(row.id), ...active(row.id),
  ])]);
}

/** @param {Reading} ask */
async function monitors(ask) {
  const [{ epoch }, members] = await Promise.all([ask.api("v1/scores/nodes"), signers(ask)]);
  /** @type {[{ monitor: string, epoch: number, hash: string }[], { monitor: string, misconduct: { kind: string } }[]]} */
  const [reports, findings] = await Promise.all([ask.api(`v1/scores/epochs/${Number(epoch)}`), ask.api("v1/scores/findings")]);
  const rows = await Promise.all(members.map(async ({ address, ed25519_identity: identity }) => {
    const own = reports.filter(({ monitor }) => monitor === identity).sort((a, b) => b.epoch - a.epoch);
    const last = own[0] && (await ask.api(`v1/scores/reports/${encodeURIComponent(own[0].hash)}`)).body;
    return { address, identity, own, last, named: findings.filter(({ monitor }) => monitor === identity) };
  }));
  return cards(rows, "None.", [
    { head: "Monitor", cell: ({ identity }) => short(identity), lead: true },
    { head: "Account", cell: ({ address }) => namedAccount(address) },
    { head: "Reports", cell: ({ own }) => own.length },
    { head: "Last report", cell: ({ last }) => last && [`epoch ${last.epoch} `, last.void && badge("void", "warn")] },
    { head: "Loop packets returned", cell: ({ last }) => last?.confidence.loops.join(" of ") },
    { head: "Misconduct", cell: ({ named }) => (named.length ? named.map(({ misconduct }) => badge(misconduct.kind, "bad")) : "none") },
  ]);
}
