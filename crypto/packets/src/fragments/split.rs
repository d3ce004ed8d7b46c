//! Cutting a message.

use std::collections::HashSet;

use rand::{CryptoRng, RngCore};

use super::FULL_SET;
use super::header::{FragmentHeader, FragmentId, LINKED_LEN, Link, SetId, UNLINKED_LEN};
use crate::{PacketError, PacketSize, padding};

/// A part of a message that fills one packet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fragment {
    /// What the ack for it says.
    pub id: FragmentId,
    /// Header and data, [`PacketSize::fragment_len`] bytes.
    pub bytes: Vec<u8>,
}

/// The fragments of a message, cut as they are asked for.
#[derive(Clone, Debug)]
pub struct Fragments<'m> {
    /// What is left of the message; the marker behind it is a byte of its own.
    rest: &'m [u8],
    marker_left: bool,
    fragment_len: usize,
    sets: Vec<SetId>,
    last_total: u8,
    /// The set and the number in it that come next.
    set: usize,
    index: u8,
}

impl<'m> Fragments<'m> {
    /// Cuts an encoded message for packets of one size.
    ///
    /// # Errors
    /// Ack packets carry no messages.
    pub fn new(message: &'m [u8], size: PacketSize, rng: &mut (impl RngCore + CryptoRng)) -> Result<Self, PacketError> {
        let fragment_len = size.fragment_len()?;
        let (set_count, last_total) = layout(message.len() + 1, fragment_len);
        let mut known = HashSet::with_capacity(set_count);
        let mut sets = Vec::with_capacity(set_count);
        while sets.len() < set_count {
            let id = SetId::random(rng);
            if known.insert(id) {
                sets.push(id);
            }
        }
        Ok(Self { rest: message, marker_left: true, fragment_len, sets, last_total, set: 0, index: 1 })
    }

    fn total(&self) -> u8 {
        if self.set + 1 == self.sets.len() { self.last_total } else { FULL_SET }
    }

    fn link(&self) -> Link {
        match (self.index, self.set.checked_sub(1), self.sets.get(self.set + 1)) {
            (1, Some(previous), _) => Link::Previous(self.sets[previous]),
            (FULL_SET, _, Some(next)) => Link::Next(*next),
            _ => Link::None,
        }
    }

    /// Fills a fragment with what comes next: message, marker, zeros.
    fn fill(&mut self, bytes: &mut Vec<u8>) {
        let (data, rest) = self.rest.split_at(self.rest.len().min(self.fragment_len - bytes.len()));
        bytes.extend_from_slice(data);
        self.rest = rest;
        if self.marker_left && bytes.len() < self.fragment_len {
            bytes.push(padding::END_MARKER);
            self.marker_left = false;
        }
        bytes.resize(self.fragment_len, 0);
    }
}

impl Iterator for Fragments<'_> {
    type Item = Fragment;

    fn next(&mut self) -> Option<Fragment> {
        let id = FragmentId { set: *self.sets.get(self.set)?, index: self.index };
        let mut bytes = Vec::with_capacity(self.fragment_len);
        let total = self.total();
        FragmentHeader { id, total, link: self.link() }.write(&mut bytes);
        self.fill(&mut bytes);
        if self.index == total {
            (self.set, self.index) = (self.set + 1, 1);
        } else {
            self.index += 1;
        }
        Some(Fragment { id, bytes })
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let sets_left = self.sets.len() - self.set;
        let total = match sets_left {
            0 => 0,
            _ => (sets_left - 1) * usize::from(FULL_SET) + usize::from(self.last_total) + 1 - usize::from(self.index),
        };
        (total, Some(total))
    }
}

impl ExactSizeIterator for Fragments<'_> {}

/// How many sets a message with its marker takes, and how many fragments the last of them has.
fn layout(len: usize, fragment_len: usize) -> (usize, u8) {
    let (unlinked, linked) = (fragment_len - UNLINKED_LEN, fragment_len - LINKED_LEN);
    let between = usize::from(FULL_SET) - 1;
    let full = unlinked * (between + 1);
    // A set's last fragment has room for the next set's id only where there is one, so the last set takes as much as
    // the first.
    let (at_an_end, inside) = (unlinked * between + linked, unlinked * (between - 1) + 2 * linked);
    let (sets, last_len, first_capacity) = if len <= full {
        (1, len, unlinked)
    } else {
        let inner = len.saturating_sub(2 * at_an_end).div_ceil(inside);
        (inner + 2, len - at_an_end - inner * inside, linked)
    };
    let last_total = 1 + last_len.saturating_sub(first_capacity).div_ceil(unlinked);
    (sets, u8::try_from(last_total).expect("the last set takes what is left, which fills 255 fragments at most"))
}
