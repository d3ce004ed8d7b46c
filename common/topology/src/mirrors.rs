//! Which servers are asked for the body and for descriptions, and when one is not enough (`docs/protocol/topology.md` §3).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use nym_api_requests::client::{USER_AGENT, http_client_as};
use nym_api_requests::{ClientError, NymApiClient};
use nym_net::{EntryStore as _, GatewayEvent, Route};
use nyxd_client::mixnet::contract::directory::{Hash, decode_scores};
use nyxd_client::mixnet::contract::types::{NodeId, NymNode, Role};
use rand::seq::SliceRandom as _;
use url::Url;

use crate::approved::DescriptionList;
use crate::asking::identity;
use crate::body::{Contents, Latest, List};
use crate::chain::Registry;
use crate::descriptions::Descriptions;
use crate::entry_gateway::EntryGateway;
use crate::mirror::{Base, Mirror, MirrorError};
use crate::stakes::StakeTable;
use crate::{Asker, Entries, HopKind, Node, Settings, Stakes, TopologyError, conflicts};

/// Gateways that are asked when the nym-apis leave nodes out. A follower keeps them, so that few ever see its address.
const GATEWAYS: usize = 3;
/// If more than one in so many nodes of a group are missing, the next server is asked.
const DOUBTFUL: usize = 10;
/// If more than one in so many are, and most gateways do not confirm it, the list is refused.
const UNACCEPTABLE: usize = 3;
/// The score from which a node without a role is expected in the list.
const WORKING: u8 = 50;

/// The servers of one follower.
#[derive(Debug)]
pub(crate) struct Mirrors {
    /// The first is asked first; one that fails goes last.
    apis: Vec<(NymApiClient, Mirror)>,
    /// A relayed client's gateway, at each of its addresses. The first has answered last.
    own: Vec<Mirror>,
    own_identity: Option<[u8; 32]>,
    gateways: BTreeMap<NodeId, Mirror>,
    /// Those that have not answered. They are the last to be chosen again.
    silent: BTreeSet<NodeId>,
    /// The user's list, if the client's route has one.
    entries: Option<Entries>,
    stakes: Option<StakeTable>,
    request_timeout: Duration,
    is_client: bool,
}

/// What the servers have for a digest.
pub(crate) enum Search {
    Found(Arc<Contents>),
    /// The bodies that they have instead.
    Others(Vec<(Latest, Arc<Contents>)>),
}

impl Mirrors {
    pub(crate) fn new(
        urls: &[Url],
        settings: &Settings,
        is_client: bool,
        route: &Route,
        entries: Option<Entries>,
    ) -> Result<Self, ClientError> {
        let (agent, request_timeout) = (settings.user_agent.as_deref().unwrap_or(USER_AGENT), settings.request_timeout);
        let downloads = Mirror::client(request_timeout, agent, route).build();
        let downloads = downloads.map_err(|error| ClientError::Build(error.to_string()))?;
        let http = http_client_as(request_timeout, agent, route)?;
        let apis = urls.iter().map(|url| NymApiClient::over(http.clone(), url.clone()));
        let mut apis: Vec<_> = apis.map(|api| (api.clone(), Mirror::new(downloads.clone(), api.base()))).collect();
        apis.shuffle(&mut rand::thread_rng());
        Ok(Self {
            apis,
            own: Vec::new(),
            own_identity: None,
            gateways: BTreeMap::new(),
            silent: BTreeSet::new(),
            entries,
            stakes: None,
            request_timeout,
            is_client,
        })
    }

    pub(crate) fn set_stakes(&mut self, table: Option<&StakeTable>) {
        self.stakes = table.cloned();
    }

    pub(crate) fn set_own(&mut self, gateway: Option<&EntryGateway>) {
        self.own = gateway.map(EntryGateway::mirrors).unwrap_or_default();
        self.own_identity = gateway.map(|gateway| gateway.identity);
    }

    async fn fetch_own(&mut self, base: Base<'_>) -> Option<(Latest, Arc<Contents>)> {
        for _ in 0..self.own.len() {
            if let Ok(fetched) = fetch(&mut self.own[0], base).await {
                return Some(fetched);
            }
            self.own.rotate_left(1);
        }
        None
    }

    /// The epoch that the first server is in.
    pub(crate) async fn epoch(&self) -> Option<u32> {
        Some(self.apis.first()?.1.latest().await.ok()?.epoch)
    }

    /// The approved descriptions with this hash, from the first server that has them.
    pub(crate) async fn list(&mut self, hash: &Hash, base: Option<&DescriptionList>) -> Option<DescriptionList> {
        let (hash, base) = (*hash, base.cloned());
        self.first(|mirror| {
            let base = base.clone();
            Box::pin(async move { mirror.list(&hash, base.as_ref()).await })
        })
        .await
    }

    /// The same for the table of stakes.
    pub(crate) async fn stakes(&mut self, hash: Hash) -> Option<StakeTable> {
        self.first(|mirror| Box::pin(mirror.stakes(hash))).await
    }

    /// The client's own gateway, and then the nym-apis. In turn 0 they begin with the one that is asked first for other files.
    pub(crate) fn in_turn(&self, turn: usize) -> Vec<&Mirror> {
        let (earlier, later) = self.apis.split_at(turn.checked_rem(self.apis.len()).unwrap_or(0));
        self.own.iter().chain(later.iter().chain(earlier).map(|(_, mirror)| mirror)).collect()
    }

    async fn first<T>(&mut self, download: impl Fn(&Mirror) -> BoxFuture<'_, Result<T, MirrorError>>) -> Option<T> {
        for mirror in &self.own {
            if let Ok(file) = logged(download(mirror).await, mirror) {
                return Some(file);
            }
        }
        for _ in 0..self.apis.len() {
            // Before the download, which the caller may give up: a slow server must not stay the first.
            self.apis.rotate_left(1);
            let (_, mirror) = self.apis.last()?;
            if let Ok(file) = logged(download(mirror).await, mirror) {
                self.apis.rotate_right(1);
                return Some(file);
            }
        }
        for mirror in self.gateways.values() {
            if let Ok(file) = logged(download(mirror).await, mirror) {
                return Some(file);
            }
        }
        None
    }

    fn base<'a>(&self, approved: Option<&'a DescriptionList>) -> Base<'a> {
        if self.is_client { Base::Shared(approved) } else { Base::Previous }
    }

    /// Looks for the body with this digest.
    pub(crate) async fn search(&mut self, digest: &Hash, approved: Option<&DescriptionList>) -> Search {
        let (mut others, base) = (Vec::new(), self.base(approved));
        match self.fetch_own(base).await {
            Some((_, contents)) if contents.digest == *digest => return Search::Found(contents),
            other => others.extend(other),
        }
        for _ in 0..self.apis.len() {
            match fetch(&mut self.apis[0].1, base).await {
                Ok((_, contents)) if contents.digest == *digest => return Search::Found(contents),
                other => others.extend(other.ok()),
            }
            self.apis.rotate_left(1);
        }
        for gateway in self.gateways.values_mut() {
            match fetch(gateway, base).await {
                Ok((_, contents)) if contents.digest == *digest => return Search::Found(contents),
                other => others.extend(other.ok()),
            }
        }
        Search::Others(others)
    }

    /// Takes descriptions from one server after another until few are missing. Without approved scores it asks every nym-api,
    /// because their median is all there is. A client compares two at least. Returns whether a nym-api has served descriptions.
    ///
    /// # Errors
    /// If a third of some role is missing and `asks_gateways`, but most do not answer.
    pub(crate) async fn describe(
        &mut self,
        descriptions: &mut Descriptions,
        (registry, rotation): (&Registry, u32),
        asker: &Asker,
        asks_gateways: bool,
    ) -> Result<bool, TopologyError> {
        let (mut lists, excluded) = (Vec::new(), std::mem::take(&mut descriptions.excluded));
        let are_served = self.collect(&mut lists, descriptions, (registry, rotation), asker, asks_gateways).await;
        descriptions.excluded = excluded;
        if self.is_client && lists.len() > 1 {
            descriptions.forget_unserved(&lists, registry, asker);
        }
        if self.is_client && !lists.is_empty() {
            descriptions.excluded = conflicts::among(&Vec::from_iter(&lists), &registry.bonds, rotation);
            conflicts::report(&descriptions.excluded, "they are not used");
            let unconfirmed = conflicts::unconfirmed(&descriptions.signed(), &lists, rotation);
            let servers = lists.iter().filter(|list| !list.announced.is_empty()).count();
            descriptions.excluded.extend(excludable(unconfirmed, &expected(registry), servers));
        }
        are_served
    }

    async fn collect(
        &mut self,
        lists: &mut Vec<List>,
        descriptions: &mut Descriptions,
        (registry, rotation): (&Registry, u32),
        asker: &Asker,
        asks_gateways: bool,
    ) -> Result<bool, TopologyError> {
        let (groups, base) = (expected(registry), self.base(None));
        let lacks =
            |descriptions: &Descriptions, one_in| is_thin(&groups, &descriptions.nodes(registry, rotation), one_in);
        let (is_client, needs_third) = (self.is_client, self.is_client && self.apis.len() > 1);
        let is_confirmed = |descriptions: &Descriptions, lists: &[List]| {
            !is_client || are_most_confirmed(descriptions, lists, &groups, rotation)
        };
        descriptions.take(lists, registry, asker);
        for _ in 0..self.apis.len() {
            let (api, mirror) = &mut self.apis[0];
            if let Some(list) = list_of(api, mirror, base).await {
                lists.push(list);
                descriptions.take(lists, registry, asker);
                let is_settled = !lacks(descriptions, DOUBTFUL) && !descriptions.needs_another_server(lists.len());
                if !registry.scores.is_empty() && is_settled && is_confirmed(descriptions, lists) {
                    break;
                }
            }
            self.apis.rotate_left(1);
        }
        // A node signs a short description too, which hides its exits. Only upstream's nodes have no other.
        let is_shortened = groups.iter().any(|group| DOUBTFUL * descriptions.count_short(group) > group.len());
        if !asks_gateways
            || !(is_shortened || lacks(descriptions, DOUBTFUL) || needs_third && !is_confirmed(descriptions, lists))
        {
            return Ok(!lists.is_empty());
        }
        // Wrong ports would cut nodes off as well as leaving them out does.
        let is_enough = |descriptions: &Descriptions, lists: &[List]| {
            let is_disputed = groups.iter().any(|group| DOUBTFUL * descriptions.count_disputed(group) > group.len());
            !is_disputed && !lacks(descriptions, DOUBTFUL) && is_confirmed(descriptions, lists)
        };
        let (from_apis, mut silent) = (lists.len(), Vec::new());
        if let Some((_, contents)) = self.fetch_own(base).await {
            lists.push(contents.list.clone());
            descriptions.take(lists, registry, asker);
            if is_enough(descriptions, lists) {
                return Ok(from_apis > 0);
            }
        }
        self.choose_gateways(registry, asker);
        for (node_id, gateway) in &mut self.gateways {
            let Ok((_, contents)) = fetch(gateway, base).await else {
                silent.push(*node_id);
                continue;
            };
            lists.push(contents.list.clone());
            descriptions.take(lists, registry, asker);
            if is_enough(descriptions, lists) {
                break;
            }
        }
        // One gateway may be the nym-api's accomplice.
        let is_unconfirmed = 2 * (lists.len() - from_apis) <= self.gateways.len() + usize::from(!self.own.is_empty());
        if is_unconfirmed && lacks(descriptions, DOUBTFUL) {
            self.gateways.retain(|node_id, _| !silent.contains(node_id));
            self.silent.extend(silent);
        }
        match self.apis.first() {
            Some((_, mirror)) if is_unconfirmed && from_apis > 0 && lacks(descriptions, UNACCEPTABLE) => {
                let reason = "it lacks current descriptions of over a third of the nodes that the chain expects in some \
                              role, and too few gateways confirm that they are gone: use another nym-api";
                Err(ClientError::Decode { url: mirror.name(), reason: reason.to_owned() }.into())
            }
            _ => Ok(from_apis > 0),
        }
    }

    /// The user's entries if there are any. Otherwise by stake from the chain's list, so that no server decides who checks it.
    pub(crate) fn choose_gateways(&mut self, registry: &Registry, asker: &Asker) {
        // The client's own gateway must not confirm itself.
        let own = self.own_identity;
        let is_other = |bond: &NymNode| own.is_none() || identity(&bond.identity_key) != own;
        self.gateways.retain(|node_id, _| registry.bonds.get(node_id).is_some_and(is_other));
        self.silent.retain(|node_id| registry.bonds.contains_key(node_id));
        let members = self.entries.as_ref().map(|entries| entries.relays(&[]).members).unwrap_or_default();
        let mut members = Vec::from_iter(members.into_iter().map(|(member, _)| member));
        members.dedup_by_key(|member| member.identity);
        let bonds = registry.bonds.iter().filter_map(|(node_id, bond)| Some((*node_id, identity(&bond.identity_key)?)));
        let mut order: Vec<_> = if members.is_empty() {
            let amounts = self.stakes.as_ref().map(StakeTable::amounts).unwrap_or_default();
            let gateways = Vec::from_iter(bonds.filter(|(id, _)| registry.roles.get(id) == Some(&Role::EntryGateway)));
            by_stake(&gateways, &amounts, &mut rand::thread_rng()).into_iter().map(|id| (id, None)).collect()
        } else {
            let ids: BTreeMap<_, _> = bonds.map(|(node_id, identity)| (identity, node_id)).collect();
            members.into_iter().filter_map(|one| Some((*ids.get(&one.identity)?, Some(one)))).collect()
        };
        order.sort_by_key(|(node_id, _)| self.silent.contains(node_id));
        for (node_id, member) in order {
            let is_wanted = self.gateways.len() < GATEWAYS && !self.gateways.contains_key(&node_id);
            let Some(bond) = registry.bonds.get(&node_id).filter(|bond| is_wanted && is_other(bond)) else { continue };
            let mirror = match member {
                Some(member) => EntryGateway::new(member.identity, vec![member]).and_then(|one| one.mirrors().pop()),
                None => asker.mirror(bond, self.request_timeout),
            };
            if let Some((entries, identity)) = self.entries.as_ref().zip(identity(&bond.identity_key)) {
                entries.note(&identity, GatewayEvent::Contact);
            }
            self.gateways.extend(mirror.map(|mirror| (node_id, mirror)));
        }
    }
}

/// These gateways in a random order, in which each comes first with its share of the stake.
fn by_stake(gateways: &[(NodeId, [u8; 32])], amounts: &BTreeMap<NodeId, u64>, rng: &mut impl rand::Rng) -> Vec<NodeId> {
    let stakes = Stakes::reported(gateways.iter().filter_map(|(node_id, key)| Some((*key, *amounts.get(node_id)?))));
    let pool = stakes.pool(HopKind::Entry, gateways.iter().map(|(node_id, key)| (*node_id, *key, ())), ());
    pool.order(rng).into_iter().copied().collect()
}

async fn fetch(mirror: &mut Mirror, base: Base<'_>) -> Result<(Latest, Arc<Contents>), MirrorError> {
    logged(mirror.fetch(base).await, mirror)
}

fn logged<T>(fetched: Result<T, MirrorError>, mirror: &Mirror) -> Result<T, MirrorError> {
    match &fetched {
        Ok(_) | Err(MirrorError::Missing) => {}
        Err(error @ MirrorError::Silent(_)) => {
            tracing::debug!(server = mirror.name(), %error, "cannot download the topology")
        }
        Err(error) => tracing::warn!(server = mirror.name(), %error, "rejected a server's topology"),
    }
    fetched
}

/// Earlier releases serve the descriptions without a body.
async fn list_of(api: &NymApiClient, mirror: &mut Mirror, base: Base<'_>) -> Option<List> {
    match fetch(mirror, base).await {
        Ok((_, contents)) => Some(contents.list.clone()),
        Err(MirrorError::Missing) => Some(List { announced: api.announced_nodes().await.ok()?, ..List::default() }),
        Err(_) => None,
    }
}

/// Whether two of these lists agree on nine tenths of each group.
fn are_most_confirmed(descriptions: &Descriptions, lists: &[List], groups: &[BTreeSet<NodeId>], rotation: u32) -> bool {
    let unconfirmed = conflicts::unconfirmed(&descriptions.signed(), lists, rotation);
    lists.len() > 1 && groups.iter().all(|group| DOUBTFUL * group.intersection(&unconfirmed).count() <= group.len())
}

/// The nodes that only one of so many lists describes, and that a client can do without. One of two servers could remove nodes by
/// omitting them, and one of three cannot. The last group is that of the nodes without a role.
fn excludable(mut unconfirmed: BTreeSet<NodeId>, groups: &[BTreeSet<NodeId>], lists: usize) -> BTreeSet<NodeId> {
    let (needed, one_in) = match lists {
        ..=1 => return BTreeSet::new(),
        2 => (groups.len(), DOUBTFUL),
        _ => (groups.len() - 1, UNACCEPTABLE),
    };
    for group in &groups[..needed] {
        if one_in * group.intersection(&unconfirmed).count() > group.len() {
            unconfirmed.retain(|node_id| !group.contains(node_id));
        }
    }
    unconfirmed
}

/// The nodes that the chain says are working: those of each active role, and the rest with a good score.
fn expected(registry: &Registry) -> Vec<BTreeSet<NodeId>> {
    let bonded = |node_id: &NodeId| registry.bonds.contains_key(node_id);
    let with =
        |wanted: Role| registry.roles.iter().filter(move |(_, role)| **role == wanted).map(|(node_id, _)| *node_id);
    let active = Role::IN_ORDER_OF_ASSIGNMENT.into_iter().filter(|role| role.is_active());
    let is_other = |node_id: &NodeId| registry.roles.get(node_id).is_none_or(|role| role.is_standby());
    let scored = decode_scores(&registry.scores).into_iter().filter(|(_, score)| *score >= WORKING);
    let others = scored.map(|(node_id, _)| node_id).filter(is_other).filter(bonded).collect();
    active.map(|role| with(role).filter(bonded).collect()).chain([others]).collect()
}

/// Whether more than `one_in` so many nodes of any group cannot be sent packets.
fn is_thin(groups: &[BTreeSet<NodeId>], nodes: &[Node], one_in: usize) -> bool {
    let usable: BTreeSet<_> = nodes.iter().filter(|node| node.packet_key.is_some()).map(|node| node.node_id).collect();
    groups.iter().any(|group| one_in * group.difference(&usable).count() > group.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn confirming_gateways_are_drawn_by_stake() {
        let gateways = [(1, [1; 32]), (2, [2; 32])];
        let amounts = [(1, 100), (2, 900), (3, 9000)].into();
        let mut rng = <rand::rngs::StdRng as rand::SeedableRng>::seed_from_u64(1);
        let orders = Vec::from_iter((0..2000).map(|_| by_stake(&gateways, &amounts, &mut rng)));
        let count = |order: [NodeId; 2]| orders.iter().filter(|drawn| **drawn == order).count();
        assert!((150..250).contains(&count([1, 2])) && count([1, 2]) + count([2, 1]) == 2000);
    }

    #[test]
    fn unconfirmed_nodes_of_one_group_do_not_end_the_check_of_the_others() {
        let groups = [0..10, 10..20, 20..22, 30..33].map(BTreeSet::from_iter);
        let excluded = |lists| Vec::from_iter(excludable([0, 10, 11, 20, 21, 30, 31, 32].into(), &groups, lists));
        assert_eq!([1, 2, 3].map(excluded), [vec![], vec![0], vec![0, 10, 11, 30, 31, 32]]);
    }
}
