// `#/nodes`, `#/nodes/FILTER`: every bonded node from the moment of its bond, whatever the monitors think of it.
import { absent, reason } from "../read/http.js";
import { ROLES, roles, stakeOf, sum } from "../read/mixnet.js";
import { signers } from "../read/reading.js";
import { clip, fill, h, input } from "../view/elements.js";
import { nym, percent } from "../view/format.js";
import { addressLink, nodeLink, short } from "../view/links.js";
import { panel } from "../view/panel.js";
import { badge, hundredths, roleBadge, saturation, score } from "../view/parts.js";
import { table } from "../view/table.js";

/** The list is the chain's: it waits no longer for a signer. */
const PATIENCE_MS = 5000;

/** @param {string} wanted @returns {Page} */
export default function (wanted) {
  const filter = input({ type: "search", value: wanted, placeholder: "Host, identity, role…", "aria-label": "Filter the nodes" });
  /** @type {TableState} */
  const state = {};
  let draw = () => h("div");
  filter.addEventListener("input", () => draw());

  /** @param {Reading} ask */
  async function list(ask) {
    const [all, place] = [await nodes(ask), h("div")];
    draw = () => fill(place, nodeTable(all.filter((node) => node.words.includes(filter.value.trim().toLowerCase())), state));
    return draw();
  }
  return {
    title: "Nodes",
    lead: "Score = delivery × configuration. Stake above 100 % saturation earns no additional rewards.",
    parts: [panel("Bonded nodes", list, { controls: filter, every: 10 }), panel("Network monitors", monitors, { every: 60 })],
  };
}

/** @param {Reading} ask */
async function nodes(ask) {
  /** @type {Promise<never>} */
  const late = new Promise((_, reject) => setTimeout(reject, PATIENCE_MS, new Error("The nym-api is slow to answer.")));
  const [bonded, assigned, { interval }, measured] = await Promise.all([
    ask.list("mixnet").getNymNodesDetailedPaged(),
    roles(ask),
    ask.query("mixnet").getRewardingParams(),
    Promise.race([measurements(ask), late]).catch((error) => void ask.caveats.add(`No scores or rewards. ${reason(error)}`)),
  ]);
  return bonded.map((node) => {
    const { node_id: id, node: { host, identity_key }, owner, is_unbonding: leaving } = node.bond_information;
    const [role, stake] = [assigned.get(id), stakeOf(node)];
    return {
      id, host, role, stake, leaving,
      costs: node.rewarding_details.cost_params,
      saturated: Number(stake) / Number(interval.stake_saturation_point),
      scored: measured && (measured.scores[id] ?? { score: null }),
      paid: measured?.paid.get(id),
      words: [`node ${id}`, host, identity_key, owner, role ? ROLES.get(role) : "not selected"].join("\n").toLowerCase(),
    };
  });
}

/** @param {Reading} ask */
async function measurements(ask) {
  /** @type {{ epoch: number, nodes: Record<number, Score> }} */
  const { epoch, nodes: scores } = await ask.api("v1/scores/nodes");
  const audit = async (/** @type {number} */ back) => (epoch >= back ? ask.api(`v1/epochs/${epoch - back}/audit`).catch(absent) : undefined);
  /** @type {{ node_id: number, operator: string, delegates: string }[]} */
  const rewards = ((await audit(1)) ?? (await audit(2)))?.rewards ?? [];
  return { scores, paid: new Map(rewards.map((paid) => [paid.node_id, sum([paid.operator, paid.delegates])])) };
}

/** @param {Awaited<ReturnType<typeof nodes>>} rows @param {TableState} state */
const nodeTable = (rows, state) => table(rows, "No such node is bonded.", [
  { head: "Node", cell: ({ id }) => nodeLink(id), by: ({ id }) => id },
  { head: "Role", cell: ({ role, leaving }) => [roleBadge(role), leaving && badge("Unbonding", "bad")], by: ({ role }) => role ?? "" },
  { head: "Score", cell: ({ scored }) => scored && score(scored.score), by: ({ scored }) => scored?.score ?? -1 },
  { head: "Delivery × config", cell: ({ scored }) => (scored?.score == null ? null : h("span.quiet", `${hundredths(scored.delivery)} × ${hundredths(scored.configuration?.score ?? 0)}`)) },
  { head: "Stake", cell: ({ stake }) => nym(stake, 0), by: ({ stake }) => Number(stake), figure: true },
  { head: "Saturation", cell: ({ saturated }) => saturation(saturated), by: ({ saturated }) => saturated },
  { head: "Margin", cell: ({ costs }) => percent(costs.profit_margin_percent), by: ({ costs }) => Number(costs.profit_margin_percent), figure: true },
  { head: "Cost", cell: ({ costs }) => nym(costs.interval_operating_cost.amount, 0), by: ({ costs }) => Number(costs.interval_operating_cost.amount), figure: true },
  { head: "Last reward", cell: ({ paid }) => (paid === undefined ? null : nym(paid, 2)), by: ({ paid }) => Number(paid ?? -1), figure: true },
  { head: "Host", cell: ({ host }) => clip(host, 28), by: ({ host }) => host },
], state);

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
  return table(rows, "None.", [
    { head: "Monitor", cell: ({ identity }) => short(identity) },
    { head: "Account", cell: ({ address }) => addressLink(address) },
    { head: "Reports", cell: ({ own }) => own.length },
    { head: "Last report", cell: ({ last }) => last && [`epoch ${last.epoch} `, last.void && badge("void", "warn")] },
    { head: "Loop packets returned", cell: ({ last }) => last?.confidence.loops.join(" of ") },
    { head: "Misconduct", cell: ({ named }) => (named.length ? named.map(({ misconduct }) => badge(misconduct.kind, "bad")) : "none") },
  ]);
}
