//! What lets conversations go on after a restart: the keys of answers that may still come, and the reply blocks of others.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use nym_packets::{KeyRotation, KeyedReplyBlock, Recipient, ReplyBlocks, ReplyKey, SenderTag};

use super::given::Correspondent;
use super::{Engine, PacketFormat};

/// It must be restored once at most: a reply block that is used twice is dropped as a replay, and links both packets.
#[derive(Debug, Default)]
pub struct SavedReplies {
    /// The oldest first.
    pub keys: Vec<SavedKey>,
    /// The key rotation that the blocks are for. Where it is unknown, only their own even or odd is compared.
    pub rotation_id: Option<u32>,
    /// With whom they lead to.
    pub blocks: Vec<(SenderTag, KeyRotation, KeyedReplyBlock)>,
}

/// The key of an answer.
#[derive(Debug)]
pub struct SavedKey {
    /// The key.
    pub key: ReplyKey,
    /// Who got it, under which tag. Without that the key counts as a correspondent of its own, whose parts meet no others: an
    /// answer of one packet arrives, a longer one does not.
    pub given_to: Option<(Recipient, SenderTag)>,
    /// How long ago.
    pub age: Duration,
}

impl<F: PacketFormat> Engine<F> {
    /// For a client that ends now: the engine has no reply blocks afterwards.
    pub fn save_replies(&mut self, now: Duration) -> SavedReplies {
        let most_age = self.config.reply_surbs.maximum_reply_key_age;
        let keys = self.given.unused_keys(now).map(|((key, to), left)| SavedKey {
            key: key.clone(),
            given_to: to.recipient.map(|recipient| (recipient, to.tag)),
            age: most_age.saturating_sub(left),
        });
        let blocks = self.held.take_lasting(now).map(|(sender, block)| (sender, block.rotation, block.keyed));
        SavedReplies { keys: keys.collect(), rotation_id: Some(self.topology.rotation_id()), blocks: blocks.collect() }
    }

    /// For a client that has just started. What has expired is left out.
    pub fn restore_replies(&mut self, saved: SavedReplies, now: Duration) {
        let most_age = self.config.reply_surbs.maximum_reply_key_age;
        let mut correspondents = HashMap::new();
        for SavedKey { key, given_to, age } in saved.keys {
            let Some(left) = most_age.checked_sub(age) else { continue };
            let (recipient, tag) = given_to
                .map_or_else(|| (None, SenderTag::random(&mut self.rng)), |(recipient, tag)| (Some(recipient), tag));
            let to = correspondents.entry(tag).or_insert_with(|| Arc::new(Correspondent { recipient, tag }));
            self.given.remember_key(key, to.clone(), now.saturating_add(left));
        }
        let (current, is_current) =
            (self.topology.rotation(), saved.rotation_id.is_none_or(|saved| saved == self.topology.rotation_id()));
        for (sender, rotation, block) in saved.blocks {
            if is_current
                && rotation == current
                && let Ok(blocks) = ReplyBlocks::new(rotation, vec![block])
            {
                self.held.add(sender, blocks, now);
            }
        }
    }
}
