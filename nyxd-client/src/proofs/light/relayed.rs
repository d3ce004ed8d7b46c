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
        let header = &self.signed_header.header;
        let lookup = self.storage.verify(header.app_hash.as_bytes(), &[&prefix(contract), key].concat())?;
        if !matches!(lookup, Lookup::Present(_)) {
            return Err(ProofError::Invalid("the contract stores no such value".into()));
        }
        self.follow(light).await?;
        Ok(Block { height: header.height.value(), time: header.time.unix_timestamp().try_into().unwrap_or(0) })
    }

    async fn follow(&self, light: &LightClient) -> Result<(), ProofError> {
        let (known, header) = (light.last_verified()?, &self.signed_header.header);
        light.ensure_unexpired(&known.header)?;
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
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use ed25519_dalek::{Signer as _, SigningKey};
    use nym_network::TrustAnchor;
    use tendermint::block::{self, Commit, CommitSig, Header};
    use tendermint::{Hash, PublicKey, Signature, Time, Vote, vote};

    use super::super::set_of;
    use super::*;
    use crate::machine_time;

    fn validator(number: u8) -> Info {
        let key = SigningKey::from_bytes(&[number; 32]).verifying_key();
        Info::new(PublicKey::from_raw_ed25519(key.as_bytes()).unwrap(), 1_u32.into())
    }

    /// A block that names these validators as its own and as the next ones. All of them sign it.
    fn block(height: u32, numbers: &[u8]) -> RelayedProof {
        let set = set_of(&Vec::from_iter(numbers.iter().copied().map(validator))).unwrap();
        let time = Time::from_unix_timestamp(machine_time() - 1000 + i64::from(height), 0).unwrap();
        let header = Header {
            version: block::header::Version { block: 11, app: 0 },
            chain_id: "test".parse().unwrap(),
            height: height.into(),
            time,
            last_block_id: None,
            last_commit_hash: None,
            data_hash: None,
            validators_hash: set.hash(),
            next_validators_hash: set.hash(),
            consensus_hash: Hash::None,
            app_hash: tendermint::AppHash::default(),
            last_results_hash: None,
            evidence_hash: None,
            proposer_address: set.validators()[0].address,
        };
        let (block_id, round) = (block::Id { hash: header.hash(), ..block::Id::default() }, block::Round::default());
        let sign = |signer: &Info| {
            let vote = Vote {
                vote_type: vote::Type::Precommit,
                height: header.height,
                round,
                block_id: Some(block_id),
                timestamp: Some(time),
                validator_address: signer.address,
                validator_index: 0_u32.try_into().unwrap(),
                signature: None,
                extension: Vec::new(),
                extension_signature: None,
            };
            let number = numbers.iter().find(|number| validator(**number).address == signer.address).unwrap();
            let signature =
                SigningKey::from_bytes(&[*number; 32]).sign(&vote.into_signable_vec(header.chain_id.clone()));
            let signature = Signature::new(signature.to_bytes()).unwrap();
            CommitSig::BlockIdFlagCommit { validator_address: signer.address, timestamp: time, signature }
        };
        let commit =
            Commit { height: header.height, round, block_id, signatures: set.validators().iter().map(sign).collect() };
        RelayedProof {
            signed_header: SignedHeader::new(header, commit).unwrap(),
            validators: set.validators().clone(),
            next_validators: None,
            storage: serde_json::from_str(r#"{"value":"","proofs":[]}"#).unwrap(),
        }
    }

    #[tokio::test]
    async fn a_gateway_needs_over_two_thirds_of_the_trusted_power() {
        let trusted = block(100, &[1, 2, 3, 4, 5, 6, 7, 8, 9]);
        for height in [50, 101, 200] {
            for accomplices in [4, 6, 7] {
                let light = LightClient::new(TrustAnchor::new(1, [0; 32]), None);
                let header = trusted.signed_header.header.clone();
                *light.trusted() = Some(Trusted { header, next_validators: trusted.validators.clone() });
                // Their own validators have two thirds of the set that they invent.
                let forged = block(height, &Vec::from_iter((1..=accomplices).chain(20..40)));
                // The next block's validators are known, so there even seven cannot name others.
                let is_taken = accomplices == 7 && height != 101;
                assert_eq!(forged.follow(&light).await.is_ok(), is_taken, "{accomplices} of 9 at {height}");
                let stored = light.last_verified().unwrap().header.height.value();
                assert_eq!(stored, if is_taken { height.max(100).into() } else { 100 });
            }
        }
    }
}
