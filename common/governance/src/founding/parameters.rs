//! What the contracts are instantiated with.

use std::time::Duration;

use cosmwasm_std::Decimal;
use nyxd_client::mixnet::contract::constants::NYM;
use nyxd_client::mixnet::contract::types::RewardedSetParams;

/// The fewest nodes that fill every role.
pub const LEAST_NODES: u32 = 5;
/// Scalars of an e-cash signing key, which is the number of dealings per signer.
pub const SCALARS_OF_A_KEY: u32 = 5;
pub(crate) const DENOM: &str = "unym";
pub(crate) const STAKE_DENOM: &str = "unyx";
/// The prefix of a founded network's addresses.
pub const PREFIX: &str = "n";

/// The values in which networks differ. Amounts are in base units.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Parameters {
    /// The length of an epoch.
    pub epoch: Duration,
    /// Epochs for which a Sphinx key is valid.
    pub key_validity: u32,
    /// How many nodes get each role.
    pub places: RewardedSetParams,
    /// What rewards are paid from.
    pub reward_pool: Decimal,
    /// The stake at which all places are saturated.
    pub staking_supply: Decimal,
    /// The share of paid rewards by which the staking supply grows.
    pub staking_supply_growth: Decimal,
    /// The release that nodes are expected to be compatible with.
    pub node_version: String,
    /// The share of the members that passes a proposal.
    pub threshold: Decimal,
    /// The price of a ticketbook.
    pub ticketbook_price: u128,
    /// The longest that a phase of a key ceremony waits for a signer.
    pub ceremony_phase: Duration,
}

impl Default for Parameters {
    fn default() -> Self {
        Self {
            epoch: Duration::from_secs(3600),
            key_validity: 24,
            places: places(LEAST_NODES),
            reward_pool: whole(250_000_000 * NYM),
            staking_supply: whole(100_000_000 * NYM),
            staking_supply_growth: Decimal::percent(50),
            node_version: "1.31.0".to_owned(),
            // Just under two thirds, because the votes that are needed are rounded up.
            threshold: Decimal::from_ratio(666_666_666_u32, 1_000_000_000_u32),
            ticketbook_price: 75 * NYM,
            ceremony_phase: Duration::from_secs(600),
        }
    }
}

/// Places for this many nodes, at least [`LEAST_NODES`], and for one more. A third of them mix, in three equal layers.
pub fn places(nodes: u32) -> RewardedSetParams {
    let nodes = nodes.max(LEAST_NODES);
    let mixnodes = (nodes / 9).max(1) * 3;
    let gateways = 2 * (nodes - mixnodes).div_ceil(3).min((nodes - mixnodes) / 2);
    let standby = nodes - mixnodes - gateways + 1;
    RewardedSetParams { entry_gateways: gateways - 1, exit_gateways: 1, mixnodes, standby }
}

/// Why a quorum of this size must not have this threshold, if there is a reason.
pub fn objection_to_threshold(threshold: Decimal, members: u64) -> Option<String> {
    if threshold <= Decimal::percent(50) || threshold > Decimal::one() {
        return Some("it must be more than 0.5 and at most 1".to_owned());
    }
    let (votes, shares) = (votes_needed(members, threshold), shares_needed(members));
    (votes > shares).then(|| {
        format!(
            "it needs {votes} of {members} votes, while {shares} signers issue tickets, so the quorum could sell what it \
             cannot pay for; write {}",
            Parameters::default().threshold
        )
    })
}

/// The weight that passes a proposal, as cw3 rounds it.
pub(crate) fn votes_needed(members: u64, threshold: Decimal) -> u64 {
    const PRECISION: u128 = 1_000_000_000;
    let needed = cosmwasm_std::Uint128::new(PRECISION * u128::from(members)).mul_floor(threshold);
    u64::try_from(needed.u128().div_ceil(PRECISION)).unwrap_or(u64::MAX)
}

/// The shares that sign a ticketbook.
pub(crate) fn shares_needed(members: u64) -> u64 {
    (2 * members).div_ceil(3)
}

pub(crate) fn whole(amount: u128) -> Decimal {
    Decimal::from_atomics(amount, 0).expect("a plan's amounts are bounded")
}
