//! A send buffer that grows with the data in flight, within limits for its connection, its stack and the process.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

/// Bytes that every connection may have, and the most: 130 Mbit/s at a round trip of 250 ms.
const GRANTED: usize = 256 << 10;
const MOST: usize = 4 << 20;
/// Bytes that a small connection may always have.
const GRANTED_IF_SMALL: usize = 16 << 10;
/// Bytes beyond those granted, of all connections together.
const MOST_OF_A_STACK: usize = 8 << 20;
const MOST_OF_THE_PROCESS: usize = 256 << 20;

static OF_THE_PROCESS: AtomicUsize = AtomicUsize::new(0);

/// What the buffers of a stack have taken. Clones count together.
#[derive(Clone, Default)]
pub(crate) struct Allowance(Arc<AtomicUsize>);

pub(super) struct Buffer {
    bytes: VecDeque<u8>,
    granted: usize,
    /// Taken from the allowance.
    extra: usize,
    allowance: Allowance,
}

impl Buffer {
    pub(super) fn new(allowance: Allowance, is_small: bool) -> Self {
        Self { bytes: VecDeque::new(), granted: if is_small { GRANTED_IF_SMALL } else { GRANTED }, extra: 0, allowance }
    }

    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Returns how many bytes it has taken.
    pub(super) fn push(&mut self, data: &[u8]) -> usize {
        let (len, limit) = (self.len(), self.granted + self.extra);
        if len + data.len() > limit && limit < MOST && self.allowance.take(limit) {
            self.extra += limit;
        }
        let taken = data.len().min(self.granted + self.extra - len);
        if len + taken > self.bytes.capacity() {
            self.bytes.reserve_exact((len + taken).next_power_of_two() - len);
        }
        self.bytes.extend(&data[..taken]);
        taken
    }

    pub(super) fn drop_front(&mut self, len: usize) {
        self.bytes.drain(..len);
        if self.extra > 0 && self.len() <= self.granted / 4 {
            self.bytes.shrink_to(self.granted);
            self.allowance.give_back(std::mem::take(&mut self.extra));
        }
    }

    pub(super) fn slices(&self, Range { start, end }: Range<usize>) -> [&[u8]; 2] {
        let (front, back) = self.bytes.as_slices();
        let cut = front.len();
        [&front[start.min(cut)..end.min(cut)], &back[start.saturating_sub(cut)..end.saturating_sub(cut)]]
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        self.allowance.give_back(self.extra);
    }
}

impl Allowance {
    fn take(&self, bytes: usize) -> bool {
        let (of_stack, of_process) = (self.0.fetch_add(bytes, Relaxed), OF_THE_PROCESS.fetch_add(bytes, Relaxed));
        let fits = of_stack + bytes <= MOST_OF_A_STACK && of_process + bytes <= MOST_OF_THE_PROCESS;
        if !fits {
            self.give_back(bytes);
        }
        fits
    }

    fn give_back(&self, bytes: usize) {
        self.0.fetch_sub(bytes, Relaxed);
        OF_THE_PROCESS.fetch_sub(bytes, Relaxed);
    }
}
