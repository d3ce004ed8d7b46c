//! A program's own store, written with the names of the published crates. It passes all on to theirs, unless it is told to fail.

use async_trait::async_trait;
use nym_credential_storage::ephemeral_storage::EphemeralStorage;
use nym_credential_storage::error::StorageError;
use nym_credential_storage::models::*;
use nym_credential_storage::storage::*;
use nym_credentials::*;
use nym_credentials_interface::VerificationKeyAuth;
use nym_ecash_time::Date;

#[derive(Clone, Default)]
pub struct OwnStore {
    pub inner: EphemeralStorage,
    /// The name of a method.
    pub failing: &'static str,
}

macro_rules! passed_on {
    ($($method:ident($($name:ident: $kind:ty),*) -> $answer:ty;)*) => {
        #[async_trait]
        impl Storage for OwnStore {
            type StorageError = StorageError;

            async fn close(&self) {
                self.inner.close().await;
            }

            $(async fn $method(&self, $($name: $kind),*) -> Result<$answer, StorageError> {
                if self.failing == stringify!($method) {
                    return Err(StorageError::database_inconsistency("told to fail"));
                }
                self.inner.$method($($name),*).await
            })*
        }
    };
}

passed_on! {
    cleanup_expired() -> ();
    insert_pending_ticketbook(book: &IssuanceTicketBook) -> ();
    get_pending_ticketbooks() -> Vec<RetrievedPendingTicketbook>;
    remove_pending_ticketbook(pending_id: i64) -> ();
    insert_issued_ticketbook(book: &IssuedTicketBook) -> ();
    insert_partial_issued_ticketbook(book: &IssuedTicketBook, first: u32, last: u32) -> ();
    contains_issued_ticketbook(book: &IssuedTicketBook) -> bool;
    get_ticketbooks_info() -> Vec<BasicTicketbookInformation>;
    get_next_unspent_usable_ticketbook(ticket_type: String, tickets: u32) -> Option<RetrievedTicketbook>;
    attempt_revert_ticketbook_withdrawal(id: i64, tickets: u32, spent: u32) -> bool;
    get_master_verification_key(epoch_id: u64) -> Option<VerificationKeyAuth>;
    insert_master_verification_key(key: &EpochVerificationKey) -> ();
    get_coin_index_signatures(epoch_id: u64) -> Option<Vec<AnnotatedCoinIndexSignature>>;
    insert_coin_index_signatures(signatures: &AggregatedCoinIndicesSignatures) -> ();
    get_expiration_date_signatures(date: Date, epoch_id: u64) -> Option<Vec<AnnotatedExpirationDateSignature>>;
    insert_expiration_date_signatures(signatures: &AggregatedExpirationDateSignatures) -> ();
    get_emergency_credential(typ: &str) -> Option<EmergencyCredential>;
    insert_emergency_credential(credential: &EmergencyCredentialContent) -> ();
    remove_emergency_credential(id: i64) -> ();
    remove_emergency_credentials_of_type(typ: &str) -> ();
}
