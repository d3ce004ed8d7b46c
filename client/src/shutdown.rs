//! Ending clients together with the other tasks of a program.

use tokio::runtime::Handle;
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
    is_closed: watch::Sender<bool>,
}

/// Cancels a token when it is dropped.
#[derive(Debug)]
pub struct ShutdownDropGuard(DropGuard);

/// A task was ended by the token.
#[derive(Debug, thiserror::Error)]
#[error("the task was cancelled before it finished")]
pub struct Cancelled;

impl ShutdownToken {
    /// One that is not cancelled.
    pub fn new() -> Self {
        Self::default()
    }

    /// Writes into the log; nobody else hears of it.
    #[deprecated = "log it yourself"]
    pub fn send_status_msg(&self, status: Box<dyn std::fmt::Display + Send + Sync>) {
        tracing::warn!(%status, "task status");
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
    pub fn drop_guard(self) -> ShutdownDropGuard {
        ShutdownDropGuard(self.0.drop_guard())
    }

    /// What the work gives; `None` if it is dropped because the token is cancelled. Work that has begun and is done wins.
    pub async fn run_until_cancelled<F: Future>(&self, work: F) -> Option<F::Output> {
        self.0.run_until_cancelled(work).await
    }

    /// The same without borrowing.
    pub async fn run_until_cancelled_owned<F: Future>(self, work: F) -> Option<F::Output> {
        self.run_until_cancelled(work).await
    }
}

impl ShutdownDropGuard {
    /// Gives the token back as it is.
    pub fn disarm(self) -> ShutdownToken {
        ShutdownToken(self.0.disarm())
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
        Self { token, ..Self::default() }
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

    /// The same; tasks have no names here.
    pub fn try_spawn_named<F: Future<Output: Send> + Send + 'static>(
        &self,
        task: F,
        _name: &str,
    ) -> JoinHandle<F::Output> {
        self.spawn(task)
    }

    /// The same on a runtime.
    pub fn spawn_on<F: Future<Output: Send> + Send + 'static>(
        &self,
        task: F,
        runtime: &Handle,
    ) -> JoinHandle<F::Output> {
        runtime.spawn(self.track(task))
    }

    /// The same on this thread.
    pub fn spawn_local<F: Future + 'static>(&self, task: F) -> JoinHandle<F::Output> {
        tokio::task::spawn_local(self.track(task))
    }

    /// The same for work that blocks.
    pub fn spawn_blocking<F: FnOnce() -> T + Send + 'static, T: Send + 'static>(&self, task: F) -> JoinHandle<T> {
        self.spawn_blocking_on(task, &Handle::current())
    }

    /// That on a runtime.
    pub fn spawn_blocking_on<F: FnOnce() -> T + Send + 'static, T: Send + 'static>(
        &self,
        task: F,
        runtime: &Handle,
    ) -> JoinHandle<T> {
        let running = self.tasks.subscribe();
        runtime.spawn_blocking(move || {
            let _running = running;
            task()
        })
    }

    /// Starts a task that the token ends.
    pub fn spawn_with_shutdown<F: Future<Output: Send> + Send + 'static>(
        &self,
        task: F,
    ) -> JoinHandle<Result<F::Output, Cancelled>> {
        let token = self.token.clone();
        self.spawn(async move { token.run_until_cancelled(task).await.ok_or(Cancelled) })
    }

    /// The same.
    pub fn try_spawn_named_with_shutdown<F: Future<Output: Send> + Send + 'static>(
        &self,
        task: F,
        _name: &str,
    ) -> JoinHandle<Result<F::Output, Cancelled>> {
        self.spawn_with_shutdown(task)
    }

    /// How many tasks run.
    pub fn tracked_tasks(&self) -> usize {
        self.tasks.receiver_count()
    }

    /// Whether none does.
    pub fn is_tracker_empty(&self) -> bool {
        self.tracked_tasks() == 0
    }

    /// Says that no more are expected, and returns whether that is news.
    pub fn close_tracker(&self) -> bool {
        !self.is_closed.send_replace(true)
    }

    /// The opposite.
    pub fn reopen_tracker(&self) -> bool {
        self.is_closed.send_replace(false)
    }

    /// Which of the two was said last.
    pub fn is_tracker_closed(&self) -> bool {
        *self.is_closed.borrow()
    }

    /// Returns when it is closed and no task runs.
    pub async fn wait_for_tracker(&self) {
        while !(self.is_tracker_closed() && self.is_tracker_empty()) {
            // It cannot fail while this holds the sender.
            let _ = self.is_closed.subscribe().wait_for(|is_closed| *is_closed).await;
            self.tasks.closed().await;
        }
    }

    /// Cancels the token, and waits for the tasks.
    pub async fn shutdown(self) {
        self.token.cancel();
        self.close_tracker();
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
