//! What lasts for one run of the program. Code that calls the library's functions directly has none of it: it gets no
//! progress lines, and nothing is written to disk.

use std::sync::{Arc, OnceLock};

use nym_network::ChainDetails;

use crate::journal::Journal;

tokio::task_local! {
    static CURRENT: Arc<Invocation>;
}

/// One run of the program.
#[derive(Default)]
pub(crate) struct Invocation {
    /// Off when a script may expect nothing but JSON on standard error.
    pub(crate) shows_progress: bool,
    /// Set when the network is first needed.
    pub(crate) chain: OnceLock<ChainDetails>,
    /// Set when the account is first needed for signing.
    pub(crate) journal: OnceLock<Arc<Journal>>,
}

impl Invocation {
    /// The run that the calling task belongs to.
    pub(crate) fn current() -> Option<Arc<Self>> {
        CURRENT.try_with(Arc::clone).ok()
    }

    /// Runs a command as this invocation.
    pub(crate) async fn scope<T>(self, command: impl Future<Output = T>) -> T {
        CURRENT.scope(Arc::new(self), command).await
    }
}
