//! The storage layout, which is a public interface: other contracts and tools read it raw
//! (`docs/protocol/mixnet-contract.md` §6). Names and encodings must not change.

use cosmwasm_std::{Addr, Coin, Decimal, Empty};
use cw_controllers::Admin;
use cw_storage_plus::{Index, IndexList, IndexedMap, Item, Map, MultiIndex, UniqueIndex};
use nym_contracts_common::IdentityKey;

use crate::msg::{EpochProposal, PendingMove, QueuedExit};
use crate::types::{
    ContractState, Delegation, DelegationKey, EpochEventId, EpochStatus, HistoricalNymNodeVersion, Holder, Interval,
    IntervalEventId, KeyRotationState, KeyValidity, NextIntervalConfig, NodeId, NodeRewarding, Nonce, NymNodeBond,
    Payment, PendingEpochEventData, PendingIntervalEventData, PendingNodeChanges, PendingPoolChange,
    RewardedSetMetadata, Rewarders, RewardingParams, Role, RoleBucket, Totals, UnbondedNymNode, WorkFactor,
};

/// Who administers the contract. To whom that is offered is under `offered_admin`
/// ([`nym_contracts_common::handover::OFFERED_ADMIN`]).
pub const ADMIN: Admin = Admin::new("admin");
/// Accounts and settings.
pub const STATE: Item<ContractState> = Item::new("state");
/// The multisig whose members may vote nodes out; absent when there is none.
pub const MULTISIG: Item<Addr> = Item::new("multisig");

/// The state of the epoch.
pub const EPOCH_STATUS: Item<EpochStatus> = Item::new("ces");
/// Who may turn epochs; absent until the admin says so.
pub const REWARDERS: Item<Rewarders> = Item::new("rewarders");
/// Who has taken the transition that is under way.
pub const HOLDER: Item<Holder> = Item::new("holder");
/// When the last transition with a holder ended, in Unix seconds.
pub const LAST_TURNED_AT: Item<u64> = Item::new("last_turned_at");
/// The answer to `get_uptime`.
pub(crate) const UPTIME: Item<u64> = Item::new("uptime");
/// When that was last updated, in Unix seconds.
pub(crate) const UPTIME_AT: Item<u64> = Item::new("uptime_at");
/// Present while a group's rewards and roles need a threshold of approvals.
pub(crate) const APPROVALS_REQUIRED: Item<u32> = Item::new("approvals_required");
/// Each rewarder's latest proposal.
pub(crate) const PROPOSALS: Map<Addr, EpochProposal> = Map::new("epoch_proposals");
/// Raw bytes: the epoch and the digest of the roles and scores that each rewarder approved last.
pub(crate) const ROLE_APPROVALS: Map<Addr, ()> = Map::new("role_approvals");
/// When the wait for approvals of the roles began, in Unix seconds.
pub(crate) const ROLES_DUE_SINCE: Item<u64> = Item::new("roles_due_since");
/// Epochs that ended without approvals since rewards were last paid.
pub(crate) const UNPAID_EPOCHS: Item<u32> = Item::new("unpaid_epochs");
/// The node that is to be rewarded next and its work, by the node that was rewarded last.
pub const WORK_DUE: Map<NodeId, (NodeId, WorkFactor)> = Map::new("due");
/// The current interval and epoch. Read raw by the performance contract.
pub const INTERVAL: Item<Interval> = Item::new("ci");
/// Last number given in the epoch queue.
pub const LAST_EPOCH_EVENT: Item<EpochEventId> = Item::new("eic");
/// Last number given in the interval queue.
pub const LAST_INTERVAL_EVENT: Item<IntervalEventId> = Item::new("iic");
/// Last number executed in the epoch queue.
pub const LAST_EXECUTED_EPOCH_EVENT: Item<EpochEventId> = Item::new("lee");
/// Last number executed in the interval queue.
pub const LAST_EXECUTED_INTERVAL_EVENT: Item<IntervalEventId> = Item::new("lie");
/// Requests that wait for the end of the epoch.
pub const EPOCH_EVENTS: Map<EpochEventId, PendingEpochEventData> = Map::new("pee");
/// The times of those among them that are exits.
pub(crate) const EXITS: Map<EpochEventId, QueuedExit> = Map::new("exits");
/// The first of them that was made during the current transition, which ends without executing it.
pub(crate) const FIRST_DEFERRED_EVENT: Item<EpochEventId> = Item::new("first_deferred_event");
/// Partial undelegations and redelegations. Their IDs are holes in [`EPOCH_EVENTS`].
pub(crate) const MOVES: Map<EpochEventId, PendingMove> = Map::new("moves");
/// Their index, by owner, and by node and ID in one number. Its values are raw bytes without meaning.
pub(crate) const MOVES_BY_OWNER: Map<(Addr, u64), ()> = Map::new("moves_owner");
/// Requests that wait for the end of the interval.
pub const INTERVAL_EVENTS: Map<IntervalEventId, PendingIntervalEventData> = Map::new("pie");
/// Lengths that the next interval begins with; absent when they stay.
pub const NEXT_INTERVAL_CONFIG: Item<NextIntervalConfig> = Item::new("next_interval_config");
/// Nodes whose operators have asked to leave, with the number of the request.
pub const UNBONDING: Map<NodeId, EpochEventId> = Map::new("unbonding");
/// Whom nodes are offered to.
pub const NODE_OFFERS: Map<NodeId, Addr> = Map::new("node_offers");
/// When those offers expire, in Unix seconds. An offer that is missing here has lapsed.
pub const NODE_OFFER_ENDS: Map<NodeId, u64> = Map::new("node_offer_ends");
/// Delegations whose return waits for the end of the epoch, with the number of the request.
pub const UNDELEGATING: Map<DelegationKey, EpochEventId> = Map::new("undelegating");
/// Coins that wait to be delegated, with the number of the request; what is added joins them.
pub const DELEGATING: Map<DelegationKey, EpochEventId> = Map::new("delegating");
/// The same for coins that were sent after the return was asked for.
pub const DELEGATING_AGAIN: Map<DelegationKey, EpochEventId> = Map::new("delegating_again");

/// Parameters of rewarding.
pub const REWARDING_PARAMS: Item<RewardingParams> = Item::new("rparams");
/// What the next interval changes in the reward pool.
pub const PENDING_POOL_CHANGE: Item<PendingPoolChange> = Item::new("prp");
/// During a transition: the epoch's funded budget, and the limit for `removed` of [`PENDING_POOL_CHANGE`].
pub(crate) const EPOCH_FUNDING: Item<(Decimal, Decimal)> = Item::new("epoch_funding");
/// The reward budget per second, in base units, with which the contract was instantiated or first migrated to this rule.
pub(crate) const INITIAL_EMISSION: Item<Decimal> = Item::new("initial_emission");
/// The end of the last epoch that was paid, in Unix seconds.
pub(crate) const REWARDED_UNTIL: Item<u64> = Item::new("rewarded_until");
/// Sum of the work that has been rewarded in this epoch.
pub const CUMULATIVE_EPOCH_WORK: Item<Decimal> = Item::new("cumulative_epoch_work");
/// Stake and rewards by node.
pub const REWARDING: Map<NodeId, NodeRewarding> = Map::new("mnr");
/// Their sums; whoever changes the one changes the other.
pub const TOTALS: Item<Totals> = Item::new("totals");
/// What belongs to others, in base units: stakes with their rewards, queued coins, payments that failed.
pub const OWED: Item<Decimal> = Item::new("owed");
/// Payments that failed, by recipient.
pub const UNPAID: Map<Addr, Vec<Coin>> = Map::new("unpaid");
/// Payments that failed because of the vesting contract, or when they were due to it: by owner and number.
pub const UNPAID_VESTED: Map<(Addr, u32), Payment> = Map::new("unpaid_vested");
/// The vesting contract that a node was bonded through; absent where the owner did it.
pub const BOND_PROXIES: Map<NodeId, Addr> = Map::new("bond_proxies");
/// Vesting contracts that were replaced. They can take back what they have staked.
pub const FORMER_VESTING: Map<Addr, Empty> = Map::new("former_vesting");

/// Which of the two role buckets is in force.
pub const ACTIVE_BUCKET: Item<RoleBucket> = Item::new("active_roles");
/// Nodes by bucket ([`RoleBucket::storage_byte`]) and role.
pub const ROLES: Map<(u8, Role), Vec<NodeId>> = Map::new("roles");
/// Outline of the roles by bucket.
pub const ROLES_METADATA: Map<u8, RewardedSetMetadata> = Map::new("roles_metadata");

/// When packet keys change.
pub const KEY_ROTATION: Item<KeyRotationState> = Item::new("key_rot_state");
/// Their validity, while [`KEY_ROTATION`] names another.
pub const KEY_VALIDITY: Item<KeyValidity> = Item::new("key_validity");
/// Last number in the history of releases.
pub const LAST_VERSION: Item<u32> = Item::new("vhid");
/// The history of releases.
pub const VERSIONS: Map<u32, HistoricalNymNodeVersion> = Map::new("vh");

/// Last number given to a node; absent until the first bond.
pub const LAST_NODE_ID: Item<NodeId> = Item::new("nic");
/// Queued changes by node.
pub const PENDING_CHANGES: Map<NodeId, PendingNodeChanges> = Map::new("pnc");
/// Count of successful bonds by account.
pub const NONCES: Map<Addr, Nonce> = Map::new("sn");

/// Indices of [`bonds`].
pub struct BondIndices {
    /// One node per account.
    pub owner: UniqueIndex<'static, Addr, NymNodeBond, NodeId>,
    /// One node per identity.
    pub identity_key: UniqueIndex<'static, IdentityKey, NymNodeBond, NodeId>,
}

impl IndexList<NymNodeBond> for BondIndices {
    fn get_indexes(&'_ self) -> Box<dyn Iterator<Item = &'_ dyn Index<NymNodeBond>> + '_> {
        let indices: [&dyn Index<NymNodeBond>; 2] = [&self.owner, &self.identity_key];
        Box::new(indices.into_iter())
    }
}

/// Bonded nodes. Read raw by the performance contract.
#[must_use]
pub fn bonds() -> IndexedMap<NodeId, NymNodeBond, BondIndices> {
    IndexedMap::new(
        "nn",
        BondIndices {
            owner: UniqueIndex::new(|bond| bond.owner.clone(), "nno"),
            identity_key: UniqueIndex::new(|bond| bond.node.identity_key.clone(), "nni"),
        },
    )
}

/// Indices of [`unbonded`].
pub struct UnbondedIndices {
    /// By the account that had bonded the node.
    pub owner: MultiIndex<'static, Addr, UnbondedNymNode, NodeId>,
    /// By identity.
    pub identity_key: MultiIndex<'static, IdentityKey, UnbondedNymNode, NodeId>,
}

impl IndexList<UnbondedNymNode> for UnbondedIndices {
    fn get_indexes(&'_ self) -> Box<dyn Iterator<Item = &'_ dyn Index<UnbondedNymNode>> + '_> {
        let indices: [&dyn Index<UnbondedNymNode>; 2] = [&self.owner, &self.identity_key];
        Box::new(indices.into_iter())
    }
}

/// Nodes that have left.
#[must_use]
pub fn unbonded() -> IndexedMap<NodeId, UnbondedNymNode, UnbondedIndices> {
    IndexedMap::new(
        "ubnn",
        UnbondedIndices {
            owner: MultiIndex::new(|_, node| node.owner.clone(), "ubnn", "ubno"),
            identity_key: MultiIndex::new(|_, node| node.identity_key.clone(), "ubnn", "ubni"),
        },
    )
}

/// Indices of [`delegations`].
pub struct DelegationIndices {
    /// By the account that delegates.
    pub owner: MultiIndex<'static, Addr, Delegation, DelegationKey>,
    /// By node.
    pub node: MultiIndex<'static, NodeId, Delegation, DelegationKey>,
}

impl IndexList<Delegation> for DelegationIndices {
    fn get_indexes(&'_ self) -> Box<dyn Iterator<Item = &'_ dyn Index<Delegation>> + '_> {
        let indices: [&dyn Index<Delegation>; 2] = [&self.owner, &self.node];
        Box::new(indices.into_iter())
    }
}

/// Delegations.
#[must_use]
pub fn delegations() -> IndexedMap<DelegationKey, Delegation, DelegationIndices> {
    IndexedMap::new(
        "dl",
        DelegationIndices {
            owner: MultiIndex::new(|_, delegation| delegation.owner.clone(), "dl", "dlo"),
            node: MultiIndex::new(|_, delegation| delegation.node_id, "dl", "dlm"),
        },
    )
}

/// Namespaces of the reference that a migration empties.
pub mod legacy {
    /// Mixnodes by number.
    pub const MIXNODES: &str = "mnn";
    /// Their queued changes.
    pub const PENDING_CHANGES: &str = "pmc";
    /// Mixnodes that have left, by number.
    pub const UNBONDED: &str = "ubm";
    /// Gateways by identity.
    pub const GATEWAYS: &str = "gt";
    /// The numbers that were set aside for them.
    pub const GATEWAY_IDS: &str = "lgidr";
    /// Indices of all these.
    pub const INDICES: [&str; 6] = ["mno", "mni", "mns", "umo", "umi", "gto"];
}
