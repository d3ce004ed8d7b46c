//! Numbers and names that the contract is built with.

use cosmwasm_std::Decimal;

/// The cw2 name of the contract (`docs/protocol/mixnet-contract.md` §2.3).
pub const CONTRACT_NAME: &str = "crate:nym-mixnet-contract";
/// The package that the build information names.
pub const PACKAGE_NAME: &str = env!("CARGO_PKG_NAME");
/// Version of the contract and of its package.
pub const CONTRACT_VERSION: &str = env!("CARGO_PKG_VERSION");

/// One NYM, in base units.
pub const NYM: u128 = 1_000_000;
/// The least pledge of a new contract, in base units.
pub const INITIAL_MINIMUM_PLEDGE: u128 = 100_000_000;
/// The imagined delegation that `total_unit_reward` counts for (U₀), in base units.
pub const UNIT_DELEGATION: u128 = 1_000_000_000;
/// Total supply of the token in base units; no pledge or delegation can exceed it.
pub const TOKEN_SUPPLY: u128 = 1_000_000_000_000_000;
/// Bytes of the longest host.
pub const MAXIMUM_HOST_LENGTH: usize = 255;
/// Bytes of the longest version of the node software; everybody reads all of them.
pub const MAXIMUM_VERSION_LENGTH: usize = 64;

/// Epochs for which a packet key is valid unless instantiation says otherwise.
pub const DEFAULT_KEY_VALIDITY_EPOCHS: u32 = 24;
/// The shortest validity: a key is announced one epoch before it is used and kept one after.
pub const MINIMUM_KEY_VALIDITY_EPOCHS: u32 = 3;
/// The longest that a message sets: a rotation that has begun lasts to its end, also after a slip.
pub const MAXIMUM_KEY_VALIDITY_EPOCHS: u32 = 720;

/// Seconds for which the offer of a node can be accepted.
pub const NODE_OFFER_SECS: u64 = 7 * 86_400;

/// Title of a proposal that removes a node. Programs do not vote on it.
pub const REMOVAL_PROPOSAL_TITLE: &str = "mixnet-removal";

/// Profit margin of a node whose bonding message names none: 20 %.
pub const DEFAULT_PROFIT_MARGIN: Decimal = Decimal::percent(20);
/// Operating cost of a node whose bonding message names none, in base units.
pub const DEFAULT_OPERATING_COST: u128 = 40_000_000;

/// Page sizes: what is given when nothing is asked for, and at most.
pub mod pages {
    /// Page size by default and at most.
    pub type PageSize = (u32, u32);

    /// Bonds.
    pub const BONDS: PageSize = (50, 100);
    /// Nodes with their stake.
    pub const DETAILED: PageSize = (50, 75);
    /// Nodes that have left.
    pub const UNBONDED: PageSize = (100, 200);
    /// Offers of nodes.
    pub const OFFERS: PageSize = (100, 200);
    /// Delegations.
    pub const DELEGATIONS: PageSize = (100, 500);
    /// Queued requests.
    pub const PENDING_EVENTS: PageSize = (50, 100);
    /// Queued requests that are searched for those of one account.
    pub const SEARCHED_EVENTS: PageSize = (2500, 2500);
    /// Delegations with their rewards.
    pub const REWARDS: PageSize = (200, 250);
    /// The most nodes that one query can name.
    pub const MAX_NODE_IDS: usize = 100;
    /// Releases of the node software.
    pub const VERSIONS: PageSize = (100, 200);
    /// Payments that failed.
    pub const UNPAID: PageSize = (50, 100);
    /// Gateways and their numbers.
    pub const GATEWAYS: PageSize = (50, 100);
}
