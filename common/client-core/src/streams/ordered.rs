//! Pieces that arrive in any order, and leave in theirs.

use std::collections::{BTreeMap, VecDeque};

/// What a piece weighs besides its bytes, so that small ones are not free.
const OVERHEAD: u64 = 256;

/// Nothing behind a gap comes out.
#[derive(Debug, Default)]
pub struct Ordered {
    ready: VecDeque<Vec<u8>>,
    early: BTreeMap<u64, Vec<u8>>,
    expected: u64,
    /// How many pieces there are in all.
    end: Option<u64>,
    weight: u64,
}

/// What a piece counts in windows and bounds.
pub(super) fn weight(piece: &[u8]) -> u64 {
    piece.len() as u64 + OVERHEAD
}

impl Ordered {
    /// The number, from 0 on, of a piece of which the wire tells the lowest `bits`. `None` if it has been here.
    pub fn number(&self, told: u32, bits: u8) -> Option<u64> {
        let range = 1u64 << bits.min(32);
        let ahead = u64::from(told).wrapping_sub(self.expected) % range;
        (ahead < range / 2).then_some(self.expected + ahead)
    }

    /// Takes a piece, unless it has been here or lies behind the end.
    pub fn insert(&mut self, number: u64, piece: Vec<u8>) {
        if number < self.expected || self.early.contains_key(&number) || self.end.is_some_and(|end| number >= end) {
            return;
        }
        self.weight += weight(&piece);
        self.early.insert(number, piece);
        while let Some(piece) = self.early.remove(&self.expected) {
            self.expected += 1;
            self.ready.push_back(piece);
        }
    }

    /// Takes what has no number and comes before all else.
    pub(super) fn prepend(&mut self, piece: Vec<u8>) {
        self.weight += weight(&piece);
        self.ready.push_front(piece);
    }

    /// Notes how many pieces there are in all.
    pub fn end_at(&mut self, pieces: u64) {
        self.end.get_or_insert(pieces);
    }

    /// The next piece, if it is here.
    pub fn pop(&mut self) -> Option<Vec<u8>> {
        self.ready.pop_front().inspect(|piece| self.weight -= weight(piece))
    }

    /// Whether the end is known, and all before it has arrived.
    pub fn is_complete(&self) -> bool {
        self.end.is_some_and(|end| self.expected >= end)
    }

    /// How many have come without a gap.
    pub(super) fn arrived(&self) -> u64 {
        self.expected
    }

    /// The number of a piece that is known to be missing.
    pub fn gap(&self) -> Option<u64> {
        (!self.is_complete() && (self.end.is_some() || !self.early.is_empty())).then_some(self.expected)
    }

    /// About the bytes that it holds.
    pub fn weight(&self) -> u64 {
        self.weight
    }
}
