//! What can go wrong with a store.

use nym_ticketbooks::{PaymentError, TicketbookError};

pub(crate) type Result<T, E = StorageError> = std::result::Result<T, E>;

/// Why tickets are not kept, bought or spent.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    /// The ready store, a purchase or a payment fails.
    #[error(transparent)]
    Ticketbooks(Box<TicketbookError>),
    /// A program's own store fails or does not answer, or a payment has to wait until its ticket can be checked.
    #[error(transparent)]
    Store(Box<dyn std::error::Error + Send + Sync>),
    /// For `?` in a program's store on sqlx 0.8.
    #[cfg(feature = "sqlx")]
    #[error("the ticketbook store failed: {0}")]
    InternalDatabaseError(#[from] sqlx_core_08::Error),
    /// The same where it makes its tables.
    #[cfg(feature = "sqlx")]
    #[error("the ticketbook store cannot create or migrate its tables: {0}")]
    MigrationError(#[from] sqlx_core_08::migrate::MigrateError),
    /// A store contradicts itself.
    #[error("the ticketbook store needs repair: {reason}")]
    DatabaseInconsistency {
        /// How.
        reason: String,
    },
    /// For a program's store to return.
    #[error("the ticketbook store needs repair")]
    InconsistentData,
    /// For a program's store to return.
    #[error("the store has no tickets: buy a ticketbook")]
    NoCredential,
    /// For a program's store to return.
    #[error("the store lacks signatures of epoch {epoch_id}: import them")]
    NoSignatures {
        /// Key epoch.
        epoch_id: i64,
    },
    /// For a program's store to return.
    #[error("the store already contains this item")]
    ConstraintUnique,
}

impl StorageError {
    /// See [`Self::DatabaseInconsistency`].
    pub fn database_inconsistency<S: Into<String>>(reason: S) -> Self {
        Self::DatabaseInconsistency { reason: reason.into() }
    }
}

impl From<TicketbookError> for StorageError {
    fn from(error: TicketbookError) -> Self {
        Self::Ticketbooks(Box::new(error))
    }
}

#[doc(hidden)]
impl From<PaymentError> for StorageError {
    fn from(error: PaymentError) -> Self {
        match error {
            PaymentError::Store(error) => error.into(),
            error => Self::Store(error.into()),
        }
    }
}

impl From<nym_ecash::EcashError> for StorageError {
    fn from(error: nym_ecash::EcashError) -> Self {
        TicketbookError::from(error).into()
    }
}
