//! One signal that stops all tasks of a service.

use std::time::Duration;

use futures::FutureExt as _;
use nyxd_client::Changes;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Triggers or awaits the end. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Shutdown(CancellationToken);

impl Shutdown {
    /// Not triggered.
    pub fn new() -> Self {
        Self::default()
    }

    /// Ends everything that waits for it.
    pub fn trigger(&self) {
        self.0.cancel();
    }

    /// Whether the end has come.
    pub(crate) fn is_triggered(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Returns when the end has come.
    pub(crate) async fn triggered(&self) {
        self.0.cancelled().await;
    }

    /// Sleeps; false if the end came first.
    pub async fn sleep(&self, duration: Duration) -> bool {
        tokio::select! {
            () = self.triggered() => false,
            () = nym_io::supervisor::sleep(duration) => true,
        }
    }

    /// Runs `work`, and drops it at the end.
    pub(crate) fn until<F: Future<Output = ()>>(&self, work: F) -> impl Future<Output = ()> + use<F> {
        self.0.clone().run_until_cancelled_owned(work).map(drop)
    }

    /// Waits as [`Changes::wait`] does; false if the end came first.
    pub(crate) async fn wait(&self, changes: &mut Changes, pause: Duration) -> bool {
        self.0.run_until_cancelled(changes.wait(pause)).await.is_some()
    }

    /// Sleeps until something changes, at most for a time; false if the end came first.
    pub(crate) async fn sleep_until_change(&self, changes: &mut watch::Receiver<u64>, at_most: Duration) -> bool {
        tokio::select! {
            awake = self.sleep(at_most) => awake,
            _ = changes.changed() => true,
        }
    }
}
