// An account's pledge and delegations, each with what is wrong with it and what its owner can do.
import { betterNode, weakness } from "../read/holdings.js";
import { stakeOf, sum, supportsMoves } from "../read/mixnet.js";
import { shared } from "../read/reading.js";
import { costRise } from "../read/rewards.js";
import { cancelDelegation, cancelMove, cancelUndelegation, claim, claimAll, claimAsOperator, isOwn, redelegate, undelegate } from "../wallet/dialogs.js";
import { button, h, set } from "./elements.js";
import { nym, percent } from "./format.js";
import { link, nodeLink } from "./links.js";
import { namedNode } from "./named.js";
import { badge, hundredths, riseInWords, waitingTable } from "./parts.js";
import { cards } from "./table.js";

/** @typedef {import("../read/holdings.js").Owned} Owned */
/**
 * What nodes are judged by.
 * @typedef {{ terms: import("../read/rewards.js").Terms, known?: Map<number, import("../read/profiles.js").Profile>, realised?: RealisedYields }} Market
 */
/** @typedef {Awaited<ReturnType<typeof positions>>[number]} Position */

/** The window of the realised yield in the table, in days. */
const WINDOW = 30;

/** Only an account with weak stake reads them. */
const allNodes = shared(60_000, (ask) => ask.list("mixnet").getNymNodesDetailedPaged());

/** @param {Reading} ask @param {string} address @param {Owned} owned @param {Market | undefined} market nothing without stake @param {TableState} order */
export async function stakeTables(ask, address, owned, market, order) {
  const [canMove, rows] = await Promise.all([supportsMoves(ask), market ? positions(ask, owned, market) : []]);
  const claimable = rows.filter((row) => !row.isPledge && canClaim(row));
  /** @type {Column<Position>[]} */
  const columns = [
    {
      head: "Node",
      cell: (row) => [
        h("div.named", nodeLink(row.node_id), row.isPledge && badge("Pledge", "info"), row.proxy && badge("Vesting", "quiet"), row.name && set(h("span.name.quiet", row.name), { title: row.name })),
        row.weak && h(`p.advice.${row.tone}`, problem(row), " ", row.weak.idle && row.rise && [riseInWords(row.rise, row.riseAt), " "], remedy(row, canMove)),
      ],
      by: (row) => row.node_id,
      lead: true,
    },
    { head: "Amount", cell: ({ amount }) => nym(amount), by: ({ amount }) => Number(amount), figure: true },
    { head: "Unclaimed", cell: ({ earned }) => nym(earned), by: ({ earned }) => Number(earned), figure: true },
  ];
  if (market?.realised) columns.push({ head: `Yield in ${WINDOW} days`, cell: ({ yearly }) => (yearly === undefined ? null : `${percent(yearly)} a year`), by: ({ yearly }) => yearly ?? -1, figure: true });
  if (isOwn(address)) columns.push({ head: "Actions", cell: (row) => actions(row, canMove), figure: true });
  /** @type {Column<Queued>} */
  const cancel = { head: "Actions", cell: (request) => cancellation(request, owned.requests), figure: true };
  const [idle, weak] = ["bad", "warn"].map((tone) => sum(rows.filter((row) => row.tone === tone).map(({ free }) => free)));
  return [
    (idle > 0n || weak > 0n) && h("p",
      idle > 0n && h("strong.bad", nym(idle), " earn nothing. "), weak > 0n && h("strong.warn", nym(weak), " earn less than they could, or soon will. "),
      rows.some((row) => row.better) && [link("nodes", "", "Compare nodes"), !isOwn(address) && ", and connect this account's wallet to move its stake", "."]),
    isOwn(address) && claimable.length > 0 && h("div.row", button("Claim all", () => claimAll(claimable))),
    cards(rows, "No active delegations. To delegate, open a node's page.", columns, order),
    waitingTable(owned.requests, isOwn(address) && canMove ? [cancel] : []),
  ];
}

/** Those that need attention come first, and then the largest. @param {Reading} ask @param {Owned} owned @param {Market} market */
async function positions(ask, { node: own, operatorReward, delegations, requests }, { terms, known, realised }) {
  const rows = await Promise.all(delegations.map(async (delegation) => {
    const { node_id, amount, proxy } = delegation;
    const exits = requests.filter((request) => request.node_id === node_id && !request.proxy === !proxy && (request.kind === "undelegate" || request.move_id !== undefined));
    // A request without an amount takes everything.
    const free = BigInt(amount) - sum(exits.map((exit) => exit.amount?.amount ?? amount));
    return { ...delegation, free, isLeaving: exits.some(({ kind }) => kind === "undelegate"), isPledge: false, node: (await ask.query("mixnet").getNymNodeDetails({ node_id })).details };
  }));
  if (own) {
    const { node_id, original_pledge: { amount }, bonding_height: height, is_unbonding } = own.bond_information;
    rows.push({ node_id, proxy: undefined, amount, height, earned: operatorReward, bonded: !is_unbonding, free: is_unbonding ? 0n : BigInt(amount), isLeaving: is_unbonding, isPledge: true, node: own });
  }
  const judged = rows.map((row) => {
    const { node_id, node, bonded, isPledge, free } = row;
    const [{ name, performance } = {}, windows] = [known?.get(node_id), realised?.nodes.get(node_id)];
    const { roleShare, activeShare } = windows?.get(7) ?? {};
    return {
      ...row, name, performance, activeShare,
      // Stake that is on its way out needs no advice.
      weak: free > 0n ? weakness(terms, { bonded, node, performance, roleShare, activeShare, isPledge }) : undefined,
      yearly: isPledge ? undefined : windows?.get(WINDOW)?.yearly,
      rise: node && !isPledge ? costRise(terms, node) : undefined,
      riseAt: terms.intervalEnd,
      saturation: node ? Number(stakeOf(node)) / terms.saturationPoint : 0,
    };
  });
  const canCompare = Boolean(known?.size);
  const others = canCompare && judged.some((row) => row.weak && !row.isPledge) ? await allNodes(ask) : [];
  const offers = others.map((node) => {
    const { node_id } = node.bond_information;
    return { node, performance: known?.get(node_id)?.performance, activeShare: realised?.nodes.get(node_id)?.get(7)?.activeShare, advised: 0 };
  });
  const advised = judged.map((row) => {
    const { weak, isPledge, bonded } = row;
    const better = weak && !isPledge ? betterNode(terms, { ...row, weak, amount: Number(row.free) }, offers) : undefined;
    // Together, the advised moves must not overfill one node.
    if (better) better.offer.advised = (better.offer.advised ?? 0) + Number(row.free);
    return { ...row, better, canCompare, tone: weak?.idle ? "bad" : weak && (better || isPledge || !bonded) ? "warn" : "quiet" };
  });
  const urgency = (/** @type {{ tone: string }} */ { tone }) => ["quiet", "warn", "bad"].indexOf(tone);
  return advised.sort((a, b) => urgency(b) - urgency(a) || Number(b.amount) - Number(a.amount));
}

/** @param {Position} row @returns {Content} */
function problem({ weak, rise, riseAt, performance, activeShare = 0, saturation }) {
  switch (weak?.cause) {
    case "unbonded": return "The node has unbonded.";
    case "leaving": return "The node unbonds when this epoch ends.";
    case "down": return "The node's score is 0.";
    case "undrawn": return "The history shows no role for the node in the last 7 days.";
    case "seldom": return `The node was active in ${percent(activeShare)} of the epochs of the last 7 days.`;
    case "costs": return "The operator's cost and margin take the whole reward.";
    case "rise": return riseInWords(rise, riseAt);
    case "score": return `With a score of ${hundredths(performance)}, the node is paid less and drawn less often.`;
    default: return `The node is at ${percent(saturation)} of saturation, which lowers the reward per token.`;
  }
}

/** @param {Position} row @param {boolean} canMove @returns {Content} */
function remedy({ weak, bonded, isPledge, proxy, better, canCompare }, canMove) {
  if (isPledge) return weak?.cause === "undrawn" ? "More stake or a better score raises its chance." : "Run nym-node doctor on it.";
  if (!bonded) return "Undelegate to get the stake and its rewards back.";
  if (!canCompare) return "Without the nodes' scores, it is unknown whether another would pay more.";
  if (!better) return "No other node would pay clearly more, so leave it.";
  return [canMove && !proxy ? "Redelegate" : "Undelegate, and delegate", weak?.cause === "rise" && " before then", ": ",
    namedNode(better.node_id, `node ${better.node_id}`), ` would pay about ${percent(better.there)} a year instead of ${percent(better.here)}.`];
}

/** @param {Position} row */
const canClaim = ({ proxy, bonded, earned }) => !proxy && bonded && earned !== "0";

/** @param {Position} row @param {boolean} canMove @returns {Content} */
function actions(row, canMove) {
  if (row.proxy) return "with nym-cli's vesting commands";
  if (row.isPledge) return canClaim(row) ? offer("Claim", "from your node", claimAsOperator) : null;
  const [from, isMovable] = [`from node ${row.node_id}`, canMove && row.free > 0n];
  return [
    canClaim(row) && offer("Claim", from, () => claim(row.node_id)),
    isMovable && offer("Redelegate", from, () => redelegate(row)),
    !row.isLeaving && offer("Undelegate", from, () => undelegate(row, isMovable)),
  ];
}

/** Of an account's delegations and undelegations for one node, the contract cancels only the last. @param {Queued} request @param {Queued[]} requests @returns {Content} */
function cancellation(request, requests) {
  const { kind, node_id, move_id } = request;
  if (move_id !== undefined) return offer("Cancel", `move ${move_id}`, () => cancelMove(move_id));
  const last = requests.findLast((other) => other.node_id === node_id && !other.proxy && ["delegate", "undelegate"].includes(other.kind));
  if (request !== last || node_id === undefined) return null;
  return kind === "delegate" ? offer("Cancel", `delegation to node ${node_id}`, () => cancelDelegation(node_id))
    : offer("Cancel", `undelegation from node ${node_id}`, () => cancelUndelegation(node_id));
}

/** @param {string} verb @param {string} object @param {() => void} action */
const offer = (verb, object, action) => [" ", set(button(verb, action), { "aria-label": `${verb} ${object}` })];
