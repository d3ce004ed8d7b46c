//! The gateways that a relay can use, in their order (`docs/protocol/relay.md` §1.1).

use std::any::Any;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nym_io::disk::Saver;
use nym_network::ListedGateway;
use serde::{Deserialize, Serialize};

use super::failover::Cause;
use super::now;

pub(crate) const FILE: &str = "relay.json";
/// Seconds for which a failure changes the order of the gateways.
pub(crate) const FAILURE_LIFETIME: u64 = 600;

/// Addresses of gateways, each with the Unix time of its latest failure.
pub type RelayOrder = Vec<(ListedGateway, Option<i64>)>;

/// The user's list of entries, as a relay needs it. `nym_topology::Entries` is one.
pub trait EntryStore: Any + Send + Sync {
    /// The list's gateways, and what it knows of these `others`.
    fn relays(&self, others: &[[u8; 32]]) -> Relays;

    /// Records an event. Returns whether an earlier entry, which has failed, must be tried again.
    fn note(&self, identity: &[u8; 32], event: GatewayEvent) -> bool;
}

/// What an [`EntryStore`] knows.
#[derive(Clone, Debug, Default)]
pub struct Relays {
    /// The list's gateways that relay, in the order in which they are tried.
    pub members: RelayOrder,
    /// The addresses that gateways have signed in the latest node list.
    pub signed: Vec<ListedGateway>,
    /// The gateways that have been exits of the user within a day.
    pub exits: Vec<[u8; 32]>,
    /// Whether the network's gateways are known to relay.
    pub is_supported: bool,
}

/// What a gateway has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GatewayEvent {
    /// It has seen this machine's address.
    Contact,
    /// It was the list's first choice, and works.
    Answer,
    /// It has not answered. This machine may be offline.
    Silence,
    /// It has failed although the line works.
    Fault,
}

pub(crate) struct Known {
    pub(crate) store: Arc<dyn EntryStore>,
    /// The addresses of the entry in use, or of a stored identity's.
    entry: Vec<ListedGateway>,
    /// Those of the network's file.
    pub(crate) listed: Vec<ListedGateway>,
    /// An entry that the user has named, and that the client has not used yet.
    preferred: Option<[u8; 32]>,
    /// Unix times by address. The store has them only for its members.
    failures: BTreeMap<String, i64>,
    /// Addresses that have taken no connection. They become failures once another takes one, which shows that this machine is online.
    unreachable: BTreeMap<String, i64>,
    file: Option<PathBuf>,
    saver: Saver,
    pub(crate) needs_tls: bool,
    /// Every gateway has failed, and none has answered since.
    pub(crate) has_outage: bool,
}

/// A damaged file is as good as none.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Stored {
    entry: Vec<String>,
}

impl Known {
    pub(crate) fn load(
        store: Arc<dyn EntryStore>,
        listed: Vec<ListedGateway>,
        folder: Option<&Path>,
        preferred: Option<&str>,
    ) -> Self {
        let file = folder.map(|folder| folder.join(FILE));
        let read = |file: &PathBuf| serde_json::from_slice(&nym_files::read(file).ok()??).ok();
        let stored: Stored = file.as_ref().and_then(read).unwrap_or_default();
        Self {
            store,
            entry: stored.entry.iter().filter_map(|text| text.parse().ok()).collect(),
            listed,
            preferred: preferred.and_then(|text| bs58::decode(text).into_vec().ok()?.try_into().ok()),
            failures: BTreeMap::new(),
            unreachable: BTreeMap::new(),
            file,
            saver: Saver::default(),
            needs_tls: false,
            has_outage: false,
        }
    }

    /// The gateways that it knows apart from the user's list.
    pub(crate) fn others(&self) -> Vec<[u8; 32]> {
        let known = self.entry.iter().chain(&self.listed).map(|gateway| gateway.identity);
        self.preferred.into_iter().chain(known).collect()
    }

    pub(crate) fn relays(&self) -> Relays {
        self.store.relays(&self.others())
    }

    pub(crate) fn order(&self) -> RelayOrder {
        self.order_with(&self.relays(), now())
    }

    /// The usable addresses. Those that have failed come last.
    pub(crate) fn order_with(&self, relays: &Relays, now: i64) -> RelayOrder {
        // An entry of upstream's network takes the request for a client's connection.
        if !relays.is_supported && self.listed.is_empty() {
            return Vec::new();
        }
        let members = || relays.members.iter().map(|(gateway, _)| gateway);
        let named = relays.signed.iter().filter(|gateway| Some(gateway.identity) == self.preferred);
        let listed = self.listed.iter().filter(|gateway| !relays.exits.contains(&gateway.identity));
        let mut order = RelayOrder::new();
        for gateway in self.entry.iter().chain(named).chain(members()).chain(listed) {
            let is_same = |other: &&ListedGateway| other.identity == gateway.identity;
            let with_tls = members().chain(&relays.signed).filter(is_same).filter(|one| one.uses_tls);
            let gateway = with_tls.min_by_key(|one| *one != gateway).unwrap_or(gateway);
            if self.needs_tls && !gateway.uses_tls || order.iter().any(|(earlier, _)| earlier == gateway) {
                continue;
            }
            let stored = relays.members.iter().find(|(member, _)| is_same(&member)).and_then(|(_, at)| *at);
            let own = [&self.failures, &self.unreachable].map(|times| times.get(&gateway.to_string()).copied());
            let times = own.into_iter().chain([stored]).flatten();
            order.push((gateway.clone(), times.filter(|at| now.abs_diff(*at) < FAILURE_LIFETIME).max()));
        }
        order.sort_by_key(|(gateway, failed_at)| (*failed_at, Some(gateway.identity) != self.preferred));
        order
    }

    pub(crate) fn set_entry(&mut self, addresses: &[ListedGateway]) {
        if addresses.is_empty() {
            return;
        }
        self.preferred = None;
        if self.entry == addresses {
            return;
        }
        self.entry = addresses.to_vec();
        let Some(file) = self.file.clone() else { return };
        let stored = Stored { entry: addresses.iter().map(ToString::to_string).collect() };
        let text = serde_json::to_vec(&stored).expect("it is a plain structure");
        self.saver.save(move || {
            if let Err(error) = nym_files::write_private(&file, &text) {
                tracing::debug!(%error, "cannot save the gateway that relays requests");
            }
        });
    }

    /// The gateway has taken a connection, so the addresses that have taken none are at fault.
    pub(crate) fn note_connection(&mut self, gateway: &ListedGateway) {
        self.unreachable.remove(&gateway.to_string());
        let order = self.order();
        for (failed, _) in order.iter().filter(|(one, _)| self.unreachable.contains_key(&one.to_string())) {
            let mut addresses = order.iter().filter(|(other, _)| other.identity == failed.identity);
            if addresses.all(|(other, failed_at)| other != gateway && failed_at.is_some()) {
                self.store.note(&failed.identity, GatewayEvent::Silence);
            }
        }
        self.failures.append(&mut self.unreachable);
        self.store.note(&gateway.identity, GatewayEvent::Contact);
    }

    /// The gateway has passed on an answer, or said why it cannot. One that only stands in for a single server does not become an entry by that.
    pub(crate) fn note_answer(&mut self, gateway: &ListedGateway) {
        let relays = self.relays();
        // A stored identity's gateway or a named one may happen to be a spare. It comes first here, and must not do so in the list.
        let is_own =
            self.preferred == Some(gateway.identity) || self.entry.iter().any(|own| own.identity == gateway.identity);
        let place = relays.members.iter().position(|(member, _)| member.identity == gateway.identity);
        let is_member = place.is_some_and(|place| place == 0 || !is_own);
        let order = self.order_with(&relays, now());
        let is_first = order.first().is_some_and(|(first, _)| first.identity == gateway.identity);
        self.has_outage = false;
        self.failures.remove(&gateway.to_string());
        if is_member && is_first && self.store.note(&gateway.identity, GatewayEvent::Answer) {
            // The store knows which of its members still count as failed.
            for (member, _) in relays.members.iter().filter(|(member, _)| member.identity != gateway.identity) {
                self.failures.remove(&member.to_string());
            }
        }
    }

    pub(crate) fn note_failure(&mut self, gateway: &ListedGateway, cause: Cause) {
        let event = match cause {
            Cause::Server => return,
            Cause::Address => None,
            Cause::Hang => Some(GatewayEvent::Silence),
            Cause::Gateway => Some(GatewayEvent::Fault),
        };
        if let Some(event) = event {
            let addresses = self.order().into_iter().filter(|(other, _)| other.identity == gateway.identity);
            self.failures.extend(addresses.map(|(address, _)| (address.to_string(), now())));
            self.store.note(&gateway.identity, event);
        } else {
            self.unreachable.insert(gateway.to_string(), now());
        }
        self.has_outage |= self.order().iter().all(|(_, failed_at)| failed_at.is_some());
    }

    /// No address has taken a connection, which says nothing about any of them.
    pub(crate) fn note_offline(&mut self) {
        self.unreachable.clear();
    }
}
