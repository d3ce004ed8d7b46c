//! From a router to a client (4.3).
#![allow(missing_docs, reason = "fields and variants are those of the specification's table")]

use bincode::Options;
use bytes::Bytes;
use nym_client_core::ReconstructedMessage;
use nym_node_requests::BuildInformation;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::VERSION;
use crate::{IpPair, encoding, v10};

/// One message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IpPacketResponse {
    pub version: u8,
    pub data: IpPacketResponseData,
}

/// What a message says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IpPacketResponseData {
    Data(DataResponse),
    Control(Box<ControlResponse>),
}

/// A bundle of packets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataResponse {
    pub ip_packet: Bytes,
}

/// What the router itself says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ControlResponse {
    Connect(ConnectResponse),
    Disconnect(DisconnectResponse),
    UnrequestedDisconnect(UnrequestedDisconnect),
    Pong(PongResponse),
    Health(Box<HealthResponse>),
    Info(InfoResponse),
}

/// Answers a request for addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectResponse {
    pub request_id: u64,
    pub reply: ConnectResponseReply,
}

/// Addresses, or why there are none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConnectResponseReply {
    Success(ConnectSuccess),
    Failure(ConnectFailureReason),
}

/// What a client needs to write packets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectSuccess {
    pub ips: IpPair,
}

/// Why a client gets no addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum ConnectFailureReason {
    #[error("this client has a tunnel already")]
    ClientAlreadyConnected,
    #[error("the router is full")]
    NoAvailableIp,
    #[error("{0:?}")]
    Other(String),
}

/// Answers a farewell.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisconnectResponse {
    pub request_id: u64,
    pub reply: DisconnectResponseReply,
}

/// Whether addresses were given back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DisconnectResponseReply {
    Success,
    Failure(DisconnectFailureReason),
}

/// Why none were.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum DisconnectFailureReason {
    #[error("this client has no tunnel")]
    ClientNotConnected,
    #[error("{0:?}")]
    Other(String),
}

/// The router has ended a tunnel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnrequestedDisconnect {
    pub reason: UnrequestedDisconnectReason,
}

/// Why it has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum UnrequestedDisconnectReason {
    #[error("the client was silent for too long")]
    ClientMixnetTrafficTimeout,
    #[error("nothing came for the client for too long")]
    ClientTunTrafficTimeout,
    #[error("{0:?}")]
    Other(String),
}

/// A sign of life.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PongResponse {
    pub request_id: u64,
}

/// Answers a question about the router.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthResponse {
    pub request_id: u64,
    pub reply: HealthResponseReply,
}

/// Which program the router is, and whether it reaches the internet, if it knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthResponseReply {
    pub build_info: BuildInformation,
    pub routable: Option<bool>,
}

/// A notice. Its number is 0 where it is about a packet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InfoResponse {
    pub request_id: u64,
    pub reply: InfoResponseReply,
    pub level: InfoLevel,
}

/// What a notice says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum InfoResponseReply {
    #[error("{msg:?}")]
    Generic { msg: String },
    #[error("the router speaks version {response_version}, not {request_version}")]
    VersionMismatch { request_version: u8, response_version: u8 },
    #[error("the exit policy closes {dst:?}")]
    ExitPolicyFilterCheckFailed { dst: String },
}

/// How grave a notice is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum InfoLevel {
    Info,
    Warn,
    Error,
}

impl IpPacketResponse {
    /// Carries a bundle, in version 8.
    pub fn new_ip_packet(ip_packet: Bytes) -> Self {
        Self { version: VERSION, data: IpPacketResponseData::Data(DataResponse { ip_packet }) }
    }

    /// The number of the request that it answers.
    pub fn id(&self) -> Option<u64> {
        let IpPacketResponseData::Control(control) = &self.data else { return None };
        match &**control {
            ControlResponse::Connect(response) => Some(response.request_id),
            ControlResponse::Disconnect(response) => Some(response.request_id),
            ControlResponse::UnrequestedDisconnect(_) => None,
            ControlResponse::Pong(response) => Some(response.request_id),
            ControlResponse::Health(response) => Some(response.request_id),
            ControlResponse::Info(response) => Some(response.request_id),
        }
    }

    /// Its bytes. Addresses in version 10 are an error: see [`Self::to_bytes_with_mtu`].
    pub fn to_bytes(&self) -> Result<Vec<u8>, bincode::Error> {
        if self.tells_mtu() {
            return Err(serde::ser::Error::custom("version 10 needs an MTU beside the addresses"));
        }
        encoding().serialize(self)
    }

    /// Its bytes, of a router whose longest packet has so many: from version 10 on that follows addresses. This never fails.
    pub fn to_bytes_with_mtu(&self, mtu: u16) -> Result<Vec<u8>, bincode::Error> {
        if self.tells_mtu() { encoding().serialize(&(self, mtu)) } else { self.to_bytes() }
    }

    /// Reads a response of any version. Bytes that are missing or left over are an error.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, bincode::Error> {
        Self::from_bytes_with_mtu(bytes).map(|(response, _)| response)
    }

    /// The same, with the MTU if it tells one.
    pub fn from_bytes_with_mtu(bytes: &[u8]) -> Result<(Self, Option<u16>), bincode::Error> {
        if let Ok((response, mtu)) = encoding().deserialize::<(Self, u16)>(bytes)
            && response.tells_mtu()
        {
            return Ok((response, Some(mtu)));
        }
        let response: Self = encoding().deserialize(bytes)?;
        if response.tells_mtu() { Err(serde::de::Error::missing_field("mtu")) } else { Ok((response, None)) }
    }

    /// As [`Self::from_bytes`], of a message that has arrived.
    pub fn from_reconstructed_message(arrived: &ReconstructedMessage) -> Result<Self, bincode::Error> {
        Self::from_bytes(&arrived.message)
    }

    fn tells_mtu(&self) -> bool {
        let IpPacketResponseData::Control(control) = &self.data else { return false };
        self.version >= v10::VERSION
            && matches!(&**control, ControlResponse::Connect(answer) if answer.reply.is_success())
    }
}

impl IpPacketResponseData {
    /// Its part of a message's bytes.
    pub fn to_bytes(&self) -> Result<Vec<u8>, bincode::Error> {
        encoding().serialize(self)
    }
}

impl From<ControlResponse> for IpPacketResponseData {
    fn from(control: ControlResponse) -> Self {
        Self::Control(Box::new(control))
    }
}

impl ConnectResponseReply {
    /// Whether there are addresses.
    pub fn is_success(&self) -> bool {
        matches!(self, Self::Success(_))
    }
}
