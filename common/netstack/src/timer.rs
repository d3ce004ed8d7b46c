//! Waiting by the driver's time.

use std::pin::pin;
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::{Either, select};

use crate::Stack;

/// A timer rings when its sender is dropped.
#[derive(Default)]
pub(crate) struct Timers {
    /// With their lengths: they begin when the driver next tells the time, which it may not have done for long.
    new: Vec<(Duration, oneshot::Sender<()>)>,
    /// With their ends.
    running: Vec<(Duration, oneshot::Sender<()>)>,
}

impl Stack {
    /// What comes of some work on this stack's sockets, unless it takes longer.
    pub(crate) async fn within<T>(&self, time: Duration, work: impl Future<Output = T>) -> Option<T> {
        let (timer, rung) = oneshot::channel();
        {
            let state = &mut *self.0.lock();
            if state.check_open().is_ok() {
                state.timers.new.push((time, timer));
                state.wake_driver();
            }
        }
        match select(pin!(work), rung).await {
            Either::Left((result, _)) => Some(result),
            Either::Right(_) => None,
        }
    }
}

impl Timers {
    pub(crate) fn advance(&mut self, now: Duration) {
        self.running.extend(self.new.drain(..).map(|(time, timer)| (now.saturating_add(time), timer)));
        self.running.retain(|(end, timer)| now < *end && !timer.is_canceled());
    }

    pub(crate) fn next_deadline(&self) -> Option<Duration> {
        self.running.iter().map(|(end, _)| *end).min()
    }
}
