// The responses of a nym-api's `/v1/history`. A test compares them with `common/history/src`.
// Amounts are base units, written as strings. Times are Unix seconds, and dates are UTC days such as `2026-12-31`.

/** The stake that nodes have had without interruption. */
export interface LowestStakes {
  /** The first day whose end counts: 30 days ago, or the first day of the history if that is later. */
  since: string;
  /** The nodes that have been bonded since then, by ascending ID. All others count as 0. */
  nodes: LowestStake[];
  coverage: Coverage;
}

/** A node's lowest stake at the end of a day, or now. */
export interface LowestStake {
  node_id: number;
  /** Pledged and delegated, with unpaid rewards. It is not capped at saturation. */
  stake: string;
}

/** Which blocks the server has read. */
export interface Coverage {
  /** The base denom of all amounts. */
  denom: string;
  first_height: number;
  /** Its time. Nothing is known of earlier times. */
  first_time: number;
  height: number;
  time: number;
  /** The last block whose state was compared with the chain's. It is null until the backfill has ended. */
  checked_height: number | null;
  /** How many values have ever differed from the chain's. */
  differences: number;
  /** Blocks in between that no RPC node had any more. */
  gaps: Gap[];
}

/** The blocks after one, up to and including another, are missing. */
export interface Gap {
  /** The last block that was read before. */
  from_height: number;
  from_time: number;
  /** The block with whose state the history continues. */
  to_height: number;
  to_time: number;
}

/** What an account owns, or a change of that. */
export interface Holdings {
  /** In the bank module. */
  balance: string;
  /** In the vesting contract, locked or not. */
  vesting: string;
  /** Pledged, delegated or queued for that, and payments that the mixnet contract could not make. */
  staked: string;
  /** Earned and not yet paid out. */
  rewards: string;
}

/** A row of a statement. */
export interface Movement {
  /** The block's time. For a day's earnings it is the end of that day, or the time of the last block. */
  time: number;
  /** Null for a day's earnings. */
  height: number | null;
  kind: MovementKind;
  /** The same in plain words, such as "Undelegated from node 2". */
  description: string;
  /** The node that the stake is on. */
  node_id: number | null;
  /** The other account of a transfer. */
  counterparty: string | null;
  /** The signed amount to show, without the fee. */
  amount: string;
  /** The transaction's fee, in the first of the payer's rows. */
  fee: string;
  /** Rewards that this row pays out or adds to the stake. */
  reward: string;
  /** The change of each holding, with the fee. */
  change: Holdings;
  /** The transaction's hash. */
  transaction: string | null;
  /** The transaction's memo. Anybody can choose this text. */
  memo: string | null;
}

/** A page of an account's rows, oldest first. The opening totals and the changes on all pages add up to the last page's closing totals. */
export interface Statement {
  account: string;
  /** The first day, within the coverage. */
  since: string;
  /** The last day, within the coverage. */
  until: string;
  /** At the start of `since`. If that is the first day of the history, these are zero and `opening` rows follow. */
  opening: Holdings;
  /** At the end of `until`, or after the last block. */
  closing: Holdings;
  /** The time of the account's first `correction` row from `since` on, even after `until`. Earlier rows may be wrong. */
  corrected_at: number | null;
  /** A page can be empty although another follows. */
  rows: Movement[];
  /** The `cursor` of the next page. */
  next: string | null;
  /** What the server has read. */
  coverage: Coverage;
}

/** A page of figures, oldest first. Days and epochs of which nothing is known are left out. */
export interface Series<T> {
  /** At most 366 days or 1,000 epochs. */
  rows: T[];
  /** The `cursor` of the next page. */
  next: string | null;
  /** What the server has read. */
  coverage: Coverage;
}

/** A node's stake at the end of a period, and its rewards in that period. */
export interface NodeFigures {
  /** The operator's stake, with unpaid rewards. */
  pledged: string;
  /** The delegators' stake, with unpaid rewards. */
  delegated: string;
  /** How many delegations there are. */
  delegations: number;
  /** What the operator earned. */
  operator_reward: string;
  /** What the delegators earned. */
  delegator_reward: string;
}

/** A day of a node. */
export interface NodeDay extends NodeFigures {
  date: string;
  /** Present if only a part of the day is covered, as with today. */
  partial?: boolean;
  /** The fraction by which a delegation grew on this day. It is null without delegations, or if the start is unknown. */
  growth: number | null;
  /** Epochs that ended on this day, by the node's role: `mix`, `entry`, `exit`, `standby` or `unknown`. */
  roles: Partial<Record<string, number>>;
  /** The tickets that its owner was paid for. It is null where that is unknown, and missing on a server of 0.4.0. */
  tickets?: number | null;
  /** What was paid for them. */
  ticket_income?: string | null;
}

/** Who was paid for tickets in the last 30 UTC days, today included. */
export interface TicketIncomes {
  /** The first day. It is later if the server has recorded fewer days. */
  since: string;
  /** The highest income first. */
  nodes: TicketIncome[];
  coverage: Coverage;
}

/** What a node's owner was paid for tickets. */
export interface TicketIncome {
  /** Null for the sum of the payees that owned no node. */
  node_id: number | null;
  tickets: number;
  ticket_income: string;
}

/** An epoch in which a node had a role. */
export interface NodeEpoch extends NodeFigures {
  /** Counted from the network's start. */
  epoch: number;
  /** When the node was rewarded. */
  time: number;
  /** `mix`, `entry`, `exit`, `standby` or `unknown`. */
  role: string;
}

/** The sums over all nodes, and the tickets of a period. */
export interface NetworkFigures extends NodeFigures {
  nodes: number;
  /** Nodes with a role in a mix layer. It is null until the history has seen roles being assigned. */
  mixnodes: number | null;
  /** The same for entry gateways. */
  entries: number | null;
  /** The same for exit gateways. */
  exits: number | null;
  /** Deposits for ticketbooks. */
  ticketbooks: number;
  /** Tickets that gateways were paid for. */
  tickets: number;
}

/** A day of the network. */
export interface NetworkDay extends NetworkFigures {
  date: string;
  /** Present if only a part of the day is covered, as with today. */
  partial?: boolean;
}

/** An epoch of the network. */
export interface NetworkEpoch extends NetworkFigures {
  /** Counted from the network's start. */
  epoch: number;
  time: number;
}

/** What a row of a statement stands for. Later releases may add kinds. */
export type MovementKind =
  | "sent" | "received" | "fee" | "failed" | "delegated" | "undelegated" | "redelegated_from" | "redelegated_to" | "bonded"
  | "unbonded" | "pledge_increased" | "pledge_decreased" | "refunded" | "converted" | "handed_over" | "payment_held"
  | "payment_released" | "earned_as_delegator" | "earned_as_operator" | "claimed" | "compounded" | "vesting_granted"
  | "vesting_withdrawn" | "vesting_transferred" | "ticketbook_bought" | "ticket_income" | "validator_income" | "opening" | "gap"
  | "correction" | "other";
