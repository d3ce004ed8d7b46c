//! What is stored. Proposals and ballots are those of the published contracts.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::Addr;
use cw_storage_plus::{Item, Map};
use cw_utils::{Duration, Threshold};
use cw3::DepositInfo;
pub use cw3_fixed_multisig::state::{BALLOTS, PROPOSAL_COUNT, PROPOSALS};
use cw3_flex_multisig::state::{Config as StockConfig, Executor};
use cw4::Cw4Contract;
use nym_contracts_common::admin_actions::ADMIN_ACTION_SECS;

/// The published configuration and two addresses. It lies under the key that the published code
/// reads, which ignores the fields it does not know.
#[cw_serde]
pub struct Config {
    /// When a proposal has passed.
    pub threshold: Threshold,
    /// The longest and the default time between proposal and expiry.
    pub max_voting_period: Duration,
    /// The group whose members vote.
    pub group_addr: Cw4Contract,
    /// The ecash contract.
    pub coconut_bandwidth_addr: Addr,
    /// The DKG contract.
    pub coconut_dkg_addr: Addr,
    /// Who may execute what has passed; anyone when absent.
    pub executor: Option<Executor>,
    /// What a proposal costs, if anything.
    pub proposal_deposit: Option<DepositInfo>,
}

impl Config {
    /// The published configuration `stock` together with the contracts that may propose.
    #[must_use]
    pub fn new(stock: StockConfig, coconut_bandwidth_addr: Addr, coconut_dkg_addr: Addr) -> Self {
        Config {
            threshold: stock.threshold,
            max_voting_period: stock.max_voting_period,
            group_addr: stock.group_addr,
            coconut_bandwidth_addr,
            coconut_dkg_addr,
            executor: stock.executor,
            proposal_deposit: stock.proposal_deposit,
        }
    }

    /// Whether `sender` is the ecash or the DKG contract, which may propose.
    #[must_use]
    pub fn may_propose(&self, sender: &Addr) -> bool {
        *sender == self.coconut_bandwidth_addr || *sender == self.coconut_dkg_addr
    }
}

/// The configuration.
pub const CONFIG: Item<Config> = Item::new("config");
/// The mixnet contract, if it may propose. It is not in the configuration, whose members published clients know.
pub const MIXNET: Item<Addr> = Item::new("mixnet");

/// The periods of governance proposals; absent until they are first set.
pub const RULES: Item<Rules> = Item::new("governance_rules");
/// The timing of each governance proposal.
pub const SCHEDULES: Map<u64, Schedule> = Map::new("governance_schedules");
/// When each delayed proposal passed: the height, and the mixnet contract's `get_uptime` if that answered.
pub(crate) const PASSED_AT: Map<u64, (u64, Option<u64>)> = Map::new("governance_passed_at");
/// The Unix time from which contracts' proposals expire. One that had passed under older code has its week from then on.
pub(crate) const EXPIRY_SINCE: Item<u64> = Item::new("expiry_since");
/// The latest governance proposal. Each [`Schedule`] names the one before.
pub const LAST_SCHEDULED: Item<u64> = Item::new("governance_last");
/// The proposer of each governance proposal that may be pending. The entry of one that expires stays.
pub(crate) const PENDING: Map<Place, Addr> = Map::new("governance_pending");
/// By proposal, its key in [`PENDING`].
pub(crate) const PLACES: Map<u64, Place> = Map::new("governance_places");
/// The governance proposals from this number on are indexed. Absent if none of earlier code is.
pub const INDEXED_FROM: Item<u64> = Item::new("governance_indexed_from");
/// True for a proposal that was cancelled, and false for a governance proposal that was closed. cw3 stores both as rejected.
pub const CANCELLED: Map<u64, bool> = Map::new("cancelled");
/// By member, the account that casts its manual votes. An entry outlasts the membership.
pub const GOVERNANCE_KEYS: Map<&Addr, Addr> = Map::new("governance_keys");
/// By governance key, its member.
pub const KEY_OWNERS: Map<&Addr, Addr> = Map::new("governance_key_owners");
/// The chain's RPC endpoints; absent until the quorum replaces those of the genesis.
pub const RPC_ENDPOINTS: Item<Vec<String>> = Item::new("rpc_endpoints");

/// A place in the list of pending proposals: its section, the last Unix second in which it is pending, and its number.
pub type Place = (u8, u64, u64);

/// The periods of governance proposals.
#[cw_serde]
#[derive(Copy, Eq)]
#[non_exhaustive]
pub struct Rules {
    /// How long members can vote.
    pub voting_period_secs: u64,
    /// How long a proposal that has passed waits before it can be executed.
    pub delay_secs: u64,
}

impl Rules {
    /// The shortest voting period.
    pub const SHORTEST_VOTE_SECS: u64 = 60;
    /// The longest voting period and delay. A mistyped one must not end governance.
    pub const LONGEST_SECS: u64 = 30 * 86_400;
}

impl Default for Rules {
    fn default() -> Self {
        Self { voting_period_secs: 7 * 86_400, delay_secs: 3 * 86_400 }
    }
}

/// When a governance proposal can be executed.
#[cw_serde]
#[derive(Copy, Eq)]
#[non_exhaustive]
pub struct Schedule {
    /// Its delay; 0 for what needs none.
    pub delay_secs: u64,
    /// When it passed, in Unix seconds.
    pub passed_at: Option<u64>,
    /// The governance proposal before it.
    pub previous: Option<u64>,
}

impl Schedule {
    /// The first and the last second in which it can be executed, once it has passed.
    #[must_use]
    pub fn window(&self) -> Option<(u64, u64)> {
        let from = self.passed_at?.saturating_add(self.delay_secs);
        Some((from, from.saturating_add(ADMIN_ACTION_SECS)))
    }
}
