//! What lets conversations go on after a restart: the keys of answers that may still come, and the reply blocks of others.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use nym_packets::{Message, Recipient, Repliable, ReplyBlocks, ReplyKey, SenderTag};
use serde::{Deserialize, Serialize};
use zeroize::Zeroize;

use super::given::Correspondent;
use super::{Engine, PacketFormat};

/// It must be restored once at most: a reply block that is used twice is dropped as a replay, and links both packets.
#[derive(Serialize, Deserialize)]
pub struct SavedReplies {
    /// With the tag that each was given under and how much longer it is good, the oldest first.
    keys: Vec<([u8; ReplyKey::LEN], [u8; SenderTag::LEN], Duration)>,
    /// Who knew the client by each tag.
    recipients: HashMap<[u8; SenderTag::LEN], Vec<u8>>,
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
            keys: self.given.unused_keys(now).map(|((key, to), left)| (*key.as_bytes(), to.tag.0, left)).collect(),
            recipients: self
                .given
                .unused_keys(now)
                .map(|((_, to), _)| (to.tag.0, to.recipient.to_bytes().to_vec()))
                .collect(),
            rotation_id: self.topology.rotation_id(),
            blocks: blocks.collect(),
        }
    }

    /// For a client that has just started, and was `away` so long. What has expired meanwhile is left out.
    pub fn restore_replies(&mut self, saved: &SavedReplies, away: Duration, now: Duration) {
        let correspondents = saved.recipients.iter().filter_map(|(tag, recipient)| {
            Some((
                tag,
                Arc::new(Correspondent { recipient: Recipient::from_bytes(recipient).ok()?, tag: SenderTag(*tag) }),
            ))
        });
        let correspondents: HashMap<_, _> = correspondents.collect();
        for (key, tag, left) in &saved.keys {
            if let (Some(to), Some(left)) = (correspondents.get(tag), left.checked_sub(away)) {
                self.given.remember_key(ReplyKey::from_bytes(*key), to.clone(), now.saturating_add(left));
            }
        }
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
        self.keys.iter_mut().for_each(|(key, ..)| key.zeroize());
        self.blocks.zeroize();
    }
}
