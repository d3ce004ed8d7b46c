//! The authenticator's bytes. Version 6 differs from 5 in how a registration is paid, and by a flag after every answer.

use nym_ecash::{BandwidthCredential, TicketType};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Answer, Proof, Question, Request, Response, VERSION};
use crate::encoding::{Base64, decode, encode, ticket_of};
use crate::{Addresses, Error, Registered, Result, Ticket};

const LEGACY: u8 = 5;
/// Among the kinds of service providers.
const AUTHENTICATOR: u8 = 2;

#[derive(Serialize, Deserialize)]
enum WireQuestion<Payment> {
    Begin(Base64),
    Finish(WireProof, Option<Payment>),
    Available(Base64),
    TopUp(Base64, Box<Ticket>),
    UpgradeMode { kind: u8, token: String },
}

/// Each begins with the request's id.
#[derive(Serialize, Deserialize)]
enum WireAnswer {
    Pending(u64, u64, WireProof, u16),
    Registered(u64, Base64, Addresses, u16),
    Available(u64, Option<i64>),
    ToppedUp(u64, i64),
    UpgradeMode(u64),
}

#[derive(Serialize, Deserialize)]
struct WireProof(Base64, Addresses, Base64);

impl Request {
    /// As a message of the mixnet.
    pub fn to_bytes(&self) -> Vec<u8> {
        match self.version {
            LEGACY => self.write(|ticket, _| ticket),
            _ => self.write(|ticket, kind| (BandwidthCredential::ZkNym(ticket), kind)),
        }
    }

    /// Reads [`Self::to_bytes`].
    ///
    /// # Errors
    /// For other versions, tokens in place of tickets, and bytes that are no request.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self> {
        match split_version(bytes)? {
            (LEGACY, rest) => Self::read(LEGACY, rest, |ticket| Ok((ticket, None))),
            (version, rest) => Self::read(version, rest, |(credential, kind)| Ok((ticket_of(credential)?, Some(kind)))),
        }
    }

    fn write<P: Serialize>(&self, payment: impl FnOnce(Box<Ticket>, TicketType) -> P) -> Vec<u8> {
        let question = match self.question.clone() {
            Question::Begin(key) => WireQuestion::Begin(key.into()),
            Question::Finish { proof, ticket, kind } => {
                let kind = kind.unwrap_or(TicketType::V1WireguardEntry);
                WireQuestion::Finish(proof.into(), ticket.map(|ticket| payment(ticket, kind)))
            }
            Question::Available(key) => WireQuestion::Available(key.into()),
            Question::TopUp(key, ticket) => WireQuestion::TopUp(key.into(), ticket),
            Question::UpgradeMode => WireQuestion::UpgradeMode { kind: 0, token: String::new() },
        };
        encode(&(self.version, AUTHENTICATOR, question, self.id))
    }

    fn read<P: DeserializeOwned>(
        version: u8,
        bytes: &[u8],
        open: impl FnOnce(P) -> Result<(Box<Ticket>, Option<TicketType>)>,
    ) -> Result<Self> {
        let (question, id): (WireQuestion<P>, u64) = decode(bytes)?;
        let question = match question {
            WireQuestion::Begin(key) => Question::Begin(key.into()),
            WireQuestion::Finish(proof, payment) => {
                let (ticket, kind) = payment.map(open).transpose()?.unzip();
                Question::Finish { proof: proof.into(), ticket, kind: kind.flatten() }
            }
            WireQuestion::Available(key) => Question::Available(key.into()),
            WireQuestion::TopUp(key, ticket) => Question::TopUp(key.into(), ticket),
            WireQuestion::UpgradeMode { .. } => Question::UpgradeMode,
        };
        Ok(Self { version, id, question })
    }
}

impl Response {
    /// As a message of the mixnet.
    pub fn to_bytes(&self) -> Vec<u8> {
        let answer = match self.answer {
            Answer::Pending { nonce, proof, port } => WireAnswer::Pending(self.id, nonce, proof.into(), port),
            Answer::Registered(Registered { gateway, port, addresses }) => {
                WireAnswer::Registered(self.id, gateway.into(), addresses, port)
            }
            Answer::Available(bytes) => WireAnswer::Available(self.id, bytes),
            Answer::ToppedUp(bytes) => WireAnswer::ToppedUp(self.id, bytes),
            Answer::UpgradeMode => WireAnswer::UpgradeMode(self.id),
        };
        match self.version {
            LEGACY => encode(&(LEGACY, AUTHENTICATOR, answer)),
            version => encode(&(version, AUTHENTICATOR, answer, false)),
        }
    }

    /// Reads [`Self::to_bytes`].
    ///
    /// # Errors
    /// For other versions, and bytes that are no response.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self> {
        let (version, rest) = split_version(bytes)?;
        let answer = if version == LEGACY { decode(rest)? } else { decode::<(WireAnswer, bool)>(rest)?.0 };
        let (id, answer) = match answer {
            WireAnswer::Pending(id, nonce, proof, port) => (id, Answer::Pending { nonce, proof: proof.into(), port }),
            WireAnswer::Registered(id, key, addresses, port) => {
                (id, Answer::Registered(Registered { gateway: key.into(), port, addresses }))
            }
            WireAnswer::Available(id, bytes) => (id, Answer::Available(bytes)),
            WireAnswer::ToppedUp(id, bytes) => (id, Answer::ToppedUp(bytes)),
            WireAnswer::UpgradeMode(id) => (id, Answer::UpgradeMode),
        };
        Ok(Self { version, id, answer })
    }
}

fn split_version(bytes: &[u8]) -> Result<(u8, &[u8])> {
    match bytes {
        [version @ (LEGACY | VERSION), AUTHENTICATOR, rest @ ..] => Ok((*version, rest)),
        [version, AUTHENTICATOR, ..] => {
            Err(Error::Unsupported(format!("authenticator version {version} is not supported: use {VERSION}")))
        }
        _ => Err(Error::malformed("it is not an authenticator message")),
    }
}

impl From<Proof> for WireProof {
    fn from(proof: Proof) -> Self {
        Self(proof.key.into(), proof.addresses, Base64(proof.mac))
    }
}

impl From<WireProof> for Proof {
    fn from(WireProof(key, addresses, mac): WireProof) -> Self {
        Self { key: key.into(), addresses, mac: mac.0 }
    }
}
