//! What a buyer must not take from an RPC node on trust. With a trust anchor it is proved.

use nyxd_client::{AccountId, ClientError, Ledger, LightClient, ProofError, ProvedState};

use crate::Buyer;

impl<L: Ledger, A: Sync> Buyer<L, A> {
    /// From the first endpoint that proves it. `None` without an anchor, or if that has expired and no second endpoint exists that
    /// could renew it.
    pub(crate) async fn prove<T, Read>(&self, read: impl Fn(ProvedState) -> Read) -> Result<Option<T>, ClientError>
    where
        Read: Future<Output = Result<T, ProofError>>,
    {
        let Some((chain, anchor)) = &self.anchored else { return Ok(None) };
        let (nodes, mut outcome) = (chain.single_clients(), Ok(None));
        let light = LightClient::new(*anchor, None).with_witnesses(nodes.clone());
        for node in &nodes {
            outcome = match Box::pin(async { read(light.latest_state(node).await?).await }).await {
                Ok(proved) => return Ok(Some(proved)),
                Err(ProofError::Expired { .. }) if nodes.len() == 1 => Ok(None),
                Err(error) => Err(error.at(node)),
            };
        }
        outcome
    }

    /// The bytes under keys of contracts, proved where that is possible.
    pub(crate) async fn stored(&self, keys: &[(&AccountId, Vec<u8>)]) -> Result<Vec<Vec<u8>>, ClientError> {
        let proved = self.prove(|state| async move {
            let mut values = Vec::new();
            for (contract, key) in keys {
                values.push(state.stored(contract, key).await?);
            }
            Ok(values)
        });
        let mut values = proved.await?.unwrap_or_default();
        for (contract, key) in &keys[values.len()..] {
            values.push(self.ecash.ledger().stored(contract, key).await?);
        }
        Ok(values)
    }
}
