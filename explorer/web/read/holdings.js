// What an account owns, and which of its stake earns less than it could.
import { absent } from "./http.js";
import { sum, waiting } from "./mixnet.js";
import { costRise, stakeNow, yearlyYield } from "./rewards.js";

/** Each takes queries of its own. */
const MAX_DELEGATIONS = 300;
/** In hundredths. At this score, a node has an eighth of its full weight in the draw of roles. */
const MIN_SCORE = 90;
/** Unclaimed rewards alone take a full node a little above 1, which is no reason to move. */
const MAX_SATURATION = 1.1;
/** A node that was active in this share of the epochs has only lost one draw if it is not active now. */
const USUALLY_ACTIVE = 0.5;
/** Another node has to pay so many times as much before a move is advised. */
const MIN_GAIN = 1.1;

/** @typedef {Awaited<ReturnType<typeof holdings>>} Owned */
/**
 * `idle` stake earns nothing. The others earn less than they could, or soon will.
 * @typedef {{ cause: "unbonded" | "leaving" | "down" | "undrawn" | "seldom" | "costs" | "rise" | "score" | "saturated", idle: boolean }} Weakness
 */

/** All from one block, or stake that moves between two queries would count twice or not at all. @param {Reading} reading @param {string} address */
export const holdings = (reading, address) => reading.atOneHeight(async (ask) => {
  const mixnet = ask.query("mixnet");
  const [balances, owned, made, unpaid, grant] = await Promise.all([
    ask.balances(address),
    mixnet.getOwnedNymNode({ address }).catch(absent),
    ask.list("mixnet").getDelegatorDelegations({ delegator: address }).catch(absent),
    mixnet.getUnpaid({ address }).catch(absent),
    vesting(ask, address),
  ]);
  const node = owned?.details ?? undefined;
  if (made && made.length > MAX_DELEGATIONS) ask.caveats.add(`Incomplete: only the first ${MAX_DELEGATIONS} of ${made.length} delegations are counted.`);
  const [requests, operator, delegations] = await Promise.all([
    made ? waiting(ask, address, node?.bond_information.node_id) : [],
    node && mixnet.getPendingOperatorReward({ address }),
    Promise.all((made ?? []).slice(0, MAX_DELEGATIONS).map(async ({ node_id, proxy, amount: { amount }, height }) => {
      const reward = await mixnet.getPendingDelegatorReward({ address, node_id, proxy });
      return { node_id, proxy, amount, height, earned: reward.amount_earned?.amount ?? "0", bonded: reward.node_still_fully_bonded };
    })),
  ]);
  return { balances, node, operatorReward: operator?.amount_earned?.amount ?? "0", delegations, requests, unpaid: unpaid?.amounts ?? [], grant };
});

/** The account's NYM by where it is, in base units. The parts add up to a statement's closing total. @param {Owned} owned */
export function breakdown({ balances, node, operatorReward, delegations, requests, unpaid, grant }) {
  const nym = (/** @type {(Coin | null | undefined)[]} */ coins) => sum(coins.flatMap((coin) => (coin?.denom === "unym" ? coin.amount : [])));
  return {
    balance: nym(balances),
    delegated: sum(delegations.map(({ amount }) => amount)),
    pledged: nym([node?.bond_information.original_pledge]),
    queued: nym(requests.filter(({ kind }) => kind === "delegate" || kind === "nym_node_pledge_more").map(({ amount }) => amount)),
    rewards: sum([operatorReward, ...delegations.map(({ earned }) => earned)]),
    vesting: nym([grant?.locked, grant?.spendable]),
    unpaid: nym(unpaid),
  };
}

/**
 * The worst reason why stake on a node earns too little, if there is one. What is unknown is not held against the node.
 * @param {import("./rewards.js").Terms} terms
 * @param {{ bonded: boolean, node?: NodeDetails | null, performance?: number, roleShare?: number, activeShare?: number, isPledge?: boolean }} facts the shares are of the last week
 * @returns {Weakness | undefined}
 */
export function weakness(terms, { bonded, node, performance = 100, roleShare, activeShare = 1, isPledge }) {
  if (!bonded) return node ? { cause: "leaving", idle: false } : { cause: "unbonded", idle: true };
  if (!node) return undefined;
  const stake = stakeNow(terms, node);
  const pays = (/** @type {typeof stake} */ costs) => yearlyYield(terms, costs, { work: terms.activeWork, performance: performance / 100 }, 1) > 0;
  if (performance === 0) return { cause: "down", idle: true };
  if (roleShare === 0 && !terms.assigned.has(node.bond_information.node_id)) return { cause: "undrawn", idle: true };
  const lowScore = performance < MIN_SCORE ? /** @type {const} */ ({ cause: "score", idle: false }) : undefined;
  // The operator receives the costs.
  if (isPledge) return lowScore;
  // Without a reward budget no node pays, whatever its costs.
  if (!pays(stake) && pays({ ...stake, margin: 0, cost: 0 })) return { cause: "costs", idle: true };
  if (costRise(terms, node)) return { cause: "rise", idle: false };
  if (lowScore) return lowScore;
  if (activeShare < USUALLY_ACTIVE && !isActive(terms, node)) return { cause: "seldom", idle: false };
  return stake.operator + stake.delegates > MAX_SATURATION * terms.saturationPoint ? { cause: "saturated", idle: false } : undefined;
}

/**
 * The active node that would pay most for a weak delegation, if that is clearly more than it earns `here`. Both yields include the queued rises of
 * costs and how often the node was active. `advised` is the stake that is already advised to go there. `nym-cli/src/status/advice.rs` has the same rule.
 * @typedef {{ node: NodeDetails, performance?: number, activeShare?: number, advised?: number }} Offer
 * @param {import("./rewards.js").Terms} terms @param {Omit<Offer, "node"> & { node?: NodeDetails | null, weak: Weakness, amount: number }} delegation @param {Offer[]} others
 */
export function betterNode(terms, { node, weak, amount, ...facts }, others) {
  /** @param {Offer} offer @param {number} added */
  function yearly({ node, performance = 100, activeShare = 1 }, added) {
    const ifActive = yearlyYield(terms, { ...stakeNow(terms, node), ...costRise(terms, node) }, { work: terms.activeWork, performance: performance / 100 }, added);
    // The history ends with the last whole day, so it may lack the first role of a node that has one now.
    return !activeShare && isActive(terms, node) ? ifActive : ifActive * activeShare;
  }
  const here = !node || weak.idle || weak.cause === "leaving" ? 0 : yearly({ ...facts, node }, 0);
  const [best] = others
    .filter(({ node: other, performance = 0 }) => isActive(terms, other) && !other.bond_information.is_unbonding && performance >= MIN_SCORE)
    // One that had no role in the last week has won a single draw, and its yield assumes that it wins all.
    .filter(({ activeShare }) => activeShare !== 0)
    .map((offer) => ({ offer, node_id: offer.node.bond_information.node_id, here, there: yearly(offer, amount + (offer.advised ?? 0)) }))
    .filter(({ node_id }) => node_id !== node?.bond_information.node_id).sort((a, b) => b.there - a.there);
  return best?.there > MIN_GAIN * here ? best : undefined;
}

/** @param {import("./rewards.js").Terms} terms @param {NodeDetails} node */
const isActive = (terms, node) => (terms.assigned.get(node.bond_information.node_id) ?? "stb") !== "stb";

/** @param {Reading} ask @param {string} address */
async function vesting(ask, address) {
  const [contract, owner] = [ask.query("vesting"), { vesting_account_address: address }];
  const account = await contract.getAccount({ address }).catch(absent);
  // A staking address finds the account that it stakes for.
  if (account?.owner_address !== address) return undefined;
  const [vested, withdrawn, locked, spendable] = await Promise.all([
    contract.getVestedCoins(owner), contract.getWithdrawnCoins(owner), contract.lockedCoins(owner), contract.spendableCoins(owner),
  ]);
  return { account, vested, withdrawn, locked, spendable };
}
