//! What a store of ticketbooks does.

use async_trait::async_trait;
use nym_credentials::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, IssuanceTicketBook,
    IssuedTicketBook,
};
use nym_ecash::VerificationKeyAuth;
pub use nym_ecash::{
    CoinIndexSignature as AnnotatedCoinIndexSignature, ExpirationDateSignature as AnnotatedExpirationDateSignature,
};
use time::Date;

use crate::models::{
    BasicTicketbookInformation, EmergencyCredential, EmergencyCredentialContent, RetrievedPendingTicketbook,
    RetrievedTicketbook,
};

/// Keeps ticketbooks, and the public data that spending them needs. Clones share them.
#[async_trait]
pub trait Storage: Clone + Send + Sync {
    /// Why it does not.
    type StorageError: std::error::Error + Send + Sync + 'static;

    /// Ends the use of it and of its clones.
    async fn close(&self);

    /// Removes what has expired by this machine's clock.
    async fn cleanup_expired(&self) -> Result<(), Self::StorageError>;

    /// Keeps a purchase between its deposit and its signatures.
    async fn insert_pending_ticketbook(&self, book: &IssuanceTicketBook) -> Result<(), Self::StorageError>;

    /// All such purchases.
    async fn get_pending_ticketbooks(&self) -> Result<Vec<RetrievedPendingTicketbook>, Self::StorageError>;

    /// Forgets one.
    async fn remove_pending_ticketbook(&self, pending_id: i64) -> Result<(), Self::StorageError>;

    /// Keeps the tickets that are left of a ticketbook.
    async fn insert_issued_ticketbook(&self, book: &IssuedTicketBook) -> Result<(), Self::StorageError>;

    /// Keeps those from `first` to `last`, which is included.
    async fn insert_partial_issued_ticketbook(
        &self,
        book: &IssuedTicketBook,
        first: u32,
        last: u32,
    ) -> Result<(), Self::StorageError>;

    /// Whether it is there, however much of it is spent.
    async fn contains_issued_ticketbook(&self, book: &IssuedTicketBook) -> Result<bool, Self::StorageError>;

    /// All ticketbooks.
    async fn get_ticketbooks_info(&self) -> Result<Vec<BasicTicketbookInformation>, Self::StorageError>;

    /// Counts so many tickets of one valid ticketbook as spent, **in one step and for good before it returns**: a ticket that is
    /// spent twice reveals its owner.
    async fn get_next_unspent_usable_ticketbook(
        &self,
        ticket_type: String,
        tickets: u32,
    ) -> Result<Option<RetrievedTicketbook>, Self::StorageError>;

    /// Takes that back if the count is still `spent`, and says whether it was.
    async fn attempt_revert_ticketbook_withdrawal(
        &self,
        id: i64,
        tickets: u32,
        spent: u32,
    ) -> Result<bool, Self::StorageError>;

    /// The quorum's key of an epoch.
    async fn get_master_verification_key(
        &self,
        epoch_id: u64,
    ) -> Result<Option<VerificationKeyAuth>, Self::StorageError>;

    /// Keeps it.
    async fn insert_master_verification_key(&self, key: &EpochVerificationKey) -> Result<(), Self::StorageError>;

    /// The quorum's signatures on the numbers of tickets.
    async fn get_coin_index_signatures(
        &self,
        epoch_id: u64,
    ) -> Result<Option<Vec<AnnotatedCoinIndexSignature>>, Self::StorageError>;

    /// Keeps them.
    async fn insert_coin_index_signatures(
        &self,
        signatures: &AggregatedCoinIndicesSignatures,
    ) -> Result<(), Self::StorageError>;

    /// The quorum's signatures on the days of an expiration date.
    async fn get_expiration_date_signatures(
        &self,
        date: Date,
        epoch_id: u64,
    ) -> Result<Option<Vec<AnnotatedExpirationDateSignature>>, Self::StorageError>;

    /// Keeps them.
    async fn insert_expiration_date_signatures(
        &self,
        signatures: &AggregatedExpirationDateSignatures,
    ) -> Result<(), Self::StorageError>;

    /// An emergency credential of a type that has not expired.
    async fn get_emergency_credential(&self, typ: &str) -> Result<Option<EmergencyCredential>, Self::StorageError>;

    /// Keeps one.
    async fn insert_emergency_credential(
        &self,
        credential: &EmergencyCredentialContent,
    ) -> Result<(), Self::StorageError>;

    /// Forgets one.
    async fn remove_emergency_credential(&self, id: i64) -> Result<(), Self::StorageError>;

    /// Forgets all of a type.
    async fn remove_emergency_credentials_of_type(&self, typ: &str) -> Result<(), Self::StorageError>;

    /// The ready store keeps more than these methods can say.
    #[doc(hidden)]
    fn as_ready(&self) -> Option<&crate::ReadyStorage> {
        None
    }
}
