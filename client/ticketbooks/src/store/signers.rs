//! The signers' identities, with which a client verifies attestations without a request to the chain.

use std::collections::BTreeSet;

use nym_api_requests::KeyGeneration;

use super::{Store, integer};
use crate::{Result, TicketbookError};

impl Store {
    pub(crate) async fn keep_signers(&self, generation: &KeyGeneration) -> Result<()> {
        let identities: BTreeSet<[u8; 32]> = generation.signers.iter().filter_map(|signer| signer.identity).collect();
        sqlx::query(
            "INSERT INTO signers (epoch, threshold, identities) VALUES (?1, ?2, ?3)
             ON CONFLICT DO UPDATE SET threshold = ?2, identities = ?3 WHERE (threshold, identities) != (?2, ?3)",
        )
        .bind(integer(generation.epoch_id))
        .bind(integer(generation.threshold as u64))
        .bind(Vec::from_iter(identities).concat())
        .execute(&self.pool)
        .await
        .map_err(TicketbookError::database("save the signers"))?;
        Ok(())
    }

    /// Whether a threshold of this key generation's signers meet the condition. False if the store does not know them.
    #[cfg(feature = "internals")]
    pub(crate) async fn is_quorum(&self, epoch_id: u64, condition: impl Fn(&[u8]) -> bool) -> Result<bool> {
        let signers: Option<(u32, Vec<u8>)> =
            sqlx::query_as("SELECT threshold, identities FROM signers WHERE epoch = ?")
                .bind(integer(epoch_id))
                .fetch_optional(&self.pool)
                .await
                .map_err(TicketbookError::database("read the signers"))?;
        Ok(signers.is_some_and(|(threshold, identities)| {
            identities.chunks(32).filter(|identity| condition(identity)).count() >= threshold as usize
        }))
    }
}
