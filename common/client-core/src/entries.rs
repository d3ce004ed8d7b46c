//! The few entries that a user keeps, and the exits that they rule out (`docs/protocol/hops.md` §6).
//!
//! Times are Unix seconds.

mod site;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use rand::Rng;
use serde::{Deserialize, Serialize};
use site::Key;
pub use site::{Relation, Site};

use crate::Pool;

/// Entries that have answered.
const MAX_ENTRIES: usize = 3;
/// Spares for one choice of entries. With 30% of the gateways down, all are dead for one new user in 15,000.
const MAX_SPARES: usize = 8;
/// Spares for all choices, such as countries, that a user has made.
const MAX_STORED_SPARES: usize = 4 * MAX_SPARES;
/// As many as a client tries behind one entry.
const MAX_STANDBY_EXITS: usize = 2;
/// For which a gateway that has failed comes last.
const FAILURE_LIFETIME: u64 = 600;
const HOUR: u64 = 3600;
const DAY: u64 = 24 * HOUR;
/// For which the gateway of a stored identity is remembered. That client may not run for weeks.
const OWN_ENTRY_LIFETIME: u64 = 30 * DAY;

/// What one user keeps for one network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryList {
    /// Gateways that have answered, in the order in which they are tried.
    entries: Vec<Member>,
    /// The next draws. They are stored, so that all clients take the same ones, and blocking them yields no further draw.
    spares: Vec<Member>,
    /// When an entry last made room for a spare.
    replaced_at: Option<u64>,
    /// Entries that have left the list.
    former: Records,
    /// Other gateways that have seen the user's address.
    contacts: Records,
    /// Gateways that have seen the user's traffic.
    exits: Records,
    /// They come first while the first entry is down. With a new exit in each outage, the second entry would soon meet an accomplice.
    standby_exits: Vec<Key>,
}

/// A gateway that can be an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// With the one address that the client would connect to.
    pub site: Site,
    /// In NYM; 0 if it is unknown.
    pub stake: u64,
    /// Whether it is an entry for the mixnet and for WireGuard.
    pub offers_all: bool,
    /// Where it relays requests, for clients that have not read the node list yet. Empty if it does not.
    pub relays_at: Vec<String>,
}

/// Whether a gateway may be an exit of the user, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExitStanding {
    /// It may.
    Free,
    /// It is the next entry if the others fail, so it comes after the free ones.
    Spare,
    /// It is not on the list, but has seen the user's address lately, so it comes last.
    Contacted,
    /// It is an entry of the user, or was one within a day.
    Entry,
}

/// What to do after a gateway has answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Verdict {
    /// Use it.
    Proceed,
    /// An earlier entry may have failed only because this machine was offline. Take the first of the order again.
    Retry,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Member {
    identity: Key,
    /// At its draw.
    stake: u64,
    relays_at: Vec<String>,
    /// Whether the latest node list has it.
    is_listed: bool,
    failed_at: Option<u64>,
    /// Since its last answer, it has failed while the line worked.
    is_down: bool,
    /// The first failure of a spare since an entry has last answered.
    tried_at: Option<u64>,
}

/// The time at which each record ends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Records(BTreeMap<Key, u64>);

impl EntryList {
    /// Takes note of a node list. `find` gives what that says of a gateway. An entry that is missing is passed over and keeps its
    /// place, so that neither an outage nor the signers can clear the list. One that has lost half of its stake leaves.
    pub fn update(&mut self, find: impl Fn(&[u8; 32]) -> Option<Candidate>, now: u64) {
        let stays = |member: &mut Member| {
            let found = find(&member.identity.0);
            member.is_listed = found.is_some();
            found.is_none_or(|found| {
                member.relays_at = found.relays_at;
                found.stake == 0 || found.stake >= member.stake.div_ceil(2)
            })
        };
        for left in self.entries.extract_if(.., |member| !stays(member)) {
            self.former.note(left.identity, DAY, now);
        }
        let is_current = |spare: &Member| spare.is_listed && spare.tried_at.is_none_or(|at| now.abs_diff(at) < DAY);
        self.spares.retain_mut(|spare| stays(spare) && is_current(spare));
        self.standby_exits.retain(|exit| find(&exit.0).is_some());
    }

    /// The gateways of `pool` to try, in this order: the entries, then the spares, and those that have just failed last. It draws
    /// the spares that are missing, and puts those of `pool` first. `exits` has the network's exits of each kind, and the list
    /// always leaves one of each.
    ///
    /// Where that leaves no room for a spare, the order ends with gateways that do not join the list. A client that needs an exit
    /// skips those that leave it none.
    pub fn order<'a>(
        &mut self,
        pool: &'a Pool<Candidate>,
        exits: &[Vec<Site>],
        now: u64,
        rng: &mut impl Rng,
    ) -> Vec<&'a Candidate> {
        let drawn = preferring_all_services(pool, rng);
        let usable: BTreeMap<Key, &Candidate> = drawn.iter().map(|one| (Key(one.site.identity), *one)).collect();
        let is_usable = |member: &Member| usable.contains_key(&member.identity);
        if self.entries.first().is_some_and(|first| is_usable(first) && first.failed_at.is_none() && !first.is_down) {
            self.release_exits(exits, now);
        }
        let mut spares = self.spares.iter().filter(|spare| is_usable(spare)).count();
        let mut others: Vec<&Candidate> = Vec::new();
        for candidate in drawn {
            let key = Key(candidate.site.identity);
            if spares >= MAX_SPARES {
                break;
            } else if self.is_member(key) || self.exits.has(key, now) || self.standby_exits.contains(&key) {
                continue;
            }
            // Where every exit has seen the user's address, the second test passes and the first still leaves one.
            if leaves_exits(candidate, exits, |exit| self.is_member(exit) || self.former.has(exit, now))
                && leaves_exits(candidate, exits, |exit| self.is_taken(exit, now))
            {
                self.spares.push(Member::new(candidate));
                spares += 1;
            } else {
                others.push(candidate);
            }
        }
        // Requests without a node list take the first spare, which should be the gateway that this choice leads to.
        self.spares.sort_by_key(|spare| !is_usable(spare));
        self.spares.truncate(MAX_STORED_SPARES);

        let mut order: Vec<&Candidate> = self.ranked(is_usable, now).map(|member| usable[&member.identity]).collect();
        if spares == 0 {
            others.sort_by_key(|other| !self.contacts.has(Key(other.site.identity), now));
            order.extend(others.into_iter().take(MAX_SPARES));
        }
        order
    }

    /// Keeps one of the exits that the user's settings allow off the list. Otherwise a request could make the last of them an entry.
    pub fn leave_exit(&mut self, exits: &[[u8; 32]]) {
        let last = self.spares.iter().rposition(|spare| exits.contains(&spare.identity.0));
        if let Some(last) = last.filter(|_| exits.iter().all(|exit| self.is_member(Key(*exit)))) {
            self.spares.remove(last);
        }
    }

    /// The entries' order without a node list, of the gateways that relay: where, and when each has failed if it just has.
    pub fn relays(&self, now: u64) -> Vec<(&[String], Option<u64>)> {
        let relays = |member: &Member| member.is_listed && !member.relays_at.is_empty();
        self.ranked(relays, now).map(|member| (&member.relays_at[..], member.failure(now))).collect()
    }

    /// The gateways for a new stored identity. Its address publishes its gateway, so it draws one apart from the list.
    pub fn own_order<'a>(
        &self,
        pool: &'a Pool<Candidate>,
        exits: &[Vec<Site>],
        now: u64,
        rng: &mut impl Rng,
    ) -> Vec<&'a Candidate> {
        let mut order = pool.order(rng);
        order.retain(|candidate| !self.exits.has(Key(candidate.site.identity), now));
        order.sort_by_cached_key(|candidate| !leaves_exits(candidate, exits, |exit| self.is_taken(exit, now)));
        order.truncate(MAX_SPARES);
        order
    }

    /// A gateway has taken a connection from this machine. A spare becomes an entry, and a gateway off the list stays off it.
    pub fn note_answer(&mut self, identity: &[u8; 32], now: u64) -> Verdict {
        let key = Key(*identity);
        let mut verdict = Verdict::Proceed;
        for entry in self.entries.iter_mut().take_while(|entry| entry.identity != key) {
            if entry.failed_at.is_some() && !entry.is_down {
                (entry.failed_at, entry.is_down, verdict) = (None, true, Verdict::Retry);
            }
        }
        let spare = self.spares.iter().position(|spare| spare.identity == key);
        if let (Some(index), Verdict::Proceed) = (spare, verdict) {
            if self.entries.len() >= MAX_ENTRIES {
                let missing = self.entries.iter().position(|entry| !entry.is_listed);
                let left = self.entries.remove(missing.unwrap_or(self.entries.len() - 1));
                self.former.note(left.identity, DAY, now);
                self.replaced_at = Some(now);
            }
            self.entries.push(self.spares.remove(index));
        }
        match self.entries.iter_mut().find(|entry| entry.identity == key) {
            Some(entry) => {
                (entry.failed_at, entry.is_down, entry.tried_at) = (None, false, None);
                // A machine that is often offline would otherwise show its address to new spares every day.
                self.spares.iter_mut().for_each(|spare| spare.tried_at = None);
            }
            None => self.note_contact(identity, now),
        }
        verdict
    }

    /// A gateway has not answered. This machine may be offline.
    pub fn note_silence(&mut self, identity: &[u8; 32], now: u64) {
        if let Some(member) = self.member(Key(*identity)) {
            member.failed_at = Some(now);
            member.tried_at.get_or_insert(now);
        }
    }

    /// A gateway has failed although the line works: it has refused the client, or loses its traffic.
    pub fn note_fault(&mut self, identity: &[u8; 32], now: u64) {
        self.note_silence(identity, now);
        if let Some(member) = self.member(Key(*identity)) {
            member.is_down = true;
        }
    }

    /// A gateway sees the user's address now: one that the user has named, or that is still in use. Repeat it every hour.
    pub fn note_contact(&mut self, identity: &[u8; 32], now: u64) {
        self.contacts.note(Key(*identity), DAY, now);
    }

    /// The same for the gateway of a stored identity.
    pub fn note_own_entry(&mut self, identity: &[u8; 32], now: u64) {
        self.contacts.note(Key(*identity), OWN_ENTRY_LIFETIME, now);
    }

    /// A gateway is about to see the user's traffic, or still does. Repeat it every hour. An entry, which only the user's own wish
    /// makes an exit, leaves the list.
    pub fn note_exit(&mut self, identity: &[u8; 32], now: u64) {
        let key = Key(*identity);
        for left in self.entries.extract_if(.., |entry| entry.identity == key) {
            self.former.note(left.identity, DAY, now);
        }
        self.spares.retain(|spare| spare.identity != key);
        self.exits.note(key, DAY, now);
        if self.is_first_down(now) && self.standby_exits.len() < MAX_STANDBY_EXITS && !self.standby_exits.contains(&key)
        {
            self.standby_exits.push(key);
        }
    }

    /// Whether a gateway is an entry that has answered since its last failure, or is due for another try.
    pub fn is_working_entry(&self, identity: &[u8; 32]) -> bool {
        self.entries.iter().any(|entry| entry.identity.0 == *identity && entry.failed_at.is_none())
    }

    /// Whether a gateway has been an exit of the user within a day.
    pub fn was_exit(&self, identity: &[u8; 32], now: u64) -> bool {
        self.exits.has(Key(*identity), now)
    }

    /// Whether a gateway may be an exit.
    pub fn standing(&self, identity: &[u8; 32], now: u64) -> ExitStanding {
        let key = Key(*identity);
        let next = self.spares.iter().find(|spare| spare.tried_at.is_none());
        let has_just_failed = |spare: &Member| spare.identity == key && spare.failure(now).is_some();
        if self.entries.iter().any(|entry| entry.identity == key) || self.former.has(key, now) {
            ExitStanding::Entry
        } else if self.contacts.has(key, now) || self.spares.iter().any(has_just_failed) {
            ExitStanding::Contacted
        } else if next.is_some_and(|next| next.identity == key) {
            ExitStanding::Spare
        } else {
            ExitStanding::Free
        }
    }

    /// The exits of `pool` that a client may use behind `entry`, to be tried in their [`Pool::order`]. Only if it `allows_related`
    /// ones may they share the entry's operator or subnet.
    pub fn exits<T>(
        &self,
        pool: Pool<T>,
        site: impl Fn(&T) -> &Site,
        entry: &Site,
        allows_related: bool,
        now: u64,
    ) -> Pool<T> {
        let is_related = |exit: &T| entry.relation(site(exit)).is_some_and(|one| one.is_refused(allows_related));
        self.by_standing(pool.without(is_related), |exit| site(exit).identity, now)
    }

    /// The same for a client that has no entry yet.
    pub fn by_standing<T>(&self, pool: Pool<T>, identity: impl Fn(&T) -> [u8; 32], now: u64) -> Pool<T> {
        let standing = |exit: &T| self.standing(&identity(exit), now);
        pool.without(|exit| standing(exit) == ExitStanding::Entry)
            .deferring(|exit| standing(exit) == ExitStanding::Contacted)
            .deferring(|exit| standing(exit) == ExitStanding::Spare)
            .preferring(|exit| self.is_standby_exit(&identity(exit), now))
    }

    /// Whether a gateway comes before the other free exits, because it has served in an earlier outage of the first entry.
    pub fn is_standby_exit(&self, identity: &[u8; 32], now: u64) -> bool {
        self.is_first_down(now) && self.standby_exits.contains(&Key(*identity))
    }

    fn is_first_down(&self, now: u64) -> bool {
        let first = self.entries.iter().find(|entry| entry.is_listed);
        first.is_some_and(|first| first.is_down && first.failed_at.is_some_and(|at| now.abs_diff(at) < DAY))
    }

    /// A full list takes one spare in a day, unless no entry serves the client at all.
    fn ranked(&self, is_usable: impl Fn(&Member) -> bool, now: u64) -> impl Iterator<Item = &Member> {
        let mut ranked: Vec<&Member> = self.entries.iter().filter(|entry| is_usable(entry)).collect();
        let was_replaced = self.replaced_at.is_some_and(|at| now.abs_diff(at) < DAY);
        if ranked.is_empty() || self.entries.len() < MAX_ENTRIES || !was_replaced {
            ranked.extend(self.spares.iter().filter(|spare| is_usable(spare)));
        }
        ranked.sort_by_key(|member| member.failure(now));
        ranked.into_iter()
    }

    fn is_member(&self, key: Key) -> bool {
        self.entries.iter().chain(&self.spares).any(|member| member.identity == key)
    }

    /// Whether a gateway has seen the user's address, or may soon.
    fn is_taken(&self, key: Key, now: u64) -> bool {
        self.is_member(key) || self.former.has(key, now) || self.contacts.has(key, now)
    }

    /// While the first entry works, a later one that is one of the last two exits of a kind becomes a spare again. Otherwise each
    /// outage would cost a small network's users an exit for good.
    fn release_exits(&mut self, kinds: &[Vec<Site>], now: u64) {
        let is_entry = |exit: &Site| self.entries.iter().any(|entry| entry.identity.0 == exit.identity);
        let scarce = kinds.iter().filter(|exits| exits.iter().filter(|exit| !is_entry(exit)).nth(1).is_none());
        let scarce: Vec<Key> = scarce.flatten().map(|exit| Key(exit.identity)).collect();
        let released: Vec<Member> = self.entries.extract_if(1.., |entry| scarce.contains(&entry.identity)).collect();
        released.iter().for_each(|entry| self.former.note(entry.identity, DAY, now));
        self.spares.splice(..0, released);
    }

    fn member(&mut self, key: Key) -> Option<&mut Member> {
        self.entries.iter_mut().chain(&mut self.spares).find(|member| member.identity == key)
    }
}

impl Member {
    fn new(candidate: &Candidate) -> Self {
        Self {
            identity: Key(candidate.site.identity),
            stake: candidate.stake,
            relays_at: candidate.relays_at.clone(),
            is_listed: true,
            failed_at: None,
            is_down: false,
            tried_at: None,
        }
    }

    fn failure(&self, now: u64) -> Option<u64> {
        self.failed_at.filter(|at| now.abs_diff(*at) < FAILURE_LIFETIME)
    }
}

impl Records {
    /// The end is a full hour, so that the list seldom changes and does not tell when the user was online.
    fn note(&mut self, key: Key, lifetime: u64, now: u64) {
        self.0.retain(|_, end| is_ahead(*end, now));
        let end = self.0.entry(key).or_default();
        *end = (now + lifetime + HOUR).next_multiple_of(HOUR).max(*end);
    }

    fn has(&self, key: Key, now: u64) -> bool {
        self.0.get(&key).is_some_and(|end| is_ahead(*end, now))
    }
}

/// A clock that was far ahead does not keep a record for that long.
fn is_ahead(end: u64, now: u64) -> bool {
    now < end && end - now <= OWN_ENTRY_LIFETIME + DAY
}

/// An entry that lacks a service would soon need a second one. The preference at most doubles a gateway's share.
fn preferring_all_services<'a>(pool: &'a Pool<Candidate>, rng: &mut impl Rng) -> Vec<&'a Candidate> {
    let weight = |offers_all: bool| -> u128 {
        let group = pool.weights().filter(|(candidate, _)| candidate.offers_all == offers_all);
        group.map(|(_, weight)| u128::from(weight.max(1))).sum()
    };
    let mut order = pool.order(rng);
    if weight(true) >= weight(false) {
        order[..pool.weights().count()].sort_by_key(|candidate| !candidate.offers_all);
    }
    order
}

/// Whether each kind of exit that the user can still get stays within reach behind this entry.
fn leaves_exits(entry: &Candidate, kinds: &[Vec<Site>], is_taken: impl Fn(Key) -> bool) -> bool {
    kinds.iter().all(|exits| {
        let mut free = exits.iter().filter(|exit| !is_taken(Key(exit.identity))).peekable();
        free.peek().is_none() || free.any(|exit| entry.site.relation(exit).is_none())
    })
}
