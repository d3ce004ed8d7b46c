//! Buying and paying, whoever keeps the tickets.

mod any_storage;

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;

use any_storage::AnyStorage;
use nym_credentials::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, IssuanceTicketBook,
    IssuedTicketBook,
};
use nym_ecash::{CredentialSpendingData, EcashDay, SecretKeyUser, SerialNumber, TICKETBOOK_SIZE, TicketType};
use nym_ticketbooks::{Answer, Apis, Buyer, Fate, Payer, Progress, Store, TicketbookError, is_bought_by, is_listed};
use nyxd_client::Ledger;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::ReadyStorage;
use crate::error::{Result, StorageError};
use crate::models::RetrievedTicketbook;
use crate::storage::Storage;

/// Spent tickets that one payment skips in a program's own store. A store that does not count would return them for ever.
const MOST_SKIPPED: u64 = 100 * TICKETBOOK_SIZE;

/// A client's use of a store. Clones share it.
///
/// A ready store keeps every step of a purchase, and payments until they are answered. A program's own has methods only for
/// deposits that are made and for ticketbooks, so with it the rest is in memory.
#[derive(Clone)]
pub struct Purse {
    storage: Arc<dyn AnyStorage>,
    /// The same store if that is a ready one.
    working: ReadyStorage,
    /// Only with a program's own store.
    memory: Option<Arc<Memory>>,
}

/// What a store is given.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs, reason = "the types say it")]
pub enum Item<'a> {
    Pending(&'a IssuanceTicketBook),
    Ticketbook(&'a IssuedTicketBook),
    /// With its first and its last ticket.
    Part(&'a IssuedTicketBook, u32, u32),
    Key(&'a EpochVerificationKey),
    CoinIndices(&'a AggregatedCoinIndicesSignatures),
    ExpirationDates(&'a AggregatedExpirationDateSignatures),
}

/// Where a purchase is kept. A store is asked no more than that needs: programs leave out what the published client never calls.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Memory,
    Store,
    /// It may have its ticketbook, too.
    StoreOfEarlierCall,
}

#[derive(Default)]
struct Memory {
    /// Two purchases at once would finish the same deposit. Holds the deposits that the store has had, for a call in which it
    /// does not list them.
    buying: Mutex<HashSet<u32>>,
    /// For each provider, a store with the one ticket that it has not accepted yet.
    unanswered: Mutex<HashMap<(TicketType, [u8; 32]), Store>>,
    /// A store that counts wrongly would have its owner blacklisted. It grows by a ticket that was paid for.
    spent: Mutex<HashSet<SerialNumber>>,
}

/// The caller's time, which goes on during a check: upstream's gateways refuse a payment whose timestamp is 30 s old.
#[derive(Clone, Copy)]
struct Clock(i64, Instant);

impl Clock {
    fn at(now: i64) -> Self {
        Self(now, Instant::now())
    }

    fn now(self) -> i64 {
        self.0.saturating_add_unsigned(self.1.elapsed().as_secs())
    }
}

/// They fail when the store does, and as their namesakes in `nym-ticketbooks`.
impl Purse {
    /// With this store.
    pub fn new(storage: impl Storage + 'static) -> Self {
        let ready = storage.as_ready().cloned();
        Self {
            storage: Arc::new(storage),
            memory: ready.is_none().then(Arc::default),
            working: ready.unwrap_or_default(),
        }
    }

    /// The store that the buyer of [`Self::issue`] must have.
    pub async fn store(&self) -> Result<&Store> {
        self.working.store().await
    }

    /// Whether the application has given a store of its own. [`Self::store`] is then in memory.
    pub fn is_custom(&self) -> bool {
        self.memory.is_some()
    }

    /// Gives the store something.
    pub async fn insert(&self, item: Item<'_>) -> Result<()> {
        self.storage.insert(item).await
    }

    /// Finishes an interrupted purchase, or else buys a ticketbook under a key that is not `user`.
    pub async fn issue(
        &self,
        buyer: &Buyer<impl Ledger, impl Apis>,
        user: &SecretKeyUser,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        let Some(memory) = &self.memory else {
            return Ok(buyer.issue_with_new_key(user, ticket_type, progress).await.map(drop)?);
        };
        let mut stored = memory.buying.lock().await;
        let listed = self.storage.pending().await;
        let listed =
            listed.inspect_err(|error| tracing::warn!(%error, "cannot list the deposits in the custom store")).ok();
        let is_wanted =
            |book: &&IssuanceTicketBook| book.ticketbook_type() == ticket_type && is_bought_by(&book.0, user);
        stored.extend(listed.iter().flatten().map(IssuanceTicketBook::deposit_id));
        for pending in listed.iter().flatten().filter(is_wanted) {
            match buyer.issue_pending(&pending.0, progress).await {
                Err(error @ TicketbookError::SecondRequest(_)) => {
                    tracing::warn!(%error, "a purchase remains unfinished")
                }
                book => return self.keep(IssuedTicketBook(book?), pending.clone(), Place::StoreOfEarlierCall).await,
            }
        }
        let pending = IssuanceTicketBook(buyer.deposit_with_new_key(user, ticket_type, progress).await?);
        let place = if stored.contains(&pending.deposit_id()) {
            Place::StoreOfEarlierCall
        } else if listed.is_some() && self.insert(Item::Pending(&pending)).await.is_ok() {
            stored.insert(pending.deposit_id());
            Place::Store
        } else {
            tracing::warn!("cannot save a deposit in the custom store: it is lost if the program exits now");
            Place::Memory
        };
        let book = IssuedTicketBook(buyer.issue_pending(&pending.0, progress).await?);
        self.keep(book, pending, place).await
    }

    /// A payment with one ticket: the same ticket for this provider again until [`Self::answered`].
    ///
    /// If the ticketbook lacks public data, or a ready store has wrong ones, `fetch` is to put that of its epoch and date
    /// into [`Self::store`].
    pub async fn payment(
        &self,
        ticket_type: TicketType,
        provider: &[u8; 32],
        now: i64,
        fetch: impl AsyncFnOnce(u64, EcashDay) -> nym_ticketbooks::Result<()>,
    ) -> Result<Vec<u8>> {
        self.pay(ticket_type, provider, Clock::at(now), fetch, self.storage.withdraw(ticket_type)).await
    }

    /// As [`Self::payment`], but tickets that the quorum lists as spent are skipped. `buyer` must have [`Self::store`], and needs no
    /// account.
    pub async fn checked_payment(
        &self,
        buyer: &Buyer<impl Ledger, impl Apis>,
        ticket_type: TicketType,
        provider: &[u8; 32],
        now: i64,
    ) -> Result<Vec<u8>> {
        let (clock, today) = (Clock::at(now), EcashDay::containing(now)?);
        buyer.skip_spent_tickets(today).await?;
        self.pay_unlisted(Some(buyer), (ticket_type, provider), clock).await
    }

    /// The payment that `payer` has prepared with [`Self::store`]. A network without a quorum has no `buyer`.
    pub async fn prepared_payment(
        &self,
        payer: &mut Payer,
        buyer: Option<&Buyer<impl Ledger, impl Apis>>,
        now: i64,
    ) -> Result<Vec<u8>> {
        let clock = Clock::at(now);
        if !self.is_custom() {
            return Ok(payer.payment(self.store().await?, buyer, || clock.now()).await?.to_bytes());
        }
        let payment = self.pay_unlisted(buyer, (payer.ticket_type, &payer.gateway), clock).await?;
        payer.hold(CredentialSpendingData::from_bytes(&payment)?);
        Ok(payment)
    }

    /// Takes the gateway's answer to [`Self::prepared_payment`].
    pub async fn settle(&self, payer: &mut Payer, answer: Answer, now: i64) -> Result<Fate> {
        let fate = payer.settle(self.store().await?, answer, EcashDay::containing(now)?).await?;
        if fate != Fate::Reserved && self.is_custom() {
            self.answered(payer.ticket_type, &payer.gateway).await?;
        }
        Ok(fate)
    }

    async fn pay_unlisted(
        &self,
        buyer: Option<&Buyer<impl Ledger, impl Apis>>,
        (ticket_type, provider): (TicketType, &[u8; 32]),
        clock: Clock,
    ) -> Result<Vec<u8>> {
        let withdraw = async {
            for _ in 0..MOST_SKIPPED {
                let next = self.storage.withdraw(ticket_type).await?;
                let Some((buyer, ticket)) = buyer.zip(next.as_ref()) else { return Ok(next) };
                if !is_listed(buyer, &ticket.ticketbook.0, ticket.total_tickets.into()).await? {
                    return Ok(next);
                }
            }
            Err(StorageError::database_inconsistency("it keeps returning spent tickets"))
        };
        let fetch = async |epoch_id, expiration| match buyer {
            Some(buyer) => buyer.fetch_public_data_of(epoch_id, expiration).await,
            // The payment then says what is missing.
            None => Ok(()),
        };
        self.pay(ticket_type, provider, clock, fetch, withdraw).await
    }

    /// `withdraw` takes a ticket from a program's own store, and is awaited only if one is needed.
    async fn pay(
        &self,
        ticket_type: TicketType,
        provider: &[u8; 32],
        clock: Clock,
        fetch: impl AsyncFnOnce(u64, EcashDay) -> nym_ticketbooks::Result<()>,
        withdraw: impl Future<Output = Result<Option<RetrievedTicketbook>>>,
    ) -> Result<Vec<u8>> {
        let today = EcashDay::containing(clock.now())?;
        let Some(memory) = &self.memory else {
            let store = self.store().await?;
            let payment = store.payment(ticket_type, provider, clock.now()).await;
            if let Err(TicketbookError::Missing { .. } | TicketbookError::Ecash(_)) = payment
                && let Some(next) = store.usable(ticket_type, today).await?.first()
            {
                fetch(next.epoch_id, next.expiration).await?;
                return Ok(store.payment(ticket_type, provider, clock.now()).await?);
            }
            return Ok(payment?);
        };
        let mut unanswered = memory.unanswered.lock().await;
        if let Some(reserved) = unanswered.get(&(ticket_type, *provider)) {
            match reserved.payment(ticket_type, provider, clock.now()).await {
                Err(TicketbookError::NoTickets { .. }) => {}
                payment => return Ok(payment?),
            }
        }
        let withdrawn = withdraw.await?.ok_or(TicketbookError::NoTickets { ticket_type, wanted: 1, left: 0 })?;
        let built = async {
            let (book, once) = (&withdrawn.ticketbook, ReadyStorage::default());
            if !copy_public_data(book, &*self.storage, &once).await? {
                fetch(book.0.epoch_id, book.0.expiration_date).await?;
                copy_public_data(book, &self.working, &once).await?;
                if let Err(error) = copy_public_data(book, &self.working, &*self.storage).await {
                    tracing::warn!(%error, "cannot save public data in the custom store: the next run fetches it again");
                }
            }
            let reserved = once.store().await?.clone();
            reserved.insert(&book.0, book.0.spent_tickets.saturating_add(1)).await?;
            Ok((reserved.payment(ticket_type, provider, clock.now()).await?, reserved))
        };
        let (payment, reserved) = match built.await {
            Ok(built) => built,
            Err(error) => return self.storage.give_back(&withdrawn).await.and(Err(error)),
        };
        for serial_number in CredentialSpendingData::from_bytes(&payment)?.payment.serial_numbers() {
            if !memory.spent.lock().await.insert(serial_number) {
                return Err(StorageError::database_inconsistency("it returned a ticket for the second time"));
            }
        }
        unanswered.insert((ticket_type, *provider), reserved);
        Ok(payment)
    }

    /// The provider has refused the last payment and has not asked to try later. Returns whether the next has another ticket.
    pub async fn refused(&self, ticket_type: TicketType, provider: &[u8; 32]) -> Result<bool> {
        let Some(memory) = &self.memory else { return Ok(self.store().await?.refused(ticket_type, provider).await?) };
        let Some(reserved) = memory.unanswered.lock().await.get(&(ticket_type, *provider)).cloned() else {
            return Ok(false);
        };
        Ok(reserved.refused(ticket_type, provider).await?)
    }

    /// The provider has answered the last payment.
    pub async fn answered(&self, ticket_type: TicketType, provider: &[u8; 32]) -> Result<()> {
        let Some(memory) = &self.memory else { return Ok(self.store().await?.answered(ticket_type, provider).await?) };
        memory.unanswered.lock().await.remove(&(ticket_type, *provider));
        Ok(())
    }

    /// In a task, which a caller that gives up does not stop half way.
    async fn keep(&self, book: IssuedTicketBook, pending: IssuanceTicketBook, place: Place) -> Result<()> {
        let keeping = tokio::spawn(self.clone().replace(pending, place, book));
        keeping.await.map_err(|error| StorageError::Store(error.into()))?
    }

    /// Gives the store a ticketbook in the place of its purchase, which stays if that fails.
    async fn replace(self, pending: IssuanceTicketBook, place: Place, book: IssuedTicketBook) -> Result<()> {
        let replacing = async {
            copy_public_data(&book, &self.working, &*self.storage).await?;
            let is_there = place == Place::StoreOfEarlierCall && self.storage.contains(&book).await?;
            // The purchase goes first. If a crash left both, the next run would get the same tickets once more.
            if place != Place::Memory {
                self.storage.remove(&pending).await?;
            }
            if is_there { Ok(()) } else { self.insert(Item::Ticketbook(&book)).await }
        };
        let Err(error) = replacing.await else { return Ok(()) };
        let is_there =
            |kept: Vec<IssuanceTicketBook>| kept.iter().any(|kept| kept.deposit_id() == pending.deposit_id());
        if !self.storage.pending().await.is_ok_and(is_there) && self.insert(Item::Pending(&pending)).await.is_err() {
            self.working.insert_pending_ticketbook(&pending).await?;
        }
        Err(error)
    }
}

impl fmt::Debug for Purse {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Purse").finish_non_exhaustive()
    }
}

/// Only what is missing: a store may refuse what it has. Says whether there was all that spending needs.
async fn copy_public_data(book: &IssuedTicketBook, from: &dyn AnyStorage, to: &dyn AnyStorage) -> Result<bool> {
    let (given, there) = (from.public_data(book).await?, to.public_data(book).await?);
    for pair in given.items().into_iter().zip(there.items()) {
        if let (Some(item), None) = pair {
            to.insert(item).await?;
        }
    }
    Ok(given.items().iter().all(Option::is_some))
}
