//! Reply blocks on their way to somebody who is to answer.

use crate::error::take;
use crate::{KeyRotation, PacketError, ReplyBlock, ReplyKey};

/// Hops of every block in the form of old programs, which does not tell their number.
const OLD_HOPS: usize = 4;

/// A reply block and the key that its maker knows the reply by.
#[derive(Debug, PartialEq, Eq)]
pub struct KeyedReplyBlock {
    /// Encrypts the reply's fragment.
    pub key: ReplyKey,
    /// Makes the packet.
    pub block: ReplyBlock,
}

/// Reply blocks of one message: all have as many hops and keys of the same kind.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ReplyBlocks {
    rotation: KeyRotation,
    blocks: Vec<KeyedReplyBlock>,
}

impl ReplyBlocks {
    /// Between a kind of content with blocks in the old form and the same kind with blocks in the new one.
    pub(super) const FORMS_APART: u8 = 3;

    /// Puts blocks together that were made for the nodes' keys of one rotation.
    ///
    /// # Errors
    /// Blocks with different numbers of hops or kinds of keys, and more than 65,535. Blocks with full keys are written as
    /// old programs did, with four hops and without the rotation.
    pub fn new(rotation: KeyRotation, blocks: Vec<KeyedReplyBlock>) -> Result<Self, PacketError> {
        let shape = |keyed: &KeyedReplyBlock| (keyed.block.hops(), keyed.block.has_seeds());
        let first = blocks.first().map(shape);
        let fits = match first {
            None | Some((_, true)) => true,
            Some((hops, false)) => hops == OLD_HOPS && rotation == KeyRotation::Unknown,
        };
        if !fits || blocks.len() > usize::from(u16::MAX) || blocks.iter().any(|keyed| Some(shape(keyed)) != first) {
            return Err(PacketError::MixedReplyBlocks);
        }
        // Without blocks there is nothing that the rotation could tell about.
        Ok(Self { rotation: if blocks.is_empty() { KeyRotation::Unknown } else { rotation }, blocks })
    }

    /// The rotation of the nodes' keys that the blocks were made for: it goes into the frame of each reply.
    pub fn rotation(&self) -> KeyRotation {
        self.rotation
    }

    /// The blocks, to be stored under the sender's tag.
    pub fn into_blocks(self) -> Vec<KeyedReplyBlock> {
        self.blocks
    }

    /// The blocks.
    pub fn blocks(&self) -> &[KeyedReplyBlock] {
        &self.blocks
    }

    fn is_old_form(&self) -> bool {
        self.blocks.first().is_some_and(|keyed| !keyed.block.has_seeds())
    }

    /// What is added to a kind of content to tell the form of its blocks.
    pub(super) fn form(&self) -> u8 {
        if self.is_old_form() { 0 } else { Self::FORMS_APART }
    }

    pub(super) fn write(&self, bytes: &mut Vec<u8>) {
        let count = u16::try_from(self.blocks.len()).expect("checked when the blocks were put together");
        if self.is_old_form() {
            bytes.extend(u32::from(count).to_be_bytes());
        } else {
            let hops = self.blocks.first().map_or(0, |keyed| keyed.block.hops());
            bytes.extend(count.to_be_bytes());
            bytes.extend([u8::try_from(hops).expect("five hops at most"), self.rotation.to_byte()]);
        }
        for keyed in &self.blocks {
            bytes.extend_from_slice(keyed.key.as_bytes());
            bytes.extend(keyed.block.to_bytes());
        }
    }

    /// Reads the blocks of a message whose content is of `kind`, and returns what follows them.
    pub(super) fn split_from(bytes: &[u8], kind: u8) -> Result<(Self, &[u8]), PacketError> {
        const WHAT: &str = "list of reply blocks";
        let (count, hops, rotation, rest) = match kind / Self::FORMS_APART {
            0 => {
                let (count, rest) = take(bytes, WHAT)?;
                let count = usize::try_from(u32::from_be_bytes(*count)).unwrap_or(usize::MAX);
                (count, OLD_HOPS, KeyRotation::Unknown, rest)
            }
            1 => {
                let ([high, low, hops, rotation], rest) = take(bytes, WHAT)?;
                let count = usize::from(u16::from_be_bytes([*high, *low]));
                (count, usize::from(*hops), KeyRotation::from_byte(*rotation)?, rest)
            }
            _ => return Err(PacketError::UnknownTag { what: "kind of repliable message", value: kind }),
        };
        let block_len = ReplyKey::LEN + ReplyBlock::encoded_len(hops, kind >= Self::FORMS_APART);
        let needed = count.saturating_mul(block_len);
        let (blocks, rest) =
            rest.split_at_checked(needed).ok_or(PacketError::TooShort { what: WHAT, needed, got: rest.len() })?;
        let blocks = blocks.chunks_exact(block_len).map(KeyedReplyBlock::from_bytes).collect::<Result<_, _>>()?;
        Ok((Self::new(rotation, blocks)?, rest))
    }
}

impl KeyedReplyBlock {
    /// Bytes that one takes in a message, with three mixnodes and a gateway as its hops.
    pub const USUAL_LEN: usize = ReplyKey::LEN + ReplyBlock::encoded_len(4, true);

    fn from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        let (key, block) = take(bytes, "reply block")?;
        Ok(Self { key: ReplyKey::from_bytes(*key), block: ReplyBlock::from_bytes(block)? })
    }
}
