use std::path::PathBuf;

use clap::{Args, Subcommand};
use cosmwasm_std::Coin;
use nym_files::failed;
use nyxd_client::Instantiation;

use super::Ran;
use super::instantiate_messages::Generate;
use crate::journal::once;
use crate::output::{Output, confirm};
use crate::{Amount, CliError, Done, Receipt, Session, cosmwasm, message};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Upload contract code
    Upload {
        /// Wasm file; it is compressed for the upload
        #[arg(long, value_name = "FILE")]
        wasm_path: PathBuf,
        /// Transaction memo, which everybody can read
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
        /// Transaction memo, which everybody can read
        #[arg(long, default_value = "contract migration")]
        memo: String,
    },
    /// Hand the right to migrate a contract to another account or to the quorum's multisig
    SetAdmin {
        /// Contract address
        contract_address: String,
        /// Address of the new admin
        new_admin: String,
        /// Accept an admin that may be unable to act, which locks the contract for good
        #[arg(long)]
        force: bool,
        /// Transaction memo, which everybody can read
        #[arg(long, default_value = "contract admin change")]
        memo: String,
    },
    /// Give up the right to migrate a contract. Nobody can ever migrate it again
    ClearAdmin {
        /// Contract address
        contract_address: String,
        /// Skip the confirmation prompt
        #[arg(short = 'y', long)]
        yes: bool,
        /// Transaction memo, which everybody can read
        #[arg(long, default_value = "contract admin removal")]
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
        /// Transaction memo, which everybody can read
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
    /// Derive the address from the code, your account and this text of 1 to 64 bytes (instantiate2)
    #[arg(long, value_name = "TEXT")]
    salt: Option<String>,
    /// Funds to send to the contract, for example 1.5nym
    #[arg(long)]
    funds: Option<Amount>,
    /// Denom of an amount given without a unit [default: unym]
    #[arg(long, requires = "funds")]
    funds_denom: Option<String>,
    /// Transaction memo, which everybody can read
    #[arg(long, default_value = "contract instantiation")]
    memo: String,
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
                let contract = client.queries().address(contract_address.trim())?;
                let sent = client.migrate(&contract, code_id, &message, &memo).await?;
                Output::of(&Done::new(format!("{contract} is migrated to code {code_id}"), &sent))
            }
            Self::SetAdmin { contract_address, new_admin, force, memo } => {
                let queries = session.queries()?;
                let (contract, admin) = (queries.address(contract_address.trim())?, queries.address(new_admin.trim())?);
                if !force {
                    let multisig = session.network()?.details.contracts.multisig_contract_address;
                    cosmwasm::admin::ensure_can_act(&queries, &admin, multisig.as_deref()).await?;
                }
                let sent = session.signing()?.update_admin(&contract, &admin, &memo).await?;
                Output::of(&Done::new(format!("only {admin} can migrate {contract} from now on"), &sent))
            }
            Self::ClearAdmin { contract_address, yes, memo } => {
                let contract = session.queries()?.address(contract_address.trim())?;
                if !yes && session.mode.sends() {
                    confirm(&format!("Nobody will ever be able to migrate {contract}, even to fix a bug. Continue?"))?;
                }
                let sent = session.signing()?.clear_admin(&contract, &memo).await?;
                Output::of(&Done::new(format!("{contract} has no admin and can no longer be migrated"), &sent))
            }
            Self::Execute { contract_address, json_args, funds, funds_denom, memo } => {
                let message = message::read(&json_args)?;
                let client = session.signing()?;
                let contract = client.queries().address(contract_address.trim())?;
                let funds = funds.map(|amount| session.coin_in(amount, funds_denom)).transpose()?;
                let what = describe(&format!("execute {contract}"), message.get(), funds.as_ref(), &memo);
                let execution = client.execute(&contract, &message, funds.into_iter().collect(), &memo);
                Output::of(&Receipt::from(&once(session, &client, what, execution).await?))
            }
            Self::Query { contract_address, json_args } => {
                let (question, queries) = (message::read(&json_args)?, session.queries()?);
                let contract = queries.address(contract_address.trim())?;
                Output::json(&cosmwasm::query(&queries, &contract, question.get()).await?)
            }
            Self::RawContractState { contract, output_file } => {
                let queries = session.queries()?;
                let entries = cosmwasm::raw_state(&queries, &queries.address(contract.trim())?).await?;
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
        if let Some(salt) = self.salt.as_ref().filter(|salt| !(1..=64).contains(&salt.len())) {
            return Err(CliError::value("the salt", salt, "it must have 1 to 64 bytes"));
        }
        let client = session.signing()?;
        let funds = self.funds.map(|amount| session.coin_in(amount, self.funds_denom)).transpose()?;
        let admin = match &self.admin {
            Some(admin) => client.queries().address(admin)?,
            None => client.address().clone(),
        };
        let salted = self.salt.as_ref().map(|salt| format!(" with salt {salt}")).unwrap_or_default();
        let action = format!("instantiate code {} as {} for {admin}{salted}", self.code_id, self.label);
        let what = describe(&action, message.get(), funds.as_ref(), &self.memo);
        let new = Instantiation {
            code_id: self.code_id,
            label: self.label,
            admin: Some(admin),
            funds: funds.into_iter().collect(),
        };
        let instantiation = async {
            let made = match &self.salt {
                Some(salt) => client.instantiate2(&new, &message, salt.as_bytes(), &self.memo).await,
                None => client.instantiate(&new, &message, &self.memo).await,
            };
            Ok(made?.1)
        };
        let sent = once(session, &client, what, instantiation).await?;
        let contract_address = sent.attribute("instantiate", "_contract_address")?.to_owned();
        Output::of(&cosmwasm::Instantiated { contract_address, receipt: Receipt::from(&sent) })
    }
}

/// A call of a contract, for the journal.
fn describe(action: &str, message: &str, funds: Option<&Coin>, memo: &str) -> String {
    format!("{action} with {} and memo {memo}: {message}", funds.map_or("no funds".to_owned(), Coin::to_string))
}
