//! What programs ask of a topology, and change in it.

use std::collections::HashSet;
use std::net::SocketAddr;

use nym_client_core::NodeIdentity;

use super::{
    EntryDetails, EpochRewardedSet, NymRouteProvider, NymTopology, NymTopologyError, NymTopologyMetadata, RoutingNode,
};
use crate::{NodeId, Role};

/// In the order of the members of [`EpochRewardedSet`].
const ROLES: [Role; 6] =
    [Role::EntryGateway, Role::ExitGateway, Role::Layer1, Role::Layer2, Role::Layer3, Role::Standby];

impl NymTopology {
    /// Roles without nodes.
    pub fn new_empty(rewarded_set: impl Into<EpochRewardedSet>) -> Self {
        Self { rewarded_set: rewarded_set.into(), ..Self::default() }
    }

    /// Adds a node, in the place of one with the same id.
    pub fn insert_node_details(&mut self, node: RoutingNode) {
        self.node_details.insert(node.node_id, node);
        self.stakes = None;
    }

    /// Gives a node this role, and no other.
    pub fn force_set_active(&mut self, node_id: NodeId, role: Role) {
        for (of, ids) in self.rewarded_set.sets_mut() {
            if of == role {
                ids.insert(node_id);
            } else {
                ids.remove(&node_id);
            }
        }
    }

    /// Adds a node as the only one with a role, so that all routes take it.
    pub fn set_testable_node(&mut self, role: Role, node: impl Into<RoutingNode>) {
        let node = node.into();
        self.rewarded_set.sets_mut().filter(|(of, _)| *of == role).for_each(|(_, ids)| ids.clear());
        self.force_set_active(node.node_id, role);
        self.insert_node_details(node);
    }

    /// Whether a node is described.
    pub fn has_node_details(&self, node_id: NodeId) -> bool {
        self.find_node(node_id).is_some()
    }

    /// The same by its identity.
    pub fn has_node(&self, identity: NodeIdentity) -> bool {
        self.find_node_by_identity(identity).is_some()
    }

    /// The nodes with a role.
    pub fn nodes_with_role(&self, role: Role) -> impl Iterator<Item = &RoutingNode> {
        self.nodes().filter(move |node| self.rewarded_set.roles(node.node_id).any(|its| its == role))
    }

    /// The entry gateways of this epoch.
    pub fn entry_gateways(&self) -> impl Iterator<Item = &RoutingNode> {
        self.nodes_with_role(Role::EntryGateway)
    }

    /// Whether packets can pass.
    pub fn is_minimally_routable(&self) -> bool {
        self.ensure_minimally_routable().is_ok()
    }

    /// Whether it has no nodes, or no roles.
    pub fn is_empty(&self) -> bool {
        self.node_details.is_empty() || self.rewarded_set.is_empty()
    }

    /// That as an error.
    ///
    /// # Errors
    /// [`NymTopologyError::EmptyNetworkTopology`].
    pub fn ensure_not_empty(&self) -> Result<(), NymTopologyError> {
        if self.is_empty() { Err(NymTopologyError::EmptyNetworkTopology) } else { Ok(()) }
    }
}

impl NymRouteProvider {
    /// See the fields.
    pub fn new(topology: NymTopology, ignore_egress_epoch_roles: bool) -> Self {
        Self { topology, ignore_egress_epoch_roles }
    }

    /// Without nodes.
    pub fn new_empty(ignore_egress_epoch_roles: bool) -> Self {
        Self::new(NymTopology::default(), ignore_egress_epoch_roles)
    }

    /// Takes other nodes.
    pub fn update(&mut self, topology: NymTopology) {
        self.topology = topology;
    }

    /// Forgets all.
    pub fn clear_topology(&mut self) {
        self.update(NymTopology::default());
    }

    /// Sets the field.
    pub fn ignore_egress_epoch_roles(&mut self, ignore: bool) {
        self.ignore_egress_epoch_roles = ignore;
    }

    /// The same by value.
    #[must_use]
    pub fn with_ignore_egress_epoch_roles(self, ignore: bool) -> Self {
        Self::new(self.topology, ignore)
    }

    /// For which time it holds.
    pub fn metadata(&self) -> NymTopologyMetadata {
        self.topology.metadata
    }

    /// The rotation of the nodes' keys.
    pub fn current_key_rotation(&self) -> u32 {
        self.metadata().key_rotation_id
    }

    /// The epoch.
    pub fn absolute_epoch_id(&self) -> u32 {
        self.metadata().absolute_epoch_id
    }

    /// The node with this identity.
    pub fn node_by_identity(&self, identity: NodeIdentity) -> Option<&RoutingNode> {
        self.topology.find_node_by_identity(identity)
    }
}

/// Roles count.
impl From<NymTopology> for NymRouteProvider {
    fn from(topology: NymTopology) -> Self {
        Self::new(topology, false)
    }
}

impl EpochRewardedSet {
    /// The role of a node.
    pub fn role(&self, node_id: NodeId) -> Option<Role> {
        self.roles(node_id).next()
    }

    /// As [`Self::layer`].
    pub fn legacy_mix_layer(&self, node_id: &NodeId) -> Option<u8> {
        self.layer(*node_id)
    }

    /// Whether a node is in a layer.
    pub fn is_active_mixnode(&self, node_id: &NodeId) -> bool {
        self.layer(*node_id).is_some()
    }

    /// Whether it stands by.
    pub fn is_standby(&self, node_id: &NodeId) -> bool {
        self.standby.contains(node_id)
    }

    /// A topology that is written by hand may name a gateway as entry and as exit.
    fn roles(&self, node_id: NodeId) -> impl Iterator<Item = Role> {
        ROLES.into_iter().zip(self.sets()).filter_map(move |(role, ids)| ids.contains(&node_id).then_some(role))
    }

    /// Whether nobody has one.
    pub fn is_empty(&self) -> bool {
        self.sets().into_iter().all(HashSet::is_empty)
    }

    /// Entries and exits.
    pub fn gateways(&self) -> HashSet<NodeId> {
        &self.entry_gateways | &self.exit_gateways
    }

    /// All layers.
    pub fn active_mixnodes(&self) -> HashSet<NodeId> {
        &(&self.layer1 | &self.layer2) | &self.layer3
    }

    fn sets(&self) -> [&HashSet<NodeId>; 6] {
        [&self.entry_gateways, &self.exit_gateways, &self.layer1, &self.layer2, &self.layer3, &self.standby]
    }

    fn sets_mut(&mut self) -> impl Iterator<Item = (Role, &mut HashSet<NodeId>)> {
        let Self { entry_gateways, exit_gateways, layer1, layer2, layer3, standby, .. } = self;
        ROLES.into_iter().zip([entry_gateways, exit_gateways, layer1, layer2, layer3, standby])
    }
}

impl RoutingNode {
    /// Its websocket, with TLS if it has that.
    pub fn ws_entry_address(&self, prefer_ipv6: bool) -> Option<String> {
        self.ws_entry_address_tls().or_else(|| self.ws_entry_address_no_tls(prefer_ipv6))
    }

    /// The one with TLS, by name if it has one.
    pub fn ws_entry_address_tls(&self) -> Option<String> {
        let entry = self.entry.as_ref()?;
        let tls = crate::TlsPort::new(entry.name(), &entry.ip_addresses, entry.clients_wss_port)?;
        Some(format!("wss://{}:{}", tls.first_host(), tls.port))
    }

    /// The one without, by name if it has one.
    pub fn ws_entry_address_no_tls(&self, prefer_ipv6: bool) -> Option<String> {
        self.ws_entry_address_with_fallback(prefer_ipv6, false).0
    }

    /// The first two without TLS: its name unless that is unwanted, then its addresses as it lists them, or IPv6 first.
    /// An IPv6 address stands in brackets; the published text has none, and is no URL.
    pub fn ws_entry_address_with_fallback(
        &self,
        prefer_ipv6: bool,
        no_hostname: bool,
    ) -> (Option<String>, Option<String>) {
        let Some(entry) = &self.entry else { return (None, None) };
        let (port, mut ips) = (entry.clients_ws_port, entry.ip_addresses.clone());
        ips.sort_by_key(|ip| prefer_ipv6 && ip.is_ipv4());
        let named = entry.name().filter(|_| !no_hostname).map(|name| format!("ws://{name}:{port}"));
        let mut urls = named.into_iter().chain(ips.into_iter().map(|ip| format!("ws://{}", SocketAddr::new(ip, port))));
        (urls.next(), urls.next())
    }
}

impl EntryDetails {
    /// A node says it itself: as `127.0.0.1:8080/admin?` it would choose a whole request of whoever connects.
    fn name(&self) -> Option<&str> {
        let is_plain = |name: &&str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        self.hostname.as_deref().filter(|name| !name.is_empty()).filter(is_plain)
    }
}
