//! A node's request to be asked now, because it has just started or says something new (`docs/protocol/nym-api.md` §2.7),
//! and its request to have its ports tried.

use std::net::SocketAddr;

use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};

use crate::encoding::{key_base58, signature};

/// What is signed beside identity and time.
const PURPOSE: &[u8] = b"describe-cache-refresh-request";
/// The same for a check of ports, so that neither request can be made of the other.
const PORT_CHECK_PURPOSE: &[u8] = b"port-check-request";

/// Body of `/v1/nym-nodes/refresh-described`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RefreshRequest {
    /// The identity that the node is bonded with.
    #[serde(with = "key_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub node_identity: [u8; 32],
    /// When it was signed, in Unix seconds.
    pub request_timestamp: i64,
    /// The node's signature: 64 bytes.
    #[serde(with = "signature")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<u8>, min_items = 64, max_items = 64))]
    pub signature: Signature,
}

/// Body of `/v1/nym-nodes/check-ports`. It names no address: those are tried that the node has announced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PortCheckRequest(pub RefreshRequest);

/// A port of a node to which a nym-api has tried to connect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct CheckedPort {
    /// What it is for.
    pub purpose: PortPurpose,
    /// Where it was tried.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub address: SocketAddr,
    /// Why no connection came about; null if one did.
    pub failure: Option<String>,
}

/// What a node takes at a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum PortPurpose {
    /// Packets of other nodes.
    Packets,
    /// Websockets of clients.
    Clients,
}

impl PortCheckRequest {
    /// A node's request of this moment.
    pub fn sign(identity: &SigningKey, unix_seconds: i64) -> Self {
        Self(RefreshRequest::sign_for(PORT_CHECK_PURPOSE, identity, unix_seconds))
    }

    /// Whether the node itself asks.
    pub fn is_signed(&self) -> bool {
        self.0.is_signed_for(PORT_CHECK_PURPOSE)
    }
}

impl RefreshRequest {
    /// A node's request of this moment.
    pub fn sign(identity: &SigningKey, unix_seconds: i64) -> Self {
        Self::sign_for(PURPOSE, identity, unix_seconds)
    }

    /// Whether the node itself asks.
    pub fn is_signed(&self) -> bool {
        self.is_signed_for(PURPOSE)
    }

    fn sign_for(purpose: &[u8], identity: &SigningKey, unix_seconds: i64) -> Self {
        let node_identity = identity.verifying_key().to_bytes();
        let signature = identity.sign(&signed_bytes(purpose, &node_identity, unix_seconds));
        Self { node_identity, request_timestamp: unix_seconds, signature }
    }

    fn is_signed_for(&self, purpose: &[u8]) -> bool {
        let signed = signed_bytes(purpose, &self.node_identity, self.request_timestamp);
        VerifyingKey::from_bytes(&self.node_identity)
            .is_ok_and(|identity| identity.verify_strict(&signed, &self.signature).is_ok())
    }
}

fn signed_bytes(purpose: &[u8], identity: &[u8; 32], unix_seconds: i64) -> Vec<u8> {
    [identity, unix_seconds.to_be_bytes().as_slice(), purpose].concat()
}
