//! Waiting for events. A wait that times out fails the test, and names the line that waited.

use std::panic::Location;
use std::time::Duration;

use nym_io::backoff::Backoff;
use nym_io::clock;
use tokio::time::{sleep, timeout};

/// Long enough for a slow machine that runs other tests too.
const TIMEOUT: Duration = Duration::from_secs(240);
/// Short waits end quickly, and long ones cost little CPU time.
const POLLING: Backoff = Backoff::new(Duration::from_millis(2), Duration::from_millis(100));

/// Awaits an event. The future is boxed, because some are too large for a test's stack.
#[track_caller]
pub fn in_time<T>(event: impl Future<Output = T>) -> impl Future<Output = T> {
    within(TIMEOUT, "the event", event)
}

/// The same with a limit of its own. `what` describes the event in the failure.
#[track_caller]
pub fn within<T>(limit: Duration, what: &str, event: impl Future<Output = T>) -> impl Future<Output = T> {
    let (caller, event) = (Location::caller(), Box::pin(event));
    async move { timeout(limit, event).await.unwrap_or_else(|_| panic!("timed out waiting for {what} at {caller}")) }
}

/// Polls a condition until it holds.
#[track_caller]
pub fn until(holds: impl Fn() -> bool) -> impl Future<Output = ()> {
    eventually("the condition", async move || holds())
}

/// The same for a condition that sends requests. `what` describes it in the failure.
#[track_caller]
pub fn eventually(what: &str, holds: impl AsyncFnMut() -> bool) -> impl Future<Output = ()> {
    eventually_within(TIMEOUT, what, holds)
}

/// [`eventually`] with a limit of its own.
#[track_caller]
pub fn eventually_within(
    limit: Duration,
    what: &str,
    mut holds: impl AsyncFnMut() -> bool,
) -> impl Future<Output = ()> {
    within(limit, what, async move {
        let mut polling = POLLING;
        while !holds().await {
            sleep(polling.fail()).await;
        }
    })
}

/// [`until`] for a test without a runtime.
#[track_caller]
pub fn wait_for(holds: impl FnMut() -> bool) {
    wait_for_within(TIMEOUT, "the condition", holds);
}

/// [`wait_for`] with a limit of its own.
#[track_caller]
pub fn wait_for_within(limit: Duration, what: &str, mut holds: impl FnMut() -> bool) {
    let (started, mut polling) = (clock::now(), POLLING);
    while !holds() {
        assert!(clock::elapsed(started) < limit, "timed out waiting for {what}");
        std::thread::sleep(polling.fail());
    }
}
