//! Files that only their owner may read: keys, and the settings of services.
//!
//! ```
//! use nym_keyfiles::{ED25519, write_private};
//! # fn main() -> Result<(), nym_keyfiles::KeyFileError> {
//! # let folder = std::env::temp_dir().join(format!("nym-keyfiles-{}", std::process::id()));
//! let path = folder.join("private_identity.pem");
//! write_private(&path, ED25519.private_pem(&[7; 32]).as_bytes())?;
//! assert_eq!(*ED25519.read_private(&path)?, [7; 32]);
//! # std::fs::remove_dir_all(&folder).expect("it was just made");
//! # Ok(())
//! # }
//! ```

mod backup;
mod database;
mod files;
mod format;
mod lock;
pub mod pem;
mod restore;
mod secret;
mod server;
pub mod settings;
mod table;

pub use backup::{NewBackup, copy_missing, copy_private, entries, sha256};
pub use database::{DatabaseCopy, check_sqlite, database_stamp};
pub use files::{
    FileError, create_private, failed, folder_of, owner_only, read, read_text, rename_without_replacing,
    warn_if_others_can_read, wipe, write_private, write_public,
};
pub use format::FolderFormat;
pub use lock::FileLock;
pub use pem::{ED25519, KeyFileError, KeyKind, X25519};
pub use restore::{Parts, Restoration, undo_interrupted_restore};
pub use secret::{Secret, empty_is_none};
pub use server::{FolderError, INVENTORY_FILE, Location, NETWORK_FILE, SETTINGS_FILE, ServerFolder};
pub use table::{Rule, Rules, Table};
