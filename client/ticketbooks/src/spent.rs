//! Skipping tickets that another copy of the store has spent (`docs/protocol/spent-tickets.md` §10).
//!
//! The signers' lists are downloaded and compared here, so no serial number leaves the machine.

mod lists;

use std::cmp::Reverse;
use std::collections::HashMap;
use std::fmt;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use lists::{Failure, Watched};
use nym_api_requests::KeyGeneration;
use nym_api_requests::filter::WITNESSES;
use nym_ecash::{EcashDay, IssuedTicketBook, TICKETBOOK_SIZE};
use nyxd_client::Ledger;
use parking_lot::Mutex;
use rand::rngs::OsRng;
use rand::seq::SliceRandom as _;
use tokio::time::{Instant, timeout, timeout_at};

use crate::store::{BookKey, HeldTicketbook, book_key};
use crate::{Apis, Buyer, Result, Store};

/// Signers that are read together: one of them may hide tickets.
const SIGNERS_AT_ONCE: usize = WITNESSES + 1;
/// For the chain to name the signers. It outlasts the timeout of an RPC request, or a stalled endpoint would never be replaced.
const CHAIN_TIMEOUT: Duration = Duration::from_secs(40);
/// For a signer to say what lists it has.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(4);
/// For all downloads of a check: a week of ten million tickets a day, at the rate that a signer allows.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(900);
/// The least that slow signers are waited for once enough others have answered.
const GRACE: Duration = Duration::from_millis(500);
/// Between an incomplete check and the next, so that an outage does not delay every payment.
const RETRY_AFTER: Duration = Duration::from_secs(300);

/// The outcome of [`Buyer::skip_spent_tickets`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct SpentCheck {
    /// Tickets that this call has marked as spent.
    pub skipped: u64,
    /// Whether enough signers' lists were read. If not, a restored store may still hold spent tickets.
    pub is_complete: bool,
}

impl fmt::Display for SpentCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let doubt = if self.is_complete { "" } else { "; too few signers have answered, so others may be spent too" };
        write!(f, "tickets skipped as spent: {}{doubt}", self.skipped)
    }
}

/// The checks that were made since the store was opened, and what else its clones share.
#[derive(Debug, Default)]
pub(crate) struct Checks {
    results: Mutex<HashMap<BookKey, Checked>>,
    /// Held throughout a check, so that concurrent callers share it.
    turn: tokio::sync::Mutex<()>,
    /// Held before a payment, so that none overtakes the skipping that follows a check.
    pub(crate) preparing: tokio::sync::Mutex<()>,
    /// The living owners of reservations, if the store is in memory.
    pub(crate) owners: Mutex<std::collections::HashSet<Vec<u8>>>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Checked {
    /// The index after the last listed ticket.
    pub(crate) next: u64,
    /// Set if the check was incomplete.
    retry_at: Option<Instant>,
}

impl Checks {
    pub(crate) fn result(&self, key: &BookKey) -> Option<Checked> {
        self.results.lock().get(key).copied()
    }

    /// Whether there is no result, or an incomplete one whose pause is over.
    fn is_due(&self, key: &BookKey) -> bool {
        self.result(key).is_none_or(|checked| checked.retry_at.is_some_and(|retry| retry <= Instant::now()))
    }
}

impl Checked {
    pub(crate) fn is_complete(&self) -> bool {
        self.retry_at.is_none()
    }
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// Marks the tickets that signers list as spent, and the earlier ones of their ticketbooks, as spent in the store. Call it
    /// before paying: each ticketbook is checked once while the store is open, and further calls ask nobody.
    ///
    /// # Errors
    /// When the store fails. A quorum that does not answer is logged and makes the check incomplete.
    pub async fn skip_spent_tickets(&self, today: EcashDay) -> Result<SpentCheck> {
        let held = self.store.spendable(today).await?;
        let books: Vec<_> = held.iter().map(|held| (&held.book, held.total)).collect();
        let results = self.check(&books, Some(today)).await?;
        let is_complete = results.iter().all(Checked::is_complete);
        let skipped = self.store.skip_listed(held.iter().zip(results).collect()).await?;
        if is_complete && !self.store.unstamped(&held).await?.is_empty() {
            self.store.add_stamps(&books).await?;
        }
        Ok(SpentCheck { skipped, is_complete })
    }

    /// The user's own check. It lets payments go on, whatever it finds.
    ///
    /// # Errors
    /// As [`Self::skip_spent_tickets`].
    pub async fn check_tickets(&self, today: EcashDay) -> Result<SpentCheck> {
        let turn = self.store.checks.turn.lock().await;
        self.store.checks.results.lock().clear();
        drop(turn);
        let check = self.skip_spent_tickets(today).await?;
        self.store.clear_refusals().await?;
        Ok(check)
    }

    /// Whether the next ticket of a ticketbook in an application's own storage has to be skipped. The caller's tickets end before
    /// the index `end`. Such storage has no stamps, so each of its ticketbooks is checked once in a run.
    ///
    /// # Errors
    /// As [`Self::skip_spent_tickets`].
    pub async fn is_next_ticket_spent(&self, book: &IssuedTicketBook, end: u64) -> Result<bool> {
        let checked = match self.store.checks.result(&book_key(book, end)) {
            Some(checked) => vec![checked],
            None => self.check(&[(book, end)], None).await?,
        };
        Ok(checked.iter().any(|checked| checked.next > book.spent_tickets))
    }

    /// Without `today` all days are read.
    async fn check(&self, books: &[(&IssuedTicketBook, u64)], today: Option<EcashDay>) -> Result<Vec<Checked>> {
        let (checks, keys) = (&self.store.checks, Vec::from_iter(books.iter().map(|(book, end)| book_key(book, *end))));
        if let Some(results) = keys.iter().map(|key| checks.result(key).filter(Checked::is_complete)).collect() {
            return Ok(results);
        }
        let _turn = checks.turn.lock().await;
        let mut due = Vec::new();
        for ((book, end), key) in books.iter().zip(&keys) {
            if checks.is_due(key) {
                let last_check = match today {
                    Some(today) => self.store.last_check(key, today).await?,
                    None => None,
                };
                due.push(Watched::new(book, *end, last_check)?);
            }
        }
        if !due.is_empty() {
            let found = Box::pin(self.ask_quorum(&due)).await?;
            if let Some(today) = today.filter(|_| found.iter().all(Checked::is_complete)) {
                self.store.complete_check(due.iter().map(|book| book.key).collect(), today).await?;
            }
            checks.results.lock().extend(due.iter().map(|book| book.key).zip(found));
        }
        Ok(keys.iter().map(|key| checks.results.lock()[key]).collect())
    }

    async fn ask_quorum(&self, books: &[Watched]) -> Result<Vec<Checked>> {
        let began = Instant::now();
        let generations = timeout(CHAIN_TIMEOUT, KeyGeneration::accepted(&self.dkg)).await;
        let generations = generations.map_err(Failure::from).and_then(|generations| Ok(generations?));
        // The machine may not be online yet. Its first payment afterwards must not go unchecked.
        let pause = if generations.is_err() { 2 * began.elapsed() } else { RETRY_AFTER };
        let mut generations =
            generations.inspect_err(|error| tracing::info!(%error, "cannot look up the signers")).unwrap_or_default();
        // Tickets that were spent before a change of members may be known only to the earlier ones.
        generations.retain(|generation| books.iter().any(|book| book.epoch_id <= generation.epoch_id));
        let (deadline, mut is_complete) = (Instant::now() + DOWNLOAD_TIMEOUT, false);
        let mut found = vec![0; books.len()];
        for generation in &generations {
            let read = timeout_at(deadline, self.read_signers(generation, books)).await;
            is_complete |= read.unwrap_or(Ok(false))?;
            for (book, next) in books.iter().zip(&mut found) {
                *next = self.reported(generation, book).await?.confirmed.max(*next);
            }
        }
        if !is_complete {
            tracing::warn!(
                "cannot read the signers' lists of spent tickets: gateways will refuse any that another copy of this store has spent"
            );
        }
        let retry_at = (!is_complete).then(|| Instant::now() + pause);
        Ok(found.into_iter().map(|next| Checked { next, retry_at }).collect())
    }

    /// Reads a few signers, and more if those fail or disagree. Returns whether enough were read.
    async fn read_signers(&self, generation: &KeyGeneration, books: &[Watched]) -> Result<bool> {
        let asking = generation.signers.iter().map(|signer| self.lists_of(signer));
        let mut signers = gather(asking, SIGNERS_AT_ONCE.min(generation.threshold)).await;
        let mut missing = witnesses(generation);
        if signers.len() < missing {
            return Ok(false);
        }
        signers.shuffle(&mut OsRng);
        for group in signers.chunks(SIGNERS_AT_ONCE) {
            let reading = group.iter().map(|lists| self.read_lists(lists, books));
            missing = missing.saturating_sub(gather(reading, missing.max(1)).await.len());
            let mut is_settled = missing == 0;
            for book in books {
                let Reported { confirmed, highest } = self.reported(generation, book).await?;
                is_settled &= highest <= confirmed.max(book.used);
            }
            if is_settled {
                break;
            }
        }
        Ok(missing == 0)
    }

    async fn reported(&self, generation: &KeyGeneration, book: &Watched) -> Result<Reported> {
        let mut reports = self.store.spent_reports(&book.key).await?;
        let mut reports: Vec<u64> =
            generation.signers.iter().filter_map(|signer| reports.remove(&signer.identity?)).collect();
        reports.sort_unstable_by_key(|next| Reverse(*next));
        let at = |rank: usize| reports.get(rank).copied().unwrap_or(0);
        Ok(Reported { confirmed: at(witnesses(generation) - 1), highest: at(0) })
    }
}

impl Store {
    /// Returns the number of tickets that it has marked as spent.
    async fn skip_listed(&self, results: Vec<(&HeldTicketbook, Checked)>) -> Result<u64> {
        let mut skipped = 0;
        for (held, checked) in results {
            if checked.next > held.used && self.skip_to(held.id, checked.next).await? {
                skipped += checked.next - held.used;
            }
        }
        if skipped > 0 {
            tracing::warn!(
                "this store was restored or copied, and {skipped} of its tickets were skipped as spent: never use two copies"
            );
        }
        Ok(skipped)
    }

    /// For a ticketbook that was just paid for, of which no copy can exist.
    pub(crate) async fn mark_unspent(&self, book: &IssuedTicketBook) {
        self.checks.results.lock().insert(book_key(book, TICKETBOOK_SIZE), Checked::default());
        if let Err(error) = self.add_stamps(&[(book, TICKETBOOK_SIZE)]).await {
            tracing::debug!(%error, "the new ticketbook will be checked with the signers");
        }
    }

    pub(crate) async fn spendable(&self, today: EcashDay) -> Result<Vec<HeldTicketbook>> {
        let mut held = self.ticketbooks().await?;
        held.retain(|held| held.left() > 0 && !held.expiration.is_expired(today));
        Ok(held)
    }
}

/// The index after the last spent ticket of a ticketbook, according to enough signers and according to any.
struct Reported {
    confirmed: u64,
    highest: u64,
}

fn witnesses(generation: &KeyGeneration) -> usize {
    generation.threshold.clamp(1, WITNESSES)
}

/// Once there are `enough` results, the other tasks get as much time again.
async fn gather<T>(tasks: impl Iterator<Item = impl Future<Output = Result<T, Failure>>>, enough: usize) -> Vec<T> {
    let (mut tasks, mut results, began) = (FuturesUnordered::from_iter(tasks), Vec::new(), Instant::now());
    let mut deadline = began + DOWNLOAD_TIMEOUT;
    while let Ok(Some(result)) = timeout_at(deadline, tasks.next()).await {
        results.extend(result.inspect_err(|error| tracing::info!(%error, "cannot read a signer's spent tickets")));
        if results.len() >= enough {
            deadline = deadline.min(Instant::now() + began.elapsed().max(GRACE));
        }
    }
    results
}
