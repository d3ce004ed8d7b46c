//! What a node says of itself over HTTP (5.1, 5.2). Members keep their order: the signature is over the text.

use std::fmt;
use std::net::IpAddr;

use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};

use crate::encoding::base58;

/// `/health`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Health {
    /// `up`.
    pub status: String,
    /// Seconds since the node started.
    pub uptime: u64,
}

/// `/host-information`
pub type SignedHostInformation = Signed<HostInformation>;

/// What a node says, and the signature of the key that it is bonded with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Signed<T> {
    /// What is signed.
    pub data: T,
    /// Of the identity key, over the compact JSON of the data.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub(crate) signature: [u8; 64],
}

/// Where a node is and which keys it has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HostInformation<Keys = HostKeys> {
    /// Its addresses; packets go to the first.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub ip_address: Vec<IpAddr>,
    /// Its name, if it has one.
    pub hostname: Option<String>,
    /// Its keys; directories spell their names in another way.
    pub keys: Keys,
}

/// The public keys of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HostKeys {
    /// The key that it is bonded with.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub ed25519_identity: [u8; 32],
    /// The current packet key, for upstream's older readers.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub x25519_sphinx: [u8; 32],
    /// The current packet key.
    pub primary_x25519_sphinx_key: SphinxPublicKey,
    /// The packet key of the next rotation, shortly before it begins.
    pub pre_announced_x25519_sphinx_key: Option<SphinxPublicKey>,
    /// The key for Noise; none where links are plain TCP.
    pub x25519_versioned_noise: Option<NoiseKey>,
}

/// A packet key and the rotation that it serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SphinxPublicKey {
    /// The rotation; 2³²−1 for a key that serves them all.
    pub rotation_id: u32,
    /// The key.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub public_key: [u8; 32],
}

/// A key for Noise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NoiseKey {
    /// The newest version of the Noise layer that the node speaks.
    pub supported_version: u8,
    /// The key.
    #[serde(with = "base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub x25519_pubkey: [u8; 32],
}

/// `/build-information`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[allow(missing_docs, reason = "the names say all that there is")]
pub struct BuildInformation {
    pub binary_name: String,
    pub build_timestamp: String,
    pub build_version: String,
    pub commit_sha: String,
    pub commit_timestamp: String,
    pub commit_branch: String,
    pub rustc_version: String,
    pub rustc_channel: String,
    pub cargo_profile: String,
    pub cargo_triple: String,
}

impl fmt::Display for BuildInformation {
    /// One line, for people.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { binary_name, build_version, commit_sha, build_timestamp, .. } = self;
        write!(formatter, "{binary_name} {build_version} (commit {commit_sha}, built {build_timestamp})")
    }
}

impl BuildInformation {
    /// Of a program that behaves as this published release does. All other fields are `unknown`.
    pub fn new(binary_name: &str, release: &str) -> Self {
        let unknown = || "unknown".to_owned();
        Self {
            binary_name: binary_name.to_owned(),
            build_timestamp: unknown(),
            build_version: release.to_owned(),
            commit_sha: unknown(),
            commit_timestamp: unknown(),
            commit_branch: unknown(),
            rustc_version: unknown(),
            rustc_channel: unknown(),
            cargo_profile: unknown(),
            cargo_triple: unknown(),
        }
    }
}

/// `/roles`: what a node does with packets, whatever the epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[allow(clippy::struct_excessive_bools, reason = "the wire has them")]
pub struct Roles {
    /// It mixes.
    pub mixnode_enabled: bool,
    /// It has clients.
    pub gateway_enabled: bool,
    /// It opens connections for others.
    pub network_requester_enabled: bool,
    /// It routes IP packets for others.
    pub ip_packet_router_enabled: bool,
}

/// `/auxiliary-details`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AuxiliaryDetails {
    /// Two letters of ISO 3166.
    pub location: Option<String>,
    /// Ports other than the usual ones.
    pub announce_ports: AnnouncedPorts,
    /// Whether the operator has agreed to the terms.
    pub accepted_operator_terms_and_conditions: bool,
}

/// Ports that are not the usual ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AnnouncedPorts {
    /// For measurements of distances, else 1790.
    pub verloc_port: Option<u16>,
    /// For packets, else 1789.
    pub mix_port: Option<u16>,
}

/// `/description`: the operator's own words.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct NodeDescription {
    /// What the node is called.
    pub moniker: String,
    /// Where to read more.
    pub website: String,
    /// Whom to write to about a weakness.
    pub security_contact: String,
    /// Anything else.
    pub details: String,
}

/// `/gateway/client-interfaces/mixnet-websockets`
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Websockets {
    /// The port for `ws://`.
    pub ws_port: u16,
    /// The port for `wss://`, where a proxy offers it.
    pub wss_port: Option<u16>,
}

impl<T: Serialize> Signed<T> {
    /// Signs it.
    pub fn new(data: T, identity: &SigningKey) -> Self {
        let signature = identity.sign(&text(&data)).to_bytes();
        Self { data, signature }
    }

    /// Whether the node with this identity says so.
    pub fn is_signed_by(&self, identity: &VerifyingKey) -> bool {
        identity.verify_strict(&text(&self.data), &Signature::from_bytes(&self.signature)).is_ok()
    }
}

fn text(data: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(data).expect("descriptions are plain structures")
}
