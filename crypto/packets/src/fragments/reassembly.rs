//! Putting messages together again, from fragments in any order, with bounded memory.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::hash::{DefaultHasher, Hasher};
use std::time::Duration;

use super::header::{FragmentHeader, Link, SetId};
use crate::{PacketError, padding};

/// What a fragment costs besides its data: its place in the map and its allocation.
const FRAGMENT_OVERHEAD: usize = 64;
/// What a set costs besides its fragments.
const SET_OVERHEAD: usize = 256;

/// How much a [`Reassembler`] keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReassemblyLimits {
    /// Most bytes of unfinished messages. When they do not suffice, the message that has waited longest is given up.
    /// A longer message never arrives.
    pub bytes: usize,
    /// How long a set waits for its next fragment, and how long the id of a finished one is remembered.
    pub age: Duration,
    /// Most finished sets to remember. A fragment that is sent again after that begins a set that never ends.
    pub finished_sets: usize,
}

impl Default for ReassemblyLimits {
    /// 64 MiB, 30 minutes, 16,384 sets.
    fn default() -> Self {
        Self { bytes: 64 << 20, age: Duration::from_secs(30 * 60), finished_sets: 1 << 14 }
    }
}

/// Collects the fragments of a client's messages.
#[derive(Debug, Default)]
pub struct Reassembler {
    limits: ReassemblyLimits,
    sets: HashMap<SetId, Set>,
    /// The same sets, those first whose last fragment came first.
    by_age: BTreeSet<(Duration, SetId)>,
    bytes: usize,
    /// With the checksums of their fragments. An ID has only 31 bits, so a new message may have that of a finished set.
    finished: HashMap<SetId, Vec<[u8; 2]>>,
    /// The same sets with the time when they were finished, oldest first.
    finished_at: VecDeque<(Duration, SetId)>,
}

/// A set of which something is missing, or a neighbour of one.
#[derive(Debug)]
struct Set {
    total: u8,
    fragments: BTreeMap<u8, Vec<u8>>,
    previous: Option<SetId>,
    next: Option<SetId>,
    touched: Duration,
}

impl Set {
    fn is_complete(&self) -> bool {
        self.fragments.len() == usize::from(self.total)
    }

    fn cost(&self) -> usize {
        SET_OVERHEAD + self.fragments.values().map(|data| cost(data)).sum::<usize>()
    }
}

fn cost(data: &[u8]) -> usize {
    FRAGMENT_OVERHEAD + data.len()
}

fn checksum(data: &[u8]) -> [u8; 2] {
    let mut hasher = DefaultHasher::new();
    hasher.write(data);
    let [first, second, ..] = hasher.finish().to_le_bytes();
    [first, second]
}

impl Reassembler {
    /// An empty one.
    pub fn new(limits: ReassemblyLimits) -> Self {
        Self { limits, ..Self::default() }
    }

    /// Adds a fragment that arrived at `now`, a time since any fixed moment, and returns the message that it completes.
    ///
    /// Fragments that were there before are ignored.
    ///
    /// # Errors
    /// Malformed fragments, fragments that contradict their set, messages without an end.
    pub fn insert(&mut self, fragment: &[u8], now: Duration) -> Result<Option<Vec<u8>>, PacketError> {
        let (header, data) = FragmentHeader::split_from(fragment)?;
        self.forget_old(now);
        if let Some(checksums) = self.finished.get(&header.id.set) {
            if checksums.get(usize::from(header.id.index).wrapping_sub(1)) == Some(&checksum(data)) {
                return Ok(None);
            }
            self.finished.remove(&header.id.set);
            self.finished_at.retain(|(_, id)| *id != header.id.set);
        }
        if !self.store(&header, data, now)? {
            return Ok(None);
        }
        let Chain { sets, is_whole } = self.chain_around(header.id.set);
        if is_whole {
            return self.join(&sets, now).map(Some);
        }
        sets.into_iter().for_each(|id| self.touch(id, now));
        self.make_room();
        Ok(None)
    }

    /// Bytes that unfinished messages take now.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Keeps a fragment; false if it was there before.
    fn store(&mut self, header: &FragmentHeader, data: &[u8], now: Duration) -> Result<bool, PacketError> {
        let id = header.id.set;
        let set = self.sets.entry(id).or_insert_with(|| {
            self.bytes += SET_OVERHEAD;
            self.by_age.insert((now, id));
            Set { total: header.total, fragments: BTreeMap::new(), previous: None, next: None, touched: now }
        });
        if set.total != header.total {
            return Err(PacketError::OtherSet { expected: set.total, got: header.total });
        }
        if set.fragments.contains_key(&header.id.index) {
            return Ok(false);
        }
        match header.link {
            Link::None => {}
            Link::Previous(previous) => set.previous = Some(previous),
            Link::Next(next) => set.next = Some(next),
        }
        set.fragments.insert(header.id.index, data.to_vec());
        self.bytes += cost(data);
        self.touch(id, now);
        Ok(true)
    }

    fn touch(&mut self, id: SetId, now: Duration) {
        let set = self.sets.get_mut(&id).expect("only sets that are there are touched");
        self.by_age.remove(&(set.touched, id));
        self.by_age.insert((now, id));
        set.touched = now;
    }

    /// The complete sets before and after a complete one, as far as they name each other.
    fn chain_around(&self, id: SetId) -> Chain {
        let complete = |id: SetId| self.sets.get(&id).filter(|set| set.is_complete());
        let Some(set) = complete(id) else { return Chain { sets: VecDeque::new(), is_whole: false } };
        let mut chain = Chain { sets: VecDeque::from([id]), is_whole: true };
        // Somebody may have made a circle, which leads back to where it was entered.
        let (mut here, mut before) = (id, set.previous);
        while let Some(previous) = before {
            match complete(previous).filter(|set| set.next == Some(here) && previous != id) {
                Some(set) => (here, before) = (previous, set.previous),
                None => {
                    chain.is_whole = false;
                    break;
                }
            }
            chain.sets.push_front(here);
        }
        let (mut here, mut after) = (id, set.next);
        while let Some(next) = after {
            match complete(next).filter(|set| set.previous == Some(here) && next != id) {
                Some(set) => (here, after) = (next, set.next),
                None => {
                    chain.is_whole = false;
                    break;
                }
            }
            chain.sets.push_back(here);
        }
        chain
    }

    fn join(&mut self, chain: &VecDeque<SetId>, now: Duration) -> Result<Vec<u8>, PacketError> {
        let mut message = Vec::new();
        for id in chain {
            let set = self.remove(*id).expect("a chain consists of sets that are there");
            message.reserve_exact(set.fragments.values().map(Vec::len).sum());
            set.fragments.values().for_each(|data| message.extend_from_slice(data));
            self.finished.insert(*id, set.fragments.values().map(|data| checksum(data)).collect());
            self.finished_at.push_back((now, *id));
        }
        message.truncate(padding::strip(&message)?.len());
        Ok(message)
    }

    fn remove(&mut self, id: SetId) -> Option<Set> {
        let set = self.sets.remove(&id)?;
        self.by_age.remove(&(set.touched, id));
        self.bytes -= set.cost();
        Some(set)
    }

    /// Drops what is older than the limits allow.
    fn forget_old(&mut self, now: Duration) {
        let age = self.limits.age;
        let is_old = |since: Duration| now.saturating_sub(since) > age;
        while let Some((_, id)) = self.by_age.first().copied().filter(|(since, _)| is_old(*since)) {
            self.remove(id);
        }
        while let Some((since, id)) = self.finished_at.front().copied()
            && (is_old(since) || self.finished_at.len() > self.limits.finished_sets)
        {
            self.finished_at.pop_front();
            self.finished.remove(&id);
        }
    }

    /// Gives up messages until the rest fits, those first that have waited longest.
    fn make_room(&mut self) {
        while self.bytes > self.limits.bytes
            && let Some((_, id)) = self.by_age.first().copied()
        {
            self.remove(id);
        }
    }
}

/// Sets that continue each other.
struct Chain {
    sets: VecDeque<SetId>,
    /// Nothing is missing at either end.
    is_whole: bool,
}
