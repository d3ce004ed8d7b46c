//! The choice of gateways, by the user's list of entries (`docs/protocol/hops.md` §6).
//!
//! The worker stores the list. It is the bytes of every call, and the changed list is the bytes of the answer.

use std::net::IpAddr;

use nym_client_core::entries::{Candidate, EntryList, ExitStanding, Site, Verdict};
use nym_client_core::topology::HopKind;
use nym_client_core::{NodeIdentity, Pool};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::Answer;
use crate::client::Client;
use crate::stakes::{identity, report};

/// Times are Unix seconds. An `order` in an answer has indices into `gateways`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Call {
    /// The entries to try, which of them are `kept` from before, and the hop's stake.
    Order { gateways: Vec<Gateway>, purpose: Purpose, allows_related: bool, now: u64 },
    /// The exits to try behind this entry, and the hop's stake.
    Exits { gateways: Vec<Gateway>, entry: Gateway, allows_related: bool, now: u64 },
    /// Whether the gateway is fit for that role.
    Note { event: Event, identity: NodeIdentity, now: u64 },
}

/// `Node` in `../src/worker/directory.ts`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Gateway {
    identity: String,
    /// The first is its address as an entry.
    ips: Vec<IpAddr>,
    operator: Option<String>,
    performance: u8,
    offers_all: bool,
    is_exit: bool,
    /// As an entry, by the user's settings.
    #[serde(default)]
    is_allowed: bool,
}

/// What a client needs an entry for.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Purpose {
    StoredIdentity,
    Messages,
    AnyExit,
    NamedExit(String),
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Event {
    Answer,
    Silence,
    Fault,
    Contact,
    OwnEntry,
    Exit,
    NamedExit,
}

pub fn answer(call: Call, stored: &[u8], client: &Client) -> Answer {
    // A damaged list is as good as none.
    let mut list: EntryList = serde_json::from_slice(stored).unwrap_or_default();
    let value = match call {
        Call::Order { gateways, purpose, allows_related, now } => {
            order(&mut list, client, &gateways, &purpose, allows_related, now)
        }
        Call::Exits { gateways, entry, allows_related, now } => {
            let entry = entry.site_as_entry().ok_or("the entry's identity is malformed")?;
            let pool = list.exits(exit_pool(client, &gateways), |(_, site)| site, &entry, allows_related, now);
            let order: Vec<usize> = pool.order(&mut rand::thread_rng()).into_iter().map(|(index, _)| *index).collect();
            json!({ "order": order, "report": report(pool.report()) })
        }
        Call::Note { event, identity, now } => note(&mut list, event, &identity.to_bytes(), now).into(),
    };
    Ok((value, serde_json::to_vec(&list)?))
}

impl Gateway {
    fn site(&self) -> Option<Site> {
        Some(Site { identity: identity(&self.identity)?, operator: self.operator.clone(), addresses: self.ips.clone() })
    }

    fn site_as_entry(&self) -> Option<Site> {
        Some(Site { addresses: Vec::from_iter(self.ips.first().copied()), ..self.site()? })
    }

    fn candidate(&self, client: &Client) -> Option<Candidate> {
        let site = self.site_as_entry()?;
        let stake = client.stake_of(&site.identity).unwrap_or(0);
        Some(Candidate { site, stake, offers_all: self.offers_all, relays_at: Vec::new() })
    }
}

fn order(
    list: &mut EntryList,
    client: &Client,
    gateways: &[Gateway],
    purpose: &Purpose,
    allows_related: bool,
    now: u64,
) -> Value {
    let candidates: Vec<Option<Candidate>> = gateways.iter().map(|gateway| gateway.candidate(client)).collect();
    let index_of = |identity: &[u8; 32]| {
        candidates.iter().position(|candidate| candidate.as_ref().is_some_and(|one| one.site.identity == *identity))
    };
    list.update(|identity| candidates[index_of(identity)?].clone(), now);

    let named = match purpose {
        Purpose::NamedExit(named) => gateways.iter().find(|gateway| gateway.identity == *named).and_then(Gateway::site),
        _ => None,
    };
    let is_related = |entry: &Candidate| {
        named.as_ref().and_then(|exit| entry.site.relation(exit)).is_some_and(|one| one.is_refused(allows_related))
    };
    let entries = pool(client, HopKind::Entry, gateways, |_| true)
        .narrowed(|index| gateways[*index].is_allowed)
        .filter_map(|index| candidates[index].clone())
        .without(is_related);

    let exits = exit_pool(client, gateways);
    let to_leave = |((_, site), _): (&(usize, Site), u64)| match allows_related {
        true => Site { identity: site.identity, operator: None, addresses: Vec::new() },
        false => site.clone(),
    };
    let kinds = [exits.weights().map(to_leave).collect()];
    let mut order = match purpose {
        Purpose::StoredIdentity => list.own_order(&entries, &kinds, now, &mut rand::thread_rng()),
        _ => list.order(&entries, &kinds, now, &mut rand::thread_rng()),
    };
    if matches!(purpose, Purpose::AnyExit) {
        order.retain(|entry| {
            list.exits(exits.clone(), |(_, site)| site, &entry.site, allows_related, now).weights().next().is_some()
        });
    }

    let identities = || order.iter().map(|entry| &entry.site.identity);
    let kept = identities().filter(|identity| list.standing(identity, now) == ExitStanding::Entry);
    json!({
        "order": identities().filter_map(index_of).collect::<Vec<_>>(),
        "kept": kept.filter_map(index_of).collect::<Vec<_>>(),
        "report": report(entries.report()),
    })
}

/// Another tab may have given the gateway the other role since this client took its order.
fn note(list: &mut EntryList, event: Event, identity: &[u8; 32], now: u64) -> bool {
    match event {
        Event::Answer => return list.note_answer(identity, now) == Verdict::Proceed && !list.was_exit(identity, now),
        Event::Silence => list.note_silence(identity, now),
        Event::Fault => list.note_fault(identity, now),
        Event::Contact => list.note_contact(identity, now),
        Event::OwnEntry => list.note_own_entry(identity, now),
        Event::Exit if list.standing(identity, now) == ExitStanding::Entry => return false,
        Event::Exit => list.note_exit(identity, now),
        Event::NamedExit => {
            let standing = list.standing(identity, now);
            list.note_exit(identity, now);
            return standing < ExitStanding::Contacted;
        }
    }
    true
}

fn exit_pool(client: &Client, gateways: &[Gateway]) -> Pool<(usize, Site)> {
    pool(client, HopKind::Exit, gateways, |gateway| gateway.is_exit)
        .filter_map(|index| Some((index, gateways[index].site()?)))
}

fn pool(client: &Client, hop: HopKind, gateways: &[Gateway], serves: fn(&Gateway) -> bool) -> Pool<usize> {
    let serving = gateways.iter().enumerate().filter(|(_, gateway)| serves(gateway));
    client.pool(hop, serving.filter_map(|(index, node)| Some((index, identity(&node.identity)?, node.performance))))
}
