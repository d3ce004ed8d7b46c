use std::path::PathBuf;

use clap::{Args, Subcommand};
use cosmwasm_std::{Coin, Decimal};
use nym_keyfiles::failed;
use nym_mixnet_contract::types::RewardedSetParams;
use nyxd_client::Instantiation;

use super::Ran;
use crate::init_messages::{self, MixnetParameters, MultisigParameters};
use crate::journal::once;
use crate::output::{Output, progress};
use crate::{Amount, CliError, Receipt, Session, cosmwasm, message};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Upload contract code
    Upload {
        /// Wasm file; it is compressed for the upload
        #[arg(long, value_name = "FILE")]
        wasm_path: PathBuf,
        /// Transaction memo
        #[arg(long, default_value = "contract upload")]
        memo: String,
    },
    /// Instantiate a contract
    Init(Init),
    /// Migrate a contract to new code
    Migrate {
        /// Contract address
        contract_address: String,
        /// Code ID, as printed by `cosmwasm upload`
        #[arg(long)]
        code_id: u64,
        /// Message to the contract, as JSON or @FILE
        #[arg(long, alias = "migrate-message", default_value = "{}")]
        init_message: String,
        /// Transaction memo
        #[arg(long, default_value = "contract migration")]
        memo: String,
    },
    /// Execute a contract
    Execute {
        /// Contract address
        contract_address: String,
        /// Message to the contract, as JSON or @FILE
        json_args: String,
        /// Funds to send to the contract, for example 1.5nym
        funds: Option<Amount>,
        /// Denom of an amount given without a unit [default: unym]
        #[arg(long)]
        funds_denom: Option<String>,
        /// Transaction memo
        #[arg(long, default_value = "contract execution")]
        memo: String,
    },
    /// Query a contract
    Query {
        /// Contract address
        contract_address: String,
        /// Query as JSON or @FILE, for example '{"total_weight":{}}'
        json_args: String,
    },
    /// Dump a contract's storage: keys in hex, values in base64
    RawContractState {
        /// Contract address
        #[arg(long, value_name = "ADDRESS")]
        contract: String,
        /// Write to this file instead of standard output; also --output FILE
        #[arg(long, value_name = "FILE")]
        output_file: Option<PathBuf>,
    },
    /// Print the instantiate message of a contract
    #[command(subcommand)]
    GenerateInitMessage(Box<Generate>),
}

#[derive(Debug, Args)]
pub(super) struct Init {
    /// Code ID, as printed by `cosmwasm upload`
    code_id: u64,
    /// Message to the contract, as JSON or @FILE
    #[arg(long)]
    init_message: String,
    /// Human-readable contract label
    #[arg(long, default_value = "Nym mixnet smart contract")]
    label: String,
    /// Account that may migrate the contract [default: your account]
    #[arg(long)]
    admin: Option<String>,
    /// Funds to send to the contract, for example 1.5nym
    #[arg(long)]
    funds: Option<Amount>,
    /// Denom of an amount given without a unit [default: unym]
    #[arg(long, requires = "funds")]
    funds_denom: Option<String>,
    /// Transaction memo
    #[arg(long, default_value = "contract instantiation")]
    memo: String,
}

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
        /// Percentage of the voting weight needed to pass a proposal; decimals are allowed
        #[arg(long, default_value = "67", value_name = "PERCENT")]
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
    /// Current nym-node version
    #[arg(long, value_name = "SEMVER")]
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

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        match self {
            Self::Upload { wasm_path, memo } => {
                Output::of(&cosmwasm::upload(&session.signing()?, &wasm_path, &memo).await?)
            }
            Self::Init(init) => init.run(session).await,
            Self::Migrate { contract_address, code_id, init_message, memo } => {
                let message = message::read(&init_message)?;
                let client = session.signing()?;
                let contract = client.queries().address(&contract_address)?;
                Output::of(&Receipt::from(&client.migrate(&contract, code_id, &message, &memo).await?))
            }
            Self::Execute { contract_address, json_args, funds, funds_denom, memo } => {
                let message = message::read(&json_args)?;
                let client = session.signing()?;
                let contract = client.queries().address(&contract_address)?;
                let funds = funds.map(|amount| session.coin_in(amount, funds_denom)).transpose()?;
                let what = describe(&format!("execute {contract}"), message.get(), funds.as_ref(), &memo);
                let execution = client.execute(&contract, &message, funds.into_iter().collect(), &memo);
                Output::of(&Receipt::from(&once(&client, what, execution).await?))
            }
            Self::Query { contract_address, json_args } => {
                let (question, queries) = (message::read(&json_args)?, session.queries()?);
                let contract = queries.address(&contract_address)?;
                Output::json(&cosmwasm::query_text(&queries, &contract, question.get()).await?)
            }
            Self::RawContractState { contract, output_file } => {
                let queries = session.queries()?;
                let entries = cosmwasm::raw_state(&queries, &queries.address(&contract)?).await?;
                let Some(path) = output_file else { return Output::json(&entries) };
                let text = serde_json::to_vec(&entries).map_err(|reason| CliError::value("the state", "", reason))?;
                std::fs::write(&path, text).map_err(failed("write", &path))?;
                Ok(Output::value(format!("{} entries in {}", entries.len(), path.display())))
            }
            Self::GenerateInitMessage(generate) => generate.run(session),
        }
    }
}

impl Init {
    async fn run(self, session: &Session) -> Ran {
        let message = message::read(&self.init_message)?;
        let client = session.signing()?;
        let funds = self.funds.map(|amount| session.coin_in(amount, self.funds_denom)).transpose()?;
        let admin = match &self.admin {
            Some(admin) => client.queries().address(admin)?,
            None => client.address().clone(),
        };
        let action = format!("instantiate code {} as {} for {admin}", self.code_id, self.label);
        let what = describe(&action, message.get(), funds.as_ref(), &self.memo);
        let new = Instantiation {
            code_id: self.code_id,
            label: self.label,
            admin: Some(admin),
            funds: funds.into_iter().collect(),
        };
        let sent = once(&client, what, async { Ok(client.instantiate(&new, &message, &self.memo).await?.1) }).await?;
        let contract_address = sent.attribute("instantiate", "_contract_address")?.to_owned();
        Output::of(&cosmwasm::Instantiated { contract_address, receipt: Receipt::from(&sent) })
    }
}

/// A call of a contract, for the journal.
fn describe(action: &str, message: &str, funds: Option<&Coin>, memo: &str) -> String {
    format!("{action} with {} and memo {memo}: {message}", funds.map_or("no funds".to_owned(), Coin::to_string))
}

impl Generate {
    fn run(self, session: &Session) -> Ran {
        match self {
            Self::Quorum(given) => given.run(session),
            Self::Vesting { mix_denom } => {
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
        let pool = Coin::new(parameters.initial_reward_pool, &parameters.rewarding_denom);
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
