//! From a signal to the end of all tasks.

use std::io;
use std::ops::Deref;
use std::time::Duration;

use nym_sdk::{ShutdownToken, ShutdownTracker};
#[cfg(unix)]
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;

/// A [`ShutdownTracker`], with all its methods, and the signals that end its tasks.
#[derive(Debug)]
pub struct ShutdownManager {
    tracker: ShutdownTracker,
    signals: JoinSet<()>,
    patience: Duration,
}

impl ShutdownManager {
    /// With the usual signals, and panics.
    ///
    /// # Errors
    /// The system does not tell of signals.
    pub fn build_new_default() -> io::Result<Self> {
        Ok(Self::new_without_signals().with_default_shutdown_signals()?.with_cancel_on_panic())
    }

    /// Without any.
    pub fn new_without_signals() -> Self {
        Self::new_from_external_shutdown_token(ShutdownToken::new())
    }

    /// The same with a token of the program.
    pub fn new_from_external_shutdown_token(token: ShutdownToken) -> Self {
        let tracker = ShutdownTracker::new_from_external_shutdown_token(token);
        Self { tracker, signals: JoinSet::new(), patience: Duration::from_secs(5) }
    }

    /// The end of this is a signal.
    #[must_use]
    pub fn with_shutdown<F: Future<Output = ()> + Send + 'static>(mut self, signal: F) -> Self {
        self.signals.spawn(signal);
        self
    }

    /// So is Ctrl-C.
    #[must_use]
    pub fn with_interrupt_signal(self) -> Self {
        self.with_shutdown(async {
            if let Err(error) = tokio::signal::ctrl_c().await {
                tracing::warn!(%error, "cannot listen for Ctrl-C");
                std::future::pending().await
            }
        })
    }

    /// So is this one of the system.
    ///
    /// # Errors
    /// The system does not tell of it.
    #[cfg(unix)]
    pub fn with_shutdown_signal(self, kind: SignalKind) -> io::Result<Self> {
        let mut heard = signal(kind)?;
        Ok(self.with_shutdown(async move { heard.recv().await.unwrap_or_default() }))
    }

    /// So are Ctrl-C, SIGTERM and SIGQUIT.
    ///
    /// # Errors
    /// The system does not tell of them.
    pub fn with_default_shutdown_signals(self) -> io::Result<Self> {
        let manager = self.with_interrupt_signal();
        #[cfg(unix)]
        let manager = manager.with_shutdown_signal(SignalKind::terminate())?.with_shutdown_signal(SignalKind::quit())?;
        Ok(manager)
    }

    /// So is a panic anywhere in the process.
    #[must_use]
    pub fn with_cancel_on_panic(self) -> Self {
        let (token, earlier) = (self.clone_shutdown_token(), std::panic::take_hook());
        std::panic::set_hook(Box::new(move |panic| {
            earlier(panic);
            token.cancel();
        }));
        self
    }

    /// How long tasks are waited for; five seconds, if nothing is said.
    #[must_use]
    pub fn with_shutdown_duration(self, patience: Duration) -> Self {
        Self { patience, ..self }
    }

    /// Its tracker.
    pub fn shutdown_tracker(&self) -> &ShutdownTracker {
        &self.tracker
    }

    /// A clone of that.
    pub fn shutdown_tracker_owned(&self) -> ShutdownTracker {
        self.tracker.clone()
    }

    /// Cancels the token.
    pub fn send_cancellation(&self) {
        self.clone_shutdown_token().cancel();
    }

    /// Whether it is.
    pub fn is_cancelled(&self) -> bool {
        self.clone_shutdown_token().is_cancelled()
    }

    /// Returns at a signal, or when the token is cancelled.
    pub async fn wait_for_shutdown_signal(&mut self) {
        tokio::select! {
            () = self.tracker.clone_shutdown_token().cancelled_owned() => {}
            Some(_) = self.signals.join_next() => {}
        }
    }

    /// Cancels the token, and waits for the tasks.
    pub async fn perform_shutdown(&mut self) {
        if tokio::time::timeout(self.patience, self.tracker.clone().shutdown()).await.is_err() {
            tracing::warn!(tasks = self.tracked_tasks(), "tasks did not stop in time");
        }
    }

    /// One after the other.
    pub async fn run_until_shutdown(&mut self) {
        self.wait_for_shutdown_signal().await;
        self.perform_shutdown().await;
    }
}

impl Deref for ShutdownManager {
    type Target = ShutdownTracker;

    fn deref(&self) -> &ShutdownTracker {
        &self.tracker
    }
}
