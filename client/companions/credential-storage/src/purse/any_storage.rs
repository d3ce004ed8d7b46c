//! What a purse needs of a store, as an object, so that the client is compiled once.

use std::time::Duration;

use async_trait::async_trait;
use nym_credentials::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, IssuanceTicketBook,
    IssuedTicketBook,
};
use nym_ecash::TicketType;

use super::Item;
use crate::error::{Result, StorageError};
use crate::models::RetrievedTicketbook;
use crate::ready::small;
use crate::storage::Storage;

/// For one answer of a store.
const PATIENCE: Duration = Duration::from_secs(60);

#[async_trait]
pub(super) trait AnyStorage: Send + Sync {
    async fn insert(&self, item: Item<'_>) -> Result<()>;

    async fn pending(&self) -> Result<Vec<IssuanceTicketBook>>;

    async fn contains(&self, book: &IssuedTicketBook) -> Result<bool>;

    async fn remove(&self, pending: &IssuanceTicketBook) -> Result<()>;

    async fn withdraw(&self, ticket_type: TicketType) -> Result<Option<RetrievedTicketbook>>;

    async fn give_back(&self, withdrawn: &RetrievedTicketbook) -> Result<bool>;

    async fn public_data(&self, book: &IssuedTicketBook) -> Result<PublicData>;
}

/// What a store has of that which spending a ticketbook needs.
pub(super) struct PublicData {
    key: Option<EpochVerificationKey>,
    coins: Option<AggregatedCoinIndicesSignatures>,
    dates: Option<AggregatedExpirationDateSignatures>,
}

#[async_trait]
impl<S: Storage> AnyStorage for S {
    async fn insert(&self, item: Item<'_>) -> Result<()> {
        let inserting = match item {
            Item::Pending(book) => self.insert_pending_ticketbook(book),
            Item::Ticketbook(book) => self.insert_issued_ticketbook(book),
            Item::Part(book, first, last) => self.insert_partial_issued_ticketbook(book, first, last),
            Item::Key(key) => self.insert_master_verification_key(key),
            Item::CoinIndices(signatures) => self.insert_coin_index_signatures(signatures),
            Item::ExpirationDates(signatures) => self.insert_expiration_date_signatures(signatures),
        };
        answer(inserting).await
    }

    async fn pending(&self) -> Result<Vec<IssuanceTicketBook>> {
        Ok(answer(self.get_pending_ticketbooks()).await?.into_iter().map(|kept| kept.pending_ticketbook).collect())
    }

    async fn contains(&self, book: &IssuedTicketBook) -> Result<bool> {
        answer(self.contains_issued_ticketbook(book)).await
    }

    async fn remove(&self, pending: &IssuanceTicketBook) -> Result<()> {
        for kept in answer(self.get_pending_ticketbooks()).await? {
            if kept.pending_ticketbook.deposit_id() == pending.deposit_id() {
                answer(self.remove_pending_ticketbook(kept.pending_id)).await?;
            }
        }
        Ok(())
    }

    async fn withdraw(&self, ticket_type: TicketType) -> Result<Option<RetrievedTicketbook>> {
        answer(self.get_next_unspent_usable_ticketbook(ticket_type.to_string(), 1)).await
    }

    async fn give_back(&self, withdrawn: &RetrievedTicketbook) -> Result<bool> {
        let spent = small(withdrawn.ticketbook.spent_tickets()).saturating_add(1);
        answer(self.attempt_revert_ticketbook_withdrawal(withdrawn.ticketbook_id, 1, spent)).await
    }

    async fn public_data(&self, book: &IssuedTicketBook) -> Result<PublicData> {
        let (epoch_id, expiration_date) = (book.epoch_id(), book.expiration_date());
        let key = answer(self.get_master_verification_key(epoch_id)).await?;
        let coins = answer(self.get_coin_index_signatures(epoch_id)).await?;
        let dates = answer(self.get_expiration_date_signatures(expiration_date, epoch_id)).await?;
        Ok(PublicData {
            key: key.map(|key| EpochVerificationKey { epoch_id, key }),
            coins: coins.map(|signatures| AggregatedCoinIndicesSignatures { epoch_id, signatures }),
            dates: dates.map(|signatures| AggregatedExpirationDateSignatures { epoch_id, expiration_date, signatures }),
        })
    }
}

impl PublicData {
    pub(super) fn items(&self) -> [Option<Item<'_>>; 3] {
        let Self { key, coins, dates } = self;
        [key.as_ref().map(Item::Key), coins.as_ref().map(Item::CoinIndices), dates.as_ref().map(Item::ExpirationDates)]
    }
}

async fn answer<T, E: std::error::Error + Send + Sync + 'static>(
    asked: impl Future<Output = Result<T, E>>,
) -> Result<T> {
    let silent = |_| StorageError::Store(format!("the store has not answered within {PATIENCE:?}").into());
    tokio::time::timeout(PATIENCE, asked).await.map_err(silent)?.map_err(|error| StorageError::Store(error.into()))
}
