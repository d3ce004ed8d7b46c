//! Reply blocks that others have given.

use std::collections::VecDeque;
use std::sync::Arc;

use dashmap::DashMap;
use dashmap::iter::{Iter, IterMut};
use dashmap::mapref::one::RefMut;
pub use nym_packets::KeyRotation as SphinxKeyRotation;
use nym_packets::{KeyedReplyBlock, PacketError, ReplyBlock, ReplyKey};
use time::OffsetDateTime;
use zeroize::Zeroizing;

use super::SurbEncryptionKey;
use crate::mixnet::AnonymousSenderTag;

/// A reply block with the key of its answer.
#[derive(Debug)]
pub struct ReplySurb {
    key: Zeroizing<SurbEncryptionKey>,
    block: ReplyBlock,
}

/// The same with the nodes' keys that it is made for.
#[derive(Debug)]
pub struct ReplySurbWithKeyRotation {
    pub(super) surb: ReplySurb,
    pub(super) rotation: SphinxKeyRotation,
}

/// The same with its time.
#[derive(Debug)]
pub struct ReceivedReplySurb {
    pub(super) surb: ReplySurbWithKeyRotation,
    received_at: OffsetDateTime,
}

/// One that is taken out.
pub type RetrievedReplySurb = ReceivedReplySurb;

/// Those of one sender, the oldest first.
#[derive(Debug)]
pub struct ReceivedReplySurbs {
    blocks: VecDeque<ReceivedReplySurb>,
    last_received_at: OffsetDateTime,
    /// Asked for, as a program has counted. No store keeps it.
    pending: u32,
}

/// Those of all senders.
#[derive(Clone, Debug, Default)]
pub struct ReceivedReplySurbsMap(pub(super) Arc<Senders>);

#[derive(Debug, Default)]
pub(super) struct Senders {
    pub(super) senders: DashMap<AnonymousSenderTag, ReceivedReplySurbs>,
    thresholds: (usize, usize),
}

impl ReplySurb {
    /// The key, then the block (`docs/protocol/data-plane.md` 4.5).
    pub fn to_bytes(&self) -> Vec<u8> {
        [self.key.as_bytes(), &self.block.to_bytes()].concat()
    }

    /// Reads them.
    ///
    /// # Errors
    /// Other bytes.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        let (key, block) = bytes.split_at(bytes.len().min(ReplyKey::LEN));
        Ok(Self { key: SurbEncryptionKey::try_from_bytes(key)?.into(), block: ReplyBlock::from_bytes(block)? })
    }

    /// The key of its answer.
    pub fn encryption_key(&self) -> &SurbEncryptionKey {
        &self.key
    }

    /// Says which keys of the nodes it is made for.
    pub fn with_key_rotation(self, rotation: SphinxKeyRotation) -> ReplySurbWithKeyRotation {
        ReplySurbWithKeyRotation { surb: self, rotation }
    }

    pub(super) fn of(KeyedReplyBlock { key, block }: KeyedReplyBlock) -> Self {
        Self { key: SurbEncryptionKey(*key.as_bytes()).into(), block }
    }

    pub(super) fn for_packets(self) -> KeyedReplyBlock {
        KeyedReplyBlock { key: self.key.for_packets(), block: self.block }
    }
}

impl ReplySurbWithKeyRotation {
    /// The block.
    pub fn inner_reply_surb(&self) -> &ReplySurb {
        &self.surb
    }

    /// The key of its answer.
    pub fn encryption_key(&self) -> &SurbEncryptionKey {
        &self.surb.key
    }

    /// Which keys of the nodes it is made for.
    pub fn key_rotation(&self) -> SphinxKeyRotation {
        self.rotation
    }
}

impl ReceivedReplySurb {
    /// When it came; after a run, when that ended.
    pub fn received_at(&self) -> OffsetDateTime {
        self.received_at
    }

    /// Which keys of the nodes it is made for.
    pub fn key_rotation(&self) -> SphinxKeyRotation {
        self.surb.rotation
    }
}

impl From<ReceivedReplySurb> for ReplySurbWithKeyRotation {
    fn from(received: ReceivedReplySurb) -> Self {
        received.surb
    }
}

impl ReceivedReplySurbs {
    /// Those that a store has kept, with when the last one came.
    pub fn new_retrieved(blocks: Vec<ReplySurbWithKeyRotation>, received_at: OffsetDateTime) -> Self {
        let blocks = blocks.into_iter().map(|surb| ReceivedReplySurb { surb, received_at }).collect();
        Self { blocks, last_received_at: received_at, pending: 0 }
    }

    /// All of them.
    pub fn surbs_ref(&self) -> &VecDeque<ReceivedReplySurb> {
        &self.blocks
    }

    /// How many.
    pub fn fresh_left(&self) -> usize {
        self.blocks.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// When the last one came.
    pub fn surbs_last_received_at(&self) -> OffsetDateTime {
        self.last_received_at
    }

    /// Drops those that are not wanted.
    pub fn retain_fresh_surbs(&mut self, is_wanted: impl FnMut(&ReceivedReplySurb) -> bool) {
        self.blocks.retain(is_wanted);
    }

    /// Takes the oldest out, and says how many are left.
    pub fn get_reply_surb(&mut self) -> (Option<RetrievedReplySurb>, usize) {
        (self.blocks.pop_front(), self.blocks.len())
    }

    /// The same for so many, or none.
    pub fn get_reply_surbs(&mut self, amount: usize) -> (Option<Vec<RetrievedReplySurb>>, usize) {
        ((amount <= self.blocks.len()).then(|| self.blocks.drain(..amount).collect()), self.blocks.len())
    }
}

impl ReceivedReplySurbsMap {
    /// None. See [`CombinedReplyStorage::new`](super::CombinedReplyStorage::new).
    pub fn new(min_surb_threshold: usize, max_surb_threshold: usize) -> Self {
        Self::from_raw(min_surb_threshold, max_surb_threshold, Vec::new())
    }

    /// These.
    pub fn from_raw(least: usize, most: usize, senders: Vec<(AnonymousSenderTag, ReceivedReplySurbs)>) -> Self {
        Self(Arc::new(Senders { senders: senders.into_iter().collect(), thresholds: (least, most) }))
    }

    /// How many a client keeps back of a sender, to ask for more.
    pub fn min_surb_threshold(&self) -> usize {
        self.0.thresholds.0
    }

    /// How many it keeps of a sender.
    pub fn max_surb_threshold(&self) -> usize {
        self.0.thresholds.1
    }

    /// Each sender, in no order.
    pub fn as_raw_iter(&self) -> Iter<'_, AnonymousSenderTag, ReceivedReplySurbs> {
        self.0.senders.iter()
    }

    /// The same, to be changed.
    pub fn as_raw_iter_mut(&self) -> IterMut<'_, AnonymousSenderTag, ReceivedReplySurbs> {
        self.0.senders.iter_mut()
    }

    /// Drops the senders that are not wanted.
    pub fn retain(&self, is_wanted: impl FnMut(&AnonymousSenderTag, &mut ReceivedReplySurbs) -> bool) {
        self.0.senders.retain(is_wanted);
    }

    /// Drops the blocks that have come until then.
    pub fn drop_stale_loaded_surbs(&self, cutoff: OffsetDateTime) {
        self.retain(|_, held| {
            held.retain_fresh_surbs(|block| block.received_at > cutoff);
            !held.is_empty()
        });
    }

    /// Whether a sender is known.
    pub fn contains_surbs_for(&self, sender: &AnonymousSenderTag) -> bool {
        self.0.senders.contains_key(sender)
    }

    /// How many of a sender there are.
    pub fn available_surbs(&self, sender: &AnonymousSenderTag) -> usize {
        self.0.senders.get(sender).map_or(0, |held| held.fresh_left())
    }

    /// The same: none are kept apart as stale.
    pub fn available_fresh_surbs(&self, sender: &AnonymousSenderTag) -> usize {
        self.available_surbs(sender)
    }

    /// How many more have been asked for.
    pub fn pending_reception(&self, sender: &AnonymousSenderTag) -> u32 {
        self.0.senders.get(sender).map_or(0, |held| held.pending)
    }

    /// Adds to that for a known sender, and gives the sum.
    pub fn increment_pending_reception(&self, sender: &AnonymousSenderTag, amount: u32) -> Option<u32> {
        self.count_pending(sender, |pending| pending.saturating_add(amount))
    }

    /// Takes from it, and gives the rest.
    pub fn decrement_pending_reception(&self, sender: &AnonymousSenderTag, amount: u32) -> Option<u32> {
        self.count_pending(sender, |pending| pending.saturating_sub(amount))
    }

    /// Makes it none.
    pub fn reset_pending_reception(&self, sender: &AnonymousSenderTag) {
        self.count_pending(sender, |_| 0);
    }

    fn count_pending(&self, sender: &AnonymousSenderTag, change: impl FnOnce(u32) -> u32) -> Option<u32> {
        let mut held = self.0.senders.get_mut(sender)?;
        held.pending = change(held.pending);
        Some(held.pending)
    }

    /// When its last one came.
    pub fn surbs_last_received_at(&self, sender: &AnonymousSenderTag) -> Option<OffsetDateTime> {
        self.0.senders.get(sender).map(|held| held.last_received_at)
    }

    /// Takes its oldest out, and says how many are left.
    pub fn get_reply_surb_ignoring_threshold(
        &self,
        sender: &AnonymousSenderTag,
    ) -> (Option<RetrievedReplySurb>, usize) {
        self.take_from(sender, 0, ReceivedReplySurbs::get_reply_surb)
    }

    /// The same, unless there are fewer than are kept back.
    pub fn get_reply_surb(&self, sender: &AnonymousSenderTag) -> (Option<RetrievedReplySurb>, usize) {
        self.take_from(sender, self.min_surb_threshold(), ReceivedReplySurbs::get_reply_surb)
    }

    /// So many of the oldest, unless fewer would be left than are kept back.
    pub fn get_reply_surbs(
        &self,
        sender: &AnonymousSenderTag,
        amount: usize,
    ) -> (Option<Vec<RetrievedReplySurb>>, usize) {
        self.take_from(sender, self.min_surb_threshold().saturating_add(amount), |held| held.get_reply_surbs(amount))
    }

    fn take_from<T>(
        &self,
        sender: &AnonymousSenderTag,
        needed: usize,
        take: impl FnOnce(&mut ReceivedReplySurbs) -> (Option<T>, usize),
    ) -> (Option<T>, usize) {
        match self.0.senders.get_mut(sender) {
            Some(mut held) if held.fresh_left() >= needed => take(&mut held),
            held => (None, held.map_or(0, |held| held.fresh_left())),
        }
    }

    /// Puts unused ones back, in front.
    pub fn re_insert_reply_surbs(&self, sender: &AnonymousSenderTag, blocks: Vec<RetrievedReplySurb>) {
        let mut held = self.of(sender);
        blocks.into_iter().rev().for_each(|block| held.blocks.push_front(block));
    }

    fn of(&self, sender: &AnonymousSenderTag) -> RefMut<'_, AnonymousSenderTag, ReceivedReplySurbs> {
        let none = || ReceivedReplySurbs::new_retrieved(Vec::new(), nym_io::clock::now_utc());
        self.0.senders.entry(*sender).or_insert_with(none)
    }

    /// Adds some as having come now.
    pub fn insert_fresh_surbs(
        &self,
        sender: &AnonymousSenderTag,
        blocks: impl IntoIterator<Item = ReplySurbWithKeyRotation>,
    ) {
        let (mut held, received_at) = (self.of(sender), nym_io::clock::now_utc());
        held.last_received_at = received_at;
        held.blocks.extend(blocks.into_iter().map(|surb| ReceivedReplySurb { surb, received_at }));
    }
}
