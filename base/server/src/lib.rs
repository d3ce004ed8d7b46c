//! What the node, the signer and the credential proxy share: the table of their files, backups, restores, health and `doctor`.

mod backup;
mod database;
mod disk;
pub mod doctor;
mod folder;
pub mod health;
pub mod open_files;
mod owner;
pub mod relative_paths;
mod restore;
mod stage;
mod table;

pub use backup::{NewBackup, copy_missing, copy_private, sha256};
pub use database::{DatabaseCopy, database_stamp};
pub use disk::{SPARE_FILE, free_space, keep_spare_space, make_room_for_start};
pub use folder::{INVENTORY_FILE, Location, Lost, NETWORK_FILE, SETTINGS_FILE, ServerFolder};
pub use owner::{OwnerGuard, SERVER_PARTS, check_access, repair_ownership};
pub use restore::{Damage, Mode, Restorable, Restored, restore};
pub use stage::{Parts, Restoration, undo_interrupted_restore};
pub use table::{Rule, Rules, Table};
