//! Global options that a command was given and did not use. Every command accepts all of them, so the code that reads one
//! marks it, and the others are reported when the command has succeeded.

use std::sync::Arc;

use parking_lot::Mutex;

use crate::output::say;

/// A global option. `--generate-only` is not among them: a command without a transaction refuses it. Nor are
/// `--config-env-file` and `--network`, which an alias passes to every command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GlobalOption {
    From,
    PassphraseFile,
    DryRun,
    GasPrices,
    Mnemonic,
    MnemonicFile,
    AccountIndex,
    NyxdUrl,
    NymApiUrl,
    MixnetContract,
    VestingContract,
}

/// The options that were given, and that the command has not used so far. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Unused(Arc<Mutex<Vec<GlobalOption>>>);

impl Unused {
    pub(crate) fn new(given: Vec<GlobalOption>) -> Self {
        Self(Arc::new(Mutex::new(given)))
    }

    /// Records that the command uses these options, if it was given them.
    pub(crate) fn mark_used(&self, options: &[GlobalOption]) {
        self.0.lock().retain(|option| !options.contains(option));
    }

    /// Only a warning, because scripts pass the same options to every command.
    pub(crate) fn warn(&self) {
        let flags: Vec<_> = self.0.lock().iter().copied().map(GlobalOption::flag).collect();
        if !flags.is_empty() {
            say(&format!("warning: this command did not use {}", flags.join(", ")));
        }
    }
}

impl GlobalOption {
    fn flag(self) -> &'static str {
        match self {
            Self::From => "--from",
            Self::PassphraseFile => "--passphrase-file",
            Self::DryRun => "--dry-run",
            Self::GasPrices => "--gas-prices",
            Self::Mnemonic => "--mnemonic",
            Self::MnemonicFile => "--mnemonic-file",
            Self::AccountIndex => "--account-index",
            Self::NyxdUrl => "--nyxd-url",
            Self::NymApiUrl => "--nym-api-url",
            Self::MixnetContract => "--mixnet-contract-address",
            Self::VestingContract => "--vesting-contract-address",
        }
    }
}
