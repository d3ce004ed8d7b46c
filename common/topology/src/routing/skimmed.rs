//! A node of a nym-api's list, with the keys that programs for the published SDK expect.

use std::net::IpAddr;

use nym_api_requests::directory::{EntryDetails, NodeRole, SemiSkimmedNode, SkimmedNode, SupportedRoles};
use nym_client_core::{ed25519, x25519};
use nym_contracts_common::Percent;
use serde::{Deserialize, Serialize};

use super::{NymTopologyError, RoutingNode};

/// A [`SkimmedNode`] whose identity is a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "utoipa", derive(utoipa::ToSchema))]
#[serde(try_from = "SkimmedNode", into = "SkimmedNode")]
#[allow(missing_docs, reason = "as there")]
pub struct SkimmedNodeV1 {
    pub node_id: u32,
    #[cfg_attr(feature = "schemars", schemars(with = "String"))]
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub ed25519_identity_pubkey: ed25519::PublicKey,
    #[cfg_attr(feature = "utoipa", schema(value_type = Vec<String>))]
    pub ip_addresses: Vec<IpAddr>,
    pub mix_port: u16,
    #[cfg_attr(feature = "schemars", schemars(with = "String"))]
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub x25519_sphinx_pubkey: x25519::PublicKey,
    pub role: NodeRole,
    pub supported_roles: SupportedRoles,
    pub entry: Option<EntryDetails>,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub performance: Percent,
}

impl SkimmedNodeV1 {
    /// The layer in which it mixes, from 1 to 3.
    pub fn get_mix_layer(&self) -> Option<u8> {
        match self.role {
            NodeRole::Mixnode { layer } => Some(layer),
            _ => None,
        }
    }
}

impl TryFrom<SkimmedNode> for SkimmedNodeV1 {
    type Error = NymTopologyError;

    fn try_from(node: SkimmedNode) -> Result<Self, NymTopologyError> {
        let SkimmedNode { node_id, ip_addresses, mix_port, role, supported_roles, entry, performance, .. } = node;
        let identity = ed25519::PublicKey::from_bytes(&node.ed25519_identity_pubkey);
        Ok(Self {
            node_id,
            ed25519_identity_pubkey: identity.map_err(|_| NymTopologyError::UnusableNode(node_id))?,
            ip_addresses,
            mix_port,
            x25519_sphinx_pubkey: node.x25519_sphinx_pubkey.into(),
            role,
            supported_roles,
            entry,
            performance,
        })
    }
}

impl From<SkimmedNodeV1> for SkimmedNode {
    fn from(node: SkimmedNodeV1) -> Self {
        let SkimmedNodeV1 { node_id, ip_addresses, mix_port, role, supported_roles, entry, performance, .. } = node;
        Self {
            node_id,
            ed25519_identity_pubkey: node.ed25519_identity_pubkey.to_bytes(),
            ip_addresses,
            mix_port,
            x25519_sphinx_pubkey: node.x25519_sphinx_pubkey.to_bytes(),
            role,
            supported_roles,
            entry,
            performance,
        }
    }
}

impl TryFrom<&SkimmedNodeV1> for RoutingNode {
    type Error = NymTopologyError;

    fn try_from(node: &SkimmedNodeV1) -> Result<Self, NymTopologyError> {
        let listed = SemiSkimmedNode { basic: node.clone().into(), x25519_noise_versioned_key: None };
        Self::of(&listed.into()).ok_or(NymTopologyError::UnusableNode(node.node_id))
    }
}
