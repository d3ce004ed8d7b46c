//! The gateways that a relay can use, and what the client's folder remembers of them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use nym_network::ListedGateway;
use serde::{Deserialize, Serialize};

use super::now;

pub(crate) const FILE: &str = "relay.json";
/// Seconds for which a contact or an answer is remembered.
const CONTACT_LIFETIME: u64 = 3600;
/// Seconds for which a failure changes the order of the gateways.
pub(crate) const FAILURE_LIFETIME: u64 = 600;
/// Seconds after which a repeated event is written to the file again.
const STORED_PRECISION: u64 = 60;

/// The Unix time of the latest event, by a gateway's identity in base58 or by one of its addresses.
type Times = BTreeMap<String, i64>;

#[derive(Default)]
pub(crate) struct Known {
    /// The addresses of the client's entry.
    entry: Vec<ListedGateway>,
    /// Those of the network's file, the one that has worked last first.
    listed: Vec<ListedGateway>,
    /// The identity of an entry that the user has named, and that the client has not used yet.
    preferred: Option<String>,
    events: Events,
    /// Addresses that have taken no connection. They become failures once another takes one, which shows that this machine is online.
    unreachable: Times,
    file: Option<PathBuf>,
    pub(crate) needs_tls: bool,
    pub(crate) excluded: BTreeSet<String>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Events {
    /// The gateway has seen this machine's address.
    contacts: Times,
    /// A server has answered through it.
    answers: Times,
    /// It has failed, whatever the server.
    failures: Times,
}

/// A damaged file is as good as none.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Stored {
    entry: Vec<String>,
    #[serde(flatten)]
    events: Events,
}

pub(crate) fn identity(gateway: &ListedGateway) -> String {
    bs58::encode(gateway.identity).into_string()
}

impl Known {
    pub(crate) fn load(mut listed: Vec<ListedGateway>, folder: Option<&Path>, preferred: Option<String>) -> Self {
        let mut known = Self { preferred, file: folder.map(|folder| folder.join(FILE)), ..Self::default() };
        known.entry = known.stored().entry.iter().filter_map(|text| text.parse().ok()).collect();
        known.events = known.merged_events();
        // So that successive commands show the machine's address to few gateways.
        let Events { contacts, answers, .. } = &known.events;
        listed.sort_by_cached_key(|gateway| {
            Reverse([answers, contacts].map(|times| times.get(&identity(gateway)).copied()))
        });
        Self { listed, ..known }
    }

    /// The usable gateways, each with the time of its latest failure. Those with one come last, and the entry first.
    pub(crate) fn order(&self, now: i64) -> Vec<(ListedGateway, Option<i64>)> {
        let is_usable = |gateway: &&ListedGateway| {
            (gateway.uses_tls || !self.needs_tls) && !self.excluded.contains(&identity(gateway))
        };
        let with_failure = |gateway: &ListedGateway| {
            let (failures, address) = (&self.events.failures, gateway.to_string());
            let times = [failures.get(&identity(gateway)), failures.get(&address), self.unreachable.get(&address)];
            (
                gateway.clone(),
                times.into_iter().flatten().copied().filter(|at| now.abs_diff(*at) < FAILURE_LIFETIME).max(),
            )
        };
        let others = self.listed.iter().filter(|gateway| !self.entry.contains(gateway));
        let mut order: Vec<_> = self.entry.iter().chain(others).filter(is_usable).map(with_failure).collect();
        order.sort_by_cached_key(|(gateway, failed_at)| (*failed_at, Some(identity(gateway)) != self.preferred));
        order
    }

    pub(crate) fn set_entry(&mut self, addresses: &[ListedGateway]) {
        if addresses.is_empty() {
            return;
        }
        self.preferred = None;
        if self.entry != addresses {
            self.entry = addresses.to_vec();
            self.store();
        }
    }

    pub(crate) fn note_contact(&mut self, identity: &[u8; 32]) {
        if !self.unreachable.is_empty() {
            self.events.failures.append(&mut self.unreachable);
            self.store();
        }
        self.note(|events| &mut events.contacts, bs58::encode(identity).into_string());
    }

    pub(crate) fn note_answer(&mut self, gateway: &ListedGateway) {
        self.note(|events| &mut events.answers, identity(gateway));
    }

    pub(crate) fn note_failure(&mut self, gateway: &ListedGateway) {
        self.note(|events| &mut events.failures, identity(gateway));
    }

    pub(crate) fn note_unreachable(&mut self, address: &ListedGateway) {
        self.unreachable.insert(address.to_string(), now());
    }

    /// No address has taken a connection, which says nothing about any of them.
    pub(crate) fn note_offline(&mut self) {
        self.unreachable.clear();
    }

    pub(crate) fn contacts(&self) -> Times {
        self.merged_events().contacts
    }

    fn note(&mut self, times: fn(&mut Events) -> &mut Times, key: String) {
        let now = now();
        let before = times(&mut self.events).insert(key, now);
        let period = |time: i64| time.unsigned_abs() / STORED_PRECISION;
        if before.map(period) != Some(period(now)) {
            self.store();
        }
    }

    /// Those of this process and of the folder's other commands.
    fn merged_events(&self) -> Events {
        let (stored, now) = (self.stored().events, now());
        let merge = |mut times: Times, own: &Times, lifetime: u64| {
            let is_current = |at: i64| now.abs_diff(at) < lifetime;
            times.retain(|_, at| is_current(*at));
            for (key, at) in own.iter().filter(|(_, at)| is_current(**at)) {
                let latest = times.entry(key.clone()).or_insert(*at);
                *latest = (*at).max(*latest);
            }
            times
        };
        Events {
            contacts: merge(stored.contacts, &self.events.contacts, CONTACT_LIFETIME),
            answers: merge(stored.answers, &self.events.answers, CONTACT_LIFETIME),
            failures: merge(stored.failures, &self.events.failures, FAILURE_LIFETIME),
        }
    }

    fn stored(&self) -> Stored {
        let read = |file: &PathBuf| serde_json::from_slice(&nym_files::read(file).ok()??).ok();
        self.file.as_ref().and_then(read).unwrap_or_default()
    }

    fn store(&mut self) {
        self.events = self.merged_events();
        let Some(file) = &self.file else { return };
        let stored =
            Stored { entry: self.entry.iter().map(ToString::to_string).collect(), events: self.events.clone() };
        let text = serde_json::to_vec(&stored).expect("it is a plain structure");
        if let Err(error) = nym_files::write_private(file, &text) {
            tracing::debug!(%error, "cannot save the gateway that relays requests");
        }
    }
}
