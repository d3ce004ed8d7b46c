//! Names and services.

use std::path::PathBuf;

use clap::{ArgGroup, Args, Subcommand};
use ed25519_dalek::Signer as _;
use nym_contracts_common::MessageSignature;
use nym_files::format_date;
use nym_network::ChainDetails;
use nyxd_client::AccountId;
use nyxd_client::leases::common::{InstantiateMsg, LeaseId, Standing};
use nyxd_client::leases::{Leased, Leases, NameDetails, ServiceDetails, ServiceType};
use serde_json::json;

use super::Ran;
use crate::output::{Output, for_people, table};
use crate::{Amount, CliError, Done, Session, identity_key, leases};

#[derive(Debug, Subcommand)]
pub(super) enum NameCommand {
    /// Register a name for a Nym address, for one registration period
    Register {
        /// Name: a to z and digits, optionally separated by a single - or _
        name: String,
        #[command(flatten)]
        entry: Entry,
    },
    /// Print the Nym address registered for a name
    Resolve {
        /// Name to resolve
        name: String,
    },
    #[command(flatten)]
    Shared(Shared),
}

#[derive(Debug, Subcommand)]
pub(super) enum ServiceCommand {
    /// Add a network requester to the directory, for one registration period
    Announce(Entry),
    #[command(flatten)]
    Shared(Shared),
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("signed").required(true)))]
pub(super) struct Entry {
    /// The client's address, IDENTITY.ENCRYPTION@GATEWAY
    #[arg(long, value_name = "ADDRESS")]
    nym_address: String,
    /// Price of a registration period (see `terms`), for example 100nym. The deposit is consumed daily
    #[arg(long, value_name = "AMOUNT")]
    deposit: Amount,
    /// The client's private_identity.pem
    #[arg(long, value_name = "FILE", group = "signed")]
    private_key: Option<PathBuf>,
    /// Print the payload to sign offline with `mixnet operators identity-key sign`, and send nothing
    #[arg(long, group = "signed")]
    print_payload: bool,
    /// Signature over the payload from --print-payload
    #[arg(long, value_name = "BASE58", group = "signed")]
    signature: Option<MessageSignature>,
    /// Delete your entry with this ID in the same transaction, for example after the client's address changed
    #[arg(long, value_name = "ID", value_parser = entry_number)]
    replace: Option<LeaseId>,
}

#[derive(Debug, Subcommand)]
pub(super) enum Shared {
    /// List entries with their IDs and expiry dates
    List {
        /// List only the entries of this account
        #[arg(long, value_name = "ADDRESS")]
        owner: Option<String>,
    },
    /// Show the price and length of a registration period
    Terms,
    /// Start a new registration period; the unused part of the old deposit is refunded
    Renew {
        /// Entry ID, as shown by `list`
        #[arg(value_parser = entry_number)]
        id: LeaseId,
        /// Price of a registration period (see `terms`)
        #[arg(long, value_name = "AMOUNT")]
        deposit: Amount,
    },
    /// Delete an entry; the unused part of its deposit is refunded
    Delete {
        /// Entry ID, as shown by `list`
        #[arg(value_parser = entry_number)]
        id: LeaseId,
    },
    /// Remove up to 100 expired entries, of any owner, that can no longer be renewed
    Sweep,
    /// Set the price of future registrations and renewals (contract admin only)
    UpdateDeposit {
        /// New price, for example 100nym
        deposit: Amount,
    },
}

#[derive(Debug, Args)]
pub(super) struct Generate {
    /// Price of a registration period
    #[arg(long, value_name = "AMOUNT", default_value = "100nym")]
    deposit_required: Amount,
    /// Length of a registration period in days [default: 365]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    term_days: Option<u16>,
}

impl NameCommand {
    pub(super) async fn run(self, session: &mut Session) -> Ran {
        let contract = session.names_contract()?;
        if !matches!(&self, Self::Shared(command) if command.names_nobody()) {
            session.relay(None).await;
        }
        match self {
            Self::Register { name, entry } => {
                let details = NameDetails::new(&name, &entry.nym_address);
                let details = details.map_err(|reason| CliError::value("the entry", &name, reason))?;
                entry.run(session, contract, details, &format!("the name {name:?}")).await
            }
            Self::Resolve { name } => {
                Ok(Output::value(leases::resolve(&Leases::new(session.queries()?, contract), &name).await?))
            }
            Self::Shared(command) => command.run(session, contract, |details: &NameDetails| &details.name).await,
        }
    }
}

impl ServiceCommand {
    pub(super) async fn run(self, session: &mut Session) -> Ran {
        let contract = session.services_contract()?;
        if !matches!(&self, Self::Shared(command) if command.names_nobody()) {
            session.relay(None).await;
        }
        match self {
            Self::Announce(entry) => {
                let details = ServiceDetails::new(ServiceType::NetworkRequester, &entry.nym_address);
                let details = details.map_err(|reason| CliError::value("the address", &entry.nym_address, reason))?;
                entry.run(session, contract, details, "the network requester").await
            }
            Self::Shared(command) => command.run(session, contract, |_: &ServiceDetails| "network requester").await,
        }
    }
}

impl Entry {
    async fn run<S: Leased + PartialEq>(self, session: &Session, contract: AccountId, subject: S, title: &str) -> Ran {
        let (contract, deposit) = (Leases::new(session.signing()?, contract), session.coin(&self.deposit)?);
        let document = contract.document(contract.contract.ledger().address(), &subject, &deposit).await?;
        let signature = match (self.private_key, self.signature) {
            (Some(file), _) => {
                let key = identity_key::read_private_key(&file)?;
                let key = identity_key::derived_for(&document, &key).unwrap_or(key);
                if identity_key::public_text(&key) != subject.identity_key() {
                    return Err(CliError::value(
                        "the key",
                        file.display(),
                        "it is not the identity key of the client at --nym-address",
                    ));
                }
                key.sign(&document).to_vec().into()
            }
            (None, Some(signature)) => signature,
            (None, None) => return Ok(Output::value(bs58::encode(document).into_string())),
        };
        let term = leases::enter(&contract, subject, deposit, signature, self.replace).await?;
        Ok(Output::of(&term)?.with_text(term.describe(title)))
    }
}

impl Shared {
    fn names_nobody(&self) -> bool {
        matches!(self, Self::Terms | Self::Sweep | Self::UpdateDeposit { .. })
    }

    async fn run<S: Leased>(self, session: &Session, contract: AccountId, title: fn(&S) -> &str) -> Ran {
        let reading = Leases::<S>::new(session.queries()?, contract.clone());
        let sending = || session.signing().map(|client| Leases::<S, _>::new(client, contract));
        match self {
            Self::List { owner } => {
                let owner = owner.map(|owner| session.address_or_own(Some(&owner))).transpose()?;
                let all = leases::list(&reading, owner.as_ref()).await?;
                let rows = all.iter().map(|Standing { lease, expired }| {
                    let until = format_date(lease.expires_at) + if *expired { " (expired)" } else { "" };
                    [
                        lease.id.to_string(),
                        title(&lease.subject).to_owned(),
                        until,
                        lease.owner.to_string(),
                        lease.subject.address(),
                    ]
                });
                Output::list(&all, table(&["ID", S::NOUN, "until", "owner", "address"], rows))
            }
            Self::Terms => {
                let (deposit, days) = (reading.deposit().await?, reading.term_days().await?);
                let output = Output::json(&json!({"deposit_required": deposit, "term_days": days}))?;
                Ok(output.with_text(format!("{} for {days} days, consumed daily", for_people(&deposit))))
            }
            Self::Renew { id, deposit } => Output::of(&leases::renew(&sending()?, id, session.coin(&deposit)?).await?),
            Self::Delete { id } => Output::of(&leases::delete(&sending()?, id).await?),
            Self::Sweep => Output::of(&leases::sweep(&sending()?).await?),
            Self::UpdateDeposit { deposit } => {
                let deposit = session.coin(&deposit)?;
                let outcome = format!("a registration period now costs {}", for_people(&deposit));
                Output::of(&Done::new(outcome, &sending()?.update_deposit(deposit).await?))
            }
        }
    }
}

fn entry_number(text: &str) -> Result<LeaseId, &'static str> {
    text.parse().map_err(|_| "give the entry's ID, which `nym-cli name list` or `nym-cli service list` shows")
}

impl Generate {
    pub(super) fn run(self, session: &Session) -> Ran {
        let chain = session.network_if_named()?.map_or_else(ChainDetails::nyx, |network| network.details.chain_details);
        Output::json(&InstantiateMsg {
            deposit_required: session.coin_on(&self.deposit_required, &chain)?,
            term_days: self.term_days,
        })
    }
}
