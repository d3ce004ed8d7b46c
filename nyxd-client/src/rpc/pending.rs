//! A transaction on its way into a block.

use std::fmt;

use super::outcome::End;
use super::tracker::{Tracker, Until};
use crate::{ChainFailure, ClientError, Hash, Transaction};

/// A transaction that a node has taken.
#[must_use = "what came of the transaction is only known once it is awaited with `included`"]
pub struct PendingTransaction {
    /// Its hash.
    pub hash: Hash,
    what: String,
    pub(super) tracker: Tracker,
    end: Option<End>,
}

impl fmt::Debug for PendingTransaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PendingTransaction").field("hash", &self.hash).field("what", &self.what).finish_non_exhaustive()
    }
}

impl PendingTransaction {
    /// Waits until the transaction is in a block. Its inclusion is reported by subscription; while there is none,
    /// the node is polled. It is never signed again, so [`PendingTransaction::hash`] stays true.
    ///
    /// # Errors
    /// [`ClientError::Chain`] when it failed in its block or expired, [`ClientError::SequenceContended`] when another
    /// transaction used its sequence, [`ClientError::NotIncluded`] when its outcome is unknown at the deadline.
    pub async fn included(mut self) -> Result<Transaction, ClientError> {
        let end = match self.end.take() {
            None => self.tracker.follow(Until::Ended).await,
            end => end,
        };
        let found = executed(end, &self.tracker, &self.what)?;
        found.into_result(&self.what)
    }

    /// Fails unless the transaction is executed, or has come as far as `until` asks.
    pub(super) fn new(tracker: Tracker, end: Option<End>, until: Until, what: String) -> Result<Self, ClientError> {
        let end = match end {
            None if until == Until::Accepted && tracker.is_accepted() => None,
            end => Some(End::Executed(executed(end, &tracker, &what)?)),
        };
        Ok(Self { hash: tracker.signed().hash, what, tracker, end })
    }
}

fn executed(end: Option<End>, tracker: &Tracker, what: &str) -> Result<Transaction, ClientError> {
    let signed = tracker.signed();
    match end.ok_or_else(|| tracker.unknown())? {
        End::Executed(found) => Ok(found),
        End::Replaced { .. } => Err(ClientError::SequenceContended { address: signed.sender.clone(), attempts: 1 }),
        End::Invalid(failure) => Err(ChainFailure { what: what.into(), ..failure }.into()),
        End::Expired => {
            let log = format!("the transaction was not executed by block {}", signed.last_block);
            Err(ChainFailure { hash: Some(signed.hash), ..ChainFailure::check(what, ChainFailure::EXPIRED, log) }
                .into())
        }
    }
}
