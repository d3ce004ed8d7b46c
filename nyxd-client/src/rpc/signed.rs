//! A signed transaction, with all that is needed to find its outcome later.

use cosmrs::proto::cosmos::tx::v1beta1::{AuthInfo, SignDoc, TxRaw};
use cosmrs::proto::traits::Message;
use cosmrs::tx::{Body, Fee, SignerInfo};
use cosmwasm_std::Binary;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::{AccountId, AccountKey, ClientError, Hash, PublicKey, verify_signature};

/// What [`crate::SigningClient::with_recorder`] stores and [`crate::QueryClient::resolve`] reads. It holds no secret,
/// but anyone who has it can broadcast the transaction until its last block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SignedTransaction {
    /// Its hash.
    pub hash: Hash,
    /// The chain that it is signed for.
    pub chain_id: String,
    /// The account that signed it.
    pub sender: AccountId,
    /// The account's sequence that it uses.
    pub sequence: u64,
    /// The first block that can hold it.
    pub first_block: u64,
    /// The last block in which it can take effect: its timeout height.
    pub last_block: u64,
    account_number: u64,
    pub(super) bytes: Binary,
}

/// Where on a chain a new transaction goes.
pub(super) struct Position<'a> {
    pub(super) chain_id: &'a str,
    pub(super) account_number: u64,
    pub(super) sequence: u64,
    /// A block after which the sequence was still unused.
    pub(super) height: u64,
}

impl SignedTransaction {
    /// The signature is randomised, so two programs that make the same payment never produce the same hash.
    pub(super) fn new(key: &AccountKey, body: Body, fee: Fee, position: &Position<'_>) -> Result<Self, ClientError> {
        let last_block = body.timeout_height.value();
        let auth_info: AuthInfo =
            SignerInfo::single_direct(Some(key.public_key()), position.sequence).auth_info(fee).into();
        let mut raw =
            TxRaw { body_bytes: body_bytes(body), auth_info_bytes: auth_info.encode_to_vec(), signatures: Vec::new() };
        raw.signatures = vec![key.sign_randomized(&sign_doc(&raw, position.chain_id, position.account_number))?];
        Ok(Self::from_bytes(raw.encode_to_vec(), key.address().clone(), last_block, position))
    }

    pub(super) fn from_bytes(bytes: Vec<u8>, sender: AccountId, last_block: u64, position: &Position<'_>) -> Self {
        let &Position { chain_id, account_number, sequence, height } = position;
        Self {
            hash: hash_of(&bytes),
            chain_id: chain_id.into(),
            sender,
            sequence,
            first_block: height + 1,
            last_block,
            account_number,
            bytes: bytes.into(),
        }
    }

    /// Whether `other` is a different transaction that the same key signed for the same sequence. No node can forge one.
    pub(super) fn conflicts_with(&self, other: &[u8]) -> bool {
        let signer = |raw: &TxRaw| AuthInfo::decode(&*raw.auth_info_bytes).ok()?.signer_infos.into_iter().next();
        let verify = || {
            let other = TxRaw::decode(other).ok()?;
            signer(&other).filter(|signer| signer.sequence == self.sequence)?;
            let own = TxRaw::decode(self.bytes.as_slice()).ok()?;
            let key = PublicKey::try_from(signer(&own)?.public_key?).ok()?;
            let signature = other.signatures.first().filter(|signature| !own.signatures.contains(signature))?;
            verify_signature(&key, &sign_doc(&other, &self.chain_id, self.account_number), signature).ok()
        };
        verify().unwrap_or(false)
    }
}

pub(super) fn body_bytes(body: Body) -> Vec<u8> {
    body.into_proto().encode_to_vec()
}

pub(super) fn hash_of(transaction: &[u8]) -> Hash {
    Hash::Sha256(Sha256::digest(transaction).into())
}

pub(super) fn sign_doc(raw: &TxRaw, chain_id: &str, account_number: u64) -> Vec<u8> {
    let (body_bytes, auth_info_bytes) = (raw.body_bytes.clone(), raw.auth_info_bytes.clone());
    SignDoc { body_bytes, auth_info_bytes, chain_id: chain_id.into(), account_number }.encode_to_vec()
}
