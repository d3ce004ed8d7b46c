//! A proof that a light client verifies without a request of its own (`docs/protocol/topology.md` §7).

use serde::{Deserialize, Serialize};
use tendermint::block::Height;
use tendermint::block::signed_header::SignedHeader;
use tendermint::validator::Info;
use tendermint_rpc::client::Client as _;

use super::{LightClient, Trusted, is_signed_by, signed_header, validators, with_hash};
use crate::proofs::state::{Lookup, MerkleProof, prefix};
use crate::{AccountId, Block, ProofError, QueryClient};

/// One value of a contract's storage, with the header and the signatures that prove it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RelayedProof {
    signed_header: SignedHeader,
    validators: Vec<Info>,
    /// Absent if they are the same.
    next_validators: Option<Vec<Info>>,
    storage: MerkleProof,
}

impl RelayedProof {
    /// Collects the proof for the state after a block, or for the latest one. The signatures are not verified.
    ///
    /// # Errors
    /// The node does not answer, or cannot prove that state.
    pub async fn fetch(
        node: &QueryClient,
        after: Option<u64>,
        contract: &AccountId,
        key: &[u8],
    ) -> Result<Self, ProofError> {
        let signed_header = match after {
            Some(height) => signed_header(node, height.saturating_add(1)).await?,
            None => node.within("commit", node.rpc().latest_commit()).await?.signed_header,
        };
        let (header, key) = (&signed_header.header, [&prefix(contract), key].concat());
        let storage = MerkleProof::fetch(node, header.height.value(), &key).await?;
        storage.verify(header.app_hash.as_bytes(), &key)?;
        let current = validators(node, header.height, header.validators_hash, &[]).await?;
        let following =
            Height::try_from(header.height.value() + 1).map_err(|error| ProofError::Invalid(error.to_string()))?;
        let next = validators(node, following, header.next_validators_hash, &current).await?;
        Ok(Self { signed_header, next_validators: (next != current).then_some(next), validators: current, storage })
    }

    /// The value, which counts only after [`Self::verify`].
    pub fn value(&self) -> &[u8] {
        &self.storage.value
    }

    /// Returns the block that proves the value. The light client moves on to it. No endpoint confirms that block, so over two
    /// thirds of the trusted validators must have signed it, where a third is enough otherwise.
    ///
    /// # Errors
    /// The proof is wrong, the light client's block has expired, or too many validators have changed since.
    pub async fn verify(&self, light: &LightClient, contract: &AccountId, key: &[u8]) -> Result<Block, ProofError> {
        let (known, header) = (light.last_verified()?, &self.signed_header.header);
        light.ensure_unexpired(&known.header)?;
        let lookup = self.storage.verify(header.app_hash.as_bytes(), &[&prefix(contract), key].concat())?;
        if !matches!(lookup, Lookup::Present(_)) {
            return Err(ProofError::Invalid("the contract stores no such value".into()));
        }
        let current = with_hash(&self.validators, header.height, header.validators_hash)?;
        let next = self.next_validators.as_ref().unwrap_or(&current);
        let next_validators = with_hash(next, header.height, header.next_validators_hash)?;
        if header.height <= known.header.height {
            known.verify_earlier(&self.signed_header)?;
        } else if known.verify_later(&self.signed_header, &current)?
            && is_signed_by(&self.signed_header, &known.next_validators)?
        {
            light.keep(Some(&known), &Trusted { header: header.clone(), next_validators }).await;
        } else {
            return Err(ProofError::Invalid("too few of the trusted validators signed its block".into()));
        }
        Ok(Block { height: header.height.value(), time: header.time.unix_timestamp().try_into().unwrap_or(0) })
    }
}
