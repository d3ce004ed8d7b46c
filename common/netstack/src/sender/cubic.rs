//! The congestion window, in segments: CUBIC (RFC 9438), after a slow start that eases off when a queue builds up (RFC 9406).

use std::time::Duration;

const INITIAL: f64 = 10.0;
const LEAST: f64 = 2.0;
const BETA: f64 = 0.7;
const C: f64 = 0.4;
/// Segments per round trip with which it is as fast as Reno on average.
const ALPHA: f64 = 3.0 * (1.0 - BETA) / (1.0 + BETA);

#[derive(Clone)]
pub(super) struct Cubic {
    window: f64,
    threshold: f64,
    /// The window at which the curve is flat.
    plateau: f64,
    /// Seconds from the plateau, negative before it. They pass only while the window is in use.
    position: f64,
    /// The window that Reno would have.
    reno: f64,
}

impl Default for Cubic {
    fn default() -> Self {
        Self { window: INITIAL, threshold: f64::INFINITY, plateau: 0.0, position: 0.0, reno: 0.0 }
    }
}

impl Cubic {
    pub(super) fn allows(&self, in_flight: u32) -> bool {
        f64::from(in_flight) + 1.0 <= self.window
    }

    /// So many segments of a full window have arrived.
    pub(super) fn grow(&mut self, segments: u32, round_trip: Duration, is_queueing: bool) {
        let (segments, round_trip) = (f64::from(segments), round_trip.as_secs_f64());
        if self.window < self.threshold {
            self.window = self.threshold.min(self.window + if is_queueing { segments / 4.0 } else { segments });
            return;
        }
        let rounds = segments / self.window;
        self.position += rounds * round_trip;
        self.reno += rounds * if self.reno < self.plateau { ALPHA } else { 1.0 };
        let target = (C * (self.position + round_trip).powi(3) + self.plateau).clamp(self.window, 1.5 * self.window);
        self.window = self.reno.max(self.window + (target - self.window) * rounds.min(1.0));
    }

    /// Called once for the losses of a window.
    pub(super) fn lose(&mut self) {
        // Losses that come sooner than last time mean that others need room.
        self.plateau = if self.window < self.plateau { self.window * (1.0 + BETA) / 2.0 } else { self.window };
        self.window = LEAST.max(self.window * BETA);
        (self.threshold, self.reno) = (self.window, self.window);
        self.position = ((self.window - self.plateau) / C).cbrt();
    }

    /// Returns to the state from before a loss that was none (RFC 9438, 4.9).
    pub(super) fn undo(&mut self, before: Self) {
        if before.window > self.window {
            *self = before;
        }
    }

    /// Nothing gets through.
    pub(super) fn collapse(&mut self) {
        self.window = 1.0;
    }

    /// After a pause, in which the path may have changed.
    pub(super) fn restart(&mut self) {
        self.window = self.window.min(INITIAL);
    }
}
