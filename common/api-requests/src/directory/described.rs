//! `/v2/nym-nodes/described`: what nodes say of themselves, as the quorum has checked it. The names are not those that nodes
//! use themselves.

use nym_node_requests::{
    AuxiliaryDetails, BuildInformation, HostInformation, HostKeys, LewesProtocol, NoiseKey, SphinxPublicKey,
    Websockets, Wireguard,
};
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use super::{SupportedRoles, refresh_time};
use crate::encoding::key_base58;

/// A node and what it says of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DescribedNode {
    /// Its number on the chain.
    pub node_id: u32,
    /// How it is bonded.
    pub contract_node_type: BondType,
    /// What it says.
    pub description: NodeDescription,
}

/// How a node is bonded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum BondType {
    /// As a mixnode, in earlier networks.
    LegacyMixnode,
    /// As a gateway, in earlier networks.
    LegacyGateway,
    /// As a node that takes any role.
    NymNode,
}

/// What a node says of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeDescription {
    /// When this was known to be so.
    #[serde(with = "refresh_time")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub last_polled: OffsetDateTime,
    /// Addresses and keys, which it has signed.
    pub host_information: HostInformation<DescribedKeys>,
    /// What it is able to do.
    pub declared_role: SupportedRoles,
    /// What else it says.
    pub auxiliary_details: AuxiliaryDetails,
    /// Its software.
    pub build_information: BuildInformation,
    /// Where it opens connections for others.
    pub network_requester: Option<NetworkRequester>,
    /// Where it routes IP packets for others.
    pub ip_packet_router: Option<ServiceAddress>,
    /// Where it lets clients into its VPN.
    pub authenticator: Option<ServiceAddress>,
    /// Its VPN.
    pub wireguard: Option<Wireguard>,
    /// Where clients connect.
    pub mixnet_websockets: Websockets,
    /// How clients register for its VPN.
    #[serde(default)]
    pub lewes_protocol: Option<LewesProtocol>,
}

/// The public keys of a node, as the list spells them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DescribedKeys {
    /// Its identity.
    #[serde(with = "key_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub ed25519: [u8; 32],
    /// The current packet key, for upstream's older readers.
    #[serde(with = "key_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub x25519: [u8; 32],
    /// The current packet key.
    pub current_x25519_sphinx_key: SphinxPublicKey,
    /// That of the next rotation, shortly before it begins.
    pub pre_announced_x25519_sphinx_key: Option<SphinxPublicKey>,
    /// The key for Noise; none where links are plain TCP.
    pub x25519_versioned_noise: Option<NoiseKey>,
}

/// Where a node opens connections for others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NetworkRequester {
    /// Its address in the mixnet.
    pub address: String,
    /// Whether it goes by the network's exit policy.
    pub uses_exit_policy: bool,
}

/// A service in the mixnet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ServiceAddress {
    /// Its address there.
    pub address: String,
}

impl From<HostKeys> for DescribedKeys {
    fn from(keys: HostKeys) -> Self {
        Self {
            ed25519: keys.ed25519_identity,
            x25519: keys.x25519_sphinx,
            current_x25519_sphinx_key: keys.primary_x25519_sphinx_key,
            pre_announced_x25519_sphinx_key: keys.pre_announced_x25519_sphinx_key,
            x25519_versioned_noise: keys.x25519_versioned_noise,
        }
    }
}
