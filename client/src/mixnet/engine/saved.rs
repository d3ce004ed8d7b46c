//! What lets conversations go on after a restart: the keys of answers that may still come, and the reply blocks of others.

use super::{Engine, PacketFormat};
use nym_packets::{Message, Recipient, Repliable, ReplyBlocks, ReplyKey, SenderTag};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use zeroize::Zeroize;

/// It must be restored once at most: a reply block that is used twice is dropped as a replay, and links both packets.
#[derive(Serialize, Deserialize)]
pub struct SavedReplies {
    /// With how much longer each is good, the oldest first.
    keys: Vec<([u8; ReplyKey::LEN], Duration)>,
    /// What each recipient knew the client by.
    tags: Vec<(Vec<u8>, [u8; SenderTag::LEN])>,
    /// The key rotation that the blocks are for.
    rotation_id: u32,
    /// Each as a message that brings it.
    blocks: Vec<Vec<u8>>,
}

impl<F: PacketFormat> Engine<F> {
    /// For a client that ends now: the engine has no reply blocks afterwards.
    pub fn save_replies(&mut self, now: Duration) -> SavedReplies {
        let blocks = self.held.take_lasting(now).filter_map(|(sender, block)| {
            let reply_blocks = ReplyBlocks::new(block.rotation, vec![block.keyed]).ok()?;
            Some(Message::Repliable { sender, content: Repliable::MoreReplyBlocks, reply_blocks }.to_bytes())
        });
        SavedReplies {
            keys: self.given.unused_keys(now).map(|(key, left)| (*key.as_bytes(), left)).collect(),
            tags: self.given.tags().map(|(recipient, tag)| (recipient.to_bytes().to_vec(), tag.0)).collect(),
            rotation_id: self.topology.rotation_id(),
            blocks: blocks.collect(),
        }
    }

    /// For a client that has just started, and was `away` so long. What has expired meanwhile is left out.
    pub fn restore_replies(&mut self, saved: &SavedReplies, away: Duration, now: Duration) {
        for (key, left) in saved.keys.iter().filter(|(_, left)| *left > away) {
            self.given.remember_key(ReplyKey::from_bytes(*key), now.saturating_add(*left - away));
        }
        let tags = saved.tags.iter().filter_map(|(to, tag)| Some((Recipient::from_bytes(to).ok()?, SenderTag(*tag))));
        self.given.earlier_tags = tags.collect();
        if saved.rotation_id == self.topology.rotation_id() {
            for bytes in &saved.blocks {
                if let Ok(Message::Repliable { sender, reply_blocks, .. }) = Message::from_bytes(bytes) {
                    self.held.add(sender, reply_blocks, now);
                }
            }
        }
    }
}

impl Drop for SavedReplies {
    fn drop(&mut self) {
        self.keys.iter_mut().for_each(|(key, _)| key.zeroize());
        self.blocks.zeroize();
    }
}
