//! The lists of descriptions that are proposed or approved (`docs/protocol/topology.md` §6). The chain has only their hashes, so
//! they are kept on disk.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use nym_api_requests::NymApiClient;
use nym_files::{FileError, failed, write_private};
use nym_io::disk::blocking;
use nym_io::supervisor;
use nym_net::Route;
use nym_topology::{DescriptionList, Review, packet_key};
use nyxd_client::mixnet::contract::directory::{Commitment, Hash};
use nyxd_client::mixnet::contract::types::{EpochId, NodeId};
use parking_lot::Mutex;

use super::{Description, Directory, Registry, Snapshot};

#[derive(Debug, Default)]
pub(super) struct HeldLists {
    /// Each list with the last epoch for which it was proposed or approved.
    held: Mutex<BTreeMap<Hash, (EpochId, DescriptionList)>>,
    writer: tokio::sync::Mutex<()>,
}

impl Directory {
    /// The other nym-apis: the signers in service, and those that the network names.
    pub(crate) fn peers(&self) -> Vec<NymApiClient> {
        let generation = self.context.generations.in_service();
        let signers = generation.iter().flat_map(|generation| &generation.public.signers);
        let others = signers.filter(|signer| !self.context.is_this(signer));
        let urls: BTreeSet<_> = others.map(|signer| &signer.api).chain(&self.nym_apis).collect();
        urls.into_iter().map(|url| self.context.peer(url)).collect()
    }

    /// A list from memory, disk or a peer.
    pub(crate) async fn find_list(&self, hash: &Hash) -> Option<DescriptionList> {
        if let Some(list) = self.held_list(hash) {
            return Some(list);
        }
        let file = self.list_file(hash);
        let stored = blocking(move || DescriptionList::from_bytes(&std::fs::read(file).ok()?)).await;
        match stored.filter(|list| list.hash() == *hash) {
            None => DescriptionList::fetch(&self.peers(), hash, &Route::direct()).await,
            found => found,
        }
    }

    /// Serves a list for `epoch` and writes it to disk. Lists that are over two epochs older are removed.
    pub(crate) async fn keep_list(&self, epoch: EpochId, list: &DescriptionList) -> Result<(), FileError> {
        let _writer = self.lists.writer.lock().await;
        let (needed, file, list) = (self.hold_list(epoch, list), self.list_file(&list.hash()), list.clone());
        let folder = self.list_folder();
        blocking(move || {
            let files = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
            for file in files.filter(|file| needed.as_ref().is_some_and(|needed| !needed.contains(file))) {
                std::fs::remove_file(&file).map_err(failed("remove", &file))?;
            }
            write_private(&file, &list.to_bytes())
        })
        .await
    }

    /// Returns the files that are still needed. Soon after a restart that is unknown.
    fn hold_list(&self, epoch: EpochId, list: &DescriptionList) -> Option<Vec<PathBuf>> {
        let mut held = self.lists.held.lock();
        let (last, _) = held.entry(list.hash()).or_insert_with(|| (epoch, list.clone()));
        *last = epoch.max(*last);
        held.retain(|_, (last, _)| last.abs_diff(epoch) <= 2);
        self.topology.set_lists(held.values().map(|(_, list)| list));
        let is_complete = held.values().any(|(last, _)| last.saturating_add(2) == epoch);
        is_complete.then(|| held.keys().map(|hash| self.list_file(hash)).collect())
    }

    /// What clients use in the epoch of this registry.
    pub(super) fn approved_list(&self, registry: &Registry) -> Option<DescriptionList> {
        self.held_list(&registry.approved_hash()?)
    }

    /// Compares a list that is proposed for `epoch` with this API's `own`.
    pub(crate) fn review(
        &self,
        registry: &Registry,
        epoch: EpochId,
        own: &DescriptionList,
        proposed: &DescriptionList,
    ) -> Review {
        own.review(proposed, epoch, (registry.interval, registry.key_rotation), registry.roles(), &self.asker.nodes)
    }

    /// Fetches each epoch's approved list, and reports the nodes that have signed other keys since.
    pub(super) async fn follow_approved(&self, interval: Duration) {
        let (mut kept, mut compared, mut conflicts) = (None, std::sync::Weak::new(), Vec::new());
        loop {
            let registry = self.registry.lock().clone().map(|(registry, _)| registry);
            let wanted = registry
                .and_then(|registry| Some((registry.interval.current_epoch_absolute_id(), registry.approved_hash()?)));
            if let Some((epoch, hash)) = wanted.filter(|_| wanted != kept)
                && let Some(list) = self.find_list(&hash).await
            {
                if let Err(error) = self.keep_list(epoch, &list).await {
                    tracing::warn!(%error, "cannot store the approved node descriptions");
                }
                kept = wanted;
                self.publish();
            }
            self.metrics.descriptions_approved.set((wanted.is_some() && wanted == kept).into());
            if let Some(snapshot) =
                self.snapshot().ok().filter(|snapshot| !std::ptr::eq(&**snapshot, compared.as_ptr()))
            {
                let (registry, approved) = (snapshot.registry(), snapshot.facts.approved.as_ref());
                let rotation = registry.key_rotation.rotation_id(registry.interval.current_epoch_absolute_id());
                let nodes = approved.map(|list| list.conflicts(snapshot.own_list(), rotation)).unwrap_or_default();
                if !nodes.is_empty() && nodes != conflicts {
                    tracing::warn!(?nodes, "these nodes have signed other keys than those approved for this epoch");
                }
                self.metrics.conflicting_nodes.set(nodes.len().try_into().unwrap_or(i64::MAX));
                (compared, conflicts) = (std::sync::Arc::downgrade(&snapshot), nodes);
            }
            supervisor::sleep(interval).await;
        }
    }

    fn held_list(&self, hash: &Hash) -> Option<DescriptionList> {
        self.lists.held.lock().get(hash).map(|(_, list)| list.clone())
    }

    fn list_folder(&self) -> PathBuf {
        self.file.with_file_name("descriptions")
    }

    fn list_file(&self, hash: &Hash) -> PathBuf {
        self.list_folder().join(format!("{}.gz", hex::encode(hash)))
    }
}

impl Snapshot {
    /// What this API would propose.
    pub(crate) fn own_list(&self) -> &DescriptionList {
        self.own_list.get_or_init(|| {
            let bonds = self.registry().bonds().map(|bond| (bond.node_id, bond.node.clone())).collect();
            DescriptionList::new(bonds, self.facts.announced(), &self.facts.unsigned())
        })
    }

    /// Whether clients use another packet key for this node than it has now.
    pub(crate) fn has_approved_other_key(&self, node_id: NodeId, now: &Description, rotation: u32) -> bool {
        let approved = self.facts.approved.as_ref().and_then(|list| list.description(node_id));
        let approved =
            approved.filter(|said| **said != now.said).and_then(|said| said.verified(&now.host.keys.ed25519_identity));
        let key = approved.and_then(|approved| packet_key(&approved.host.keys, rotation));
        key.is_some() && key != packet_key(&now.host.keys, rotation)
    }
}

impl Registry {
    fn approved_hash(&self) -> Option<Hash> {
        serde_json::from_slice::<Commitment>(&self.commitment).ok()?.descriptions?.to_array().ok()
    }
}
