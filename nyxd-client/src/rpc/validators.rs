//! Who makes blocks.

use std::collections::{BTreeMap, BTreeSet};

use cosmrs::AccountId;
use cosmrs::crypto::PublicKey;
use cosmrs::proto::cosmos::staking::v1beta1::{QueryValidatorsRequest, QueryValidatorsResponse, Validator};
use futures::TryStreamExt as _;
use tendermint::Hash;
use tendermint::block::CommitSig;
use tendermint_rpc::Paging;
use tendermint_rpc::client::Client;

use super::blocks::read_height;
use crate::paging::{next_key, page_after, paged};
use crate::{ClientError, QueryClient};

const VALIDATORS: &str = "/cosmos.staking.v1beta1.Query/Validators";

/// The 20 bytes by which consensus knows a validator; `nvalcons1…` in bech32.
pub type ConsensusAddress = tendermint::account::Id;

/// The precommits of a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Precommits {
    /// The block's time in Unix seconds.
    pub time: i64,
    /// Changes with [`QueryClient::voting_powers`].
    pub validators_hash: Hash,
    /// Who has voted, for the block or for none.
    pub voters: BTreeSet<ConsensusAddress>,
}

#[allow(clippy::missing_errors_doc, reason = "they fail when the node does not answer, or has pruned the height")]
impl QueryClient {
    /// Who has signed a block. All nodes say the same once there is a next one.
    pub async fn precommits(&self, height: u64) -> Result<Precommits, ClientError> {
        let signed = self.within("commit", self.rpc().commit(read_height(height)?)).await?.signed_header;
        let voters = signed.commit.signatures.iter().filter_map(CommitSig::validator_address).collect();
        Ok(Precommits {
            time: signed.header.time.unix_timestamp(),
            validators_hash: signed.header.validators_hash,
            voters,
        })
    }

    /// The validators of a block.
    pub async fn voting_powers(&self, height: u64) -> Result<BTreeMap<ConsensusAddress, u64>, ClientError> {
        let set = self.within("validators", self.rpc().validators(read_height(height)?, Paging::All)).await?;
        Ok(set.validators.iter().map(|validator| (validator.address, validator.power())).collect())
    }

    /// The accounts of those who operate validators, jailed and unbonding ones too. `nyxlet` has no staking, and refuses.
    pub async fn validator_operators(&self) -> Result<BTreeMap<ConsensusAddress, AccountId>, ClientError> {
        let validators = paged(move |key| async move {
            let request = QueryValidatorsRequest { status: String::new(), pagination: page_after(key) };
            let answer: QueryValidatorsResponse = self.service(VALIDATORS, &request).await?;
            Ok((answer.validators, next_key(answer.pagination)))
        });
        let operator = |validator: Validator| {
            let key: tendermint::PublicKey = PublicKey::try_from(validator.consensus_pubkey?).ok()?.into();
            let operator: AccountId = validator.operator_address.parse().ok()?;
            Some((key.into(), AccountId::new(self.prefix(), &operator.to_bytes()).ok()?))
        };
        Ok(validators.try_collect::<Vec<_>>().await?.into_iter().filter_map(operator).collect())
    }
}
