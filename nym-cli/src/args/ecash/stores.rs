//! Commands that work on a credential store and need no account.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use nym_ecash::verifier::PAY_INFO_WINDOW;
use nym_ecash::{TICKETBOOK_SIZE, TicketType};
use nym_network::{Network, NymNetworkDetails};
use nym_ticketbooks::{Clock, Store, Wallet, types_for};

use super::{buyer, encoded, existing_store, ticket_type};
use crate::args::Ran;
use crate::ecash::{self, Holdings, Ticketbook, Which};
use crate::gate::Doubt;
use crate::output::{Output, confirm, is_typed, say};
use crate::{CliError, Session};

/// Age of the last block, in seconds, from which this machine's clock is doubted.
const OLD_BLOCK: i64 = 60;

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("from").required(true).args(["client_config", "credentials_store"])))]
pub(in crate::args) struct List {
    /// Configuration file of the client that owns the ticketbooks
    #[arg(long, value_name = "TOML")]
    pub(super) client_config: Option<PathBuf>,
    /// Credential store (SQLite database)
    #[arg(long, alias = "credential-storage", value_name = "FILE")]
    pub(super) credentials_store: Option<PathBuf>,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("credential").required(true).args(["credential_data", "credential_path"])))]
#[command(group(ArgGroup::new("form").args(["standalone", "full"])))]
pub(in crate::args) struct Import {
    /// Credential store (SQLite database)
    #[arg(long, alias = "credential-storage", value_name = "FILE")]
    pub(super) credentials_store: PathBuf,
    /// Ticketbook in base58
    #[arg(long, value_name = "BASE58")]
    credential_data: Option<String>,
    /// Ticketbook file, binary or base58
    #[arg(long, value_name = "FILE")]
    credential_path: Option<PathBuf>,
    /// The input is a ticketbook alone
    #[arg(long)]
    standalone: bool,
    /// The input is a bundle as written by issue-ticket-book: a ticketbook with its public data [default]
    #[arg(long)]
    full: bool,
    /// Revision of the encoding
    #[arg(long, hide = true)]
    version: Option<u8>,
    /// Index of the first ticket to import, when splitting a ticketbook between stores
    #[arg(long, value_name = "INDEX", default_value_t = 0)]
    first_ticket: u64,
    /// Import tickets up to, but not including, this index
    #[arg(long, value_name = "INDEX", default_value_t = TICKETBOOK_SIZE)]
    end_ticket: u64,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("which").required(true).args(["ticket_index", "full", "next"])))]
#[command(group(ArgGroup::new("from").required(true).args(["client_config", "credential_storage"])))]
pub(in crate::args) struct Generate {
    /// Ticket type [default: v1-mixnet-entry, or v1-wireguard-exit if the store has only that]
    #[arg(long, value_name = "TYPE", value_parser = ticket_type)]
    ticketbook_type: Option<TicketType>,
    /// Spend the ticket with this index, forfeiting unspent tickets before it. Repeating the command prints the same
    /// payment
    #[arg(long, value_name = "INDEX")]
    ticket_index: Option<u64>,
    /// Spend all remaining tickets of the ticketbook. To look at them instead, use list-ticket-books
    #[arg(long)]
    full: bool,
    /// Spend the next ticket
    #[arg(long)]
    next: bool,
    /// Do not ask before using up several tickets. A script needs it to skip unspent ones
    #[arg(long, short)]
    yes: bool,
    /// The provider's identity key
    #[arg(long, value_name = "BASE58")]
    provider: String,
    /// Configuration file of the client that owns the ticketbook
    #[arg(long, value_name = "TOML")]
    pub(super) client_config: Option<PathBuf>,
    /// Credential store (SQLite database)
    #[arg(long, alias = "credentials-store", value_name = "FILE")]
    pub(super) credential_storage: Option<PathBuf>,
}

impl List {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let store = existing_store(self.credentials_store, self.client_config).await?;
        let wallet = wallet(session, store, session.network().ok());
        Output::of(&Holdings::of(&wallet.store, wallet.today().await?).await?)
    }

    pub(super) async fn check(self, session: &Session) -> Ran {
        let buyer = buyer(session, existing_store(self.credentials_store, self.client_config).await?, false)?;
        let today = wallet(session, buyer.store.clone(), session.network_if_named()?).today().await?;
        let check = buyer.check_tickets(today).await?;
        Output::large(&check, check.to_string())
    }
}

impl Import {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let data = encoded(self.credential_data, self.credential_path)?.read()?;
        let network = session.network_if_named()?;
        let wallet = wallet(session, Store::open(&self.credentials_store).await?, network);
        // First the ticketbooks that are there, so that the import's check counts only this one's tickets.
        skip_spent_tickets(&wallet).await?;
        let tickets = self.first_ticket..self.end_ticket;
        let (book, skipped) = wallet.import(&data, self.standalone, self.version, tickets).await?;
        let book = Ticketbook::of(&book, self.end_ticket);
        Output::of(&Ticketbook { tickets: book.tickets.saturating_sub(skipped), ..book })
    }
}

impl Generate {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let provider = bs58::decode(&self.provider).into_vec().ok().and_then(|bytes| bytes.try_into().ok());
        let provider: [u8; 32] = provider.ok_or_else(|| {
            CliError::value("the provider", &self.provider, "it must be base58 of the 32 bytes of an identity key")
        })?;
        let which = match (self.ticket_index, self.full) {
            (Some(index), _) => Which::Index(index),
            (None, true) => Which::Full,
            (None, false) => Which::Next,
        };
        let network = session.network_if_named()?;
        let store = existing_store(self.credential_storage, self.client_config).await?;
        let wallet = wallet(session, store.clone(), network.clone());
        if network.is_some() {
            let last_block = session.queries()?.latest_block().await?.time.cast_signed();
            session.consent.settle(check_clock(&wallet.clock, last_block).await?)?;
        }
        skip_spent_tickets(&wallet).await?;
        let kind = match self.ticketbook_type {
            Some(named) => named,
            None => type_to_spend(&wallet).await?,
        };
        // Time passes during the check and the question, and a client may be spending from the same store.
        let mut agreed = None;
        let now = loop {
            let now = wallet.clock.now().await;
            let notice = ecash::spending_notice(&store, kind, which, &provider, now).await?;
            let Some(notice) = notice.filter(|notice| agreed.as_ref() != Some(notice)) else { break now };
            say(&format!("note: {notice}"));
            // `--full` names what it spends, while an index does not show that tickets are given up.
            if self.yes || (matches!(which, Which::Full) && !is_typed()) {
                break now;
            }
            confirm("Continue?")?;
            agreed = Some(notice);
        };
        let tickets = ecash::generate_tickets(&store, kind, which, &provider, now).await?;
        for index in tickets.iter().filter(|ticket| ticket.already_spent).map(|ticket| ticket.ticket_index) {
            say(&format!("note: ticket {index} is spent, and this is the same payment again; --next makes a new one"));
        }
        let text = tickets.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n");
        Output::list(&tickets, text)
    }
}

/// The first type for the mixnet that has tickets. Without any it is that of the newest ticketbook, whose payments can be repeated.
async fn type_to_spend(wallet: &Wallet) -> Result<TicketType, CliError> {
    let (types, today) = (types_for(TicketType::V1MixnetEntry, true), wallet.today().await?);
    for &kind in &types {
        if wallet.store.tickets_left(kind, today).await? > 0 {
            return Ok(kind);
        }
    }
    let books = wallet.store.ticketbooks().await?.into_iter().filter(|held| types.contains(&held.ticket_type));
    Ok(books.max_by_key(|held| held.id).map_or(types[0], |held| held.ticket_type))
}

/// These commands also work without a network.
fn wallet(session: &Session, store: Store, network: Option<Network>) -> Wallet {
    Wallet::new(store, network.unwrap_or_else(|| NymNetworkDetails::new("offline").into()), &session.route)
}

async fn skip_spent_tickets(wallet: &Wallet) -> Result<(), CliError> {
    if wallet.buyer().is_none() {
        say("note: no network with a quorum is selected, so tickets spent from another copy are not detected");
    }
    wallet.skip_spent_tickets().await?;
    Ok(())
}

/// A printed payment cannot be dated again, so a wrong clock costs its ticket.
async fn check_clock(clock: &Clock, last_block: i64) -> Result<Option<Doubt>, CliError> {
    let age = clock.now().await.saturating_sub(last_block);
    if age < -PAY_INFO_WINDOW && !matches!(clock, Clock::Development(_)) {
        let lag = age.unsigned_abs();
        return Err(CliError::Refused(format!("this machine's clock is {lag} s behind the chain's: set it")));
    }
    Ok((age > OLD_BLOCK && !matches!(clock, Clock::Development(_))).then_some(Doubt::Clock(age)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_clock_behind_the_chain_spends_no_ticket() {
        let clock = Clock::Fixed(1000);
        assert!(matches!(check_clock(&clock, 0).await, Ok(Some(_))));
        assert!(matches!(check_clock(&clock, 1030).await, Ok(None)));
        assert!(matches!(check_clock(&clock, 1031).await, Err(CliError::Refused(_))));
    }
}
