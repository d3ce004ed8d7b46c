//! Frames in the order in which they were sent, as far as a short wait brings it back.
//!
//! Mixing changes the order of most messages, and TCP takes that for loss. Waiting without end, as a stream does, would
//! stop all connections of a tunnel for one lost packet.

use std::time::Duration;

/// How long a frame waits for earlier ones: several times what usual delays differ by, and less than TCP waits.
const PATIENCE: Duration = Duration::from_millis(300);
/// Frames that wait; more than a window of TCP.
const MOST_WAITING: usize = 64;

/// Frames that wait for earlier ones. None is dropped: a late one is passed on at once.
#[derive(Debug)]
pub struct Order<T> {
    next: u32,
    /// By their arrival: number, the end of its patience, frame.
    waiting: Vec<(u32, Duration, T)>,
}

impl<T> Order<T> {
    /// Expects this number first.
    pub fn new(next: u32) -> Self {
        Self { next, waiting: Vec::new() }
    }

    /// Takes a frame. [`Self::pop`] has to follow until it gives none.
    pub fn push(&mut self, sequence: u32, frame: T, now: Duration) {
        self.waiting.push((sequence, now + PATIENCE, frame));
    }

    /// The next frame that has nothing to wait for.
    pub fn pop(&mut self, now: Duration) -> Option<T> {
        let distances = self.waiting.iter().map(|(sequence, ..)| sequence.wrapping_sub(self.next).cast_signed());
        let (ahead, place) = distances.zip(0..).min()?;
        if ahead > 0 && self.waiting.len() <= MOST_WAITING && now < self.next_deadline()? {
            return None;
        }
        let (sequence, _, frame) = self.waiting.remove(place);
        if ahead >= 0 {
            self.next = sequence.wrapping_add(1);
        }
        Some(frame)
    }

    /// When a frame stops waiting.
    pub fn next_deadline(&self) -> Option<Duration> {
        self.waiting.first().map(|(_, until, _)| *until)
    }
}
