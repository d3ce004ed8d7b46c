//! Handing a signed transaction to the node. A proxy may deliver it twice and pass on the second answer.

use tendermint_rpc::client::Client;

use super::signed::hash_of;
use crate::{ChainFailure, ClientError, QueryClient};

/// What the answer to one broadcast shows.
pub(super) enum Broadcast {
    /// The node has the transaction.
    Accepted,
    /// The node refused it for its content, so it would refuse every copy.
    Invalid(ChainFailure),
    /// The answer was lost, the node is busy, or an earlier copy may have caused the refusal.
    Inconclusive(String),
}

impl QueryClient {
    pub(super) async fn broadcast(&self, transaction: &[u8]) -> Broadcast {
        let refusal =
            |code, log| ChainFailure { hash: Some(hash_of(transaction)), ..ChainFailure::check("", code, log) };
        match self.within("broadcast_tx_sync", self.rpc().broadcast_tx_sync(transaction.to_vec())).await {
            Ok(answer) => match (answer.codespace.as_str(), answer.code.value()) {
                (_, 0) | ("sdk", 19) => Broadcast::Accepted,
                // Funds, account, fee, mempool, timeout height, sequence, internal errors: these vary by state or node.
                ("sdk", 5 | 9 | 13 | 20 | 30 | 32) | ("undefined", _) => Broadcast::Inconclusive(answer.log),
                (_, code) => {
                    Broadcast::Invalid(ChainFailure { codespace: answer.codespace, ..refusal(code, answer.log) })
                }
            },
            // CometBFT has one code for all errors of its mempool.
            Err(ClientError::Refused { reason, .. }) if reason.contains("already exists in cache") => {
                Broadcast::Accepted
            }
            Err(ClientError::Refused { reason, .. }) if reason.contains("Tx too large") => {
                Broadcast::Invalid(refusal(ChainFailure::TOO_MANY_BYTES, reason))
            }
            Err(error) => Broadcast::Inconclusive(error.to_string()),
        }
    }
}
