// Claiming an account's delegation rewards at once. It uses only messages that upstream's contract has too.
import type * as Mixnet from "./generated/mixnet.js";
import type { Coin, ExecuteResult, TransactionOptions } from "./runtime.js";

const MOST_CLAIMS = 100;

/** What one delegation has earned. */
export interface DelegatorReward {
  readonly node_id: number;
  readonly amount: Coin;
}

/** What a claim has besides its messages. */
export interface ClaimOptions extends TransactionOptions {
  /** The most nodes to claim from: 1 to 100, and 100 unless given. */
  limit?: number;
}

/** The outcome of `claimDelegatorRewards`. Amounts are those from before the transaction; its events have what was paid. */
export interface ClaimResult {
  readonly claimed: DelegatorReward[];
  /** What exceeded the limit, and needs another call. */
  readonly remaining: DelegatorReward[];
  /** Absent if there was nothing to claim. */
  readonly transaction?: ExecuteResult;
}

/** The rewards that an account can claim, the largest first: none of vesting delegations, or of nodes that are unbonding or gone. */
export async function claimableRewards(mixnet: Mixnet.QueryClient, address: string): Promise<DelegatorReward[]> {
  const rewards: DelegatorReward[] = [];
  for await (const { node_id, proxy } of mixnet.list.getDelegatorDelegations({ delegator: address })) {
    if (proxy) continue;
    const { amount_earned: amount, node_still_fully_bonded: bonded } = await mixnet.query.getPendingDelegatorReward({ address, node_id });
    if (bonded && amount && BigInt(amount.amount) > 0n) rewards.push({ node_id, amount });
  }
  return rewards.sort((a, b) => Number(BigInt(b.amount.amount) - BigInt(a.amount.amount)));
}

/** Claims the sender's `claimableRewards` in one transaction, and sends nothing if there are none. It fails as `Sender.send` does. */
export async function claimDelegatorRewards(mixnet: Mixnet.SigningClient, { limit = MOST_CLAIMS, ...options }: ClaimOptions = {}): Promise<ClaimResult> {
  if (!Number.isInteger(limit) || limit < 1 || limit > MOST_CLAIMS) throw new RangeError(`limit must be a whole number from 1 to ${MOST_CLAIMS}`);
  const rewards = await claimableRewards(mixnet, mixnet.sender.address);
  const [claimed, remaining] = [rewards.slice(0, limit), rewards.slice(limit)];
  if (!claimed.length) return { claimed, remaining };
  const instructions = claimed.map(({ node_id }) => mixnet.instruction({ withdraw_delegator_reward: { node_id } }));
  return { claimed, remaining, transaction: await mixnet.sender.send(instructions, options) };
}
