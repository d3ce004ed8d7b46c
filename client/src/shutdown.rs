//! Ending clients together with the other tasks of a program.

use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard, WaitForCancellationFuture, WaitForCancellationFutureOwned};

/// Says that it is time to end. Clones say the same.
#[derive(Clone, Debug, Default)]
pub struct ShutdownToken(CancellationToken);

/// A token, and the tasks that are waited for once it is cancelled. Clones share both.
#[derive(Clone, Debug, Default)]
pub struct ShutdownTracker {
    token: ShutdownToken,
    /// Each task holds a receiver.
    tasks: watch::Sender<()>,
}

impl ShutdownToken {
    /// One that is not cancelled.
    pub fn new() -> Self {
        Self::default()
    }

    /// The same token as tokio's.
    pub fn new_from_tokio_token(token: CancellationToken) -> Self {
        Self(token)
    }

    /// As tokio's.
    pub fn inner(&self) -> &CancellationToken {
        &self.0
    }

    /// A clone of that.
    pub fn to_cancellation_token(&self) -> CancellationToken {
        self.0.clone()
    }

    /// One that is cancelled with this one, and not the other way round.
    #[must_use]
    pub fn child_token(&self) -> Self {
        Self(self.0.child_token())
    }

    /// Cancels it.
    pub fn cancel(&self) {
        self.0.cancel();
    }

    /// Whether it is.
    pub fn is_cancelled(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Ready when it is.
    pub fn cancelled(&self) -> WaitForCancellationFuture<'_> {
        self.0.cancelled()
    }

    /// The same without borrowing.
    pub fn cancelled_owned(self) -> WaitForCancellationFutureOwned {
        self.0.cancelled_owned()
    }

    /// Cancels it when the result is dropped.
    pub fn drop_guard(self) -> DropGuard {
        self.0.drop_guard()
    }

    /// What the work gives; `None` if it is dropped because the token is cancelled.
    pub async fn run_until_cancelled<F: Future>(&self, work: F) -> Option<F::Output> {
        tokio::select! {
            biased;
            () = self.cancelled() => None,
            done = work => Some(done),
        }
    }
}

impl From<CancellationToken> for ShutdownToken {
    fn from(token: CancellationToken) -> Self {
        Self(token)
    }
}

impl ShutdownTracker {
    /// With a token of the program.
    pub fn new_from_external_shutdown_token(token: ShutdownToken) -> Self {
        Self { token, tasks: watch::Sender::default() }
    }

    /// Its token.
    pub fn clone_shutdown_token(&self) -> ShutdownToken {
        self.token.clone()
    }

    /// A child of its token.
    pub fn child_shutdown_token(&self) -> ShutdownToken {
        self.token.child_token()
    }

    /// One with a child of its token, and tasks of its own.
    #[must_use]
    pub fn child_tracker(&self) -> Self {
        Self::new_from_external_shutdown_token(self.child_shutdown_token())
    }

    /// Starts a task that is waited for.
    pub fn spawn<F: Future<Output: Send> + Send + 'static>(&self, task: F) -> JoinHandle<F::Output> {
        tokio::spawn(self.track(task))
    }

    /// How many tasks run.
    pub fn tracked_tasks(&self) -> usize {
        self.tasks.receiver_count()
    }

    /// Returns when none does.
    pub async fn wait_for_tracker(&self) {
        self.tasks.closed().await;
    }

    /// Cancels the token, and waits for the tasks.
    pub async fn shutdown(self) {
        self.token.cancel();
        self.wait_for_tracker().await;
    }

    pub(crate) fn track<F: Future>(&self, task: F) -> impl Future<Output = F::Output> + use<F> {
        let running = self.tasks.subscribe();
        async move {
            let _running = running;
            task.await
        }
    }
}
