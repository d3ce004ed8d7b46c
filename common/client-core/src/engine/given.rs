//! Reply blocks that others have of this client (4.6).

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use nym_packets::{Recipient, ReplyKey, ReplyKeyDigest, SenderTag};
use rand::{CryptoRng, RngCore};

/// Reply blocks whose keys are remembered: about 40 MB.
const MOST_KEYS: usize = 1 << 18;
/// More than the keys can refer to, so that forgetting the others makes room.
const MAX_CORRESPONDENTS: usize = MOST_KEYS + MOST_KEYS / 2;

/// What answers are known by, and what their senders know this client by.
#[derive(Debug)]
pub(super) struct Given {
    /// Of this run: the next has new tags, so that recipients cannot link the two.
    correspondents: HashMap<Recipient, Arc<Correspondent>>,
    keys: HashMap<ReplyKeyDigest, (ReplyKey, Arc<Correspondent>)>,
    /// All keys that were given, used ones among them, oldest first, with when they expire.
    by_age: VecDeque<(Duration, ReplyKeyDigest)>,
    most_age: Duration,
}

/// Who has got reply blocks, and under which name.
#[derive(Debug)]
pub(super) struct Correspondent {
    /// Unknown for a key that a program's store has kept alone.
    pub(super) recipient: Option<Recipient>,
    pub(super) tag: SenderTag,
}

impl Given {
    pub(super) fn new(most_age: Duration) -> Self {
        Self { correspondents: HashMap::new(), keys: HashMap::new(), by_age: VecDeque::new(), most_age }
    }

    /// What a recipient knows this client by: everybody something else. It changes only if the client has so many recipients
    /// that it must forget those without reply blocks.
    pub(super) fn correspondent(
        &mut self,
        recipient: Recipient,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Arc<Correspondent> {
        if self.correspondents.len() >= MAX_CORRESPONDENTS {
            self.correspondents.retain(|_, known| Arc::strong_count(known) > 1);
        }
        let new = || Arc::new(Correspondent { recipient: Some(recipient), tag: SenderTag::random(rng) });
        self.correspondents.entry(recipient).or_insert_with(new).clone()
    }

    pub(super) fn new_key(
        &mut self,
        to: &Arc<Correspondent>,
        now: Duration,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> ReplyKey {
        while let Some((_, oldest)) =
            self.by_age.front().filter(|(expiry, _)| self.by_age.len() >= MOST_KEYS || now > *expiry)
        {
            self.keys.remove(oldest);
            self.by_age.pop_front();
        }
        let key = ReplyKey::generate(rng);
        self.remember_key(key.clone(), to.clone(), now.saturating_add(self.most_age));
        key
    }

    pub(super) fn remember_key(&mut self, key: ReplyKey, to: Arc<Correspondent>, expiry: Duration) {
        let digest = key.digest();
        self.keys.insert(digest, (key, to));
        self.by_age.push_back((expiry, digest));
    }

    /// With how much longer each is good, oldest first.
    pub(super) fn unused_keys(
        &self,
        now: Duration,
    ) -> impl Iterator<Item = (&(ReplyKey, Arc<Correspondent>), Duration)> {
        self.by_age.iter().filter_map(move |(expiry, digest)| Some((self.keys.get(digest)?, expiry.checked_sub(now)?)))
    }

    /// The key of an answer, and who had it. Each is good for one.
    pub(super) fn take_key(&mut self, digest: &ReplyKeyDigest) -> Option<(ReplyKey, Arc<Correspondent>)> {
        self.keys.remove(digest)
    }
}

#[cfg(test)]
mod tests {
    use nym_packets::PublicKey;
    use rand::SeedableRng as _;

    use super::*;

    #[test]
    fn only_recipients_without_reply_blocks_are_forgotten() {
        let (mut given, rng) = (Given::new(Duration::MAX), &mut rand::rngs::StdRng::seed_from_u64(1));
        let first = Recipient::from_bytes(&[0; Recipient::LEN]).expect("zero is a point");
        let tag = {
            let known = given.correspondent(first, rng);
            given.new_key(&known, Duration::ZERO, rng);
            known.tag
        };
        for number in 0..MAX_CORRESPONDENTS as u64 {
            let mut key = [1; 32];
            key[..8].copy_from_slice(&number.to_le_bytes());
            given.correspondent(Recipient { encryption: PublicKey::from_bytes(key), ..first }, rng);
        }
        assert_eq!((given.correspondents.len(), given.correspondent(first, rng).tag), (2, tag));
    }
}
