//! What becomes of a doubt. Its option lifts it. Otherwise a person is asked, a script is refused, and a dry run warns.

use nyxd_client::ClientError;
use parking_lot::Mutex;

use super::Doubt;
use crate::output::{confirm, is_typed, say};
use crate::{CliError, Mode};

// Not a doc comment: clap would show it as the description of the program.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct Allowed {
    /// Pay although the same recipients got the same amounts and memo in the last 12 hours. An interrupted run is still resumed
    #[arg(long, global = true)]
    again: bool,
    /// Continue despite a likely mistake, such as coins for a contract or a claim below its fee
    #[arg(long, global = true)]
    force: bool,
    /// Pay a fee that is far above the usual price of its gas
    #[arg(long, global = true)]
    allow_high_fee: bool,
}

/// When a person who has typed the command is asked about a doubt.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Asking {
    AtOnce,
    /// It is shown above a plan, whose confirmation accepts it.
    WithPlan,
    Never,
}

/// What the user has agreed to in this run.
pub(crate) struct Consent {
    mode: Mode,
    allowed: Allowed,
    asking: Mutex<Asking>,
    accepted: Mutex<Vec<Doubt>>,
    /// Why the gate has stopped a client, whose own errors cannot carry that.
    refusal: Mutex<Option<CliError>>,
}

impl Consent {
    pub(crate) fn new(mode: Mode, allowed: Allowed) -> Self {
        Self {
            mode,
            allowed,
            asking: Mutex::new(Asking::AtOnce),
            accepted: Mutex::default(),
            refusal: Mutex::default(),
        }
    }

    pub(crate) fn ask(&self, asking: Asking) {
        *self.asking.lock() = asking;
    }

    pub(crate) fn is_forced(&self) -> bool {
        self.allowed.force
    }

    /// Fails at the first doubt that the user does not accept. No doubt is raised twice.
    pub(crate) fn settle(&self, doubts: impl IntoIterator<Item = Doubt>) -> Result<(), CliError> {
        let asking = *self.asking.lock();
        for doubt in doubts {
            let (option, is_given) = match doubt {
                Doubt::Mnemonic => return Err(CliError::Mistake(doubt.to_string())),
                _ if doubt.is_repeat() => ("--again", self.allowed.again),
                Doubt::HighFee { .. } => ("--allow-high-fee", self.allowed.allow_high_fee),
                _ => ("--force", self.allowed.force),
            };
            if is_given || self.accepted.lock().contains(&doubt) {
                continue;
            }
            if self.mode == Mode::DryRun {
                say(&format!("warning: {doubt}; a real run needs {option}"));
            } else if is_typed() && asking != Asking::Never {
                say(&format!("warning: {doubt}"));
                if asking == Asking::AtOnce {
                    confirm("Continue?").map_err(|_| CliError::Usage("not confirmed: nothing was sent"))?;
                }
            } else {
                let reason = format!("{doubt}; pass {option} if you mean it");
                return Err(if doubt.is_repeat() { CliError::Refused(reason) } else { CliError::Mistake(reason) });
            }
            self.accepted.lock().push(doubt);
        }
        Ok(())
    }

    /// A command's result, with the gate's own error if that has ended it.
    pub(crate) fn explain<T>(&self, result: Result<T, CliError>) -> Result<T, CliError> {
        result.map_err(|error| match (error, self.refusal.lock().take()) {
            (CliError::Unfinished { done, .. }, Some(cause)) => CliError::Unfinished { done, cause: Box::new(cause) },
            (error, refusal) => refusal.unwrap_or(error),
        })
    }

    /// Keeps an error for [`Self::explain`], and returns one that tells a client's caller that nothing has left.
    pub(super) fn hold(&self, refusal: CliError) -> ClientError {
        let reason = refusal.to_string();
        *self.refusal.lock() = Some(refusal);
        ClientError::Message { what: "the transaction", reason }
    }

    pub(super) fn allows_repeats(&self) -> bool {
        self.allowed.again || self.accepted.lock().iter().any(Doubt::is_repeat)
    }
}
