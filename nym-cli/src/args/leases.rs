//! Names and services.

use std::path::PathBuf;

use clap::{ArgGroup, Args, Subcommand};
use ed25519_dalek::Signer as _;
use nym_contracts_common::MessageSignature;
use nym_network::ChainDetails;
use nyxd_client::AccountId;
use nyxd_client::leases::common::{InstantiateMsg, LeaseId, Standing};
use nyxd_client::leases::{Leased, Leases, NameDetails, ServiceDetails, ServiceType};
use serde_json::json;

use super::Ran;
use crate::output::{Output, for_people, table};
use crate::vesting::date;
use crate::{Amount, CliError, Done, Session, identity_key, leases};

#[derive(Debug, Subcommand)]
pub(super) enum NameCommand {
    /// Give a client's address a name for one term
    Register {
        /// a to z and digits, with a single - or _ between them
        name: String,
        #[command(flatten)]
        entry: Entry,
    },
    /// Print the address that a name stands for
    Resolve {
        /// The name
        name: String,
    },
    #[command(flatten)]
    Shared(Shared),
}

#[derive(Debug, Subcommand)]
pub(super) enum ServiceCommand {
    /// List a network requester for one term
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
    /// What a term costs, as `terms` says, for instance 100nym. It is used up day by day
    #[arg(long, value_name = "AMOUNT")]
    deposit: Amount,
    /// The client's private_identity.pem
    #[arg(long, value_name = "FILE", group = "signed")]
    private_key: Option<PathBuf>,
    /// Send nothing, and print what `mixnet operators identity-key sign` signs where the key is
    #[arg(long, group = "signed")]
    print_payload: bool,
    /// The signature that was made there
    #[arg(long, value_name = "BASE58", group = "signed")]
    signature: Option<MessageSignature>,
    /// Delete this entry of the account in the same transaction: for a client whose address has changed
    #[arg(long, value_name = "ID", value_parser = entry_number)]
    replace: Option<LeaseId>,
}

#[derive(Debug, Subcommand)]
pub(super) enum Shared {
    /// Show entries, their numbers and when they expire
    List {
        /// Only those of this account
        #[arg(long, value_name = "ADDRESS")]
        owner: Option<String>,
    },
    /// Show what a term costs and how long it lasts
    Terms,
    /// Pay for a whole new term, and get back what is left of the old one
    Renew {
        /// The entry's number
        #[arg(value_parser = entry_number)]
        id: LeaseId,
        /// What a term costs, as `terms` says
        #[arg(long, value_name = "AMOUNT")]
        deposit: Amount,
    },
    /// Give an entry up, and get back what is left of its deposit
    Delete {
        /// The entry's number
        #[arg(value_parser = entry_number)]
        id: LeaseId,
    },
    /// Remove up to 100 entries of anybody that cannot be renewed any more
    Sweep,
    /// Set what terms cost from now on; only the contract's admin can
    UpdateDeposit {
        /// For instance 100nym
        deposit: Amount,
    },
}

#[derive(Debug, Args)]
pub(super) struct Generate {
    /// What a term costs
    #[arg(long, value_name = "AMOUNT", default_value = "100nym")]
    deposit_required: Amount,
    /// Days of a term: 365 if there are none given
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    term_days: Option<u16>,
}

impl NameCommand {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let contract = session.names_contract()?;
        match self {
            Self::Register { name, entry } => {
                let details = NameDetails::new(&name, &entry.nym_address);
                entry
                    .run(session, contract, details.map_err(|reason| CliError::value("the entry", name, reason))?)
                    .await
            }
            Self::Resolve { name } => {
                Ok(Output::value(leases::resolve(&Leases::new(session.queries()?, contract), &name).await?))
            }
            Self::Shared(command) => command.run(session, contract, |details: &NameDetails| &details.name).await,
        }
    }
}

impl ServiceCommand {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let contract = session.services_contract()?;
        match self {
            Self::Announce(entry) => {
                let details = ServiceDetails::new(ServiceType::NetworkRequester, &entry.nym_address);
                let details = details.map_err(|reason| CliError::value("the address", &entry.nym_address, reason))?;
                entry.run(session, contract, details).await
            }
            Self::Shared(command) => command.run(session, contract, |_: &ServiceDetails| "network requester").await,
        }
    }
}

impl Entry {
    async fn run<S: Leased + PartialEq>(self, session: &Session, contract: AccountId, subject: S) -> Ran {
        let (contract, deposit) = (Leases::new(session.signing()?, contract), session.coin(&self.deposit)?);
        let document = contract.document(contract.contract.ledger().address(), &subject, &deposit).await?;
        let signature = match (self.private_key, self.signature) {
            (Some(file), _) => {
                let key = identity_key::read_private_key(&file)?;
                if identity_key::public_text(&key) != subject.identity_key() {
                    return Err(CliError::value("the key", file.display(), "give that of the client at this address"));
                }
                key.sign(&document).to_vec().into()
            }
            (None, Some(signature)) => signature,
            (None, None) => return Ok(Output::value(bs58::encode(document).into_string())),
        };
        Output::of(&leases::enter(&contract, subject, deposit, signature, self.replace).await?)
    }
}

impl Shared {
    async fn run<S: Leased>(self, session: &Session, contract: AccountId, title: fn(&S) -> &str) -> Ran {
        let reading = Leases::<S>::new(session.queries()?, contract.clone());
        let sending = || session.signing().map(|client| Leases::<S, _>::new(client, contract));
        match self {
            Self::List { owner } => {
                let owner = owner.map(|owner| session.address_or_own(Some(&owner))).transpose()?;
                let all = leases::list(&reading, owner.as_ref()).await?;
                let rows = all.iter().map(|Standing { lease, expired }| {
                    let until = date(lease.expires_at) + if *expired { " (expired)" } else { "" };
                    [
                        lease.id.to_string(),
                        title(&lease.subject).to_owned(),
                        until,
                        lease.owner.to_string(),
                        lease.subject.address(),
                    ]
                });
                Output::list(&all, table(&["number", S::NOUN, "until", "owner", "address"], rows))
            }
            Self::Terms => {
                let (deposit, days) = (reading.deposit().await?, reading.term_days().await?);
                let output = Output::json(&json!({"deposit_required": deposit, "term_days": days}))?;
                Ok(output.with_text(format!("{} for {days} days, used up day by day", for_people(&deposit))))
            }
            Self::Renew { id, deposit } => Output::of(&leases::renew(&sending()?, id, session.coin(&deposit)?).await?),
            Self::Delete { id } => Output::of(&leases::delete(&sending()?, id).await?),
            Self::Sweep => Output::of(&leases::sweep(&sending()?).await?),
            Self::UpdateDeposit { deposit } => {
                let deposit = session.coin(&deposit)?;
                let outcome = format!("a term costs {} from now on", for_people(&deposit));
                Output::of(&Done::new(outcome, &sending()?.update_deposit(deposit).await?))
            }
        }
    }
}

fn entry_number(text: &str) -> Result<LeaseId, &'static str> {
    text.parse().map_err(|_| "give the entry's number, which `nym-cli name list` or `nym-cli service list` shows")
}

impl Generate {
    pub(super) fn run(self, session: &Session) -> Ran {
        let chain = session.network_if_named()?.map_or_else(ChainDetails::nyx, |network| network.details.chain_details);
        Output::json(&InstantiateMsg {
            deposit_required: self.deposit_required.coin(&chain)?,
            term_days: self.term_days,
        })
    }
}
