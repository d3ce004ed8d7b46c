//! From a client to a router (4.2).
#![allow(missing_docs, reason = "fields and variants are those of the specification's table")]

use std::fmt;

use bincode::Options;
use bytes::Bytes;
use nym_client_core::ReconstructedMessage;
use nym_packets::PacketError;
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use super::VERSION;
use crate::encoding;

/// No router checks the time of a request, and the error of a clock would help it to recognise a client.
const NO_TIME: OffsetDateTime = OffsetDateTime::UNIX_EPOCH;

/// One message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IpPacketRequest {
    pub protocol: Protocol,
    pub data: IpPacketRequestData,
}

/// Whom a message is for, and in which version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Protocol {
    pub version: u8,
    pub service_provider_type: ServiceProviderType,
}

/// The services of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceProviderType {
    NetworkRequester,
    IpPacketRouter,
    Authenticator,
}

impl TryFrom<&[u8; 2]> for Protocol {
    type Error = PacketError;

    /// From the first bytes of a message.
    fn try_from(&[version, service]: &[u8; 2]) -> Result<Self, PacketError> {
        Ok(Self { version, service_provider_type: service.try_into()? })
    }
}

impl TryFrom<u8> for ServiceProviderType {
    type Error = PacketError;

    fn try_from(value: u8) -> Result<Self, PacketError> {
        let all = [Self::NetworkRequester, Self::IpPacketRouter, Self::Authenticator];
        all.get(usize::from(value)).copied().ok_or(PacketError::UnknownTag { what: "service of a node", value })
    }
}

/// What a message says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IpPacketRequestData {
    Data(DataRequest),
    Control(Box<ControlRequest>),
}

/// A bundle of packets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataRequest {
    pub ip_packets: Bytes,
}

/// What the router itself answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ControlRequest {
    Connect(ConnectRequest),
    Disconnect(DisconnectRequest),
    Ping(PingRequest),
    Health(HealthRequest),
}

/// Asks for addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectRequest {
    pub request_id: u64,
    /// Milliseconds that a packet may wait at the router for others to share its bundle.
    pub buffer_timeout: Option<u64>,
    pub timestamp: OffsetDateTime,
}

/// A request that has nothing but a number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlainRequest {
    pub request_id: u64,
    pub timestamp: OffsetDateTime,
}

/// Gives the addresses back.
pub type DisconnectRequest = PlainRequest;
/// Asks for a sign of life.
pub type PingRequest = PlainRequest;
/// Asks which program the router is.
pub type HealthRequest = PlainRequest;

impl IpPacketRequest {
    /// A request for addresses, and the random number that its answer will have.
    pub fn new_connect_request(buffer_timeout: Option<u64>) -> (Self, u64) {
        let id = rand::random();
        (Self::connect(id, buffer_timeout), id)
    }

    /// A farewell and its number.
    pub fn new_disconnect_request() -> (Self, u64) {
        Self::numbered(ControlRequest::Disconnect)
    }

    /// A ping and its number.
    pub fn new_ping() -> (Self, u64) {
        Self::numbered(ControlRequest::Ping)
    }

    /// A question about the router and its number.
    pub fn new_health_request() -> (Self, u64) {
        Self::numbered(ControlRequest::Health)
    }

    /// Carries a bundle.
    pub fn new_data_request(ip_packets: Bytes) -> Self {
        Self::new(IpPacketRequestData::Data(DataRequest { ip_packets }))
    }

    /// The same request in another version than 8.
    #[must_use]
    pub fn in_version(mut self, version: u8) -> Self {
        self.protocol.version = version;
        self
    }

    /// Its number; bundles have none.
    pub fn id(&self) -> Option<u64> {
        use ControlRequest::{Connect, Disconnect, Health, Ping};
        let IpPacketRequestData::Control(control) = &self.data else { return None };
        Some(match &**control {
            Connect(request) => request.request_id,
            Disconnect(request) | Ping(request) | Health(request) => request.request_id,
        })
    }

    /// Its bytes. This never fails.
    pub fn to_bytes(&self) -> Result<Vec<u8>, bincode::Error> {
        encoding().serialize(self)
    }

    /// Reads a request, whatever version it states. Bytes that are missing or left over are an error.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, bincode::Error> {
        encoding().deserialize(bytes)
    }

    /// The same of a message that has arrived.
    pub fn from_reconstructed_message(arrived: &ReconstructedMessage) -> Result<Self, bincode::Error> {
        Self::from_bytes(&arrived.message)
    }

    pub(crate) fn connect(request_id: u64, buffer_timeout: Option<u64>) -> Self {
        let request = ConnectRequest { request_id, buffer_timeout, timestamp: NO_TIME };
        Self::new(IpPacketRequestData::Control(Box::new(ControlRequest::Connect(request))))
    }

    pub(crate) fn plain(kind: fn(PlainRequest) -> ControlRequest, request_id: u64) -> Self {
        Self::new(IpPacketRequestData::Control(Box::new(kind(PlainRequest { request_id, timestamp: NO_TIME }))))
    }

    fn numbered(kind: fn(PlainRequest) -> ControlRequest) -> (Self, u64) {
        let id = rand::random();
        (Self::plain(kind, id), id)
    }

    fn new(data: IpPacketRequestData) -> Self {
        Self {
            protocol: Protocol { version: VERSION, service_provider_type: ServiceProviderType::IpPacketRouter },
            data,
        }
    }
}

impl ConnectRequest {
    /// Its part of a message's bytes.
    pub fn to_bytes(&self) -> Result<Vec<u8>, bincode::Error> {
        encoding().serialize(self)
    }
}

impl PlainRequest {
    /// Its part of a message's bytes.
    pub fn to_bytes(&self) -> Result<Vec<u8>, bincode::Error> {
        encoding().serialize(self)
    }
}

/// Its version and kind, and nothing that it carries.
impl fmt::Display for IpPacketRequest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} in version {}", self.data, self.protocol.version)
    }
}

impl fmt::Display for IpPacketRequestData {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Data(_) => formatter.pad("Data"),
            Self::Control(control) => control.fmt(formatter),
        }
    }
}

impl fmt::Display for ControlRequest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(match self {
            Self::Connect(_) => "Connect",
            Self::Disconnect(_) => "Disconnect",
            Self::Ping(_) => "Ping",
            Self::Health(_) => "Health",
        })
    }
}

impl std::fmt::Display for ServiceProviderType {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Debug::fmt(self, formatter)
    }
}
