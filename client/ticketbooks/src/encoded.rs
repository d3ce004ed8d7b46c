//! Files and arguments that carry ticketbooks and their public data: bytes, or their base58.

use std::path::PathBuf;

use nym_files::Kind;
use zeroize::Zeroizing;

use crate::{Result, TicketbookError};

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
        let bytes = match self {
            Self::Argument(text) => Zeroizing::new(text.as_bytes().to_vec()),
            Self::File(path) => Kind::Ticketbook
                .read_bytes(path)
                .map_err(|error| wrong(format!("cannot read {}: {error}", path.display())))?,
        };
        let text = Kind::Ticketbook.text_from(bytes.as_slice());
        let text = text.map(|text| Zeroizing::new(text.split_whitespace().collect::<String>()));
        // The binary form holds lengths below 0x20 and points, so it is never a text of letters and digits.
        let is_text = text.as_ref().is_ok_and(|text| text.bytes().all(|byte| byte.is_ascii_alphanumeric()));
        if matches!(self, Self::File(_)) && !is_text {
            return Ok(bytes);
        }
        let text = text.map_err(|error| wrong(error.to_string()))?;
        bs58::decode(text.as_str()).into_vec().map(Zeroizing::new).map_err(|_| wrong("it is not base58".to_owned()))
    }
}
