//! Whether the client's own way to its gateway works. While it does not, silence says nothing about anybody else.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

/// A gateway answers every packet. The line counts as down while an answer is later than this.
const LATE: Duration = Duration::from_secs(1);
/// Cover loops that are judged together: ten seconds' worth at the usual rate.
const LOOPS: u64 = 500;
/// Loops count as returning if one in so many does. With 30% of the mixnodes down, a third of them do.
const MAX_LOOPS_PER_RETURN: u64 = 4;

/// Clones see the same. Other transports than the websocket are never down.
#[derive(Clone, Debug, Default)]
pub(crate) struct Line {
    waits: Arc<Mutex<Waits>>,
    wants_loop: Arc<Notify>,
}

/// A moment, with the cover loops that were sent and had returned by then.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mark {
    pub(super) time: Instant,
    loops: [u64; 2],
}

#[derive(Debug, Default)]
struct Waits {
    since: Option<Instant>,
    restored: Option<Instant>,
    /// Sent and returned.
    loops: [u64; 2],
}

/// Notices when cover loops stay away although the gateway answers: mixnodes are failing, or somebody drops this client's packets.
#[derive(Debug)]
pub(super) struct LoopWatch {
    began: Instant,
    /// Sent and returned until then.
    before: [u64; 2],
    has_warned: bool,
}

impl Line {
    /// Something was sent, or the connection is lost.
    pub(super) fn expect_answer(&self) {
        self.waits.lock().since.get_or_insert_with(Instant::now);
    }

    pub(super) fn hear(&self) {
        let mut waits = self.waits.lock();
        if waits.since.take().is_some_and(|since| since.elapsed() > LATE) {
            waits.restored = Some(Instant::now());
        }
    }

    pub(super) fn is_down(&self) -> bool {
        self.waits.lock().since.is_some_and(|since| since.elapsed() > LATE)
    }

    pub(crate) fn mark(&self) -> Mark {
        Mark { time: Instant::now(), loops: self.waits.lock().loops }
    }

    /// Has a cover loop sent, also by a client without cover traffic.
    pub(crate) fn request_loop(&self) {
        self.wants_loop.notify_one();
    }

    pub(super) async fn loop_requested(&self) {
        self.wants_loop.notified().await;
    }

    /// Takes the totals of loops.
    pub(super) fn note_loops(&self, totals: [u64; 2]) {
        self.waits.lock().loops = totals;
    }

    pub(super) fn returns_loops_since(&self, mark: Mark) -> bool {
        let [sent, returned] = self.waits.lock().loops;
        let (sent, returned) = (sent - mark.loops[0], returned - mark.loops[1]);
        returned > 0 && MAX_LOOPS_PER_RETURN * returned >= sent
    }

    pub(super) fn was_down_since(&self, time: Instant) -> bool {
        self.is_down() || self.waits.lock().restored.is_some_and(|restored| restored > time)
    }
}

impl LoopWatch {
    pub(super) fn new() -> Self {
        Self { began: Instant::now(), before: [0; 2], has_warned: false }
    }

    /// Takes the totals of loops. Returns the percentage that is lost when that first exceeds a half.
    pub(super) fn look(&mut self, totals @ [sent, returned]: [u64; 2], line: &Line) -> Option<u64> {
        let (sent, returned) = (sent - self.before[0], returned - self.before[1]);
        if sent < LOOPS {
            return None;
        }
        let was_down = line.was_down_since(self.began);
        (self.began, self.before) = (Instant::now(), totals);
        let (lost, is_failing) = (100 * sent.saturating_sub(returned) / sent, 2 * returned < sent);
        (!was_down && !std::mem::replace(&mut self.has_warned, is_failing) && is_failing).then_some(lost)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_loops_are_reported_once_and_not_for_an_outage() {
        let (line, mut watch) = (Line::default(), LoopWatch::new());
        line.waits.lock().since = Some(Instant::now() - 2 * LATE);
        assert!(line.is_down());
        line.hear();
        let totals = [[499, 0], [500, 0], [1000, 480], [1500, 580], [2000, 580], [2500, 1080], [3000, 1080]];
        let reports = totals.map(|totals| watch.look(totals, &line));
        assert_eq!(reports, [None, None, None, Some(80), None, None, Some(100)]);
    }
}
