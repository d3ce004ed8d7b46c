//! The file in which all native clients of a user keep their entries (`docs/protocol/hops.md` §6).

mod relaying;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use nym_client_core::entries::{Candidate, EntryList, Site};
use nym_files::{FileError, FileLock};
use nym_io::disk::Saver;
use nym_network::NymNetworkDetails;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use self::relaying::Relaying;
use crate::topology::now;
use crate::{Node, Pool, Service, Sources, Topology};

const FORMAT: u32 = 1;

/// A user's [`EntryList`] for one network. Clones and other processes see each other's changes.
#[derive(Clone, Debug, Default)]
pub struct Entries {
    /// Without one, the list lasts as long as its clones.
    file: Option<PathBuf>,
    /// The file as it was last read, with the changes that could not be written.
    cached: Arc<Mutex<Cached>>,
}

#[derive(Debug, Default)]
struct Cached {
    kept: Kept,
    is_unsaved: bool,
    /// The file's lock, which a write holds until it has ended. Meanwhile the file is older than `kept`.
    writing: Weak<Result<FileLock, FileError>>,
    saver: Saver,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Kept {
    list: EntryList,
    #[serde(default)]
    relaying: Relaying,
}

#[derive(Serialize)]
struct Stored<T> {
    format: u32,
    #[serde(flatten)]
    kept: T,
}

#[derive(Deserialize)]
struct Format {
    format: u32,
}

impl Entries {
    /// How often a running client must repeat what it has noted of its entry and its exits.
    pub const RENEWAL_INTERVAL: Duration = Duration::from_secs(3600);

    /// The list in `~/.nym/entries`. For a user without a home folder it lasts as long as the process.
    pub fn of_user(network: &NymNetworkDetails) -> Self {
        let home = std::env::home_dir().filter(|home| home.is_dir());
        Self::shared(home.map(|home| home.join(".nym/entries")).as_deref(), network)
    }

    /// The list in another folder, for a service that is its machine's user of the network.
    pub fn in_folder(folder: &Path, network: &NymNetworkDetails) -> Self {
        Self::shared(Some(folder), network)
    }

    /// Applies a change to the latest list at the present time, and stores the result.
    pub fn change<T>(&self, change: impl FnOnce(&mut EntryList, u64) -> T) -> T {
        self.change_all(|kept, now| change(&mut kept.list, now))
    }

    /// The latest list, with the present time.
    pub fn read(&self) -> (EntryList, u64) {
        (self.read_all().list, now())
    }

    /// The nodes of `pool` that the client tries as its entry, in the order of [`EntryList::order`].
    pub fn order<'a>(&self, network: &'a Topology, pool: Pool<&Node>) -> Vec<&'a Node> {
        let (pool, exits) = (pool.filter_map(|node| Some(network.candidate(node))), network.exit_sites());
        let find = |identity: &[u8; 32]| {
            let node = network.node(identity).filter(|node| node.entry.is_some() || node.vpn.is_some())?;
            node.packet_key.map(|_| network.candidate(node))
        };
        let order = self.change(|list, now| {
            list.update(find, now);
            list.order(&pool, &exits, now, &mut rand::thread_rng())
        });
        order.into_iter().filter_map(|candidate| network.node(&candidate.site.identity)).collect()
    }

    /// The same for a new stored identity, as [`EntryList::own_order`].
    pub fn own_order<'a>(&self, network: &'a Topology, pool: Pool<&Node>) -> Vec<&'a Node> {
        let (pool, (list, now)) = (pool.filter_map(|node| Some(network.candidate(node))), self.read());
        let order = list.own_order(&pool, &network.exit_sites(), now, &mut rand::thread_rng());
        order.into_iter().filter_map(|candidate| network.node(&candidate.site.identity)).collect()
    }

    fn change_all<T>(&self, change: impl FnOnce(&mut Kept, u64) -> T) -> T {
        let mut cached = self.cached.lock();
        let Some(file) = &self.file else { return change(&mut cached.kept, now()) };
        let lock = cached.writing.upgrade().unwrap_or_else(|| Arc::new(FileLock::wait_beside(file)));
        let is_newer = cached.load(file);
        let before = cached.kept.clone();
        let result = change(&mut cached.kept, now());
        if cached.kept == before {
            return result;
        }
        if is_newer {
            cached.note_write(Err(format!("a newer release has written {}", file.display())));
            return result;
        }
        cached.writing = Arc::downgrade(&lock);
        let saver = cached.saver.clone();
        drop(cached);
        let cached = self.cached.clone();
        let file = file.clone();
        saver.save(move || {
            let kept = cached.lock().kept.clone();
            let text = serde_json::to_vec(&Stored { format: FORMAT, kept }).expect("its keys are text");
            let written = match &*lock {
                Ok(_) => nym_files::write_private(&file, &text).map_err(|error| error.to_string()),
                Err(error) => Err(error.to_string()),
            };
            cached.lock().note_write(written);
        });
        result
    }

    fn read_all(&self) -> Kept {
        let mut cached = self.cached.lock();
        if let Some(file) = &self.file {
            cached.load(file);
        }
        cached.kept.clone()
    }

    fn shared(folder: Option<&Path>, network: &NymNetworkDetails) -> Self {
        static LISTS: Mutex<BTreeMap<PathBuf, Arc<Mutex<Cached>>>> = Mutex::new(BTreeMap::new());
        let path = folder.unwrap_or(Path::new("")).join(file_name(network));
        Self { cached: LISTS.lock().entry(path.clone()).or_default().clone(), file: folder.map(|_| path) }
    }
}

impl Cached {
    fn note_write(&mut self, written: Result<(), String>) {
        if let (Err(error), false) = (&written, self.is_unsaved) {
            tracing::warn!(error, "cannot store the entry gateways, so the next run will draw others");
        }
        self.is_unsaved = written.is_err();
    }

    /// Returns whether the file has a later format. A damaged file is as good as none. If it cannot be read, the last list stays.
    fn load(&mut self, file: &Path) -> bool {
        if self.writing.strong_count() > 0 {
            return false;
        }
        let Ok(text) = nym_files::read(file).map(Option::unwrap_or_default) else { return false };
        let format = serde_json::from_slice::<Format>(&text).map(|stored| stored.format);
        let is_newer = format.is_ok_and(|format| format > FORMAT);
        if !self.is_unsaved && !is_newer {
            self.kept = serde_json::from_slice(&text).unwrap_or_default();
        }
        is_newer
    }
}

impl Topology {
    /// The node with this identity.
    pub fn node(&self, identity: &[u8; 32]) -> Option<&Node> {
        self.nodes.iter().find(|node| node.identity == *identity)
    }

    fn candidate(&self, node: &Node) -> Candidate {
        Candidate {
            site: node.site_as_entry(None),
            stake: self.stakes.of(&node.identity).unwrap_or(0),
            offers_all: node.entry.is_some() && node.vpn.is_some(),
            relays_at: self.relay_addresses(node).iter().map(ToString::to_string).collect(),
        }
    }

    fn exit_sites(&self) -> [Vec<Site>; 3] {
        [Service::NetworkRequester, Service::PacketRouter, Service::VpnExit]
            .map(|service| self.default_pool(service).weights().map(|(node, _)| node.site()).collect())
    }
}

impl Node {
    /// As an exit, with all its addresses.
    pub fn site(&self) -> Site {
        let operator = self.vpn.as_ref().and_then(|vpn| vpn.operator.clone());
        Site { identity: self.identity, operator, addresses: self.ip_addresses.clone() }
    }

    /// As an entry, with the address that the client has `connected` to, or else the one that it would try first.
    pub fn site_as_entry(&self, connected: Option<std::net::IpAddr>) -> Site {
        let first = self.ip_addresses.iter().copied().min_by_key(|address| address.to_canonical().is_ipv6());
        Site { addresses: Vec::from_iter(connected.or(first)), ..self.site() }
    }
}

/// Servers and anchors change while a network stays the same. Local networks share names and contracts, and differ in their ports.
fn file_name(network: &NymNetworkDetails) -> String {
    let is_local = Sources::of(network).is_ok_and(|sources| sources.are_local());
    let endpoint = network.endpoints.first().filter(|_| is_local).map(|endpoint| endpoint.nyxd_url.authority());
    let contract = network.contracts.mixnet_contract_address.as_deref();
    let key = [Some(network.network_name.as_str()), contract, endpoint].map(Option::unwrap_or_default).join("\n");
    format!("{}.json", hex::encode(&Sha256::digest(key)[..8]))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    /// As another process has it.
    fn at(file: &Path) -> Entries {
        Entries { file: Some(file.to_owned()), ..Entries::default() }
    }

    fn exits(entries: &Entries) -> usize {
        let (list, now) = entries.read();
        (0..=255).filter(|number| list.was_exit(&[*number; 32], now)).count()
    }

    #[test]
    fn processes_lose_none_of_each_others_changes() {
        let folder = tempfile::tempdir().unwrap();
        let file = &folder.path().join("entries/list.json");
        std::thread::scope(|scope| {
            for number in 0..8 {
                scope.spawn(move || at(file).change(|list, now| list.note_exit(&[number; 32], now)));
            }
        });
        assert_eq!(exits(&at(file)), 8);
    }

    #[test]
    fn a_damaged_file_is_replaced_and_a_newer_one_is_left_alone() {
        let folder = tempfile::tempdir().unwrap();
        let file = &folder.path().join("list.json");
        for (text, stored) in [("{", 2), (r#"{"format":2,"list":[]}"#, 0)] {
            std::fs::write(file, text).unwrap();
            let entries = at(file);
            (0..2).for_each(|number| entries.change(|list, now| list.note_exit(&[number; 32], now)));
            assert_eq!([exits(&entries), exits(&at(file))], [2, stored]);
        }
    }

    /// A file with another name or form would count as none.
    #[test]
    fn a_released_file_is_found_and_read_whole() {
        let folder = Path::new("tests/released/f17ea1db");
        let read = |name| std::fs::read_to_string(folder.join(name)).unwrap();
        let network = nym_network::Network::from_env_text(&read("localnet.env")).unwrap();
        let kept = Entries::in_folder(folder, &network.details).read_all();
        let stored: serde_json::Value = read("6c762e35e49e8876.json").parse().unwrap();
        assert_eq!(serde_json::to_value(Stored { format: FORMAT, kept }).unwrap(), stored);
    }
}
