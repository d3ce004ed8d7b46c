//! The filter of a day: a blocked Bloom filter for the first million fingerprints, and sorted lists for the others.

/// Blocks of 512 bits, one cache line each: a lookup touches one.
const BLOCKS: usize = 1 << 16;
const WORDS: usize = 8;
/// Bits set per fingerprint.
const PROBES: u32 = 7;
/// Size of a day's Bloom filter: 4 MiB, 32 bits per ticket when it is full.
pub const BITS_PER_DAY: usize = BLOCKS * WORDS * 64;
/// Fingerprints that the Bloom filter takes. With more, its false positives would grow quickly.
const BLOOM_CAPACITY: u64 = 1 << 20;
/// Fingerprints of a day. A filter with so many reports every ticket as a suspect, and takes no more memory.
pub(super) const MAX_FINGERPRINTS: u64 = 1 << 24;
/// The same for one block's list, which has 240 at most on average. Inserting into a very long one would be slow.
const MAX_BLOCK_LIST: usize = 1024;

/// The fingerprints of one spend day.
#[derive(Clone, Debug)]
pub struct DayFilter {
    /// Allocated with the first entry.
    words: Vec<u64>,
    /// For each block, the low 24 bits of the fingerprints beyond [`BLOOM_CAPACITY`], sorted. Allocated with the first of them.
    overflow: Vec<Vec<[u8; 3]>>,
    /// Entries that were not in the filter yet.
    distinct: u64,
}

impl DayFilter {
    /// An empty filter.
    pub fn new() -> Self {
        Self { words: Vec::new(), overflow: Vec::new(), distinct: 0 }
    }

    /// Adds a fingerprint. True if the filter did not contain it before.
    pub fn insert(&mut self, fingerprint: u64) -> bool {
        if self.contains(fingerprint) {
            return false;
        }
        let block = block_of(fingerprint);
        if self.distinct < BLOOM_CAPACITY {
            self.words.resize(BLOCKS * WORDS, 0);
            probes(fingerprint).for_each(|probe| self.words[block * WORDS + probe / 64] |= 1 << (probe % 64));
        } else {
            self.overflow.resize_with(BLOCKS, Vec::new);
            let (list, low) = (&mut self.overflow[block], low_bits(fingerprint));
            // Doubling would waste a third of the memory.
            if list.len() == list.capacity() {
                list.reserve_exact(8 + list.len() / 8);
            }
            list.insert(list.partition_point(|other| *other < low), low);
        }
        self.distinct += 1;
        true
    }

    /// Whether a fingerprint may have been inserted.
    pub fn contains(&self, fingerprint: u64) -> bool {
        if self.words.is_empty() {
            return false;
        }
        let block = block_of(fingerprint);
        self.distinct >= MAX_FINGERPRINTS
            || probes(fingerprint).all(|probe| self.words[block * WORDS + probe / 64] & (1 << (probe % 64)) != 0)
            || self
                .overflow
                .get(block)
                .is_some_and(|list| list.len() >= MAX_BLOCK_LIST || list.binary_search(&low_bits(fingerprint)).is_ok())
    }
}

impl Default for DayFilter {
    fn default() -> Self {
        Self::new()
    }
}

/// The top 16 of 40 bits.
fn block_of(fingerprint: u64) -> usize {
    usize::try_from(fingerprint >> 24 & 0xffff).expect("sixteen bits")
}

fn low_bits(fingerprint: u64) -> [u8; 3] {
    let [.., high, middle, low] = fingerprint.to_be_bytes();
    [high, middle, low]
}

/// Seven positions of nine bits out of a mix of all 40 bits (the finaliser of SplitMix64).
fn probes(fingerprint: u64) -> impl Iterator<Item = usize> {
    let mut mixed = fingerprint.wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ mixed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^= mixed >> 31;
    (0..PROBES).map(move |probe| usize::try_from(mixed >> (9 * probe) & 511).expect("nine bits"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use rand_chacha::ChaCha20Rng;
    use rand_chacha::rand_core::{RngCore, SeedableRng};

    use super::*;

    #[test]
    fn what_was_inserted_is_found_and_little_else() {
        let mut rng = ChaCha20Rng::from_seed([3; 32]);
        let mut filter = DayFilter::new();
        assert!(!filter.contains(1));
        let entries: Vec<u64> = (0..1_000_000).map(|_| rng.next_u64() >> 24).collect();
        entries.iter().for_each(|entry| {
            filter.insert(*entry);
        });
        assert!(entries.iter().all(|entry| filter.contains(*entry)));
        let strangers = 4_000_000;
        let hits = (0..strangers).filter(|_| filter.contains(rng.next_u64() >> 24)).count();
        // docs/protocol/spent-tickets.md §7 states 2.2e-5 at a million entries.
        assert!(hits < 200, "{hits} of {strangers} strangers hit");
        println_measure(hits, strangers, set_bits(&filter));
    }

    fn set_bits(filter: &DayFilter) -> u64 {
        filter.words.iter().map(|word| u64::from(word.count_ones())).sum()
    }

    #[allow(clippy::print_stdout, reason = "the measured rate goes into the documentation")]
    fn println_measure(hits: usize, strangers: usize, bits: u64) {
        println!("false positives at 1e6 entries: {hits} of {strangers}; {bits} bits set");
    }

    /// The false positives of seven such days stay below 0.1%.
    #[test]
    #[ignore = "it is slow: scripts/test long-variants"]
    #[allow(clippy::print_stdout, reason = "the figure is in the specification")]
    fn ten_million_tickets_a_day_leave_few_false_positives() {
        let fingerprints = |seed| {
            let mut rng = ChaCha20Rng::from_seed([seed; 32]);
            std::iter::repeat_with(move || rng.next_u64() >> 24)
        };
        let mut filter = DayFilter::new();
        fingerprints(1).take(10_000_000).for_each(|fingerprint| _ = filter.insert(fingerprint));
        assert!(fingerprints(1).take(10_000_000).step_by(97).all(|fingerprint| filter.contains(fingerprint)));
        let hits = fingerprints(2).take(3_000_000).filter(|fingerprint| filter.contains(*fingerprint)).count();
        let bytes = BITS_PER_DAY / 8 + filter.overflow.iter().map(|list| 24 + 3 * list.capacity()).sum::<usize>();
        println!("{hits} false positives of 3,000,000, in {bytes} bytes");
        assert!(7 * hits < 3000);
    }

    #[test]
    fn a_full_bloom_filter_gets_no_more_bits_and_a_full_day_suspects_everything() {
        let mut filter = DayFilter::new();
        filter.insert(1);
        filter.distinct = BLOOM_CAPACITY;
        assert!([9, 5, 7].map(|fingerprint| filter.insert(fingerprint)) == [true; 3] && !filter.insert(5));
        assert_eq!((0..10).filter(|fingerprint| filter.contains(*fingerprint)).collect::<Vec<_>>(), [1, 5, 7, 9]);
        assert!(set_bits(&filter) <= u64::from(PROBES));
        (0..2000).for_each(|low| _ = filter.insert(1 << 24 | low));
        assert!(filter.overflow[1].len() == MAX_BLOCK_LIST && filter.contains(1 << 24 | 1999) && !filter.contains(2));
        filter.distinct = MAX_FINGERPRINTS;
        assert!(filter.contains(2));
    }

    #[test]
    fn positions_are_fixed_for_ever() {
        // Other implementations build the same filter: these positions are part of the format.
        let positions: Vec<usize> = probes(0x01_2345_6789).collect();
        assert_eq!(block_of(0x01_2345_6789), 0x0123);
        assert_eq!(positions, POSITIONS);
    }

    const POSITIONS: [usize; 7] = [207, 271, 213, 83, 165, 375, 267];
}
