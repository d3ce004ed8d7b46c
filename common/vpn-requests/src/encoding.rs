//! Bincode, big-endian with variable-length integers. It has no names: a structure is the same as a tuple of its members.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bincode::Options;
use nym_ecash::BandwidthCredential;
use serde::{Deserialize, Serialize};

use crate::{Error, PublicKey, Result, Ticket};

/// A payment of one ticket, and what is around it. Gateways take no other, and the points of a long one are costly to decode.
pub(crate) const MAX_MESSAGE: usize = 2048;

fn options() -> impl Options {
    bincode::DefaultOptions::new().with_big_endian()
}

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    options().serialize(value).expect("plain structures of known length always serialise")
}

pub(crate) fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T> {
    if bytes.len() > MAX_MESSAGE {
        return Err(Error::malformed(format_args!("it has more than {MAX_MESSAGE} bytes")));
    }
    options().deserialize(bytes).map_err(Error::malformed)
}

pub(crate) fn ticket_of(credential: BandwidthCredential) -> Result<Box<Ticket>> {
    match credential {
        BandwidthCredential::ZkNym(ticket) => Ok(ticket),
        BandwidthCredential::UpgradeModeJWT { .. } => {
            Err(Error::Unsupported("this network has no upgrade mode: pay with a ticket".into()))
        }
    }
}

/// Keys and MACs are text even in binary messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(crate) struct Base64(pub(crate) [u8; 32]);

impl From<Base64> for String {
    fn from(bytes: Base64) -> Self {
        STANDARD.encode(bytes.0)
    }
}

impl TryFrom<String> for Base64 {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        STANDARD.decode(text).ok().and_then(|bytes| bytes.try_into().ok()).map(Self).ok_or("not 32 bytes in base64")
    }
}

impl From<PublicKey> for Base64 {
    fn from(key: PublicKey) -> Self {
        Self(key.to_bytes())
    }
}

impl From<Base64> for PublicKey {
    fn from(key: Base64) -> Self {
        key.0.into()
    }
}
