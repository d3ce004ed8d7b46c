//! The binary encoding of composite types: bincode 1.3, big-endian, variable-length integers, no trailing bytes
//! (`docs/protocol/crypto.md` §0.3). It is not injective (over-long integers decode), so encodings never serve as keys.

use std::fmt;
use std::marker::PhantomData;

use bincode::Options;
use serde::de::{DeserializeOwned, Error, IgnoredAny, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::{EcashError, Result};

fn options() -> impl Options {
    bincode::DefaultOptions::new().with_big_endian().with_varint_encoding()
}

pub(crate) fn to_bin<T: Serialize>(value: &T) -> Vec<u8> {
    options().serialize(value).expect("plain structures of known length always serialise")
}

/// Decodes at most `limit` bytes; lists grow with the input that is really there, so memory is bounded by it.
pub(crate) fn from_bin<T: DeserializeOwned>(object: &'static str, bytes: &[u8], limit: usize) -> Result<T> {
    if bytes.len() > limit {
        return Err(EcashError::Malformed {
            object,
            reason: format!("{} bytes exceed the limit of {limit}", bytes.len()),
        });
    }
    options().deserialize(bytes).map_err(|error| EcashError::Malformed { object, reason: error.to_string() })
}

/// For `#[serde(deserialize_with)]`: a list of at most `MOST` entries. The one too many is not decoded any more: a point
/// costs a square root and a subgroup check, and who sends it has shown nothing yet.
///
/// # Errors
/// Longer lists, and entries that are none.
pub fn at_most<'de, const MOST: usize, T, D>(deserializer: D) -> std::result::Result<Vec<T>, D::Error>
where
    T: Deserialize<'de>,
    D: Deserializer<'de>,
{
    deserializer.deserialize_seq(Bounded::<MOST, T>(PhantomData))
}

struct Bounded<const MOST: usize, T>(PhantomData<T>);

impl<'de, const MOST: usize, T: Deserialize<'de>> Visitor<'de> for Bounded<MOST, T> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a list of at most {MOST} entries")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut sequence: A) -> std::result::Result<Vec<T>, A::Error> {
        // Binary formats announce the length, and could not skip an entry.
        let announced = sequence.size_hint().unwrap_or_default();
        if announced > MOST {
            return Err(A::Error::invalid_length(announced, &self));
        }
        let mut list = Vec::with_capacity(announced);
        while list.len() < MOST {
            match sequence.next_element()? {
                Some(entry) => list.push(entry),
                None => return Ok(list),
            }
        }
        match sequence.next_element::<IgnoredAny>()? {
            None => Ok(list),
            Some(_) => Err(A::Error::invalid_length(MOST + 1, &self)),
        }
    }
}

/// Reads fixed-size parts off the front of a slice.
pub(crate) struct Parts<'a> {
    object: &'static str,
    rest: &'a [u8],
}

impl<'a> Parts<'a> {
    pub(crate) fn exact(object: &'static str, bytes: &'a [u8], expected: usize) -> Result<Self> {
        if bytes.len() == expected {
            Ok(Self { object, rest: bytes })
        } else {
            Err(EcashError::Length { object, expected, got: bytes.len() })
        }
    }

    pub(crate) fn take<const N: usize>(&mut self) -> Result<&'a [u8; N]> {
        let (part, rest) = self
            .rest
            .split_first_chunk::<N>()
            .ok_or(EcashError::Malformed { object: self.object, reason: "the bytes end early".into() })?;
        self.rest = rest;
        Ok(part)
    }
}
