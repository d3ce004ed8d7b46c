//! A Bloom filter of fixed size whose lookups touch little memory.

/// Bits that lie in one cache line.
const BLOCK: u64 = 512;
/// Blocks in which a packet leaves its marks.
const BLOCKS_OF_A_PACKET: u64 = 3;
/// Marks in each of them.
const MARKS: u64 = 7;
/// Packets of a full layer for each of its blocks: 3.8 bytes a packet. One new packet in 1.2 million is taken for an old one.
const PACKETS_PER_BLOCK: usize = 17;
/// Blocks of the first layer: 4 MiB, 1.1 million packets. Each next one takes twice as many …
const FIRST: usize = 1 << 16;
/// … up to this: 128 MiB. An index has 21 bits.
const LARGEST: usize = 1 << 21;

/// A part of a filter.
pub(super) struct Layer {
    /// A power of two of them.
    blocks: Vec<[u64; 8]>,
    /// Packets that still fit.
    room: usize,
}

impl Layer {
    /// The layer that follows another, or the first.
    pub(super) fn after(previous: Option<&Self>) -> Self {
        let blocks = previous.map_or(FIRST, |previous| LARGEST.min(2 * previous.blocks.len()));
        Self { blocks: vec![[0; 8]; blocks], room: blocks * PACKETS_PER_BLOCK }
    }

    pub(super) fn is_full(&self) -> bool {
        self.room == 0
    }

    pub(super) fn contains(&self, mark: u64) -> bool {
        places(mark, self.blocks.len()).all(|(block, bits)| {
            let block = &self.blocks[block];
            bits.into_iter().all(|bit| block[bit / 64] >> (bit % 64) & 1 == 1)
        })
    }

    pub(super) fn insert(&mut self, mark: u64) {
        for (block, bits) in places(mark, self.blocks.len()) {
            let block = &mut self.blocks[block];
            bits.into_iter().for_each(|bit| block[bit / 64] |= 1 << (bit % 64));
        }
        self.room = self.room.saturating_sub(1);
    }

    /// As if it was full; it gives its memory back, and keeps its packets.
    #[cfg(test)]
    pub(super) fn end(&mut self) {
        for block in self.blocks.split_off(1) {
            self.blocks[0].iter_mut().zip(block).for_each(|(word, other)| *word |= other);
        }
        self.blocks.shrink_to_fit();
        self.room = 0;
    }
}

/// The blocks of a packet and the bits in them.
#[allow(clippy::cast_possible_truncation, reason = "only the lowest bits are of interest")]
fn places(mark: u64, blocks: usize) -> impl Iterator<Item = (usize, [usize; MARKS as usize])> {
    let indices = mix(mark);
    (0..BLOCKS_OF_A_PACKET).map(move |number| {
        let bits = mix(mark ^ (number + 1));
        let block = (indices >> (21 * number)) as usize & (blocks - 1);
        (block, std::array::from_fn(|place| (bits >> (9 * place) & (BLOCK - 1)) as usize))
    })
}

/// Spreads every bit over all others (the finaliser of SplitMix64).
const fn mix(mut bits: u64) -> u64 {
    bits = bits.wrapping_add(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ bits >> 31
}
