//! What people save, paste and type (`docs/programs.md`), and files that only their owner may read: keys and settings.
//!
//! Each reader accepts the usual spellings and refuses those with two meanings. An error gives the cause and the remedy;
//! the caller adds the file or the value.
//!
//! ```
//! use nym_files::{ED25519, write_private};
//! # fn main() -> Result<(), nym_files::KeyFileError> {
//! # let folder = std::env::temp_dir().join(format!("nym-files-{}", std::process::id()));
//! let path = folder.join("private_identity.pem");
//! write_private(&path, ED25519.private_pem(&[7; 32]).as_bytes())?;
//! assert_eq!(*ED25519.read_private(&path)?, [7; 32]);
//! # std::fs::remove_dir_all(&folder).expect("it was just made");
//! # Ok(())
//! # }
//! ```

mod amount;
mod conceal;
mod country;
mod date;
mod display;
mod escape;
mod files;
mod format;
mod host;
mod kind;
mod lock;
mod mnemonic;
pub mod pem;
mod secret;
pub mod settings;

pub use amount::{AmountError, Notation, base_units, percentage, split_amount};
pub use conceal::{conceal, conceal_url};
pub use country::{CountryError, country};
pub use date::{DateError, moment, unix_seconds};
pub use display::{format_date, format_duration, format_span, format_time};
pub use escape::{escape, escape_json, escape_lines, quote, shell_word, shorten};
pub use files::{
    FileError, create_private, failed, folder_of, owner_only, read, read_text, warn_if_others_can_read, wipe,
    write_private, write_public,
};
pub use format::FolderFormat;
pub use host::{HostError, Reach, check_host, is_onion, is_private, is_private_host};
pub use kind::{Kind, line_at, lines};
pub use lock::FileLock;
pub use mnemonic::{MnemonicError, mnemonic};
pub use pem::{ED25519, KeyFileError, KeyKind, X25519};
pub use secret::{Secret, empty_is_none};

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
