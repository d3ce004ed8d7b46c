//! A check that every transaction of a client has to pass before any part of it leaves.

use std::sync::Arc;

use cosmwasm_std::Coin;
use futures::future::BoxFuture;

use super::offline::shown;
use super::simulation::Draft;
use crate::{AccountId, Any, ClientError, SigningClient};

pub(super) type Gate = dyn Fn(Unsigned) -> BoxFuture<'static, Result<(), ClientError>> + Send + Sync;

/// What a gate sees of a transaction.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct Unsigned {
    /// The account that is to sign it.
    pub sender: AccountId,
    /// Its messages.
    pub messages: Vec<Any>,
    /// Its memo.
    pub memo: String,
    /// `None` before a dry run, which already shows the messages and the memo to the node.
    pub signing: Option<SigningTerms>,
}

/// What a signature covers besides messages and memo.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct SigningTerms {
    /// The fee.
    pub fee: Vec<Coin>,
    /// The gas that it pays for.
    pub gas_limit: u64,
    /// The account's sequence.
    pub sequence: u64,
    /// Whether it pays for ticketbooks and is broadcast later. No node may learn of it before then.
    pub is_held: bool,
}

impl Unsigned {
    /// As [`crate::OfflineTransaction::messages`]. A message of an unknown type is a string of its bytes.
    pub fn json(&self) -> Vec<String> {
        let bytes = |message: &Any| serde_json::json!(String::from_utf8_lossy(&message.value)).to_string();
        self.messages.iter().map(|message| shown(message).unwrap_or_else(|_| bytes(message))).collect()
    }
}

impl SigningClient {
    /// The same client, which calls `gate` before each dry run, and again before each signature or preview. An error ends the call.
    /// The gate must not use this client or its clones, which wait for it.
    #[doc(hidden)]
    #[must_use]
    pub fn with_gate(
        mut self,
        gate: impl Fn(Unsigned) -> BoxFuture<'static, Result<(), ClientError>> + Send + Sync + 'static,
    ) -> Self {
        self.gate = Some(Arc::new(gate));
        self
    }

    pub(super) async fn pass_gate(&self, draft: &Draft, signing: Option<SigningTerms>) -> Result<(), ClientError> {
        let Some(gate) = &self.gate else { return Ok(()) };
        let (messages, memo) = (draft.body.messages.clone(), draft.body.memo.clone());
        gate(Unsigned { sender: self.address().clone(), messages, memo, signing }).await
    }
}
