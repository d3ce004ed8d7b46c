//! Serde of bytes that JSON has as text, and of members that are not read.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serializer};

/// Keys and signatures in base58.
pub(crate) mod base58 {
    use super::{Deserialize, Deserializer, Error, Serializer};

    pub(crate) fn serialize<S: Serializer, const N: usize>(bytes: &[u8; N], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&bs58::encode(bytes).into_string())
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>, const N: usize>(deserializer: D) -> Result<[u8; N], D::Error> {
        let mut bytes = [0; N];
        match bs58::decode(String::deserialize(deserializer)?).onto(&mut bytes) {
            Ok(length) if length == N => Ok(bytes),
            Ok(length) => Err(D::Error::custom(format_args!("expected {N} bytes in base58, got {length}"))),
            Err(error) => Err(D::Error::custom(error)),
        }
    }
}

/// Byte strings in base64 with padding.
pub(crate) mod base64 {
    use ::base64::Engine;
    use ::base64::engine::general_purpose::STANDARD;

    use super::{Deserialize, Deserializer, Error, Serializer};

    pub(crate) fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&STANDARD.encode(bytes))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        STANDARD.decode(String::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

/// Skips a member that nothing here reads. A stranger's JSON must not become a `Value`: that takes an object with a name of
/// `serde_json`'s own for the JSON in its text, and counts the depth anew there, until the stack overflows.
///
/// # Errors
/// If it is malformed.
pub fn unread<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<serde_json::Value>, D::Error> {
    Option::<serde::de::IgnoredAny>::deserialize(deserializer).map(|_| None)
}
