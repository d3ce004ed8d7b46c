//! Instantiate messages of the contracts that signers and monitors work with.

use clap::{Args, Subcommand};
use nym_dkg_contract::constants::ECASH_KEY_SIZE;
use nym_dkg_contract::types::TimeConfiguration;
use nym_network::{ChainDetails, NymContracts};

use super::Ran;
use super::instantiate_messages::given_or;
use crate::output::Output;
use crate::{Amount, CliError, Session};

#[derive(Debug, Subcommand)]
pub(super) enum QuorumCommand {
    /// Instantiate message for the distributed key generation (DKG) contract
    #[command(visible_alias = "dkg")]
    CoconutDkg {
        #[command(flatten)]
        voters: Voters,
        #[command(flatten)]
        times: Times,
        /// Base denom [default: the network's, or unym]
        #[arg(long, value_name = "DENOM")]
        mix_denom: Option<String>,
    },
    /// Instantiate message for the ecash contract
    #[command(visible_alias = "ecash")]
    EcashBandwidth {
        #[command(flatten)]
        voters: Voters,
        /// Account stored for upstream compatibility; otherwise unused
        #[arg(long, value_name = "ADDRESS")]
        holding_account: String,
        /// The price of a ticketbook
        #[arg(long, default_value = "75000000unym", value_name = "AMOUNT")]
        deposit_amount: Amount,
    },
    /// Instantiate message for the network monitors contract
    NetworkMonitors {
        /// Address of the first orchestrator, an account that may authorise monitors
        #[arg(long, value_name = "ADDRESS")]
        orchestrator_address: String,
    },
}

#[derive(Debug, Args)]
pub(super) struct Voters {
    /// Group contract address [default: the network's]
    #[arg(long, value_name = "ADDRESS")]
    group_addr: Option<String>,
    /// Multisig contract address [default: the network's]
    #[arg(long, value_name = "ADDRESS")]
    multisig_addr: Option<String>,
}

#[derive(Debug, Args)]
pub(super) struct Times {
    /// Seconds for signers to register for a DKG
    #[arg(long, value_name = "N", default_value_t = TimeConfiguration::default().public_key_submission_time_secs)]
    public_key_submission_time_secs: u64,
    /// Seconds to exchange dealings (encrypted key shares)
    #[arg(long, value_name = "N", default_value_t = TimeConfiguration::default().dealing_exchange_time_secs)]
    dealing_exchange_time_secs: u64,
    /// Seconds to submit verification keys
    #[arg(long, value_name = "N", default_value_t = TimeConfiguration::default().verification_key_submission_time_secs)]
    verification_key_submission_time_secs: u64,
    /// Seconds to vote on verification keys
    #[arg(long, value_name = "N", default_value_t = TimeConfiguration::default().verification_key_validation_time_secs)]
    verification_key_validation_time_secs: u64,
    /// Seconds to execute the passed proposals
    #[arg(long, value_name = "N", default_value_t = TimeConfiguration::default().verification_key_finalization_time_secs)]
    verification_key_finalization_time_secs: u64,
    /// Seconds until a completed DKG epoch is extended, with the same keys
    #[arg(long, value_name = "N", default_value_t = TimeConfiguration::default().in_progress_time_secs)]
    in_progress_time_secs: u64,
}

impl QuorumCommand {
    pub(super) fn run(self, session: &Session) -> Ran {
        let (chain, contracts) = match session.network_if_named()? {
            Some(network) => (network.details.chain_details, network.details.contracts),
            None => (ChainDetails::nyx(), NymContracts::default()),
        };
        match self {
            Self::CoconutDkg { voters, times, mix_denom } => {
                let (group_addr, multisig_addr) = voters.or(contracts)?;
                Output::json(&nym_dkg_contract::msg::InstantiateMsg {
                    group_addr,
                    multisig_addr,
                    time_configuration: Some(times.configuration()),
                    mix_denom: mix_denom.unwrap_or(chain.mix_denom.base),
                    key_size: ECASH_KEY_SIZE,
                    ceremony_rules: None,
                })
            }
            Self::EcashBandwidth { voters, holding_account, deposit_amount } => {
                let (group_addr, multisig_addr) = voters.or(contracts)?;
                let deposit_amount = session.coin_on(&deposit_amount, &chain)?;
                Output::json(&nym_ecash_contract::msg::InstantiateMsg {
                    holding_account,
                    multisig_addr,
                    group_addr,
                    deposit_amount,
                })
            }
            Self::NetworkMonitors { orchestrator_address } => {
                Output::json(&nym_network_monitors_contract::msg::InstantiateMsg { orchestrator_address })
            }
        }
    }
}

impl Voters {
    /// The addresses of group and multisig.
    fn or(self, known: NymContracts) -> Result<(String, String), CliError> {
        let no_group = "give --group-addr, or a network that has a group contract";
        let no_multisig = "give --multisig-addr, or a network that has a multisig contract";
        Ok((
            given_or(self.group_addr, known.group_contract_address, no_group)?,
            given_or(self.multisig_addr, known.multisig_contract_address, no_multisig)?,
        ))
    }
}

impl Times {
    fn configuration(self) -> TimeConfiguration {
        TimeConfiguration {
            public_key_submission_time_secs: self.public_key_submission_time_secs,
            dealing_exchange_time_secs: self.dealing_exchange_time_secs,
            verification_key_submission_time_secs: self.verification_key_submission_time_secs,
            verification_key_validation_time_secs: self.verification_key_validation_time_secs,
            verification_key_finalization_time_secs: self.verification_key_finalization_time_secs,
            in_progress_time_secs: self.in_progress_time_secs,
        }
    }
}
