// The table of nodes that a nym-api computes, with the code of `nym-cli mixnet query nodes`.
import { Refusal, reason } from "./http.js";
import { roles, stakeOf, units } from "./mixnet.js";
import { asScore, inTime } from "./profiles.js";

/** Yields are those of a new delegation of this size, unless the reader chooses another. */
export const REFERENCE_AMOUNT = 1_000_000_000n;

/** Shares and yields are of 1, `score` is in hundredths, and `riseAt` in milliseconds. @typedef {ReturnType<typeof listed>} Listed */

/**
 * The bonded nodes, or only one of them. Without the table they come from the chain, with a caveat and without yields.
 * @param {Reading} ask @param {bigint} amount @param {number} [node_id] @returns {Promise<Listed[]>}
 */
export async function nodeTable(ask, amount, node_id) {
  try {
    /** @type {{ height: number, interval_end: number, nodes: TableRow[] }} */
    const { height, interval_end, nodes } = await inTime(ask.api(`v1/nym-nodes/table?amount=${amount}${node_id ? `&node_id=${node_id}` : ""}`));
    const rows = nodes.map((row) => listed(row, interval_end * 1000));
    ask.saw(height);
    return rows;
  } catch (error) {
    const isLacking = error instanceof Refusal && error.cause === "";
    ask.caveats.add(`No yields or queued rises of costs. ${isLacking ? "This nym-api has no table of nodes: it is upstream's or of an earlier release. You can set another under Sources." : reason(error)}`);
    return fromChain(ask, node_id);
  }
}

/** @param {Reading} ask @param {number} [node_id] */
async function fromChain(ask, node_id) {
  const mixnet = ask.query("mixnet");
  const bonded = node_id ? mixnet.getNymNodeDetails({ node_id }).then(({ details }) => (details ? [details] : [])) : ask.list("mixnet").getNymNodesDetailedPaged();
  const [nodes, assigned, { interval }] = await Promise.all([bonded, roles(ask), mixnet.getRewardingParams()]);
  return nodes.map((node) => listed({ ...node, role: assigned.get(node.bond_information.node_id), saturation: String(Number(stakeOf(node)) / Number(interval.stake_saturation_point)) }));
}

/** @param {TableRow} row @param {number} [riseAt] */
function listed(row, riseAt) {
  const { node_id, node, owner, is_unbonding } = row.bond_information;
  const now = costs(row.rewarding_details.cost_params);
  const queued = row.cost_rise && costs(row.cost_rise.queued);
  return {
    ...now, owner, riseAt,
    id: node_id,
    host: node.host,
    identity: node.identity_key,
    leaving: is_unbonding,
    role: row.role ?? undefined,
    stake: stakeOf(row),
    saturated: share(row.saturation) ?? 0,
    score: asScore(Math.round((share(row.score) ?? NaN) * 100)),
    expected: share(row.expected_yield),
    ifActive: share(row.yield_if_active),
    rise: queued ? { margin: queued.margin > now.margin ? queued.margin : undefined, cost: queued.cost > now.cost ? queued.cost : undefined } : undefined,
  };
}

/** @param {NodeDetails["rewarding_details"]["cost_params"]} params */
const costs = (params) => ({ margin: Number(params.profit_margin_percent), cost: units(params.interval_operating_cost.amount) });

/** @param {unknown} decimal */
const share = (decimal) => (typeof decimal === "string" && Number(decimal) >= 0 && Number(decimal) < Infinity ? Number(decimal) : undefined);

/**
 * Whether a node is meant by what is typed into a filter. A number is an ID. A key or an address has to begin with the text,
 * because most short texts occur somewhere in one.
 * @param {string} typed @param {{ id: number, keys: string[], words: string[] }} node
 */
export function matches(typed, { id, keys, words }) {
  const text = typed.trim().toLowerCase();
  const number = text.match(/^(?:node ?|#)?(\d+)$/)?.[1];
  if (number) return id === Number(number);
  return words.some((word) => word.toLowerCase().includes(text)) || keys.some((key) => key.toLowerCase().startsWith(text));
}
