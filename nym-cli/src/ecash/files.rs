//! Files that carry ticketbooks: bytes, or their base58.

use std::fs;
use std::io::Read;
use std::path::Path;

use nym_keyfiles::{create_private, failed};
use zeroize::Zeroizing;

use crate::CliError;

/// A ticketbook with all that belongs to it is about 8 KiB.
const LONGEST: u64 = 256 * 1024;

/// Reads a file up to the longest that makes sense.
pub(super) fn read_bounded(path: &Path) -> Result<Vec<u8>, CliError> {
    let mut bytes = Vec::new();
    let read = fs::File::open(path).and_then(|file| file.take(LONGEST + 1).read_to_end(&mut bytes));
    read.map_err(failed("read", path))?;
    if bytes.len() as u64 > LONGEST {
        return Err(CliError::value("the file", path.display(), "it is longer than any ticketbook"));
    }
    Ok(bytes)
}

/// Writes a file that only its owner can read and that was not there before.
pub(super) fn write_secret(path: &Path, data: &[u8], base58: bool) -> Result<(), CliError> {
    let text = base58.then(|| Zeroizing::new(bs58::encode(data).into_string()));
    Ok(create_private(path, text.as_ref().map_or(data, |text| text.as_bytes()))?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use nym_ticketbooks::Encoded;

    use super::write_secret;

    #[test]
    fn both_forms_are_read_back_and_nothing_is_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let data = [[0u8, 1, 2, 250].as_slice(), &[0x30; 96]].concat();
        for base58 in [false, true] {
            let path = folder.path().join(format!("book-{base58}"));
            write_secret(&path, &data, base58).unwrap();
            assert_eq!(*Encoded::File(path.clone()).read().unwrap(), data);
            assert!(write_secret(&path, &data, base58).is_err());
            #[cfg(unix)]
            {
                use std::os::unix::fs::PermissionsExt;
                assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
            }
        }
        assert_eq!(*Encoded::Argument(bs58::encode(&data).into_string()).read().unwrap(), data);
        assert!(Encoded::Argument("0OIl".into()).read().is_err());
        std::fs::write(folder.path().join("long"), vec![0; 300_000]).unwrap();
        assert!(Encoded::File(folder.path().join("long")).read().is_err());
    }
}
