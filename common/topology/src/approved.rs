//! The descriptions that the rewarders approve for an epoch, so that all clients hold the same (`docs/protocol/topology.md` §6).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::select_ok;
use nym_api_requests::NymApiClient;
use nym_api_requests::directory::{AnnouncedNode, KeyRotationInfo};
use nym_contracts_common::Percent;
use nym_net::Route;
use nym_node_requests::SignedDescription;
use nyxd_client::mixnet::contract::directory::Hash;
use nyxd_client::mixnet::contract::types::{Interval, KeyRotationState, NodeId, NymNode, RoleAssignment};

use crate::body::{Body, Committed, Contents};
use crate::chain::{Epoch, Registry};
use crate::descriptions::Descriptions;
use crate::mirror::Mirror;
use crate::stakes::StakeTable;
use crate::topology::now;
use crate::{Asker, Confirmation, Node, Status, Topology, UnsignedDetails, conflicts};

/// A rewarder waits this long for a proposed list, and does nothing else meanwhile.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// A list may fail one in so many nodes of a role: a node can tell each rewarder something else.
const TOLERANCE: usize = 3;
/// Bytes by which a list may exceed twice the length of the reviewer's own.
const EXTRA_LENGTH: usize = 64 << 10;

/// One description for each node.
#[derive(Clone, Debug)]
pub struct DescriptionList {
    pub(crate) body: Arc<Body>,
    pub(crate) contents: Arc<Contents>,
}

/// How a proposed list compares with a rewarder's own. The better one sorts first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Review {
    /// It is too long or not canonical, or over a third of some role would be unusable. No list is better than such a one.
    pub is_unacceptable: bool,
    /// Nodes with a role that it omits, or describes wrongly or as they were earlier.
    pub failed_with_role: usize,
    /// The same for all nodes.
    pub failed: usize,
}

impl PartialEq for DescriptionList {
    fn eq(&self, other: &Self) -> bool {
        self.hash() == other.hash()
    }
}

impl DescriptionList {
    /// A server's own view. Servers that know the same descriptions get the same list.
    #[allow(clippy::missing_panics_doc, reason = "it parses what it has written")]
    pub fn new(
        bonds: BTreeMap<NodeId, NymNode>,
        mut announced: Vec<AnnouncedNode>,
        unsigned: &BTreeMap<NodeId, UnsignedDetails>,
    ) -> Self {
        announced.iter_mut().for_each(|node| node.performance = Percent::hundred());
        let body = Body::new(&Committed { bonds, ..Committed::default() }, &announced, unsigned, None);
        Self { contents: Arc::new(body.parse().expect("it was just written")), body: Arc::new(body) }
    }

    /// Reads what [`Self::to_bytes`] wrote.
    pub fn from_bytes(file: &[u8]) -> Option<Self> {
        let body = Body::decompress(file, None)?;
        Some(Self { contents: Arc::new(body.parse()?), body: Arc::new(body) })
    }

    /// Downloads the list with this hash from whichever nym-api has it first.
    pub async fn fetch(apis: &[NymApiClient], hash: &Hash, route: &Route) -> Option<Self> {
        let http = Mirror::client(FETCH_TIMEOUT, nym_api_requests::client::USER_AGENT, route)
            .timeout(FETCH_TIMEOUT)
            .build()
            .ok()?;
        let mirrors: Vec<_> = apis.iter().map(|api| Mirror::new(http.clone(), api.base())).collect();
        mirrors.first()?;
        let downloads: Vec<_> = mirrors.iter().map(|mirror| Box::pin(mirror.list(hash, None))).collect();
        Some(select_ok(downloads).await.ok()?.0)
    }

    /// The file that is served.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.body.compress(None)
    }

    /// What the rewarders approve.
    pub fn hash(&self) -> Hash {
        self.body.hash
    }

    /// A node's description. Its signature is not checked here.
    pub fn description(&self, node_id: NodeId) -> Option<&SignedDescription> {
        let announced = &self.contents.list.announced;
        announced.binary_search_by_key(&node_id, |node| node.node_id).ok().map(|at| &announced[at].said)
    }

    /// The nodes that have signed other keys in `other` than here.
    pub fn conflicts(&self, other: &Self, rotation: u32) -> Vec<NodeId> {
        let lists = [&self.contents.list, &other.contents.list];
        conflicts::among(&lists, &other.contents.committed.bonds, rotation).into_iter().collect()
    }

    /// Compares the nodes that clients would get from `proposed` in `epoch` with those of this list.
    pub fn review(
        &self,
        proposed: &Self,
        epoch: u32,
        (interval, key_rotation): (Interval, KeyRotationState),
        roles: Vec<RoleAssignment>,
        asker: &Asker,
    ) -> Review {
        let rotation = key_rotation.rotation_id(epoch);
        let registry =
            Registry::new(Epoch { interval, key_rotation }, Committed { roles, ..self.contents.committed.clone() });
        let resolve = |list: &Self| -> BTreeMap<NodeId, Node> {
            let nodes = Descriptions::of(&list.contents.list, &registry, asker).nodes(&registry, rotation).into_iter();
            nodes.map(|node| (node.node_id, Node { next_packet_key: None, ..node })).collect()
        };
        let (own, theirs) = (resolve(self), resolve(proposed));
        let signed_at = |list: &Self, node_id| match list.description(node_id) {
            Some(SignedDescription::Whole(signed)) => Some(signed.data.signed_at),
            _ => None,
        };
        let (mut review, mut groups) = (Review::default(), BTreeMap::<_, (usize, usize)>::new());
        for (&node_id, node) in &own {
            let is_as_recent = signed_at(proposed, node_id).is_some_and(|at| Some(at) >= signed_at(self, node_id));
            let is_usable = theirs.get(&node_id).is_some_and(|other| {
                other.packet_key.is_some() && (other == node || is_as_recent || node.packet_key.is_none())
            });
            let fails = usize::from(!is_usable && node.packet_key.is_some());
            review.failed += fails;
            // Nodes without a role are cheap, so they must not be able to block every list.
            if let Some(role) = registry.roles.get(&node_id) {
                let (failed, all) = groups.entry(*role as u8).or_default();
                (*failed, *all) = (*failed + usize::from(!is_usable), *all + 1);
                review.failed_with_role += fails;
            }
        }
        review.is_unacceptable = groups.values().any(|(failed, all)| TOLERANCE * failed > *all)
            || proposed.body.length() > 2 * self.body.length() + EXTRA_LENGTH
            || !proposed.is_canonical();
        review
    }

    /// What clients make of this list in an epoch with these bonds, roles, scores and stakes. It verifies every signature.
    pub fn resolve(
        &self,
        (interval, key_rotation): (Interval, KeyRotationState),
        (bonds, roles, scores): (BTreeMap<NodeId, NymNode>, Vec<RoleAssignment>, Vec<u8>),
        table: &StakeTable,
        asker: &Asker,
    ) -> Topology {
        let registry = Registry::new(Epoch { interval, key_rotation }, Committed { bonds, roles, scores });
        let (descriptions, rotation) =
            (Descriptions::of(&self.contents.list, &registry, asker), KeyRotationInfo::new(&interval, key_rotation));
        let nodes = descriptions.nodes(&registry, rotation.progress.current_key_rotation_id);
        let stakes = Arc::new(table.stakes(&nodes, &descriptions));
        let epoch = rotation.current_absolute_epoch_id;
        let status = Status { epoch, confirmation: Confirmation::OneEndpoint, read_at: now() };
        Topology { stakes, ..Topology::new(rotation, nodes, status) }
    }

    /// Other spellings of the same JSON could mean something else to another parser, such as a browser's.
    fn is_canonical(&self) -> bool {
        let Contents { committed, list, .. } = &*self.contents;
        Self::new(committed.bonds.clone(), list.announced.clone(), &list.unsigned) == *self
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::io::Write as _;

    use super::*;

    #[test]
    fn only_one_spelling_of_a_list_is_canonical() {
        let is_canonical = |host: &str| {
            let mut file = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            writeln!(file, r#"{{"roles":[],"scores":"","hints":""}}"#).unwrap();
            writeln!(file, r#"1 {{"bond":{{"host":{host},"custom_http_port":null,"identity_key":""}}}}"#).unwrap();
            DescriptionList::from_bytes(&file.finish().unwrap()).unwrap().is_canonical()
        };
        assert_eq!([r#""a""#, r#" "a""#, r#""\u0061""#].map(is_canonical), [true, false, false]);
    }
}
