// Transactions from the RPC node's index, as they concern one account.
import { known } from "../read/reading.js";
import { balanceChange, eventsIn, eventsOf } from "../read/transactions.js";
import { h } from "./elements.js";
import { coins, nym } from "./format.js";
import { addressLink, txLink } from "./links.js";
import { actions, memo, outcomeBadge } from "./messages.js";
import { namedNode } from "./named.js";
import { cards } from "./table.js";
import { blockTime } from "./time.js";

const MAX_NAMED = 3;
/** The mixnet contract's events, in words that a node follows. */
const STAKING = Object.entries({
  v2_pending_delegation: "Delegated to", v2_pending_undelegation: "Requested to undelegate from", v2_undelegation: "Undelegated from",
  v2_partial_undelegation: "Undelegated a part from", v2_pending_move: "Requested to move stake from", v2_redelegation: "Redelegated from",
  v2_withdraw_delegator_reward: "Claimed rewards from", v2_withdraw_operator_reward: "Claimed rewards from", v2_refund: "Refund of stake queued for",
  v2_nymnode_bonding: "Bonded", v2_pending_nymnode_unbonding: "Requested to unbond", v2_nymnode_unbonding: "Unbonded",
  v2_pending_pledge_increase: "Increased the pledge of", v2_pledge_decrease: "Decreased the pledge of",
});

/** @param {string} account @param {Transaction[]} txs */
export const transferTable = (account, txs) => cards(txs.map((tx) => ({ tx, ...balanceChange(tx, account) })), "No transactions found on this RPC node.", [
  { head: "Time (UTC)", cell: ({ tx }) => blockTime(tx.height) },
  { head: "Action", cell: ({ tx }) => h("p", staking(tx, account) ?? actions(tx), Boolean(tx.outcome?.code) && [" ", outcomeBadge(tx)], memo(tx.memo)), lead: true },
  { head: "Amount", cell: ({ amounts }) => some(amounts.map(signed)) ?? nym(0n), figure: true },
  { head: "Fee", cell: ({ fee }) => (fee.length ? coins(fee) : null), figure: true },
  { head: "Other party", cell: ({ tx }) => some(parties(tx, account).map((party) => addressLink(party))) },
  { head: "Transaction", cell: ({ tx }) => txLink(tx.hash) },
]);

/** @param {[denom: string, amount: bigint]} change */
const signed = ([denom, amount]) => (amount > 0n ? h("span.good", "+", coins([{ denom, amount: String(amount) }])) : ["−", coins([{ denom, amount: String(-amount) }])]);

/** @param {Transaction} tx @param {string} account */
const staking = (tx, account) => some(STAKING.flatMap(([name, words]) => eventsIn(tx, name, { _contract_address: known.mixnet ?? "" })
  .filter((event) => (event.account ?? event.delegator ?? event.owner) === account)
  .flatMap((event) => event.node ?? event.node_id ?? event.mix_id ?? event.delegation_target ?? [])
  .map((node) => [words, " ", namedNode(Number(node), `node ${node}`)])));

/** Whom the account paid or was paid by, or else the contracts that were called. @param {Transaction} tx @param {string} account */
function parties(tx, account) {
  // The first transfer pays the fee.
  const transfers = eventsOf(tx, "transfer").slice(tx.fee.some(({ amount }) => Number(amount)) ? 1 : 0);
  const others = transfers.flatMap(({ sender, recipient }) => (sender === account ? recipient : recipient === account && sender) || []);
  return [...new Set(others.length ? others : eventsOf(tx, "execute").map((event) => event._contract_address))];
}

/** @param {Content[]} list @returns {Content} */
const some = (list) =>
  list.length ? [list.slice(0, MAX_NAMED).map((item, at) => [at > 0 && ", ", item]), list.length > MAX_NAMED && h("span.quiet", ` and ${list.length - MAX_NAMED} more`)] : undefined;
