//! The store of `nym-ticketbooks`, as programs see it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use nym_credentials::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, IssuanceTicketBook,
    IssuedTicketBook, VersionedSerialise, date_of, day_of,
};
use nym_ecash::{EcashDay, TICKETBOOK_SIZE, VerificationKeyAuth};
use nym_ticketbooks::TicketbookError;
use nym_ticketbooks::store::{Emergency, HeldTicketbook, Store};
use nyxd_client::{Block, machine_time};
use time::{Date, OffsetDateTime};
use tokio::sync::OnceCell;

use crate::error::{Result, StorageError};
use crate::models::{
    BasicTicketbookInformation, EmergencyCredential, EmergencyCredentialContent, RetrievedPendingTicketbook,
    RetrievedTicketbook,
};
use crate::storage::{AnnotatedCoinIndexSignature, AnnotatedExpirationDateSignature, Storage};

/// A client's ticketbooks, opened when they are first needed. By default they are in memory. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct ReadyStorage {
    file: Option<PathBuf>,
    store: Arc<OnceCell<Store>>,
}

impl ReadyStorage {
    /// In a file of the form of `nym-cli ecash`.
    pub fn in_file(file: PathBuf) -> Self {
        Self { file: Some(file), store: Arc::default() }
    }

    /// The same, opened at once.
    ///
    /// # Errors
    /// As [`Store::open_or_take_over`].
    pub async fn init<P: AsRef<Path>>(file: P) -> Result<Self> {
        let storage = Self::in_file(file.as_ref().to_owned());
        storage.store().await?;
        Ok(storage)
    }

    /// With a store that its owner has opened, and closes. For this project's programs alone.
    pub fn shared(store: Store) -> Self {
        Self { file: None, store: Arc::new(store.into()) }
    }

    pub(crate) async fn store(&self) -> Result<&Store> {
        self.store.get_or_try_init(|| open(self.file.clone())).await
    }
}

#[async_trait]
impl Storage for ReadyStorage {
    type StorageError = StorageError;

    async fn close(&self) {
        // In memory it would take the tickets of all clones along.
        if let Some(store) = self.store.get().filter(|_| self.file.is_some()) {
            store.clone().close().await;
        }
    }

    async fn cleanup_expired(&self) -> Result<()> {
        self.store().await?.remove_expired(Block { height: 0, time: machine_time().max(0).cast_unsigned() }).await?;
        Ok(())
    }

    async fn insert_pending_ticketbook(&self, book: &IssuanceTicketBook) -> Result<()> {
        self.store().await?.keep_pending(&book.0).await?;
        Ok(())
    }

    async fn get_pending_ticketbooks(&self) -> Result<Vec<RetrievedPendingTicketbook>> {
        let pending = self.store().await?.pending().await?.into_iter().map(IssuanceTicketBook);
        Ok(pending
            .map(|book| RetrievedPendingTicketbook { pending_id: book.deposit_id().into(), pending_ticketbook: book })
            .collect())
    }

    async fn remove_pending_ticketbook(&self, pending_id: i64) -> Result<()> {
        Ok(self.store().await?.drop_pending(pending_id).await?)
    }

    async fn insert_issued_ticketbook(&self, book: &IssuedTicketBook) -> Result<()> {
        Ok(self.store().await?.insert(&book.0, TICKETBOOK_SIZE).await?)
    }

    async fn insert_partial_issued_ticketbook(&self, book: &IssuedTicketBook, first: u32, last: u32) -> Result<()> {
        let mut part = book.0.clone();
        part.spent_tickets = part.spent_tickets.max(first.into());
        if part.spent_tickets > last.into() || u64::from(last) > TICKETBOOK_SIZE {
            let reason = format!(
                "tickets {first} to {last} were requested, but it has {} to {}",
                book.spent_tickets(),
                TICKETBOOK_SIZE - 1
            );
            return Err(TicketbookError::Import { what: "part of the ticketbook", reason }.into());
        }
        Ok(self.store().await?.insert(&part, u64::from(last) + 1).await?)
    }

    async fn contains_issued_ticketbook(&self, book: &IssuedTicketBook) -> Result<bool> {
        Ok(self.store().await?.holds(&book.0).await?)
    }

    async fn get_ticketbooks_info(&self) -> Result<Vec<BasicTicketbookInformation>> {
        let information = |held: HeldTicketbook| BasicTicketbookInformation {
            id: held.id,
            expiration_date: date_of(held.expiration),
            ticketbook_type: held.ticket_type.to_string(),
            epoch_id: small(held.epoch_id),
            total_tickets: small(held.total),
            used_tickets: small(held.used),
        };
        Ok(self.store().await?.ticketbooks().await?.into_iter().map(information).collect())
    }

    async fn get_next_unspent_usable_ticketbook(
        &self,
        ticket_type: String,
        tickets: u32,
    ) -> Result<Option<RetrievedTicketbook>> {
        let (store, tickets, today) = (self.store().await?, u64::from(tickets), EcashDay::containing(machine_time())?);
        // Another turn means that somebody else has taken tickets, of which there are only so many.
        loop {
            let usable = store.usable(ticket_type.parse()?, today).await?;
            let Some(held) = usable.into_iter().find(|held| held.left() >= tickets) else { return Ok(None) };
            if store.recount(held.id, held.used, held.used + tickets).await? {
                let (total_tickets, ticketbook) = (small(held.total), IssuedTicketBook(held.book));
                return Ok(Some(RetrievedTicketbook { ticketbook_id: held.id, total_tickets, ticketbook }));
            }
        }
    }

    async fn attempt_revert_ticketbook_withdrawal(&self, id: i64, tickets: u32, spent: u32) -> Result<bool> {
        let Some(before) = spent.checked_sub(tickets) else { return Ok(false) };
        Ok(self.store().await?.recount(id, spent.into(), before.into()).await?)
    }

    async fn get_master_verification_key(&self, epoch_id: u64) -> Result<Option<VerificationKeyAuth>> {
        Ok(self.store().await?.master_key(epoch_id).await?.map(|kept| kept.key))
    }

    async fn insert_master_verification_key(&self, key: &EpochVerificationKey) -> Result<()> {
        Ok(self.store().await?.keep_master_key(key).await?)
    }

    async fn get_coin_index_signatures(&self, epoch_id: u64) -> Result<Option<Vec<AnnotatedCoinIndexSignature>>> {
        Ok(self.store().await?.coin_indices(epoch_id).await?.map(|kept| kept.item.signatures))
    }

    async fn insert_coin_index_signatures(&self, signatures: &AggregatedCoinIndicesSignatures) -> Result<()> {
        let packed = signatures.pack();
        self.store().await?.import_coin_index_signatures(&packed.data, packed.revision).await?;
        Ok(())
    }

    async fn get_expiration_date_signatures(
        &self,
        date: Date,
        epoch_id: u64,
    ) -> Result<Option<Vec<AnnotatedExpirationDateSignature>>> {
        Ok(self.store().await?.expiration_dates(epoch_id, day_of(date)).await?.map(|kept| kept.item.signatures))
    }

    async fn insert_expiration_date_signatures(&self, signatures: &AggregatedExpirationDateSignatures) -> Result<()> {
        let packed = signatures.pack();
        self.store().await?.import_expiration_date_signatures(&packed.data, packed.revision).await?;
        Ok(())
    }

    async fn get_emergency_credential(&self, typ: &str) -> Result<Option<EmergencyCredential>> {
        Ok(self.store().await?.emergency(typ, machine_time()).await?.map(|Emergency { id, content, expiry }| {
            let expiration = expiry.and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
            EmergencyCredential { id, data: EmergencyCredentialContent { typ: typ.to_owned(), content, expiration } }
        }))
    }

    async fn insert_emergency_credential(&self, credential: &EmergencyCredentialContent) -> Result<()> {
        let expiry = credential.expiration.map(OffsetDateTime::unix_timestamp);
        Ok(self.store().await?.keep_emergency(&credential.typ, &credential.content, expiry).await?)
    }

    async fn remove_emergency_credential(&self, id: i64) -> Result<()> {
        Ok(self.store().await?.drop_emergencies(Some(id), None).await?)
    }

    async fn remove_emergency_credentials_of_type(&self, typ: &str) -> Result<()> {
        Ok(self.store().await?.drop_emergencies(None, Some(typ)).await?)
    }

    fn as_ready(&self) -> Option<&Self> {
        Some(self)
    }
}

/// On a thread of its own, since these futures cannot move between threads.
async fn open(file: Option<PathBuf>) -> Result<Store> {
    let runtime = tokio::runtime::Handle::current();
    let opening = tokio::task::spawn_blocking(move || match file {
        Some(file) => Ok(runtime.block_on(Store::open_or_take_over(&file))?),
        None => Ok(runtime.block_on(Store::in_memory())?),
    });
    opening.await.map_err(|error| StorageError::Store(error.into()))?
}

pub(crate) fn small(number: u64) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
