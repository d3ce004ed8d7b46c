//! Reads what people save, paste and type, and escapes untrusted text for output (`docs/programs.md`).
//!
//! Each reader accepts the usual spellings and refuses those with two meanings. An error gives the cause and the remedy;
//! the caller adds the file or the value.

mod amount;
mod country;
mod date;
mod escape;
mod file;
mod host;
mod mnemonic;

pub use amount::{AmountError, Notation, base_units, split_amount};
pub use country::{CountryError, country};
pub use date::{DateError, moment, unix_seconds};
pub use escape::{escape, escape_json, escape_lines, quote, shell_word, shorten};
pub use file::{Kind, line_at, lines};
pub use host::{HostError, Reach, check_host, is_private};
pub use mnemonic::{MnemonicError, mnemonic};

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
