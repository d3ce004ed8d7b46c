//! Bytes that travel as base58 text, and a codec that is fast enough for some thousand of them.

use std::fmt;

use schemars::JsonSchema;
use schemars::r#gen::SchemaGenerator;
use schemars::schema::Schema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use thiserror::Error;

const ALPHABET: &[u8; 58] = b"123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
/// Digits of base 58 that are worked on at once: the most that fit into 32 bits.
const DIGITS_AT_ONCE: usize = 5;
/// 58 to the power of [`DIGITS_AT_ONCE`].
const DIGITS_BASE: u64 = 656_356_768;

/// Bytes; base58 text (Bitcoin alphabet) in JSON (`docs/protocol/quorum-contracts.md` §1.1).
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct ContractSafeBytes(pub Vec<u8>);

/// Text that is not base58.
#[derive(Debug, Error, Clone, PartialEq, Eq)]
#[error("character {position} is not valid base58")]
pub struct MalformedBase58 {
    /// Place of the first wrong character, from 0.
    pub position: usize,
}

impl ContractSafeBytes {
    /// The bytes.
    #[must_use]
    pub fn as_slice(&self) -> &[u8] {
        &self.0
    }

    /// Bytes from their base58 text.
    ///
    /// # Errors
    /// Where the text has another character.
    pub fn from_base58(text: &str) -> Result<Self, MalformedBase58> {
        decode(text.as_bytes()).map(ContractSafeBytes)
    }

    /// The base58 text.
    #[must_use]
    pub fn to_base58(&self) -> String {
        encode(&self.0)
    }
}

/// Reads base58, some digits at a time: a chunk of a dealing has 2800, and a ceremony has thousands of chunks.
fn decode(text: &[u8]) -> Result<Vec<u8>, MalformedBase58> {
    let zeros = text.iter().take_while(|&&character| character == ALPHABET[0]).count();
    let mut limbs = Vec::with_capacity(text.len() * 733 / 4000 + 1);
    let mut position = 0;
    for digits in text.chunks(DIGITS_AT_ONCE) {
        let (mut factor, mut value) = (1u64, 0u64);
        for &character in digits {
            let digit = digit_of(character).ok_or(MalformedBase58 { position })?;
            value = value * 58 + digit;
            factor *= 58;
            position += 1;
        }
        multiply_add::<{ 1 << 32 }>(&mut limbs, factor, value);
    }
    let mut bytes = vec![0; zeros];
    let big_endian = limbs.iter().rev().flat_map(|limb| limb.to_be_bytes());
    bytes.extend(big_endian.skip_while(|&byte| byte == 0));
    Ok(bytes)
}

/// Writes base58, four bytes at a time.
fn encode(bytes: &[u8]) -> String {
    let zeros = bytes.iter().take_while(|&&byte| byte == 0).count();
    let mut limbs = Vec::with_capacity(bytes.len() * 274 / 1000 + 1);
    for word in bytes.chunks(4) {
        let value = word.iter().fold(0, |value, &byte| value << 8 | u64::from(byte));
        multiply_add::<DIGITS_BASE>(&mut limbs, 1 << (8 * word.len()), value);
    }
    // Least significant digits first.
    let mut digits = Vec::with_capacity(limbs.len() * DIGITS_AT_ONCE);
    for mut limb in limbs {
        for _ in 0..DIGITS_AT_ONCE {
            digits.push(limb as usize % 58);
            limb /= 58;
        }
    }
    while digits.last() == Some(&0) {
        digits.pop();
    }
    let mut text = String::with_capacity(zeros + digits.len());
    text.extend(std::iter::repeat_n(char::from(ALPHABET[0]), zeros));
    text.extend(digits.iter().rev().map(|&digit| char::from(ALPHABET[digit])));
    text
}

/// limbs × factor + addend, for little-endian limbs below `BASE` and an addend below the factor. Of base and factor one is at
/// most 2^32 and the other below 2^30, so nothing wraps. WebAssembly has neither wider products nor a cheap check of these: either
/// would be a call in the innermost loop.
#[allow(clippy::cast_possible_truncation, reason = "a rest is below the base")]
fn multiply_add<const BASE: u64>(limbs: &mut Vec<u32>, factor: u64, addend: u64) {
    let mut carry = addend;
    for limb in limbs.iter_mut() {
        let sum = u64::from(*limb).wrapping_mul(factor).wrapping_add(carry);
        carry = sum / BASE;
        *limb = sum.wrapping_sub(carry.wrapping_mul(BASE)) as u32;
    }
    while carry > 0 {
        limbs.push((carry % BASE) as u32);
        carry /= BASE;
    }
}

fn digit_of(character: u8) -> Option<u64> {
    let digit = ALPHABET.iter().position(|&one| one == character)?;
    u64::try_from(digit).ok()
}

impl From<Vec<u8>> for ContractSafeBytes {
    fn from(bytes: Vec<u8>) -> Self {
        ContractSafeBytes(bytes)
    }
}

impl From<ContractSafeBytes> for Vec<u8> {
    fn from(bytes: ContractSafeBytes) -> Self {
        bytes.0
    }
}

impl AsRef<[u8]> for ContractSafeBytes {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

/// The beginning in hexadecimal digits and the length: dealings are long.
impl fmt::Debug for ContractSafeBytes {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("ContractSafeBytes(")?;
        for byte in self.0.iter().take(8) {
            write!(formatter, "{byte:02x}")?;
        }
        write!(formatter, "…, {} bytes)", self.0.len())
    }
}

impl Serialize for ContractSafeBytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_base58())
    }
}

impl<'de> Deserialize<'de> for ContractSafeBytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        ContractSafeBytes::from_base58(&text).map_err(de::Error::custom)
    }
}

impl JsonSchema for ContractSafeBytes {
    fn schema_name() -> String {
        "ContractSafeBytes".to_owned()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::{from_json, to_json_string};
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn five_digits_are_the_base() {
        assert_eq!(58u64.pow(5), DIGITS_BASE);
    }

    #[test]
    fn json_is_base58_text() {
        let bytes = ContractSafeBytes(vec![1, 2, 3]);
        assert_eq!(to_json_string(&bytes).unwrap(), r#""Ldp""#);
        assert_eq!(from_json::<ContractSafeBytes>(r#""Ldp""#).unwrap(), bytes);
        assert!(from_json::<ContractSafeBytes>("[1,2,3]").is_err());
        assert_eq!(ContractSafeBytes::from_base58("Ld0"), Err(MalformedBase58 { position: 2 }));
        assert_eq!(ContractSafeBytes::from_base58("Ldpé"), Err(MalformedBase58 { position: 3 }));
        assert_eq!(format!("{bytes:?}"), "ContractSafeBytes(010203…, 3 bytes)");
    }

    proptest! {
        #[test]
        fn any_bytes_are_written_as_everybody_writes_them(zeros in 0..40usize, tail in proptest::collection::vec(any::<u8>(), 0..2100)) {
            let mut bytes = vec![0; zeros];
            bytes.extend(tail);
            let text = bs58::encode(&bytes).into_string();
            prop_assert_eq!(encode(&bytes), text.clone());
            prop_assert_eq!(decode(text.as_bytes()).unwrap(), bytes);
        }

        #[test]
        fn any_text_is_read_as_everybody_reads_it(text in "[1-9A-HJ-NP-Za-km-z]{0,60}|[ -~]{0,20}") {
            let theirs = bs58::decode(&text).into_vec().ok();
            prop_assert_eq!(decode(text.as_bytes()).ok(), theirs);
        }
    }
}
