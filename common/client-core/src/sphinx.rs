//! Hops and destinations as programs for the published SDK see them. The engine has its own, those of `nym-packets`.

use std::fmt;
use std::net::SocketAddr;

use nym_packets::NodeAddress;

use super::x25519;

/// A hop of a route.
#[derive(Clone, Debug)]
pub struct Node {
    /// Where it takes packets.
    pub address: NodeAddressBytes,
    /// Its key for them.
    pub pub_key: x25519::PublicKey,
}

/// Whom the last hop gives a packet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Destination {
    /// The client.
    pub address: DestinationAddressBytes,
    /// Zeros in the mixnet.
    pub identifier: [u8; 16],
}

/// Type, port and IP of a node, then zeros.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct NodeAddressBytes([u8; 32]);

/// The identity of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct DestinationAddressBytes([u8; 32]);

impl Node {
    /// See the fields.
    pub fn new(address: NodeAddressBytes, pub_key: x25519::PublicKey) -> Self {
        Self { address, pub_key }
    }
}

impl Destination {
    /// See the fields.
    pub fn new(address: DestinationAddressBytes, identifier: [u8; 16]) -> Self {
        Self { address, identifier }
    }
}

impl NodeAddressBytes {
    /// Takes the bytes.
    pub fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// The bytes.
    pub fn to_bytes(self) -> [u8; 32] {
        self.0
    }

    /// The same, borrowed.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// The same as text.
    pub fn as_base58_string(&self) -> String {
        bs58::encode(self.0).into_string()
    }
}

impl DestinationAddressBytes {
    /// Takes the bytes.
    pub fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// The bytes.
    pub fn as_bytes(&self) -> [u8; 32] {
        self.0
    }

    /// The same, borrowed.
    pub fn as_bytes_ref(&self) -> &[u8; 32] {
        &self.0
    }

    /// The same as text.
    pub fn as_base58_string(&self) -> String {
        bs58::encode(self.0).into_string()
    }
}

impl From<SocketAddr> for NodeAddressBytes {
    fn from(address: SocketAddr) -> Self {
        let (short, mut bytes) = (NodeAddress::from(address).to_bytes(), [0; 32]);
        bytes[..short.len()].copy_from_slice(&short);
        Self(bytes)
    }
}

impl fmt::Display for NodeAddressBytes {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(&self.as_base58_string())
    }
}

impl fmt::Display for DestinationAddressBytes {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(&self.as_base58_string())
    }
}
