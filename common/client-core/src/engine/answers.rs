//! Parts that have come by reply blocks, until their messages are whole.

use std::collections::BTreeMap;
use std::time::Duration;

use nym_packets::{PacketError, Reassembler, SenderTag};

use super::reassembler;

/// Of all correspondents. Beyond it the one that has most loses its unfinished answers.
const MOST_BYTES: usize = 64 << 20;

/// Those of two correspondents never meet, nor do they meet what was sent to the address: whether parts fit together would tell
/// that both ways lead to one client.
#[derive(Default)]
pub(super) struct Answers {
    by_tag: BTreeMap<SenderTag, Reassembler>,
    bytes: usize,
}

impl Answers {
    /// Takes a part from whoever knows this client by `tag`, and returns the message that it completes.
    pub(super) fn insert(
        &mut self,
        tag: SenderTag,
        part: &[u8],
        now: Duration,
    ) -> Result<Option<Vec<u8>>, PacketError> {
        let parts = self.by_tag.entry(tag).or_insert_with(reassembler);
        self.bytes -= parts.bytes();
        let message = parts.insert(part, now);
        self.bytes += parts.bytes();
        if self.bytes > MOST_BYTES
            && let Some(most) = self.by_tag.values_mut().max_by_key(|parts| parts.bytes())
        {
            self.bytes -= std::mem::replace(most, reassembler()).bytes();
        }
        message
    }
}
