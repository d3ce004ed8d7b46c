//! What a gateway of the VPN says of itself (5.7; `docs/protocol/clients-and-exit.md` 5.2). Members keep their order: signatures
//! are over the text.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Signed;
use crate::encoding::base58;

/// All that clients and entries need of a gateway: a part of its [`Announcement`](crate::Announcement).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Vpn {
    /// For WireGuard, UDP.
    pub tunnel_port: u16,
    /// For balance and top-ups, inside the tunnel.
    pub metadata_port: u16,
    /// For registration by the Lewes protocol, TCP.
    pub control_port: u16,
    /// Its key in WireGuard.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub wireguard_key: [u8; 32],
    /// Its X25519 key in the Lewes protocol.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub lp_key: [u8; 32],
    /// BLAKE3 of its ML-KEM-768 key.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub kem_digest: [u8; 32],
    /// Where clients register over the mixnet.
    pub authenticator: String,
    /// Whether it leads to the internet. Every gateway is an entry.
    pub is_exit: bool,
    /// Otherwise it serves for nothing.
    pub demands_tickets: bool,
    /// Where the operator says that it stands: two letters of ISO 3166.
    pub location: Option<String>,
    /// The name that an operator gives all their gateways. The chain cannot tell: an account bonds one node.
    pub operator: Option<String>,
}

/// What is signed in `/lewes-protocol`: the published form of port and keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct LewesDetails {
    /// Whether clients can register.
    pub enabled: bool,
    /// Where they do, TCP.
    pub control_port: u16,
    /// UDP; nothing uses it.
    pub data_port: u16,
    /// The gateway's key.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub x25519: [u8; 32],
    /// Digests of its encapsulation keys, in hex.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub kem_keys: BTreeMap<Kem, BTreeMap<Digest, String>>,
}

/// The same with its signature, as directories spell it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct LewesProtocol {
    /// What is signed.
    pub content: LewesDetails,
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    signature: [u8; 64],
}

/// A key encapsulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kem {
    /// What clients choose.
    #[serde(alias = "ml_kem768")]
    MlKem768,
    /// Only published gateways have such a key.
    #[serde(alias = "mc_eliece")]
    McEliece,
}

/// A hash function, with 32 bytes of output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "the names say all that there is")]
pub enum Digest {
    Blake3,
    Shake128,
    Shake256,
    Sha256,
}

impl From<Signed<LewesDetails>> for LewesProtocol {
    fn from(Signed { data, signature }: Signed<LewesDetails>) -> Self {
        Self { content: data, signature }
    }
}

impl From<LewesProtocol> for Signed<LewesDetails> {
    fn from(LewesProtocol { content, signature }: LewesProtocol) -> Self {
        Self { data: content, signature }
    }
}
