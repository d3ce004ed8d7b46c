//! Reading the outcome of a signed transaction from the chain (`docs/protocol/transactions.md` §2).

use futures::FutureExt;

use super::tracker::{Tracker, Until};
use crate::{ChainFailure, ClientError, QueryClient, SignedTransaction, Transaction};

/// What became of a signed transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It took effect.
    Included(Transaction),
    /// It failed in its block. The fee is paid.
    Failed(Transaction),
    /// It had no effect and never will. Its messages can be sent again.
    Dead,
    /// It may have taken effect, or may still do so.
    Unknown {
        /// Why the node cannot tell.
        reason: String,
    },
}

impl QueryClient {
    /// Broadcasts a recorded transaction again and waits for its outcome, up to the inclusion timeout. This can be
    /// repeated at any time: the same bytes take effect at most once.
    pub async fn resolve(&self, signed: &SignedTransaction) -> Outcome {
        if let Err(error) = self.require_chain(&signed.chain_id).await {
            return Outcome::Unknown { reason: error.to_string() };
        }
        let mut tracker = Tracker::resumed(self.clone(), signed.clone());
        let end = tracker.follow(Until::Ended).await;
        end.map_or_else(|| Outcome::Unknown { reason: tracker.reason() }, End::into_outcome)
    }

    /// The outcome as far as the chain shows it now. Nothing is broadcast.
    pub async fn outcome(&self, signed: &SignedTransaction) -> Outcome {
        let look = async {
            self.require_chain(&signed.chain_id).await?;
            Search::new(self.clone(), signed.clone()).look(true).await
        };
        match look.boxed().await {
            Ok(Some(end)) => end.into_outcome(),
            Ok(None) => Outcome::Unknown { reason: still_valid(signed) },
            Err(error) => Outcome::Unknown { reason: error.to_string() },
        }
    }
}

/// An outcome that is final.
pub(super) enum End {
    /// It used its sequence, whether it succeeded or failed.
    Executed(Transaction),
    /// Another transaction used its sequence. `verified`: a block holds one with the account's signature.
    Replaced { verified: bool },
    /// The chain has passed its timeout height.
    Expired,
    /// Every broadcast was refused for its content.
    Invalid(ChainFailure),
}

impl End {
    fn into_outcome(self) -> Outcome {
        match self {
            Self::Executed(found) if found.is_ok() => Outcome::Included(found),
            Self::Executed(found) => Outcome::Failed(found),
            Self::Replaced { .. } | Self::Expired | Self::Invalid(_) => Outcome::Dead,
        }
    }
}

/// The search for one transaction. It keeps its progress when a request fails.
pub(super) struct Search {
    pub(super) queries: QueryClient,
    pub(super) signed: SignedTransaction,
    /// It was executed in no block before this one.
    next_block: u64,
    saw_conflict: bool,
}

impl Search {
    pub(super) fn new(queries: QueryClient, signed: SignedTransaction) -> Self {
        Self { queries, next_block: signed.first_block, signed, saw_conflict: false }
    }

    /// Asks the index, then the account and the blocks. Unless `thorough`, an index that has no entry ends the look.
    pub(super) async fn look(&mut self, thorough: bool) -> Result<Option<End>, ClientError> {
        match self.queries.transaction(self.signed.hash).await {
            Ok(Some(found)) if found.hash == self.signed.hash && used_sequence(&found) => {
                Ok(Some(End::Executed(found)))
            }
            Ok(None) if !thorough => Ok(None),
            _ => self.read_chain().await,
        }
    }

    async fn read_chain(&mut self) -> Result<Option<End>, ClientError> {
        // Sequence and height come in one answer, so they match even where each request reaches another node.
        let (account, height) = self.queries.account_and_height(&self.signed.sender).await?;
        let has_expired = height > self.signed.last_block;
        if account.sequence <= self.signed.sequence {
            self.next_block = self.next_block.max(height + 1);
            return Ok(has_expired.then_some(End::Expired));
        }
        while self.next_block <= height.min(self.signed.last_block) {
            for (index, raw) in (0..).zip(self.queries.raw_transactions(self.next_block).await?) {
                if raw != self.signed.bytes.as_slice() {
                    self.saw_conflict |= self.signed.conflicts_with(&raw);
                    continue;
                }
                let found = self.queries.block_result(self.next_block, index, raw).await?;
                if used_sequence(&found) {
                    return Ok(Some(End::Executed(found)));
                }
            }
            self.next_block += 1;
        }
        // Two endpoints have confirmed the sequence, but the height is the word of the one that is behind.
        if !self.saw_conflict && !has_expired && self.queries.rpc().confirms() {
            let (then, _) = self.queries.at(height)?.account_and_height(&self.signed.sender).await?;
            if then.sequence <= self.signed.sequence {
                return Ok(None);
            }
        }
        Ok(Some(if has_expired && !self.saw_conflict {
            End::Expired
        } else {
            End::Replaced { verified: self.saw_conflict }
        }))
    }
}

pub(super) fn still_valid(signed: &SignedTransaction) -> String {
    match signed.last_block {
        u64::MAX => "it is in no block yet, and valid until its sequence is used".into(),
        last_block => format!("it is in no block yet, and valid until block {last_block}"),
    }
}

/// A transaction that fails before its fee is taken leaves the sequence unused, and a later block can still execute it.
pub(super) fn used_sequence(found: &Transaction) -> bool {
    found.is_ok() || found.events_of("tx").any(|event| event.attribute("acc_seq").is_some())
}
