//! A wallet's purchases and payments, also where an application's own storage keeps the tickets.

mod any_storage;

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;

use any_storage::AnyStorage;
use nym_credentials::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, IssuanceTicketBook,
    IssuedTicketBook,
};
use nym_ecash::{CredentialSpendingData, SecretKeyUser, SerialNumber, TICKETBOOK_SIZE, TicketType};
use nym_ticketbooks::store::Purchase;
use nym_ticketbooks::{
    Answer, Apis, Buyer, Fate, Outcome, Payer, Progress, Store, TicketbookError, Wallet, has_no_number, is_bought_by,
};
use nyxd_client::Ledger;
use tokio::sync::Mutex;

use crate::ReadyStorage;
use crate::error::{Result, StorageError};
use crate::models::RetrievedTicketbook;
use crate::storage::Storage;

/// Spent tickets that one payment skips in a program's own store. A store that does not count would return them for ever.
const MOST_SKIPPED: u64 = 100 * TICKETBOOK_SIZE;

/// A client's use of a store. Clones share it.
///
/// A ready store keeps every step of a purchase, and payments until they are answered. A program's own has methods only for
/// pending and issued ticketbooks, so with it the rest is in memory. It gets a pending one before signers hold the transaction, and
/// the ticketbook at its time of first use.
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
    /// The held purchases of this run, for a store that does not take or list them.
    held: Mutex<Vec<IssuanceTicketBook>>,
    /// By hop and provider.
    unanswered: Mutex<HashMap<(TicketType, [u8; 32]), Unanswered>>,
    /// A store that counts wrongly would have its owner blacklisted. It grows by a ticket that was paid for.
    spent: Mutex<HashSet<SerialNumber>>,
}

/// A payment that its provider has not accepted yet.
struct Unanswered {
    payment: CredentialSpendingData,
    /// Has only this ticket, and can give the payment another date.
    store: Store,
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

    /// The store of its wallet and its buyer.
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

    /// Whether a purchase of this type is unfinished. A program's own store need not be able to list them.
    pub async fn is_buying(&self, ticket_type: TicketType) -> Result<bool> {
        if self.is_custom() {
            let listed = self.storage.pending().await.unwrap_or_default();
            return Ok(listed.iter().any(|book| book.ticketbook_type() == ticket_type));
        }
        let purchases = self.store().await?.purchases().await?;
        Ok(purchases.iter().any(|purchase| purchase.ticket_type == ticket_type && !purchase.stage.is_missed()))
    }

    /// Finishes an interrupted purchase, or else buys a ticketbook under a key that is not `user`. With a program's own store the
    /// outcome is never pending.
    pub async fn issue(
        &self,
        buyer: &Buyer<impl Ledger, impl Apis>,
        user: &SecretKeyUser,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<Outcome> {
        let Some(memory) = &self.memory else { return Ok(buyer.buy(user, ticket_type, 1, progress).await?) };
        let mut stored = memory.buying.lock().await;
        let mut held = memory.held.lock().await;
        let listed = self.storage.pending().await;
        let listed =
            listed.inspect_err(|error| tracing::warn!(%error, "cannot list the deposits in the custom store")).ok();
        let is_wanted =
            |book: &IssuanceTicketBook| book.ticketbook_type() == ticket_type && is_bought_by(&book.0, user);
        stored.extend(listed.iter().flatten().map(IssuanceTicketBook::deposit_id));
        for pending in listed.iter().flatten().filter(|book| is_wanted(book)) {
            let book = buyer.issue_pending(&pending.0, progress).await;
            if matches!(book, Ok(_) | Err(TicketbookError::SecondRequest(_))) {
                held.retain(|other| other.deposit_id() != pending.deposit_id());
            }
            match book {
                Err(error @ TicketbookError::SecondRequest(_)) => {
                    tracing::warn!(%error, "a purchase remains unfinished")
                }
                book => return self.keep(IssuedTicketBook(book?), pending.clone(), Place::StoreOfEarlierCall).await,
            }
        }
        let earlier = held.iter().find(|book| is_wanted(book)).cloned();
        let mut pending = match earlier.clone() {
            Some(pending) => pending,
            None => IssuanceTicketBook(buyer.deposit_with_new_key(user, ticket_type, progress).await?),
        };
        let is_new = earlier.is_none() && has_no_number(&pending.0);
        if is_new {
            let is_taken = |id: u32| stored.contains(&id) || held.iter().any(|other| other.deposit_id() == id);
            while is_taken(pending.deposit_id()) {
                pending.0.deposit_id -= 1;
            }
            held.push(pending.clone());
        }
        let place = if stored.contains(&pending.deposit_id()) {
            Place::StoreOfEarlierCall
        } else if listed.is_some() && self.insert(Item::Pending(&pending)).await.is_ok() {
            stored.insert(pending.deposit_id());
            Place::Store
        } else {
            tracing::warn!("cannot save a deposit in the custom store: it is lost if the program exits now");
            Place::Memory
        };
        let book = buyer.issue_pending(&pending.0, progress).await;
        // A purchase that has never left is not kept, because its last day is fixed.
        let is_known = |purchase: &Purchase| *purchase.deposit_key.as_bytes() == pending.0.signing_key;
        let is_void = book.is_err() && is_new && !buyer.store.purchases().await?.iter().any(is_known);
        if is_void || matches!(book, Ok(_) | Err(TicketbookError::SecondRequest(_))) {
            held.retain(|other| other.deposit_id() != pending.deposit_id());
        }
        if is_void && place == Place::Store {
            self.storage.remove(&pending).await?;
        }
        self.keep(IssuedTicketBook(book?), pending, place).await
    }

    /// As [`Payer::payment`].
    pub async fn payment(
        &self,
        wallet: &Wallet<impl Ledger, impl Apis>,
        payer: &mut Payer,
    ) -> Result<CredentialSpendingData> {
        let Some(memory) = &self.memory else { return Ok(payer.payment(wallet).await?) };
        let mut unanswered = memory.unanswered.lock().await;
        let key = (payer.ticket_type, payer.gateway);
        if let Some(Unanswered { payment, store }) = unanswered.get_mut(&key)
            && let Some(current) = store.dated(payment, wallet.today().await?).await?
        {
            *payment = current;
        } else {
            let withdrawn = self.withdraw(wallet.buyer(), payer).await?;
            let built = match self.build(wallet, payer, &withdrawn.ticketbook).await {
                Ok(built) => built,
                Err(error) => return self.storage.give_back(&withdrawn).await.and(Err(error)),
            };
            for serial_number in built.payment.payment.serial_numbers() {
                if !memory.spent.lock().await.insert(serial_number) {
                    return Err(StorageError::database_inconsistency("it returned a ticket for the second time"));
                }
            }
            unanswered.insert(key, built);
        }
        let payment = unanswered[&key].payment.clone();
        payer.hold(payment.clone());
        Ok(payment)
    }

    /// As [`Payer::settle`].
    pub async fn settle(
        &self,
        wallet: &Wallet<impl Ledger, impl Apis>,
        payer: &mut Payer,
        answer: Answer,
    ) -> Result<Fate> {
        let fate = payer.settle(wallet, answer).await?;
        if let Some(memory) = self.memory.as_ref().filter(|_| fate != Fate::Reserved) {
            memory.unanswered.lock().await.remove(&(payer.ticket_type, payer.gateway));
        }
        Ok(fate)
    }

    /// Takes a ticket from a program's own store, and skips those that the quorum lists as spent.
    async fn withdraw(
        &self,
        buyer: Option<&Buyer<impl Ledger, impl Apis>>,
        payer: &Payer,
    ) -> Result<RetrievedTicketbook> {
        let mut skipped = 0;
        for ticket_type in payer.types() {
            while let Some(next) = self.storage.withdraw(ticket_type).await? {
                let Some(buyer) = buyer else { return Ok(next) };
                if !buyer.is_next_ticket_spent(&next.ticketbook.0, next.total_tickets.into()).await? {
                    return Ok(next);
                }
                skipped += 1;
                if skipped == MOST_SKIPPED {
                    return Err(StorageError::database_inconsistency("it keeps returning spent tickets"));
                }
            }
        }
        Err(TicketbookError::NoTickets { ticket_type: payer.ticket_type, wanted: 1, left: 0 }.into())
    }

    /// The payment with the next ticket of `book`.
    async fn build(
        &self,
        wallet: &Wallet<impl Ledger, impl Apis>,
        payer: &Payer,
        book: &IssuedTicketBook,
    ) -> Result<Unanswered> {
        let once = ReadyStorage::default();
        if !copy_public_data(book, &*self.storage, &once).await? {
            // Without a quorum, the payment says what is missing.
            if let Some(buyer) = wallet.buyer() {
                buyer.fetch_public_data_of(book.0.epoch_id, book.0.expiration_date).await?;
            }
            copy_public_data(book, &self.working, &once).await?;
            if let Err(error) = copy_public_data(book, &self.working, &*self.storage).await {
                tracing::warn!(%error, "cannot save public data in the custom store: the next run fetches it again");
            }
        }
        let store = once.store().await?.clone();
        store.insert(&book.0, book.0.spent_tickets.saturating_add(1)).await?;
        let mut paid = store.pay(book.0.ticketbook_type, 1, &payer.gateway, wallet.clock.now().await).await?;
        Ok(Unanswered { payment: paid.remove(0).data, store })
    }

    /// In a task, which a caller that gives up does not stop half way.
    async fn keep(&self, book: IssuedTicketBook, pending: IssuanceTicketBook, place: Place) -> Result<Outcome> {
        let keeping = tokio::spawn(self.clone().replace(pending, place, book));
        keeping.await.map_err(|error| StorageError::Store(error.into()))?.map(|()| Outcome::Ready)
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
