//! Ticketbooks: buying them from the quorum, moving them between stores and files, spending tickets by hand, being paid
//! for them
//! (`docs/protocol/clients-and-exit.md §1.3`).

mod client_config;
mod files;
mod holdings;
mod payee;

use std::path::{Path, PathBuf};
use std::{fmt, fs};

pub use client_config::ClientFiles;
use cosmwasm_std::Coin;
pub(crate) use holdings::{Holdings, spending_notice};
use nym_ecash::{EcashDay, IssuedTicketBook, SecretKeyUser, TICKETBOOK_SIZE, TicketType};
use nym_files::format_time;
pub use nym_ticketbooks::Encoded;
use nym_ticketbooks::store::HeldTicketbook;
use nym_ticketbooks::{Buyer, HttpApis, Include, Progress, Recovered, Store, TicketPayment, TicketbookError};
use nyxd_client::Ledger;
use nyxd_client::ecash::Ecash;
pub use payee::{sign_payee_statement, state_payee};
use serde::Serialize;

use crate::output::once_sent;
use crate::session::AnyLedger;
use crate::{CliError, Receipt};

pub(crate) const PAID_IN_FULL: &str = "it is already paid in full";

/// Buys from the quorum of a network into a store.
pub type QuorumBuyer = Buyer<AnyLedger, HttpApis>;

/// A ticketbook that was issued or imported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Ticketbook {
    /// What its tickets pay for.
    pub ticketbook_type: &'static str,
    /// Key epoch of its signature.
    pub epoch_id: u64,
    /// Last day of validity.
    pub expiration_date: String,
    /// Tickets that can be spent.
    pub tickets: u64,
    /// The file it was written to, where it was.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<PathBuf>,
}

impl Ticketbook {
    pub(crate) fn of(book: &IssuedTicketBook, end: u64) -> Self {
        Self {
            ticketbook_type: book.ticketbook_type.name(),
            epoch_id: book.epoch_id,
            expiration_date: book.expiration_date.to_string(),
            tickets: end.saturating_sub(book.spent_tickets),
            file: None,
        }
    }

    /// The last one of this type that came into the store.
    pub(crate) async fn newest(store: &Store, ticket_type: TicketType) -> Result<Self, CliError> {
        let books = store.ticketbooks().await?.into_iter().filter(|held| held.ticket_type == ticket_type);
        let missing = TicketbookError::NoTickets { ticket_type, wanted: TICKETBOOK_SIZE, left: 0 };
        let held = books.max_by_key(|held| held.id).ok_or(missing)?;
        Ok(Self::of(&held.book, held.total))
    }
}

/// A purchase that is finished later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Pending {
    /// What its tickets will pay for.
    pub ticketbook_type: &'static str,
    /// When they can be used at the latest, in RFC 3339.
    pub ready_by: String,
}

impl Pending {
    pub(crate) fn new(ticket_type: TicketType, ready_by: i64) -> Self {
        Self { ticketbook_type: ticket_type.name(), ready_by: format_time(ready_by) }
    }
}

impl fmt::Display for Pending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { ticketbook_type, ready_by } = self;
        write!(
            f,
            "a {ticketbook_type} ticketbook is ready by {ready_by}: the running client finishes the purchase, or \
             `nym-cli ecash recover-ticket-book` after that time"
        )
    }
}

impl fmt::Display for Ticketbook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { ticketbook_type, epoch_id, expiration_date, tickets, file } = self;
        write!(
            f,
            "{ticketbook_type} ticketbook of epoch {epoch_id}: {tickets} tickets, valid until {expiration_date}"
        )?;
        match file {
            Some(file) => write!(f, ", in {}", file.display()),
            None => Ok(()),
        }
    }
}

/// The outcome of an interrupted purchase.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Recovery {
    /// Its ticketbook is in the store.
    Issued(Ticketbook),
    /// Its time has not come yet.
    Pending(Pending),
    /// The chain has no deposit for it and takes none any more.
    NothingPaid {
        /// What its tickets would have paid for.
        ticketbook_type: &'static str,
    },
}

impl fmt::Display for Recovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Issued(book) => book.fmt(f),
            Self::Pending(purchase) => purchase.fmt(f),
            Self::NothingPaid { ticketbook_type } => write!(f, "nothing was paid for a {ticketbook_type} ticketbook"),
        }
    }
}

/// A payment with one ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Ticket {
    /// Its place in the ticketbook.
    pub ticket_index: u64,
    /// What it pays for.
    pub ticketbook_type: &'static str,
    /// Key epoch of its ticketbook.
    pub epoch_id: u64,
    /// The day on which it is spent.
    pub spend_date: String,
    /// The payment: base58 of its byte form.
    pub credential: String,
    /// Whether this is the payment of an earlier command once more.
    pub already_spent: bool,
}

impl Ticket {
    fn of(ticket_type: TicketType, payment: &TicketPayment) -> Self {
        Self {
            ticket_index: payment.index,
            ticketbook_type: ticket_type.name(),
            epoch_id: payment.data.epoch_id,
            spend_date: payment.data.spend_date.to_string(),
            credential: payment.data.to_base58(),
            already_spent: false,
        }
    }
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.credential)
    }
}

/// Which tickets are spent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Which {
    /// The next one.
    Next,
    /// The one with this index; those before it are given up. Asked for again, it is the same payment.
    Index(u64),
    /// All that are left in the ticketbook that is next in turn.
    Full,
}

/// Public data that was imported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Imported {
    /// What it is.
    pub what: &'static str,
    /// Its key epoch.
    pub epoch_id: u64,
    /// The expiration date that it is for, where it is for one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expiration_date: Option<String>,
}

impl fmt::Display for Imported {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of epoch {}", self.what, self.epoch_id)?;
        match &self.expiration_date {
            Some(date) => write!(f, " for {date}"),
            None => Ok(()),
        }
    }
}

/// Buys a ticketbook into the buyer's store, or finishes an interrupted purchase of the same type.
///
/// # Errors
/// [`CliError::Ticketbook`].
pub async fn issue(
    buyer: &QuorumBuyer,
    user: &SecretKeyUser,
    ticket_type: TicketType,
    progress: &mut (dyn FnMut(Progress) + Send),
) -> Result<Ticketbook, CliError> {
    let book = buyer.issue(user, ticket_type, progress).await?;
    Ok(Ticketbook::of(&book, TICKETBOOK_SIZE))
}

/// How an issued ticketbook is written to a file.
#[derive(Clone, Debug)]
pub struct Export {
    /// The file; it must not be there yet.
    pub file: PathBuf,
    /// As base58 instead of bytes.
    pub base58: bool,
    /// What it carries along.
    pub include: Include,
}

impl Export {
    /// Where the purchase is kept until its ticketbook is in the file. What else was or may have been paid for with the
    /// same arguments stays there.
    pub fn purchase_store(&self) -> PathBuf {
        let mut name = self.file.clone().into_os_string();
        name.push(".purchase");
        name.into()
    }

    /// Whether the ticketbook can be written where it shall be.
    ///
    /// # Errors
    /// [`CliError::Value`] when the file is there already, so that nothing is paid for a ticketbook that cannot be
    /// written.
    pub fn check(&self) -> Result<(), CliError> {
        if self.file.exists() {
            return Err(CliError::value("the output file", self.file.display(), "it exists already"));
        }
        Ok(())
    }
}

/// Buys a ticketbook and writes it to a file that is handed to somebody. `buyer`'s store is that of
/// [`Export::purchase_store`], and is removed at the end unless it holds something else that is worth money; with the
/// same arguments an interrupted purchase goes on.
///
/// # Errors
/// [`CliError::Ticketbook`], and [`CliError::Unfinished`] when the file cannot be written; the ticketbook is then still in the
/// store.
pub(crate) async fn issue_to_file(
    buyer: QuorumBuyer,
    user: &SecretKeyUser,
    ticket_type: TicketType,
    reuses_key: bool,
    export: &Export,
    progress: &mut (dyn FnMut(Progress) + Send),
) -> Result<Ticketbook, CliError> {
    export.check()?;
    let is_waiting = buyer.store.expected().await?.iter().any(|expected| expected.ticket_type == ticket_type);
    if is_waiting || unexported(&buyer.store, ticket_type).await?.is_none() {
        if reuses_key {
            buyer.issue(user, ticket_type, progress).await?;
        } else {
            buyer.issue_with_new_key(user, ticket_type, progress).await?;
        }
    }
    let held = unexported(&buyer.store, ticket_type).await?.ok_or(TicketbookError::NoTickets {
        ticket_type,
        wanted: TICKETBOOK_SIZE,
        left: 0,
    })?;
    let unfinished =
        |cause: CliError| CliError::Unfinished { done: "the ticketbook is bought".into(), cause: Box::new(cause) };
    buyer.fetch_public_data_of(held.epoch_id, held.expiration).await.map_err(|error| unfinished(error.into()))?;
    let data = buyer.store.bundle(&held, export.include).await.map_err(|error| unfinished(error.into()))?;
    files::write_secret(&export.file, &data, export.base58).map_err(unfinished)?;
    once_sent("its store keeps a copy, which must never be spent or exported", buyer.store.hand_over(&held).await);
    let is_worthless = once_sent("its store cannot be read", buyer.store.is_worthless().await).unwrap_or(false);
    buyer.store.close().await;
    let store = export.purchase_store();
    if is_worthless {
        remove_store(&store);
    } else {
        tracing::warn!(
            "{0} is kept: it has another ticketbook, or the key of a deposit that may still turn up; \
             `nym-cli ecash recover-ticket-book --credentials-store {0}` looks for it",
            store.display()
        );
    }
    Ok(Ticketbook { file: Some(export.file.clone()), ..Ticketbook::of(&held.book, held.total) })
}

/// The ticketbook in a purchase's store that is not in its file yet.
async fn unexported(store: &Store, ticket_type: TicketType) -> Result<Option<HeldTicketbook>, CliError> {
    Ok(store.ticketbooks().await?.into_iter().find(|held| held.ticket_type == ticket_type && held.left() > 0))
}

/// Finishes all interrupted purchases of the buyer's store.
///
/// # Errors
/// [`CliError::Ticketbook`] of the first that fails. The others are finished all the same, and reported by `progress`.
pub async fn recover(
    buyer: &QuorumBuyer,
    progress: &mut (dyn FnMut(Progress) + Send),
) -> Result<Vec<Recovery>, CliError> {
    let outcomes = buyer.recover(progress).await?;
    let recovery = |outcome| match outcome {
        Recovered::Issued(book) => Ok(Recovery::Issued(Ticketbook::of(&book, TICKETBOOK_SIZE))),
        Recovered::Pending { ticket_type, ready_by } => Ok(Recovery::Pending(Pending::new(ticket_type, ready_by))),
        Recovered::NothingPaid(ticket_type) => Ok(Recovery::NothingPaid { ticketbook_type: ticket_type.name() }),
        Recovered::Failed(error) => Err(CliError::from(error)),
    };
    outcomes.into_iter().map(recovery).collect()
}

/// Pays what is missing from a deposit since the price was raised; signers refuse it before. `progress` hears how much.
///
/// # Errors
/// [`CliError::Value`] when nothing is missing, [`CliError::Client`] without an account that pays.
pub async fn top_up_deposit(
    ecash: &Ecash<impl Ledger>,
    deposit_id: u32,
    progress: impl FnOnce(&Coin),
) -> Result<Receipt, CliError> {
    // The question is about a user's key as well, which does not matter here.
    let missing = ecash.issuance_standing(deposit_id, "").await?.missing;
    let missing = missing.ok_or_else(|| CliError::value("deposit", deposit_id, PAID_IN_FULL))?;
    progress(&missing);
    Ok(Receipt::from(&ecash.top_up_deposit(deposit_id, missing).await?))
}

/// Spends tickets at a provider. They are gone, whether their payments are used or not. Call
/// [`Buyer::skip_spent_tickets`] first if the store may be a restored copy.
///
/// # Errors
/// [`CliError::Ticketbook`]; then none is gone.
pub async fn generate_tickets(
    store: &Store,
    ticket_type: TicketType,
    which: Which,
    provider: &[u8; 32],
    now: i64,
) -> Result<Vec<Ticket>, CliError> {
    let payments = match which {
        Which::Next => store.pay(ticket_type, 1, provider, now).await?,
        Which::Index(index) => match store.paid_with(ticket_type, index, provider, now).await? {
            Some(earlier) => return Ok(vec![Ticket { already_spent: true, ..Ticket::of(ticket_type, &earlier) }]),
            None => vec![store.pay_with(ticket_type, index, provider, now).await?],
        },
        Which::Full => {
            let today = EcashDay::containing(now).map_err(TicketbookError::from)?;
            let left = store.usable(ticket_type, today).await?.first().map_or(0, |held| held.left());
            if left == 0 {
                return Err(TicketbookError::NoTickets { ticket_type, wanted: 1, left }.into());
            }
            store.pay(ticket_type, left, provider, now).await?
        }
    };
    Ok(payments.iter().map(|payment| Ticket::of(ticket_type, payment)).collect())
}

/// Imports signatures on ticket numbers.
///
/// # Errors
/// [`CliError::Ticketbook`].
pub async fn import_coin_index_signatures(store: &Store, data: &[u8], revision: u8) -> Result<Imported, CliError> {
    let imported = store.import_coin_index_signatures(data, revision).await?;
    Ok(Imported { what: "coin-index signatures", epoch_id: imported.epoch_id, expiration_date: None })
}

/// Imports signatures on the days of an expiration date.
///
/// # Errors
/// [`CliError::Ticketbook`].
pub async fn import_expiration_date_signatures(store: &Store, data: &[u8], revision: u8) -> Result<Imported, CliError> {
    let imported = store.import_expiration_date_signatures(data, revision).await?;
    Ok(Imported {
        what: "expiration-date signatures",
        epoch_id: imported.epoch_id,
        expiration_date: Some(imported.expiration_date.to_string()),
    })
}

/// Imports a master key.
///
/// # Errors
/// [`CliError::Ticketbook`].
pub async fn import_master_verification_key(store: &Store, data: &[u8], revision: u8) -> Result<Imported, CliError> {
    let imported = store.import_master_verification_key(data, revision).await?;
    Ok(Imported { what: "master verification key", epoch_id: imported.epoch_id, expiration_date: None })
}

/// The database with its companions. It holds nothing any more that is not in the exported file.
fn remove_store(path: &Path) {
    for suffix in ["", "-wal", "-shm"] {
        let mut name = path.to_path_buf().into_os_string();
        name.push(suffix);
        if let Err(reason) = fs::remove_file(&name)
            && reason.kind() != std::io::ErrorKind::NotFound
        {
            tracing::warn!("cannot remove {}: {reason}", Path::new(&name).display());
        }
    }
}
