//! Serde for the serial numbers of a query: at most [`MAX_QUERY`], each in base58.

use nym_ecash::{SerialNumber, at_most};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::payouts::MAX_QUERY;

#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct Serial(#[serde(with = "one")] SerialNumber);

pub(crate) fn serialize<S: Serializer>(serials: &[SerialNumber], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(serials.iter().copied().map(Serial))
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<SerialNumber>, D::Error> {
    let serials: Vec<Serial> = at_most::<MAX_QUERY, _, _>(deserializer)?;
    Ok(serials.into_iter().map(|serial| serial.0).collect())
}

/// The same for a whole batch.
pub(crate) mod batch {
    use nym_ecash::{SerialNumber, at_most};
    use serde::Deserializer;

    use super::Serial;
    pub(crate) use super::serialize;
    use crate::payouts::MAX_BATCH;

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<SerialNumber>, D::Error> {
        let serials: Vec<Serial> = at_most::<MAX_BATCH, _, _>(deserializer)?;
        Ok(serials.into_iter().map(|serial| serial.0).collect())
    }
}

pub(crate) mod one {
    use nym_ecash::SerialNumber;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(serial: &SerialNumber, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&bs58::encode(serial).into_string())
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SerialNumber, D::Error> {
        let text = String::deserialize(deserializer)?;
        let mut serial = [0; 48];
        // Base58 takes quadratic time, so a long text is not decoded.
        if text.len() > 2 * serial.len() || bs58::decode(text).onto(&mut serial).ok() != Some(serial.len()) {
            return Err(D::Error::custom("a serial number must be the base58 of 48 bytes"));
        }
        Ok(serial)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn serial_numbers_have_their_length() {
        let read = |text: String| super::one::deserialize(serde_json::Value::String(text)).ok();
        assert_eq!(read(bs58::encode([9; 48]).into_string()), Some([9; 48]));
        for text in [bs58::encode([9; 47]).into_string(), "1".repeat(100), "0".into(), String::new()] {
            assert_eq!(read(text), None);
        }
    }
}
