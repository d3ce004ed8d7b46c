//! The lists of descriptions that are proposed or approved (`docs/protocol/topology.md` §6). The chain has only their hashes, so
//! they are kept on disk.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use nym_api_requests::NymApiClient;
use nym_keyfiles::{FileError, write_private};
use nym_topology::internals::{DescriptionList, Review, serve_lists};
use nyxd_client::mixnet::contract::directory::{Commitment, Hash};
use nyxd_client::mixnet::contract::types::EpochId;
use parking_lot::Mutex;

use super::{Directory, Registry, Snapshot};

/// Each list with the last epoch for which it was proposed or approved.
#[derive(Debug, Default)]
pub(super) struct HeldLists(Mutex<BTreeMap<Hash, (EpochId, DescriptionList)>>);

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
        let stored = || {
            DescriptionList::from_bytes(&std::fs::read(self.list_file(hash)).ok()?).filter(|list| list.hash() == *hash)
        };
        match self.held_list(hash).or_else(stored) {
            None => DescriptionList::fetch(&self.peers(), hash).await,
            found => found,
        }
    }

    /// Serves a list for `epoch` and writes it to disk. Lists that are over two epochs older are removed.
    pub(crate) fn keep_list(&self, epoch: EpochId, list: &DescriptionList) -> Result<(), FileError> {
        let mut held = self.lists.0.lock();
        let (last, _) = held.entry(list.hash()).or_insert_with(|| (epoch, list.clone()));
        *last = epoch.max(*last);
        held.retain(|_, (last, _)| last.abs_diff(epoch) <= 2);
        serve_lists(&self.topology, held.values().map(|(_, list)| list));
        // After a restart the disk has lists that were not needed yet.
        if held.values().any(|(last, _)| last.saturating_add(2) == epoch) {
            let files = std::fs::read_dir(self.list_folder()).into_iter().flatten().flatten().map(|entry| entry.path());
            for file in files.filter(|file| held.keys().all(|hash| self.list_file(hash) != *file)) {
                std::fs::remove_file(&file).map_err(nym_keyfiles::failed("remove", &file))?;
            }
        }
        write_private(&self.list_file(&list.hash()), &list.to_bytes())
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
                if let Err(error) = self.keep_list(epoch, &list) {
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
                let nodes = approved.map(|list| list.conflicts(&snapshot.own_list(), rotation)).unwrap_or_default();
                if !nodes.is_empty() && nodes != conflicts {
                    tracing::warn!(?nodes, "these nodes have signed other keys than those approved for this epoch");
                }
                self.metrics.conflicting_nodes.set(nodes.len().try_into().unwrap_or(i64::MAX));
                (compared, conflicts) = (std::sync::Arc::downgrade(&snapshot), nodes);
            }
            tokio::time::sleep(interval).await;
        }
    }

    fn held_list(&self, hash: &Hash) -> Option<DescriptionList> {
        self.lists.0.lock().get(hash).map(|(_, list)| list.clone())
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
    pub(crate) fn own_list(&self) -> DescriptionList {
        let bonds = self.registry().bonds().map(|bond| (bond.node_id, bond.node.clone())).collect();
        DescriptionList::new(bonds, self.facts.announced(), &self.facts.unsigned())
    }

    /// What clients use in this epoch.
    pub(crate) fn approved_list(&self) -> Option<&DescriptionList> {
        self.facts.approved.as_ref()
    }
}

impl Registry {
    fn approved_hash(&self) -> Option<Hash> {
        serde_json::from_slice::<Commitment>(&self.commitment).ok()?.descriptions?.to_array().ok()
    }
}
