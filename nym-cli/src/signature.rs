//! Signatures of accounts over texts.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use nyxd_client::{AccountKey, PublicKey, QueryClient, parse_address, verify_signature};
use serde::Serialize;

use crate::{CliError, account};

/// A signed text (`docs/protocol/clients-and-exit.md §1.3`).
#[derive(Clone, Debug, Serialize)]
pub struct Signed {
    /// The account that signed.
    pub account_id: String,
    /// Its key.
    pub public_key: PublicKey,
    /// The signature, upper-case hex.
    pub signature_as_hex: String,
}

/// Signs a text: ECDSA over the SHA-256 of its UTF-8 bytes.
///
/// # Errors
/// When the key cannot sign.
pub fn sign(signer: &AccountKey, message: &str) -> Result<Signed, CliError> {
    Ok(Signed {
        account_id: signer.address().to_string(),
        public_key: signer.public_key(),
        signature_as_hex: hex::encode_upper(signer.sign(message.as_bytes())?),
    })
}

/// What a wallet signs in place of a text (ADR-36, `docs/protocol/faces.md §7.4`): a transaction that no chain takes. Its
/// signer is derived from the key, so that nobody signs in another's name.
///
/// # Errors
/// For a key or a prefix that gives no address.
pub(crate) fn wallet_document(key: &PublicKey, prefix: &str, text: &str) -> Result<String, CliError> {
    const NO_CHAIN: &str = r#""account_number":"0","chain_id":"","fee":{"amount":[],"gas":"0"},"memo":"""#;
    let signer = key.account_id(prefix).map_err(|reason| CliError::value("the prefix", prefix, reason))?;
    let value = format!(r#"{{"data":"{}","signer":"{signer}"}}"#, BASE64.encode(text));
    Ok(format!(r#"{{{NO_CHAIN},"msgs":[{{"type":"sign/MsgSignData","value":{value}}}],"sequence":"0"}}"#))
}

/// A signature that holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Verified {
    /// Always true: a signature that does not hold is an error.
    pub valid: bool,
}

impl fmt::Display for Verified {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the signature is valid")
    }
}

/// Whose key a signature is checked with: a key as JSON, or an address, whose key the chain is asked for.
///
/// # Errors
/// For what is neither, and for an account whose key the chain does not know.
pub(crate) async fn resolve_key(
    key_or_address: &str,
    queries: impl FnOnce() -> Result<QueryClient, CliError>,
) -> Result<PublicKey, CliError> {
    if key_or_address.trim_start().starts_with('{') {
        return PublicKey::from_json(key_or_address)
            .map_err(|reason| CliError::value("the public key", key_or_address, reason));
    }
    let queries = queries()?;
    let address = parse_address(key_or_address.trim(), queries.prefix())?;
    account::public_key(&queries, &address).await
}

/// Checks a signature that was made by [`sign`].
///
/// # Errors
/// [`CliError::Value`] when the signature does not hold or is not 64 bytes in hex or, as wallets give it, in base64.
pub fn verify(key: &PublicKey, written: &str, message: &str) -> Result<Verified, CliError> {
    let refused = |reason: &str| CliError::value("the signature", written, reason);
    let signature = hex::decode(written.trim()).or_else(|_| BASE64.decode(written.trim()));
    let signature = signature.map_err(|_| refused("it is neither hex nor base64"))?;
    if verify_signature(key, message.as_bytes(), &signature)? {
        return Ok(Verified { valid: true });
    }
    Err(refused("it does not match this key and message"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use nyxd_client::{AccountKey, PublicKey};

    use super::{sign, verify, wallet_document};

    const WORDS: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

    #[test]
    fn a_text_is_signed_as_by_a_wallet() {
        let of_cosmjs = "d5gjRVN8v2BZ5GrJ9klaJsmzVvbY4gMyFRC3AEDQ+FFPdBPbwqfP9h5he7FUCdWPCXevX7FjKGIEVSquqWN6Qw==";
        let key = AccountKey::from_mnemonic(WORDS, 0, "n").unwrap().public_key();
        for (prefix, text, holds) in [("n", "hello", true), ("n", "hallo", false), ("cosmos", "hello", false)] {
            assert_eq!(verify(&key, of_cosmjs, &wallet_document(&key, prefix, text).unwrap()).is_ok(), holds);
        }
    }

    #[test]
    fn a_signature_holds_for_its_text_and_key_only() {
        let signer = AccountKey::from_mnemonic(WORDS, 0, "n").unwrap();
        let signed = sign(&signer, "hello").unwrap();
        assert_eq!(signed.signature_as_hex.len(), 128);
        assert_eq!(signed.signature_as_hex, signed.signature_as_hex.to_uppercase());
        let json = serde_json::to_value(&signed).unwrap();
        assert_eq!(json["public_key"]["@type"], "/cosmos.crypto.secp256k1.PubKey");

        let key = PublicKey::from_json(&json["public_key"].to_string()).unwrap();
        assert!(verify(&key, &signed.signature_as_hex, "hello").unwrap().valid);
        assert!(verify(&key, &signed.signature_as_hex.to_lowercase(), "hello").unwrap().valid);
        assert!(verify(&key, &signed.signature_as_hex, "hallo").is_err());
        assert!(verify(&key, "zz", "hello").is_err());
        let other = AccountKey::from_mnemonic(WORDS, 1, "n").unwrap().public_key();
        assert!(verify(&other, &signed.signature_as_hex, "hello").is_err());
    }
}
