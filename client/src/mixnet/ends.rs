//! What a running client notes of its entry and its exits in the user's list (`docs/protocol/hops.md` §6).

use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;

use nym_topology::{Entries, EntryList, Site, Topology};
use parking_lot::Mutex;
use tokio::time::sleep;

use super::line::{Line, Mark};

/// The gateway that sees the user's address, and those that see the user's traffic.
#[derive(Debug, Default)]
pub(super) struct Ends {
    pub(super) entries: Entries,
    pub(super) allows_related: bool,
    pub(super) is_stored: bool,
    pub(super) entry: [u8; 32],
    /// Unknown behind a proxy or a transport of the program.
    pub(super) connected_to: Arc<Mutex<Option<IpAddr>>>,
    pub(super) exits: Mutex<Vec<[u8; 32]>>,
}

impl Ends {
    pub(super) fn entry_site(&self, network: Option<&Topology>) -> Site {
        let connected_to = *self.connected_to.lock();
        match network.and_then(|network| network.node(&self.entry)) {
            Some(node) => node.site_as_entry(connected_to),
            None => Site { identity: self.entry, operator: None, addresses: Vec::from_iter(connected_to) },
        }
    }

    /// These are the exits in use from now on.
    pub(super) fn note_exits(&self, exits: Vec<[u8; 32]>) {
        *self.exits.lock() = exits;
        self.renew();
    }

    /// Whether an exit is to blame for its silence since `mark`. It is only if cover loops have returned in that time. Otherwise
    /// the entry is, unless this machine was offline.
    pub(super) fn blames_exit(&self, line: &Line, mark: Mark) -> bool {
        let loops_return = line.returns_loops_since(mark);
        if !loops_return && !line.was_down_since(mark.time) {
            self.note_fault("neither the exit's answers nor cover loops arrive, so the client keeps its exit");
        }
        loops_return
    }

    pub(super) fn note_fault(&self, symptom: &str) {
        tracing::warn!("{symptom}. The entry gateway may be dropping packets: if this lasts, restart the client");
        self.entries.change(|list, now| list.note_fault(&self.entry, now));
    }

    pub(super) async fn keep_renewing(&self) -> Infallible {
        loop {
            sleep(Entries::RENEWAL_INTERVAL).await;
            self.renew();
        }
    }

    fn renew(&self) {
        let exits = self.exits.lock().clone();
        let note_entry = if self.is_stored { EntryList::note_own_entry } else { EntryList::note_contact };
        self.entries.change(|list, now| {
            note_entry(list, &self.entry, now);
            exits.iter().for_each(|exit| list.note_exit(exit, now));
        });
    }
}
