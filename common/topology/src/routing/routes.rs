//! Routes for programs that choose their own. The egress is the gateway at which a route ends.

use nym_client_core::NodeIdentity;
use nym_client_core::sphinx::Node as Hop;
use rand::{CryptoRng, Rng};

use super::{NymRouteProvider, NymTopology, NymTopologyError, RoutingNode};

type Result<T> = std::result::Result<T, NymTopologyError>;

impl NymTopology {
    /// A node of each layer, and then the egress. The choice is by stake in a topology that a client has read from the network, and
    /// even in one to which the application has added nodes.
    ///
    /// # Errors
    /// As [`Self::egress_by_identity`] and [`Self::random_mix_route`].
    pub fn random_route_to_egress<R: Rng + CryptoRng + ?Sized>(
        &self,
        rng: &mut R,
        egress: NodeIdentity,
        ignore_epoch_roles: bool,
    ) -> Result<Vec<Hop>> {
        let (mixnodes, egress) = self.random_path_to_egress(rng, egress, ignore_epoch_roles)?;
        Ok(mixnodes.into_iter().chain([egress]).map(Hop::from).collect())
    }

    /// The same as nodes, with the egress apart.
    ///
    /// # Errors
    /// As [`Self::random_route_to_egress`].
    pub fn random_path_to_egress<R: Rng + CryptoRng + ?Sized>(
        &self,
        rng: &mut R,
        egress: NodeIdentity,
        ignore_epoch_roles: bool,
    ) -> Result<(Vec<&RoutingNode>, &RoutingNode)> {
        let egress = self.egress_by_identity(egress, ignore_epoch_roles)?;
        Ok((self.random_mixnodes(rng)?, egress))
    }

    /// The three layers alone.
    ///
    /// # Errors
    /// [`NymTopologyError::EmptyNetworkTopology`], [`NymTopologyError::NoMixnodesAvailable`].
    pub fn random_mix_route<R: Rng + CryptoRng + ?Sized>(&self, rng: &mut R) -> Result<Vec<Hop>> {
        Ok(self.random_mixnodes(rng)?.into_iter().map(Hop::from).collect())
    }

    /// The node with this identity, if a route may end there.
    ///
    /// # Errors
    /// [`NymTopologyError::NonExistentNode`], [`NymTopologyError::InvalidEgressRole`].
    pub fn egress_by_identity(&self, identity: NodeIdentity, ignore_epoch_roles: bool) -> Result<&RoutingNode> {
        match self.find_node_by_identity(identity) {
            Some(node) if ignore_epoch_roles || self.rewarded_set.layer(node.node_id).is_none() => Ok(node),
            Some(_) => Err(NymTopologyError::InvalidEgressRole { node_identity: identity.into() }),
            None => Err(NymTopologyError::NonExistentNode { node_identity: identity.into() }),
        }
    }

    fn random_mixnodes<R: Rng + ?Sized>(&self, rng: &mut R) -> Result<Vec<&RoutingNode>> {
        self.ensure_not_empty()?;
        let nodes =
            self.nodes().map(|node| (node, node.identity_key.to_bytes(), (), self.rewarded_set.layer(node.node_id)));
        let layers = self.stakes().layers(nodes, ());
        layers.iter().map(|layer| layer.choose(rng).copied().ok_or(NymTopologyError::NoMixnodesAvailable)).collect()
    }
}

/// As the methods of [`NymTopology`], with their errors.
impl NymRouteProvider {
    /// See [`NymTopology::random_route_to_egress`].
    pub fn random_route_to_egress<R: Rng + CryptoRng + ?Sized>(
        &self,
        rng: &mut R,
        egress: NodeIdentity,
    ) -> Result<Vec<Hop>> {
        self.topology.random_route_to_egress(rng, egress, self.ignore_egress_epoch_roles)
    }

    /// See [`NymTopology::random_path_to_egress`].
    pub fn random_path_to_egress<R: Rng + CryptoRng + ?Sized>(
        &self,
        rng: &mut R,
        egress: NodeIdentity,
    ) -> Result<(Vec<&RoutingNode>, &RoutingNode)> {
        self.topology.random_path_to_egress(rng, egress, self.ignore_egress_epoch_roles)
    }

    /// The egress alone. **Nothing is mixed on this route.**
    pub fn empty_route_to_egress(&self, egress: NodeIdentity) -> Result<Vec<Hop>> {
        Ok(vec![self.egress_by_identity(egress)?.into()])
    }

    /// See [`NymTopology::egress_by_identity`].
    pub fn egress_by_identity(&self, identity: NodeIdentity) -> Result<&RoutingNode> {
        self.topology.egress_by_identity(identity, self.ignore_egress_epoch_roles)
    }
}

impl From<&RoutingNode> for Hop {
    fn from(node: &RoutingNode) -> Self {
        Self::new(node.mix_host.into(), node.sphinx_key)
    }
}
