//! What a [`ReplyStorageBackend`](super::ReplyStorageBackend) is given and gives back. All of it is secret.
//!
//! A store keeps the whole as [bytes](CombinedReplyStorage::to_bytes), or as a clone. One that was written for the published SDK
//! takes it apart; that loses who has got each key, so that only answers of one packet outlast a restart.
//! Clones share their contents. A running client has its own, and these only at its start and its end.

mod blocks;
mod keys;

use std::collections::HashMap;
use std::time::Duration;

pub use blocks::{
    ReceivedReplySurb, ReceivedReplySurbs, ReceivedReplySurbsMap, ReplySurb, ReplySurbWithKeyRotation,
    RetrievedReplySurb, SphinxKeyRotation,
};
pub use keys::{EncryptionKeyDigest, SentReplyKeys, SurbEncryptionKey, UsedReplyKey, UsedSenderTags};
use nym_packets::{KeyRotation, SenderTag};
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

use super::engine::{SavedKey, SavedReplies};
use super::{AnonymousSenderTag, Recipient};
use crate::Result;
use crate::config::ReplySurbs;

/// How long nodes keep their keys on the live network. Even or odd says nothing of a block that is older.
pub(super) const ROTATION: Duration = Duration::from_secs(24 * 60 * 60);

/// Reply blocks of others, and the keys of answers that may still come. By default there are none.
#[derive(Clone, Debug, Default)]
pub struct CombinedReplyStorage {
    keys: SentReplyKeys,
    blocks: ReceivedReplySurbsMap,
    tags: UsedSenderTags,
    /// See [`SavedReplies::rotation_id`].
    rotation_id: Option<u32>,
}

/// The whole as bincode writes it. Times are Unix seconds.
#[derive(Serialize, Deserialize, Zeroize, ZeroizeOnDrop)]
struct Packed {
    rotation_id: Option<u32>,
    /// With the tag that each was given under.
    keys: Vec<(Vec<u8>, i64, Option<Tag>)>,
    /// Who knew the client by each tag.
    #[zeroize(skip)]
    recipients: HashMap<Tag, Recipient>,
    /// Of each sender: when its last ones came, and each with its rotation.
    blocks: Vec<(Tag, i64, Vec<PackedBlock>)>,
}

type Tag = [u8; SenderTag::LEN];
type PackedBlock = (u8, Vec<u8>);

impl CombinedReplyStorage {
    /// An empty one. The thresholds are only for the store to read: the client has those of its `DebugConfig`.
    pub fn new(min_surb_threshold: usize, max_surb_threshold: usize) -> Self {
        Self::load(SentReplyKeys::new(), ReceivedReplySurbsMap::new(min_surb_threshold, max_surb_threshold))
    }

    /// Of its parts.
    pub fn load(keys: SentReplyKeys, blocks: ReceivedReplySurbsMap) -> Self {
        Self { keys, blocks, ..Self::default() }
    }

    /// The keys of answers.
    pub fn key_storage(&self) -> SentReplyKeys {
        self.keys.clone()
    }

    /// The same, borrowed.
    pub fn key_storage_ref(&self) -> &SentReplyKeys {
        &self.keys
    }

    /// The reply blocks of others.
    pub fn surbs_storage(&self) -> ReceivedReplySurbsMap {
        self.blocks.clone()
    }

    /// The same, borrowed.
    pub fn surbs_storage_ref(&self) -> &ReceivedReplySurbsMap {
        &self.blocks
    }

    /// What those who have keys knew the client by. The next run has new tags.
    pub fn tags_storage(&self) -> UsedSenderTags {
        self.tags.clone()
    }

    /// The same, borrowed.
    pub fn tags_storage_ref(&self) -> &UsedSenderTags {
        &self.tags
    }

    /// For a store to keep. The published SDK does not have this.
    pub fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        let mut packed =
            Packed { rotation_id: self.rotation_id, keys: Vec::new(), recipients: HashMap::new(), blocks: Vec::new() };
        for used in self.keys.as_raw_iter() {
            let given_to = used.given_to.as_deref().map(|(recipient, tag)| (tag.0, Recipient::from(*recipient)));
            packed.keys.push((used.to_bytes(), used.sent_at.unix_timestamp(), given_to.map(|(tag, _)| tag)));
            packed.recipients.extend(given_to);
        }
        for sender in self.blocks.as_raw_iter() {
            let pack =
                |block: &ReceivedReplySurb| (block.key_rotation().to_byte(), block.surb.inner_reply_surb().to_bytes());
            let blocks = sender.surbs_ref().iter().map(pack).collect();
            packed.blocks.push((sender.key().to_bytes(), sender.surbs_last_received_at().unix_timestamp(), blocks));
        }
        Zeroizing::new(bincode::serialize(&packed).expect("lists of known lengths are bincode"))
    }

    /// What a store has kept.
    ///
    /// # Errors
    /// Other bytes.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self> {
        let packed: Packed = bincode::deserialize(bytes)?;
        let time = |seconds| OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(OffsetDateTime::UNIX_EPOCH);
        let (all, mut shared) = (Self { rotation_id: packed.rotation_id, ..Self::default() }, HashMap::new());
        for (key, sent_at, tag) in &packed.keys {
            let given_to = tag.and_then(|tag| Some(((*packed.recipients.get(&tag)?).into(), SenderTag(tag))));
            all.add_key(SurbEncryptionKey::try_from_bytes(key)?, time(*sent_at), given_to, &mut shared);
        }
        for (tag, received_at, blocks) in &packed.blocks {
            let unpack = |(rotation, block): &PackedBlock| {
                Ok(ReplySurb::from_bytes(block)?.with_key_rotation(KeyRotation::from_byte(*rotation)?))
            };
            let blocks = blocks.iter().map(unpack).collect::<Result<_>>()?;
            all.blocks.0.senders.insert((*tag).into(), ReceivedReplySurbs::new_retrieved(blocks, time(*received_at)));
        }
        Ok(all)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.keys.as_raw_iter().next().is_none() && self.blocks.as_raw_iter().all(|sender| sender.is_empty())
    }

    /// What a client has at its end.
    pub(super) fn of(saved: SavedReplies, settings: &ReplySurbs) -> Self {
        let empty =
            Self::new(settings.minimum_reply_surb_storage_threshold, settings.maximum_reply_surb_storage_threshold);
        let (all, now, mut shared) =
            (Self { rotation_id: saved.rotation_id, ..empty }, nym_io::clock::now_utc(), HashMap::new());
        for SavedKey { key, given_to, age } in saved.keys {
            all.add_key(SurbEncryptionKey(*key.as_bytes()), before(now, age), given_to, &mut shared);
        }
        for (sender, rotation, block) in saved.blocks {
            all.blocks.insert_fresh_surbs(&sender.0.into(), [ReplySurb::of(block).with_key_rotation(rotation)]);
        }
        all
    }

    /// For a client that starts. The blocks are taken out, so that a store that has kept a clone cannot give them a second time.
    pub(super) fn take(self) -> SavedReplies {
        let now = nym_io::clock::now_utc();
        let saved = |used: &UsedReplyKey| SavedKey {
            key: used.for_packets(),
            given_to: used.given_to.as_deref().copied(),
            age: (now - used.sent_at).try_into().unwrap_or_default(),
        };
        let mut keys = Vec::from_iter(self.keys.as_raw_iter().map(|used| saved(&used)));
        keys.sort_by_key(|key| std::cmp::Reverse(key.age));
        self.keys.retain(|_, _| false);
        if self.rotation_id.is_none() {
            self.blocks.drop_stale_loaded_surbs(now - ROTATION);
        }
        let mut blocks = Vec::new();
        self.blocks.retain(|sender, held| {
            let taken = std::iter::from_fn(|| held.get_reply_surb().0).map(ReplySurbWithKeyRotation::from);
            blocks.extend(taken.map(|block| (SenderTag(sender.to_bytes()), block.rotation, block.surb.for_packets())));
            false
        });
        SavedReplies { keys, rotation_id: self.rotation_id, blocks }
    }

    /// Keys that went to the same recipient share what is said of it.
    fn add_key(
        &self,
        key: SurbEncryptionKey,
        sent_at: OffsetDateTime,
        given_to: Option<(nym_packets::Recipient, SenderTag)>,
        shared: &mut HashMap<SenderTag, keys::GivenTo>,
    ) {
        let given_to = given_to.map(|(recipient, tag)| {
            let first = || {
                self.tags.insert_new(&recipient.into(), AnonymousSenderTag::from(tag.0));
                (recipient, tag).into()
            };
            shared.entry(tag).or_insert_with(first).clone()
        });
        self.keys.insert(UsedReplyKey { key: key.into(), sent_at, given_to });
    }
}

/// Settings may name any age.
fn before(now: OffsetDateTime, age: Duration) -> OffsetDateTime {
    age.try_into().ok().and_then(|age| now.checked_sub(age)).unwrap_or(OffsetDateTime::UNIX_EPOCH)
}
