//! Files that carry ticketbooks: bytes, or their base58.

use std::path::Path;

use nym_files::create_private;
use zeroize::Zeroizing;

use crate::CliError;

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
        let (text, resaved) = (bs58::encode(&data).into_string(), folder.path().join("resaved"));
        let wrapped = format!("\u{feff}{}\r\n{}\r\n", &text[..60], &text[60..]);
        std::fs::write(&resaved, wrapped.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
        assert_eq!(*Encoded::File(resaved).read().unwrap(), data);
        assert!(Encoded::Argument("0OIl".into()).read().is_err());
        std::fs::write(folder.path().join("long"), vec![0; 300_000]).unwrap();
        assert!(Encoded::File(folder.path().join("long")).read().is_err());
    }
}
