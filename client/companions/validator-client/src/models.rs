//! What nodes say of themselves. Both versions are the second, which has all of the first.

use nym_api_requests::directory::{BondType, DescribedNode, EntryDetails};
pub use nym_api_requests::directory::{
    NetworkRequester as NetworkRequesterDetailsV1, NodeDescription as NymNodeDataV1, NodeDescription as NymNodeDataV2,
    ServiceAddress as IpPacketRouterDetailsV1, SupportedRoles as DeclaredRolesV1,
};
use nym_sdk::mixnet::{ed25519, x25519};

/// See [`NymNodeDescriptionV2`].
pub type NymNodeDescriptionV1 = NymNodeDescriptionV2;

/// A [`DescribedNode`] whose identity is a key. Inside `description` keys are bytes; the methods give them as keys.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "as there")]
pub struct NymNodeDescriptionV2 {
    pub node_id: u32,
    pub contract_node_type: BondType,
    pub description: NymNodeDataV2,
    identity: ed25519::PublicKey,
}

impl NymNodeDescriptionV2 {
    /// Who it is.
    pub fn ed25519_identity_key(&self) -> ed25519::PublicKey {
        self.identity
    }

    /// Its key for the packets of a rotation, or else its current one.
    pub fn current_sphinx_key(&self, rotation_id: u32) -> x25519::PublicKey {
        let keys = &self.description.host_information.keys;
        let mut both = [&keys.current_x25519_sphinx_key].into_iter().chain(&keys.pre_announced_x25519_sphinx_key);
        both.find(|key| key.rotation_id == rotation_id).unwrap_or(&keys.current_x25519_sphinx_key).public_key.into()
    }

    /// The release that it runs.
    pub fn version(&self) -> &str {
        &self.description.build_information.build_version
    }

    /// Where clients connect.
    pub fn entry_information(&self) -> EntryDetails {
        let (host, ports) = (&self.description.host_information, &self.description.mixnet_websockets);
        EntryDetails { hostname: host.hostname.clone(), ws_port: ports.ws_port, wss_port: ports.wss_port }
    }

    pub(crate) fn of(DescribedNode { node_id, contract_node_type, description }: DescribedNode) -> Option<Self> {
        let identity = ed25519::PublicKey::from_bytes(&description.host_information.keys.ed25519).ok()?;
        Some(Self { node_id, contract_node_type, description, identity })
    }
}
