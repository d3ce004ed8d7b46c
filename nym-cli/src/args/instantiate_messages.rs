//! `cosmwasm generate-init-message`.

use clap::{Args, Subcommand};
use cosmwasm_std::{Coin, Decimal};
use nym_mixnet_contract::types::RewardedSetParams;

use super::Ran;
use crate::init_messages::{self, MixnetParameters, MultisigParameters};
use crate::output::{Output, progress};
use crate::unused::GlobalOption;
use crate::{CliError, Session};

#[derive(Debug, Subcommand)]
pub(super) enum Generate {
    /// Instantiate message for the mixnet contract
    Mixnet(GenerateMixnet),
    #[command(flatten)]
    Quorum(super::init_messages::QuorumCommand),
    /// Instantiate message for the name service
    Names(super::leases::Generate),
    /// Instantiate message for the service provider directory
    Services(super::leases::Generate),
    /// Instantiate message for the vesting contract
    Vesting {
        /// Denom of the vesting tokens
        #[arg(long, default_value = "unym", value_name = "DENOM")]
        mix_denom: String,
    },
    /// Instantiate message for the multisig contract
    Multisig {
        /// Group contract address
        #[arg(long, value_name = "ADDRESS")]
        group_addr: Option<String>,
        /// Percentage of the voting weight needed to pass a proposal; the default is two thirds
        #[arg(long, default_value = "66.6666666", value_name = "PERCENT")]
        threshold: Decimal,
        /// Voting period in seconds
        #[arg(long, default_value_t = 3600, value_name = "SECONDS")]
        max_voting_period: u64,
        /// Ecash contract address
        #[arg(long, value_name = "ADDRESS")]
        ecash_contract_address: Option<String>,
        /// DKG contract address
        #[arg(long, value_name = "ADDRESS")]
        coconut_dkg_contract_address: Option<String>,
    },
    /// Instantiate message for the group contract
    Group {
        /// Account that may change the membership
        #[arg(long, value_name = "ADDRESS")]
        admin: Option<String>,
        /// A member and its weight (address or address:weight); may be repeated
        #[arg(long = "member", value_name = "ADDRESS[:WEIGHT]")]
        members: Vec<String>,
    },
}

/// Addresses that are not given are the network's.
#[derive(Debug, Args)]
pub(super) struct GenerateMixnet {
    /// Account that advances epochs
    #[arg(long, value_name = "ADDRESS")]
    rewarding_validator_address: Option<String>,
    /// Denom of pledges, delegations and rewards
    #[arg(long, default_value = "unym")]
    rewarding_denom: String,
    /// Upstream release that nodes are scored against; nym-node reports the default, whatever its own version
    #[arg(long, default_value = "1.31.0", value_name = "SEMVER")]
    current_nym_node_version: String,
    /// Epochs per interval; changes to reward and cost parameters apply when an interval ends
    #[arg(long, default_value_t = 720)]
    epochs_in_interval: u32,
    /// Epoch duration in seconds
    #[arg(long, default_value_t = 3600)]
    epoch_duration: u64,
    /// Initial reward pool, in base units; send this amount to the contract to fund it
    #[arg(long, default_value_t = 244_817_525_850_285)]
    initial_reward_pool: u128,
    /// Initial staking supply, in base units
    #[arg(long, default_value_t = 100_000_000_000_000)]
    initial_staking_supply: u128,
    /// Percent of paid rewards that add to the staking supply
    #[arg(long, default_value_t = 50)]
    staking_supply_scale_factor: u64,
    /// Weight of an operator's own pledge in the reward, in percent
    #[arg(long, default_value_t = 30)]
    sybil_resistance: u64,
    /// How many times more an active node earns than one on standby
    #[arg(long, default_value_t = 10)]
    active_set_work_factor: u64,
    /// Maximum percentage of the reward pool paid per interval
    #[arg(long, default_value_t = 2)]
    interval_pool_emission: u64,
    /// Number of active entry gateways
    #[arg(long, default_value_t = 50)]
    entry_gateways: u32,
    /// Number of active exit gateways
    #[arg(long, default_value_t = 70)]
    exit_gateways: u32,
    /// Number of active mixnodes in all three layers
    #[arg(long, default_value_t = 120)]
    mixnodes: u32,
    /// Number of standby nodes
    #[arg(long, default_value_t = 0)]
    standby: u32,
    /// Lowest profit margin that a node may set, in percent
    #[arg(long, default_value_t = 0)]
    minimum_profit_margin_percent: u64,
    /// Highest profit margin that a node may set, in percent
    #[arg(long, default_value_t = 100)]
    maximum_profit_margin_percent: u64,
    /// Lowest operating cost that a node may set, in base units
    #[arg(long, default_value_t = 0)]
    minimum_interval_operating_cost: u128,
    /// Highest operating cost that a node may set, in base units
    #[arg(long, default_value_t = 1_000_000_000_000_000)]
    maximum_interval_operating_cost: u128,
}

impl Generate {
    pub(super) fn run(self, session: &Session) -> Ran {
        match self {
            Self::Quorum(given) => given.run(session),
            Self::Vesting { mix_denom } => {
                session.unused.mark_used(&[GlobalOption::MixnetContract]);
                let given = session.network.overrides.mixnet_contract_address.clone();
                let known = session.network().ok();
                let known = known.and_then(|network| network.details.contracts.mixnet_contract_address);
                let missing = "give --mixnet-contract-address, or a network that has a mixnet contract";
                let mixnet_contract_address = given_or(given, known, missing)?;
                Output::json(&nym_vesting_contract::msg::InstantiateMsg { mixnet_contract_address, mix_denom })
            }
            Self::Mixnet(given) => given.run(session),
            Self::Names(given) | Self::Services(given) => given.run(session),
            Self::Group { admin, members } => Output::json(&init_messages::group(admin, &members)?),
            Self::Multisig {
                group_addr,
                threshold,
                max_voting_period,
                ecash_contract_address,
                coconut_dkg_contract_address,
            } => {
                let contracts = session.network().map(|network| network.details.contracts).unwrap_or_default();
                let parameters = MultisigParameters {
                    mixnet_contract_address: contracts.mixnet_contract_address,
                    group_addr: given_or(
                        group_addr,
                        contracts.group_contract_address,
                        "give --group-addr, or a network that has a group contract",
                    )?,
                    threshold_percent: threshold,
                    max_voting_period_secs: max_voting_period,
                    ecash_contract_address: given_or(
                        ecash_contract_address,
                        contracts.ecash_contract_address,
                        "give --ecash-contract-address, or a network that has an ecash contract",
                    )?,
                    coconut_dkg_contract_address: given_or(
                        coconut_dkg_contract_address,
                        contracts.coconut_dkg_contract_address,
                        "give --coconut-dkg-contract-address, or a network that has a DKG contract",
                    )?,
                };
                Output::json(&init_messages::multisig(&parameters)?)
            }
        }
    }
}

impl GenerateMixnet {
    fn run(self, session: &Session) -> Ran {
        let network = session.network().ok();
        let rewarder = network.as_ref().and_then(|network| network.rewarding_validator_address.clone());
        session.unused.mark_used(&[GlobalOption::VestingContract]);
        let vesting = session.network.overrides.vesting_contract_address.clone();
        let known_vesting = network.and_then(|network| network.details.contracts.vesting_contract_address);
        let parameters = MixnetParameters {
            rewarding_validator_address: given_or(
                self.rewarding_validator_address,
                rewarder,
                "give --rewarding-validator-address, or a network that has one",
            )?,
            vesting_contract_address: given_or(
                vesting,
                known_vesting,
                "give --vesting-contract-address; if the network has no vesting contract, use any valid address",
            )?,
            rewarding_denom: self.rewarding_denom,
            current_nym_node_version: self.current_nym_node_version,
            epochs_in_interval: self.epochs_in_interval,
            epoch_duration_secs: self.epoch_duration,
            initial_reward_pool: self.initial_reward_pool,
            initial_staking_supply: self.initial_staking_supply,
            staking_supply_scale_factor: self.staking_supply_scale_factor,
            sybil_resistance: self.sybil_resistance,
            active_set_work_factor: self.active_set_work_factor,
            interval_pool_emission: self.interval_pool_emission,
            rewarded_set: RewardedSetParams {
                entry_gateways: self.entry_gateways,
                exit_gateways: self.exit_gateways,
                mixnodes: self.mixnodes,
                standby: self.standby,
            },
            minimum_profit_margin_percent: self.minimum_profit_margin_percent,
            maximum_profit_margin_percent: self.maximum_profit_margin_percent,
            minimum_interval_operating_cost: self.minimum_interval_operating_cost,
            maximum_interval_operating_cost: self.maximum_interval_operating_cost,
        };
        let message = init_messages::mixnet(&parameters)?;
        let pool = Coin::new(parameters.initial_reward_pool, nym_files::conceal(&parameters.rewarding_denom));
        progress(&format!(
            "note: this message declares a reward pool of {pool} but moves no tokens. Fund it with `nym-cli cosmwasm init \
             ... --funds {pool}`, or later with `nym-cli account send CONTRACT {pool}`. Nodes earn only what has been \
             funded, and funding cannot be withdrawn."
        ));
        Output::json(&message)
    }
}

pub(super) fn given_or(
    given: Option<String>,
    known: Option<String>,
    missing: &'static str,
) -> Result<String, CliError> {
    given.or(known).ok_or(CliError::Usage(missing))
}
