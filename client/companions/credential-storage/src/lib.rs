//! What programs written for the published SDK call of `nym-credential-storage` (`docs/protocol/clients-and-exit.md` 2.8).
//!
//! [`storage::Storage`] is what a store does, [`ReadyStorage`] is that of `nym-ticketbooks`, and a [`Purse`] buys and pays with any.

pub mod error;
pub mod models;
mod purse;
mod ready;
#[cfg(feature = "sqlx")]
mod rows;
pub mod storage;

pub use purse::{Item, Purse};
pub use ready::ReadyStorage;

/// A store in memory.
pub fn initialise_ephemeral_storage() -> ReadyStorage {
    ReadyStorage::default()
}

/// A store in a file. If that cannot be opened, its first use says so.
pub async fn initialise_persistent_storage<P: AsRef<std::path::Path>>(file: P) -> ReadyStorage {
    ReadyStorage::in_file(file.as_ref().to_owned())
}

/// The store in memory.
pub mod ephemeral_storage {
    pub use crate::ReadyStorage as EphemeralStorage;
}

/// The store in a file.
pub mod persistent_storage {
    pub use crate::ReadyStorage as PersistentStorage;
}
