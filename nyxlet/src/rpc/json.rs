//! JSON as CometBFT writes it: 64-bit integers are strings, hashes are upper-case hex, other bytes are base64, and
//! characters that HTML knows are escaped.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;

use crate::wasm::go_json;

/// Anything written as a string.
pub(super) struct Text<T>(pub(super) T);

impl<T: fmt::Display> Serialize for Text<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

/// Bytes as upper-case hex.
pub(super) struct UpperHex<'a>(pub(super) &'a [u8]);

impl Serialize for UpperHex<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&hex::encode_upper(self.0))
    }
}

/// Bytes as base64.
pub(super) struct Base64<'a>(pub(super) &'a [u8]);

impl Serialize for Base64<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&BASE64.encode(self.0))
    }
}

/// Bytes as base64, `null` when there are none.
pub(super) struct Base64OrNull<'a>(pub(super) &'a [u8]);

impl Serialize for Base64OrNull<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            [] => serializer.serialize_none(),
            bytes => Base64(bytes).serialize(serializer),
        }
    }
}

/// Writes a value as Go's encoder does.
pub(super) fn to_raw(value: &impl Serialize) -> Result<Box<RawValue>, serde_json::Error> {
    RawValue::from_string(to_text(value)?)
}

/// The same as a text.
pub(super) fn to_text(value: &impl Serialize) -> Result<String, serde_json::Error> {
    String::from_utf8(go_json::try_to_vec(value)?).map_err(serde::ser::Error::custom)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

    use super::*;

    #[test]
    fn texts_are_escaped_as_go_escapes_them() {
        assert_eq!(to_raw(&"a<b>&\"c\u{2028}é\n").unwrap().get(), r#""a\u003cb\u003e\u0026\"c\u2028é\n""#);
    }

    #[test]
    fn bytes_and_integers_have_their_forms() {
        let value = (Text(-5_i64), UpperHex(&[0xab, 1]), Base64(&[1, 2]), Base64OrNull(&[]));
        assert_eq!(to_raw(&value).unwrap().get(), r#"["-5","AB01","AQI=",null]"#);
    }
}
