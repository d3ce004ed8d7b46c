// What one account's delegations would earn, for the estimate and the advice, by the contract's formulas (docs/protocol/mixnet-contract.md §9).
// These are estimates in base units, so doubles are exact enough. No amount that is signed comes from here.
import { absent } from "./http.js";
import { funding, roles, waiting } from "./mixnet.js";

const SECONDS_IN_A_YEAR = 365 * 86_400;
/** Each can take a query of its own. */
const MOST_MOVES = 30;

/** @typedef {Awaited<ReturnType<typeof rewardTerms>>} Terms */
/** @typedef {Awaited<ReturnType<typeof costTerms>>} CostTerms */
/** @typedef {{ operator: number, delegates: number, margin: number, cost: number }} Stake */
/** The node's share of the epoch's work, and the score that it is paid by, from 0 to 1. @typedef {{ work: number, performance: number }} Duty */

/** All that rewards depend on besides the node. @param {Reading} ask */
export async function rewardTerms(ask) {
  const mixnet = ask.query("mixnet");
  const [{ interval: params, rewarded_set: places }, { interval }, costing, funds, assigned] = await Promise.all([
    mixnet.getRewardingParams(), mixnet.getCurrentIntervalDetails(), costTerms(ask), funding(ask), roles(ask),
  ]);
  const filled = (/** @type {Role[]} */ ...wanted) => [...assigned.values()].filter((role) => wanted.includes(role)).length;
  // A set that was drawn before its places were reduced shares the same work.
  const active = Math.max(places.entry_gateways, filled("eg")) + Math.max(places.exit_gateways, filled("xg")) + Math.max(places.mixnodes, filled("l1", "l2", "l3"));
  const factor = Number(params.active_set_work_factor);
  const standbyWork = 1 / (factor * active + Math.max(places.standby, filled("stb")));
  return {
    ...costing, assigned, standbyWork,
    activeWork: factor * standbyWork,
    budget: Math.min(Number(params.epoch_reward_budget), Number(funds?.available ?? Infinity)),
    saturationPoint: Number(params.stake_saturation_point),
    alpha: Number(params.sybil_resistance),
    places: places.entry_gateways + places.exit_gateways + places.mixnodes + places.standby,
    epochSeconds: interval.epoch_length.secs,
    epochsInInterval: interval.epochs_in_interval,
    intervalEnd: intervalEnd(interval),
    /** Of this interval, after the current one. */
    epochsLeft: interval.epochs_in_interval - interval.current_epoch_id - 1,
  };
}

/**
 * When queued costs take effect, in milliseconds since 1970.
 * @param {{ current_epoch_start: string, current_epoch_id: number, epochs_in_interval: number, epoch_length: { secs: number } }} interval
 */
export const intervalEnd = ({ current_epoch_start, current_epoch_id, epochs_in_interval, epoch_length }) =>
  Date.parse(current_epoch_start) + (epochs_in_interval - current_epoch_id) * epoch_length.secs * 1000;

/** The limits of operators' costs and, by node, the costs that are queued for the next interval. @param {Reading} ask */
export async function costTerms(ask) {
  const [{ operators_params: limits }, events] = await Promise.all([ask.query("mixnet").getStateParams(), ask.list("mixnet").getPendingIntervalEvents()]);
  const changes = events.flatMap(({ event: { kind } }) => costChange(kind) ?? []);
  return { limits, coming: new Map(changes.map(({ node_id, new_costs }) => [node_id, new_costs])) };
}

/**
 * The costs that a pending interval event sets, if any. Upstream's contract has another name for those of legacy mixnodes.
 * @param {any} kind @returns {{ node_id: number, new_costs: NodeDetails["rewarding_details"]["cost_params"] } | undefined}
 */
export function costChange(kind) {
  const change = kind?.change_nym_node_cost_params ?? kind?.change_mix_cost_params;
  return change && { node_id: change.node_id ?? change.mix_id, new_costs: change.new_costs };
}

/**
 * The queued margin and cost, each only if it rises; nothing if neither does. Spread over a `Stake`, it gives the costs for a yearly yield.
 * @param {CostTerms} terms @param {NodeDetails} node @returns {{ margin?: number, cost?: number } | undefined}
 */
export function costRise(terms, { bond_information: { node_id }, rewarding_details: { cost_params } }) {
  const queued = terms.coming.get(node_id);
  if (!queued) return undefined;
  const [now, { margin, cost }] = [costs(terms, cost_params), costs(terms, queued)];
  return margin > now.margin || cost > now.cost ? { ...(margin > now.margin && { margin }), ...(cost > now.cost && { cost }) } : undefined;
}

/** @param {Terms} terms @param {Role | undefined} role */
export const workOf = (terms, role) => (!role ? 0 : role === "stb" ? terms.standbyWork : terms.activeWork);

/** @param {Terms} terms @param {NodeDetails} node @returns {Stake} */
export const stakeNow = (terms, { rewarding_details: stake }) =>
  ({ operator: Number(stake.operator), delegates: Number(stake.delegates), ...costs(terms, stake.cost_params) });

/** What the operator and all delegators get for one epoch. @param {Terms} terms @param {Stake} stake @param {Duty} duty */
export function epochReward({ budget, saturationPoint, alpha, places, epochsInInterval }, { operator, delegates, margin, cost }, { work, performance }) {
  if (!work) return { operator: 0, delegates: 0 };
  const saturated = (/** @type {number} */ amount) => Math.min(1, amount / saturationPoint);
  const reward = (budget * performance * saturated(operator + delegates) * (work + (alpha * saturated(operator)) / places)) / (1 + alpha);
  const profit = Math.max(0, reward - (cost / epochsInInterval) * performance);
  const shared = (profit * (1 - margin) * delegates) / (operator + delegates);
  return { operator: reward - shared, delegates: shared };
}

/** What a new delegation earns in a year, as a share of it and without compounding. @param {Terms} terms @param {Stake} stake @param {Duty} duty @param {number} amount */
export function yearlyYield(terms, stake, duty, amount) {
  const delegates = stake.delegates + amount;
  return (epochReward(terms, { ...stake, delegates }, duty).delegates / delegates) * (SECONDS_IN_A_YEAR / terms.epochSeconds);
}

/**
 * The node as a delegation made now will find it: after this epoch's reward and the requests that wait. `later` are its costs from the
 * next interval on.
 * @param {Reading} ask @param {Terms} terms @param {NodeDetails} node @param {Duty} duty
 */
export async function outlook(ask, terms, node, duty) {
  const [mixnet, { node_id }] = [ask.query("mixnet"), node.bond_information];
  const requests = (await waiting(ask)).filter((request) => request.node_id === node_id || request.to_node_id === node_id);
  const total = (/** @type {string} */ kind) => requests.reduce((sum, request) => sum + (request.kind === kind ? Number(request.amount?.amount) : 0), 0);
  const moves = requests.filter(({ kind, move_id }) => kind === "undelegate" || move_id !== undefined);
  if (moves.length > MOST_MOVES) ask.caveats.add(`Only ${MOST_MOVES} of ${moves.length} waiting undelegations and redelegations are counted.`);
  let [withdrawn, arriving] = [0, 0];
  await Promise.all(moves.slice(0, MOST_MOVES).map(async ({ owner = "", node_id: from = node_id, proxy, amount }) => {
    const held = amount ? undefined : await mixnet.getPendingDelegatorReward({ address: owner, node_id: from, proxy }).catch(absent);
    const moved = Number((amount ?? held?.amount_staked)?.amount ?? 0) + Number(held?.amount_earned_detailed ?? 0);
    if (from === node_id) withdrawn += moved;
    else arriving += moved;
  }));
  const stake = stakeNow(terms, node);
  const earned = epochReward(terms, stake, duty);
  const staying = stake.delegates && Math.max(0, 1 - withdrawn / stake.delegates);
  const coming = terms.coming.get(node_id);
  return {
    stake: {
      ...stake,
      operator: stake.operator + earned.operator + total("nym_node_pledge_more") - total("nym_node_decrease_pledge"),
      delegates: (stake.delegates + earned.delegates) * staying + total("delegate") + arriving,
    },
    later: coming && costs(terms, coming),
  };
}

/**
 * What a new delegation has earned after so many epochs in which nobody claims: rewards count as stake.
 * @param {Terms} terms @param {Awaited<ReturnType<typeof outlook>>} outlook @param {Duty} duty @param {number} amount @param {number} epochs
 */
export function earnings(terms, { stake: before, later }, duty, amount, epochs) {
  const stake = { ...before, delegates: before.delegates + amount };
  const share = amount / stake.delegates;
  let shared = 0;
  for (let epoch = 0; epoch < epochs; epoch++) {
    if (epoch === terms.epochsLeft) Object.assign(stake, later);
    const { operator, delegates } = epochReward(terms, stake, duty);
    stake.operator += operator;
    stake.delegates += delegates;
    shared += delegates;
  }
  return share * shared;
}

/** The contract pays by the nearest costs that it allows. @param {CostTerms} terms @param {NodeDetails["rewarding_details"]["cost_params"]} asked */
function costs({ limits }, asked) {
  /** @param {string} value @param {{ minimum: string, maximum: string }} range */
  const nearest = (value, { minimum, maximum }) => Math.min(Number(maximum), Math.max(Number(minimum), Number(value)));
  return { margin: nearest(asked.profit_margin_percent, limits.profit_margin), cost: nearest(asked.interval_operating_cost.amount, limits.interval_operating_cost) };
}
