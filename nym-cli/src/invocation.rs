//! What lasts for one run of the program. Code that calls the library's functions directly has none of it: it gets no
//! progress lines, and nothing is written to disk.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use nym_network::ChainDetails;
use nyxd_client::Preview;
use parking_lot::Mutex;
use zeroize::Zeroizing;

use crate::journal::Journal;
use crate::unused::GlobalOption;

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
    /// `--from`: the name of a stored key, or an address.
    pub(crate) from: Option<String>,
    pub(crate) passphrase_file: Option<PathBuf>,
    /// The mnemonic of that key, so that the passphrase is asked for once.
    pub(crate) unlocked: OnceLock<Zeroizing<String>>,
    pub(crate) mode: Mode,
    /// `--gas-prices`.
    pub(crate) gas_price: Option<String>,
    /// The transactions that were held back because of the mode.
    pub(crate) previews: Mutex<Vec<Preview>>,
    /// The JSON of a check that does not hold. It is printed although the command fails.
    pub(crate) failed_check: OnceLock<String>,
    /// The global options that were given, and that the command has not used so far.
    pub(crate) unused: Mutex<Vec<GlobalOption>>,
}

/// What happens to a command's transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Mode {
    #[default]
    Send,
    DryRun,
    GenerateOnly,
}

impl Mode {
    pub(crate) fn current() -> Self {
        Invocation::current().map(|invocation| invocation.mode).unwrap_or_default()
    }

    /// Whether the current run signs and sends.
    pub(crate) fn sends() -> bool {
        Self::current() == Self::Send
    }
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
