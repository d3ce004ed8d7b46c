//! The messages of a registration (5.4).

use std::time::UNIX_EPOCH;

use nym_ecash::{BandwidthCredential, TicketType};
use serde::{Deserialize, Serialize};

use super::{Forward, Version};
use crate::encoding::{Base64, decode, encode, ticket_of};
use crate::{Addresses, Claim, Error, PublicKey, Refusal, Registered, Result};

const FOR_VPN: u8 = 0;
pub(super) const FOR_MIXNET: u8 = 1;

/// What a client asks in a session.
#[derive(Clone, PartialEq, Eq)]
pub enum Request {
    /// To be a peer.
    Begin {
        /// Its WireGuard key, or anybody's: see [`super::Server::proves`].
        key: PublicKey,
        /// The tunnel's pre-shared key.
        psk: [u8; 32],
    },
    /// To pay for that.
    Finish(Claim),
    /// To reach its exit.
    Forward(Forward),
}

/// What a gateway answers to [`Request::Begin`] and [`Request::Finish`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The client has to pay first.
    NeedsTicket,
    /// It is a peer.
    Registered(Registered),
    /// It is not.
    Refused(Refusal),
}

#[derive(Serialize, Deserialize)]
pub(super) enum WireRequest {
    Begin(Base64, [u8; 32]),
    Finish(BandwidthCredential, TicketType),
}

#[derive(Serialize, Deserialize)]
enum Status {
    Completed,
    Failed,
    Pending,
}

#[derive(Serialize, Deserialize)]
enum WireAnswer {
    NeedsTicket,
    Registered { base58_key: String, port: u16, addresses: Addresses, upgrade_mode: bool },
    Refused(String),
}

impl WireRequest {
    /// Published gateways want the time within 30 s. It is rounded, for a clock's exact error would mark its owner.
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        encode(&(FOR_VPN, self, (now + 5) / 10 * 10))
    }
}

impl Request {
    /// The time is not looked at: a session cannot be replayed, and a client with a wrong clock is served.
    pub(super) fn from_bytes(bytes: &[u8]) -> Result<Self> {
        match decode::<(u8, WireRequest, u64)>(bytes)? {
            (FOR_VPN, WireRequest::Begin(key, psk), _) => Ok(Self::Begin { key: key.into(), psk }),
            (FOR_VPN, WireRequest::Finish(credential, kind), _) => {
                Ok(Self::Finish(Claim { ticket: ticket_of(credential)?, kind }))
            }
            _ => Err(Error::malformed("it is not a VPN registration")),
        }
    }
}

impl Answer {
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let (status, answer) = match self {
            Self::NeedsTicket => (Status::Pending, WireAnswer::NeedsTicket),
            &Self::Registered(Registered { gateway, port, addresses }) => {
                let base58_key = bs58::encode(gateway).into_string();
                (Status::Completed, WireAnswer::Registered { base58_key, port, addresses, upgrade_mode: false })
            }
            Self::Refused(refusal) => (Status::Failed, WireAnswer::Refused(refusal.to_string())),
        };
        encode(&(status, FOR_VPN, answer))
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Result<Self> {
        match decode(bytes)? {
            (Status::Pending, FOR_VPN, WireAnswer::NeedsTicket) => Ok(Self::NeedsTicket),
            (Status::Completed, FOR_VPN, WireAnswer::Registered { base58_key, port, addresses, .. }) => {
                let mut key = [0; 32];
                if bs58::decode(base58_key).onto(&mut key) != Ok(32) {
                    return Err(Error::malformed("its key is not 32 bytes in base58"));
                }
                Ok(Self::Registered(Registered { gateway: key.into(), port, addresses }))
            }
            (Status::Failed, FOR_VPN, WireAnswer::Refused(text)) => Ok(Self::Refused(text.as_str().into())),
            _ => Err(Error::malformed("its status contradicts its content")),
        }
    }
}

pub(super) fn refusal_for_mixnet(version: Version, reason: &str) -> Vec<u8> {
    // The release that brought version 2 also put a new variant before the failure.
    let failure: u8 = match version {
        Version::V1 => 1,
        Version::V2 => 2,
    };
    encode(&(Status::Failed, FOR_MIXNET, failure, reason))
}
