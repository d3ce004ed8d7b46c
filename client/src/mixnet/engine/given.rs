//! Reply blocks that others have of this client (4.6).

use nym_packets::{Recipient, ReplyKey, ReplyKeyDigest, SenderTag};
use rand::{CryptoRng, RngCore};
use std::collections::{HashMap, VecDeque};
use std::time::Duration;

/// Reply blocks whose keys are remembered: about 40 MB.
const MOST_KEYS: usize = 1 << 18;

/// What answers are known by, and what their senders know this client by.
#[derive(Debug)]
pub(super) struct Given {
    tags: HashMap<Recipient, SenderTag>,
    /// Those of the run before, only for who asks for more reply blocks. New messages get new tags, so that recipients cannot
    /// link two runs.
    pub(super) earlier_tags: HashMap<Recipient, SenderTag>,
    keys: HashMap<ReplyKeyDigest, ReplyKey>,
    /// All keys that were given, used ones among them, oldest first, with when they expire.
    by_age: VecDeque<(Duration, ReplyKeyDigest)>,
    most_age: Duration,
}

impl Given {
    pub(super) fn new(most_age: Duration) -> Self {
        Self {
            tags: HashMap::new(),
            earlier_tags: HashMap::new(),
            keys: HashMap::new(),
            by_age: VecDeque::new(),
            most_age,
        }
    }

    /// What a recipient knows this client by: everybody something else, always the same.
    pub(super) fn tag(&mut self, recipient: Recipient, rng: &mut (impl RngCore + CryptoRng)) -> SenderTag {
        *self.tags.entry(recipient).or_insert_with(|| SenderTag::random(rng))
    }

    pub(super) fn known_tag(&self, recipient: &Recipient) -> Option<SenderTag> {
        self.tags.get(recipient).or(self.earlier_tags.get(recipient)).copied()
    }

    pub(super) fn tags(&self) -> impl Iterator<Item = (&Recipient, &SenderTag)> {
        self.tags.iter()
    }

    pub(super) fn new_key(&mut self, now: Duration, rng: &mut (impl RngCore + CryptoRng)) -> ReplyKey {
        while let Some((_, oldest)) =
            self.by_age.front().filter(|(expiry, _)| self.by_age.len() >= MOST_KEYS || now > *expiry)
        {
            self.keys.remove(oldest);
            self.by_age.pop_front();
        }
        let key = ReplyKey::generate(rng);
        self.remember_key(key.clone(), now.saturating_add(self.most_age));
        key
    }

    pub(super) fn remember_key(&mut self, key: ReplyKey, expiry: Duration) {
        let digest = key.digest();
        self.keys.insert(digest, key);
        self.by_age.push_back((expiry, digest));
    }

    /// With how much longer each is good, oldest first.
    pub(super) fn unused_keys(&self, now: Duration) -> impl Iterator<Item = (&ReplyKey, Duration)> {
        self.by_age.iter().filter_map(move |(expiry, digest)| Some((self.keys.get(digest)?, expiry.checked_sub(now)?)))
    }

    /// The key of an answer. Each is good for one.
    pub(super) fn take_key(&mut self, digest: &ReplyKeyDigest) -> Option<ReplyKey> {
        self.keys.remove(digest)
    }
}
