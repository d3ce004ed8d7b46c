//! Whether the client's own way to its gateway works. While it does not, silence says nothing about anybody else.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// A gateway answers every packet. The line counts as down while an answer is later than this.
const LATE: Duration = Duration::from_secs(1);
/// Cover loops that are judged together: ten seconds' worth at the usual rate.
const LOOPS: u64 = 500;

/// Clones see the same. Other transports than the websocket are never down.
#[derive(Clone, Debug, Default)]
pub(super) struct Line(Arc<Mutex<Waits>>);

#[derive(Debug, Default)]
struct Waits {
    since: Option<Instant>,
    restored: Option<Instant>,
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
        self.0.lock().since.get_or_insert_with(Instant::now);
    }

    pub(super) fn hear(&self) {
        let mut waits = self.0.lock();
        if waits.since.take().is_some_and(|since| since.elapsed() > LATE) {
            waits.restored = Some(Instant::now());
        }
    }

    pub(super) fn is_down(&self) -> bool {
        self.0.lock().since.is_some_and(|since| since.elapsed() > LATE)
    }

    fn was_down_since(&self, time: Instant) -> bool {
        self.is_down() || self.0.lock().restored.is_some_and(|restored| restored > time)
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
        line.0.lock().since = Some(Instant::now() - 2 * LATE);
        assert!(line.is_down());
        line.hear();
        let totals = [[499, 0], [500, 0], [1000, 480], [1500, 580], [2000, 580], [2500, 1080], [3000, 1080]];
        let reports = totals.map(|totals| watch.look(totals, &line));
        assert_eq!(reports, [None, None, None, Some(80), None, None, Some(100)]);
    }
}
