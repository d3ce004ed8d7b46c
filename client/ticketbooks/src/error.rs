//! What can go wrong, and what the user still has afterwards.

use std::io;
use std::path::PathBuf;

use nym_api_requests::KeyGenerationError;
use nym_ecash::{EcashDay, EcashError, TicketType};
use nyxd_client::ClientError;

/// Why a ticketbook was not bought, kept or spent. Messages say what to do; none holds a secret.
#[derive(Debug, thiserror::Error)]
pub enum TicketbookError {
    /// The scheme refuses something.
    #[error(transparent)]
    Ecash(#[from] EcashError),
    /// The chain or its node; nothing was paid by this run.
    #[error(transparent)]
    Chain(#[from] ClientError),
    /// This machine cannot build an HTTP client.
    #[error("cannot contact the signers: {0}")]
    NoHttpClient(String),
    /// The database file cannot be made or protected.
    #[error("cannot use {} as a ticketbook store: {reason}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The operating system's answer.
        reason: io::Error,
    },
    /// The database does not do what it is asked.
    #[error("the ticketbook store failed to {action}: {reason}")]
    Database {
        /// What was to be done.
        action: &'static str,
        /// The database's answer.
        reason: sqlx::Error,
    },
    /// A database of a later version.
    #[error(
        "the ticketbook store has format version {found}, and this release reads up to version {known}: install a newer release"
    )]
    StoreVersion {
        /// Version of the file.
        found: i64,
        /// Latest known version.
        known: i64,
    },
    /// A database of the published client, which may still be using it.
    #[error(
        "the store belongs to the upstream client: choose another file, or convert it permanently by opening it with a client of this release, for example with `nym-client socks5 ecash import-ticket-book`"
    )]
    PublishedStore,
    /// A row that this program cannot have written.
    #[error("the store holds an unusable {what}: {reason}; restore the file from a backup")]
    Corrupt {
        /// What the row should hold.
        what: &'static str,
        /// What is wrong with it.
        reason: String,
    },
    /// Another program took over the purchase.
    #[error("another program that uses the same store is working on this purchase: let it finish, then run this again")]
    TakenOver,
    /// The chain names no keys to buy with.
    #[error("the quorum has no keys in service yet: wait for its first key generation to finish")]
    NoKeys,
    /// Too few published shares can be used.
    #[error(transparent)]
    BrokenGeneration(KeyGenerationError),
    /// The chain's key differs from a stored one of the same number.
    #[error(
        "the stored master key of epoch {epoch_id} is not the chain's: the store belongs to another network; choose another file"
    )]
    OtherNetwork {
        /// The epoch.
        epoch_id: u64,
    },
    /// The user's key is on the blacklist.
    #[error(
        "the quorum has blacklisted this client's key for double spending; nothing was paid: buy with another key (`nym-cli ecash issue-ticket-book` without `--reuse-key`)"
    )]
    Blacklisted,
    /// A deposit may or may not have been made.
    #[error(
        "it is not known yet whether the deposit was made ({reason}): it can be included up to block {last_block}; everything is stored, run this command or the recovery again after that; nothing is paid twice"
    )]
    DepositUncertain {
        /// Why it is not known.
        reason: String,
        /// Height of the last block that can hold it.
        last_block: u64,
    },
    /// A held purchase has to be signed again.
    #[error("a stored purchase has to be paid for or topped up: run the purchase again with the wallet that began it")]
    NeedsAccount,
    /// No signer took the transaction. One may have it all the same.
    #[error("no signer has taken the transaction ({}): run this again later; nothing is paid twice", listed(tried))]
    NotHeld {
        /// Who was asked, with what came of it.
        tried: Vec<(String, String)>,
    },
    /// Signers took the transaction again and again, and the chain does not have it.
    #[error(
        "the transaction has not reached the chain in several attempts: run this again later; nothing is paid twice"
    )]
    Dropped,
    /// A ticketbook before its first use.
    #[error(
        "the ticketbook is too new to be used without revealing its buyer: wait {} s",
        (ready_by - nyxd_client::machine_time()).max(1)
    )]
    NotYetUsable {
        /// In Unix seconds.
        ready_by: i64,
    },
    /// Something failed after the deposit was made.
    #[error(
        "deposit {deposit_id} was made, but its ticketbook has not been issued yet ({reason}); everything is stored, run this command or the recovery again; nothing is paid twice"
    )]
    AfterDeposit {
        /// The deposit.
        deposit_id: u32,
        /// What failed.
        reason: Box<TicketbookError>,
    },
    /// The price was raised after the deposit was made.
    #[error(
        "deposit {deposit_id} is short of {missing}, because ticketbooks cost more since it was made, or it has lapsed: pay the difference with `nym-cli ecash top-up-deposit --deposit-id {deposit_id}`, then run this command or the recovery again; everything is stored"
    )]
    DepositShort {
        /// The deposit.
        deposit_id: u32,
        /// What is to be paid on top of it, for instance `5000000unym`.
        missing: String,
    },
    /// The deposit was made and too few signers answered.
    #[error(
        "{have} of {asked} shares were received, {needed} are needed; deposit {deposit_id} and the request are stored, recover the ticketbook later: {}",
        listed(refused)
    )]
    NotEnoughShares {
        /// The deposit.
        deposit_id: u32,
        /// Verified shares.
        have: usize,
        /// Signers of the generation.
        asked: usize,
        /// Shares needed.
        needed: usize,
        /// Signers that did not give a usable share, with the reason.
        refused: Vec<(String, String)>,
    },
    /// The same of a deposit's second request.
    #[error("{0}; signers may have signed an earlier request for that deposit, so it does not block a new purchase")]
    SecondRequest(Box<TicketbookError>),
    /// No API gave usable public signatures, or too few signers are ready to sign.
    #[error("{}: {}", unavailable(what, *epoch_id), listed(tried))]
    Unavailable {
        /// What was asked for.
        what: &'static str,
        /// The epoch.
        epoch_id: u64,
        /// Who was asked, with what came of it.
        tried: Vec<(String, String)>,
    },
    /// Public data that spending needs is not in the store.
    #[error(
        "the store lacks the {what} of epoch {epoch_id}: name the network of the ticketbook so that it can be fetched, or import it"
    )]
    Missing {
        /// What is lacking.
        what: &'static str,
        /// The epoch.
        epoch_id: u64,
    },
    /// Too few usable tickets.
    #[error(
        "{wanted} {ticket_type} tickets are needed, but the store has {left} that are not spent or expired: buy a ticketbook"
    )]
    NoTickets {
        /// What they pay for.
        ticket_type: TicketType,
        /// Tickets wanted.
        wanted: u64,
        /// Tickets left.
        left: u64,
    },
    /// A ticket that is gone.
    #[error(
        "ticket {index} is spent: the next unspent one is {next}; spending a ticket twice would reveal this client and have it blacklisted"
    )]
    TicketSpent {
        /// The ticket.
        index: u64,
        /// The first that is left.
        next: u64,
    },
    /// An expired ticketbook.
    #[error("the ticketbook expired on {expired}: its tickets can no longer be spent")]
    Expired {
        /// Its last day.
        expired: EcashDay,
    },
    /// A ticketbook that is in the store.
    #[error("the store holds this ticketbook already: importing it twice would spend its tickets twice")]
    AlreadyHeld,
    /// A file that is not what it should be.
    #[error("invalid {what}: {reason}")]
    Import {
        /// What it should be.
        what: &'static str,
        /// What is wrong with it.
        reason: String,
    },
}

impl From<KeyGenerationError> for TicketbookError {
    fn from(error: KeyGenerationError) -> Self {
        match error {
            KeyGenerationError::Chain(error) => Self::Chain(error),
            KeyGenerationError::Shares { source, .. } => Self::Ecash(source),
            KeyGenerationError::TooFewShares { .. } => Self::BrokenGeneration(error),
        }
    }
}

impl TicketbookError {
    /// The same once a deposit was made, so that nobody takes it for one before.
    pub(crate) fn after(self, deposit_id: u32) -> Self {
        match self {
            Self::NotEnoughShares { .. } | Self::SecondRequest(_) | Self::DepositShort { .. } | Self::TakenOver => self,
            other => Self::AfterDeposit { deposit_id, reason: Box::new(other) },
        }
    }

    pub(crate) fn database(action: &'static str) -> impl FnOnce(sqlx::Error) -> Self {
        move |reason| Self::Database { action, reason }
    }

    pub(crate) fn corrupt(what: &'static str) -> impl FnOnce(EcashError) -> Self {
        move |reason| Self::Corrupt { what, reason: reason.to_string() }
    }
}

fn unavailable(what: &str, epoch_id: u64) -> String {
    if what == crate::readiness::READY_SIGNERS {
        format!("too few signers of epoch {epoch_id} can sign now, so nothing was paid")
    } else {
        format!("no API returned the {what} of epoch {epoch_id}")
    }
}

fn listed(reasons: &[(String, String)]) -> String {
    if reasons.is_empty() {
        return "nobody".into();
    }
    reasons.iter().map(|(who, why)| format!("{who}: {why}")).collect::<Vec<_>>().join("; ")
}

/// Result of this crate's functions.
pub type Result<T, E = TicketbookError> = std::result::Result<T, E>;
