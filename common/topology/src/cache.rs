//! Serving the topology's body, as nym-apis and gateways do (`docs/protocol/topology.md` §3).

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use nym_api_requests::directory::AnnouncedNode;
use nym_node_requests::Signed;
use nyxd_client::mixnet::contract::types::{NodeId, NymNode, RoleAssignment};
use parking_lot::Mutex;

use crate::UnsignedDetails;
use crate::approved::DescriptionList;
use crate::body::{Body, Committed, Latest, ProvedVersion};
use crate::ports::{self, PortStatement};
use crate::stakes::StakeTable;

/// Versions from which there are diffs.
const BASES: usize = 128;
/// Versions that are served. An HTTP cache may still name one that was replaced a moment ago.
const TARGETS: usize = 8;
/// Bytes of compressed files beyond which no more diffs are made.
const MOST_BYTES: usize = 32 << 20;

/// The recent versions of the topology's body.
#[derive(Debug, Default)]
pub struct Cache {
    state: Mutex<State>,
    /// One file is compressed at a time, and once.
    compressing: Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    /// The newest first.
    bodies: VecDeque<Arc<Body>>,
    latest: Option<Latest>,
    /// Proposed and approved descriptions.
    lists: Vec<Arc<Body>>,
    proof: Option<Bytes>,
    /// The exits' statements.
    ports: Option<Bytes>,
    /// Tables of stakes with their paths, the newest first.
    stakes: VecDeque<(String, Bytes)>,
    /// By path.
    files: HashMap<String, Bytes>,
}

/// An HTTP response of a [`Cache`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CachedFile {
    /// The body of the response.
    pub bytes: Bytes,
    /// `Content-Type`.
    pub content_type: &'static str,
    /// `Cache-Control`.
    pub cache_control: &'static str,
}

impl Cache {
    /// Serves what the chain had after block `height`, in this epoch, with these descriptions. `unsigned` is for the
    /// nodes that sign only addresses and keys.
    pub fn publish(
        &self,
        (epoch, height): (u32, u64),
        bonds: BTreeMap<NodeId, NymNode>,
        roles: Vec<RoleAssignment>,
        scores: Vec<u8>,
        announced: &[AnnouncedNode],
        unsigned: &BTreeMap<NodeId, UnsignedDetails>,
    ) {
        let previous = self.state.lock().bodies.front().cloned();
        let body = Body::new(&Committed { bonds, roles, scores }, announced, unsigned, previous.as_deref());
        let State { bodies, latest, files, lists, .. } = &mut *self.state.lock();
        *latest = Some(Latest { version: body.version.clone(), epoch, height });
        bodies.retain(|known| known.version != body.version);
        bodies.push_front(Arc::new(body));
        bodies.truncate(BASES);
        files.retain(|path, _| bodies.iter().take(TARGETS).chain(&*lists).any(|body| path.starts_with(&body.version)));
    }

    /// Serves these lists, instead of those that it was given before.
    pub fn set_lists<'a>(&self, lists: impl IntoIterator<Item = &'a DescriptionList>) {
        self.state.lock().lists = lists.into_iter().map(|list| list.body.clone()).collect();
    }

    /// Serves this table of stakes, beside those of the last epochs.
    pub fn add_stakes(&self, table: &StakeTable) {
        let (path, stakes) = (hex::encode(table.hash()), &mut self.state.lock().stakes);
        if stakes.iter().all(|(known, _)| *known != path) {
            stakes.push_front((path, table.compress().into()));
            stakes.truncate(TARGETS);
        }
    }

    /// Serves these statements, instead of those that it was given before.
    pub fn set_ports<'a>(&self, statements: impl IntoIterator<Item = &'a Signed<PortStatement>>) {
        let file = ports::compress(statements);
        self.state.lock().ports = Some(file.into());
    }

    pub(crate) fn has_ports(&self) -> bool {
        self.state.lock().ports.is_some()
    }

    pub(crate) fn set_proof(&self, proved: &ProvedVersion) {
        self.state.lock().proof = serde_json::to_vec(proved).ok().map(Bytes::from);
    }

    pub(crate) fn latest(&self) -> Option<Latest> {
        self.state.lock().latest.clone()
    }

    /// The file at `latest`, `proof`, `ports`, `VERSION` or `VERSION/from/VERSION`. It may have to be compressed first, so call this where a
    /// thread may block.
    pub fn file(&self, path: &str) -> Option<CachedFile> {
        let json = |bytes| CachedFile { bytes, content_type: "application/json", cache_control: "public, max-age=5" };
        match path {
            "latest" => return Some(json(serde_json::to_vec(&self.latest()?).ok()?.into())),
            "proof" => return self.state.lock().proof.clone().map(json),
            "ports" => {
                let bytes = self.state.lock().ports.clone()?;
                return Some(CachedFile { content_type: "application/gzip", ..json(bytes) });
            }
            _ => {}
        }
        let known = || {
            let State { files, stakes, .. } = &*self.state.lock();
            files.get(path).or_else(|| stakes.iter().find(|(name, _)| name == path).map(|(_, file)| file)).cloned()
        };
        let bytes = known().or_else(|| {
            let _turn = self.compressing.lock();
            known().or_else(|| self.compress(path))
        })?;
        Some(CachedFile { bytes, content_type: "application/gzip", cache_control: "public, max-age=3600, immutable" })
    }

    fn compress(&self, path: &str) -> Option<Bytes> {
        let (version, base) = path.split_once("/from/").map_or((path, None), |(version, base)| (version, Some(base)));
        let (body, base) = {
            let state = self.state.lock();
            let find = |version: &str, among| {
                state.bodies.iter().take(among).chain(&state.lists).find(|body| body.version == version).cloned()
            };
            let has_room = || state.files.values().map(Bytes::len).sum::<usize>() < MOST_BYTES;
            let base = match base {
                Some(base) => Some(find(base, BASES).filter(|_| has_room())?),
                None => None,
            };
            (find(version, TARGETS)?, base)
        };
        // The whole body is hardly longer than such a diff, and everybody shares it.
        if base.is_some() && 4 * body.changes(base.as_deref()).len() > 3 * body.node_count() {
            return None;
        }
        let bytes = Bytes::from(body.compress(base.as_deref()));
        self.state.lock().files.insert(path.to_owned(), bytes.clone());
        Some(bytes)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    fn publish(cache: &Cache, hosts: &[(NodeId, &str)]) -> String {
        let bond = |(node_id, host): &(NodeId, &str)| {
            (*node_id, NymNode { host: (*host).into(), custom_http_port: None, identity_key: node_id.to_string() })
        };
        let unchanged = (100..110).map(|node_id| bond(&(node_id, "same")));
        cache.publish(
            (1, 1),
            hosts.iter().map(bond).chain(unchanged).collect(),
            Vec::new(),
            Vec::new(),
            &[],
            &BTreeMap::new(),
        );
        serde_json::from_slice::<Latest>(&cache.file("latest").unwrap().bytes).unwrap().version
    }

    #[test]
    fn a_diff_has_only_the_changes_and_gives_the_version_that_it_is_named_after() {
        let cache = Cache::default();
        assert!(cache.file("latest").is_none());
        let first = publish(&cache, &[(1, "a"), (2, "b")]);
        let second = publish(&cache, &[(2, "line\nfeed"), (3, "c")]);
        let base = Body::decompress(&cache.file(&first).unwrap().bytes, None).unwrap();
        let diff = cache.file(&format!("{second}/from/{first}")).unwrap().bytes;
        let body = Body::decompress(&diff, Some(&base)).unwrap();
        assert_eq!((&base.version, &body.version), (&first, &second));
        let bonds = body.parse().unwrap().committed.bonds;
        assert!(bonds.keys().take(3).eq(&[2, 3, 100]) && bonds[&2].host == "line\nfeed");
        assert_eq!(Body::decompress(&diff, None).unwrap().node_count(), 2);
    }

    #[test]
    fn old_versions_remain_bases_but_are_not_served() {
        let cache = Cache::default();
        let versions: Vec<_> = (0..=BASES).map(|number| publish(&cache, &[(1, &number.to_string())])).collect();
        let diff = |base: &str| cache.file(&format!("{}/from/{base}", versions[BASES]));
        assert!(diff(&versions[0]).is_none() && diff(&versions[1]).is_some());
        assert!(cache.file(&versions[1]).is_none() && cache.file("../secret").is_none());
    }
}
