//! Files and arguments that carry ticketbooks and their public data: bytes, or their base58.

use std::fs::File;
use std::io::Read;
use std::path::PathBuf;

use zeroize::Zeroizing;

use crate::{Result, TicketbookError};

/// A ticketbook with all that belongs to it is about 8 KiB, and base58 takes quadratic time.
const LONGEST: u64 = 256 * 1024;

/// Data that came as an argument or in a file.
#[derive(Clone, Debug)]
pub enum Encoded {
    /// Base58, as an argument.
    Argument(String),
    /// A file with the bytes or their base58.
    File(PathBuf),
}

impl Encoded {
    /// The bytes.
    ///
    /// # Errors
    /// [`TicketbookError::Import`] for what cannot be read, is too long or is not base58.
    pub fn read(&self) -> Result<Zeroizing<Vec<u8>>> {
        let wrong = |reason| TicketbookError::Import { what: "data to import", reason };
        let mut bytes = Zeroizing::new(Vec::new());
        match self {
            Self::Argument(text) => bytes.extend(text.as_bytes()),
            Self::File(path) => {
                let read = File::open(path).and_then(|file| file.take(LONGEST + 1).read_to_end(&mut bytes));
                read.map_err(|error| wrong(format!("cannot read {}: {error}", path.display())))?;
            }
        }
        if bytes.len() as u64 > LONGEST {
            return Err(wrong("it is longer than any ticketbook".to_owned()));
        }
        // The binary form holds lengths below 0x20 and points, so it is never a text of letters and digits.
        let text = bytes.trim_ascii();
        if matches!(self, Self::File(_)) && !text.iter().all(u8::is_ascii_alphanumeric) {
            return Ok(bytes);
        }
        bs58::decode(text).into_vec().map(Zeroizing::new).map_err(|_| wrong("it is not base58".to_owned()))
    }
}
