//! Contract storage at one verified block, read with ICS-23 proofs.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard};

use cosmrs::proto::cosmos::auth::v1beta1::BaseAccount;
use cosmwasm_std::{Binary, Order};
use ics23::commitment_proof::Proof;
use ics23::{CommitmentProof, ExistenceProof, HostFunctionsManager as Hashes};
use prost::Message as _;
use serde::{Deserialize, Serialize};
use tendermint::block::{Header, Height};
use tendermint_rpc::client::Client as _;

use super::ProofError;
use crate::{AccountId, Any, Block, ClientError, QueryClient, redacted};

/// The Cosmos SDK proves no state before that of block 2, and the next header commits to that one.
const FIRST_PROOF_HEIGHT: u64 = 3;
/// wasmd keeps a contract's storage in this store, under this byte and the contract's address.
const STORE: &str = "wasm";
const CONTRACT_STORAGE: u8 = 3;
/// The same for an account.
const ACCOUNT_STORE: &str = "acc";
const ACCOUNT: u8 = 1;
/// Bytes of 0xff after which no contract's key goes on.
const PADDING: usize = 64;
/// Answers that are remembered.
const MOST_LOOKUPS: usize = 4096;

/// A key with its value.
pub(super) type Entry = (Vec<u8>, Vec<u8>);

/// The state that a verified header commits to: that after the block before it.
#[derive(Debug)]
pub struct ProvedState {
    node: QueryClient,
    block: Block,
    chain_id: String,
    app_hash: Vec<u8>,
    lookups: Mutex<HashMap<Vec<u8>, Lookup>>,
}

#[derive(Clone, Debug)]
pub(super) enum Lookup {
    Present(Vec<u8>),
    /// The neighbours of a key that is not there.
    Absent {
        before: Option<Entry>,
        after: Option<Entry>,
    },
}

/// A node's answer about one key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct MerkleProof {
    pub(super) value: Binary,
    proofs: Vec<Binary>,
}

impl MerkleProof {
    /// For the state that the header of this height commits to.
    pub(super) async fn fetch(node: &QueryClient, height: u64, key: &[u8]) -> Result<Self, ProofError> {
        Self::fetch_in(STORE, node, height, key).await
    }

    async fn fetch_in(store: &str, node: &QueryClient, height: u64, key: &[u8]) -> Result<Self, ProofError> {
        let state_height = Height::try_from(height.saturating_sub(1)).ok();
        let query = node.rpc().abci_query(Some(format!("/store/{store}/key")), key, state_height, true);
        let answer = node.within("abci_query", query).await?;
        let Some(proof) = answer.proof.filter(|_| answer.code.is_ok()) else {
            if height >= FIRST_PROOF_HEIGHT {
                return Err(ProofError::Unavailable(answer.log));
            }
            let reason = format!("a new chain gives none before its block {FIRST_PROOF_HEIGHT}");
            return Err(ClientError::Rpc { what: "a proof", url: redacted(node.rpc().url()), reason }.into());
        };
        Ok(Self { value: answer.value.into(), proofs: proof.ops.into_iter().map(|op| op.data.into()).collect() })
    }

    pub(super) fn verify(&self, app_hash: &[u8], key: &[u8]) -> Result<Lookup, ProofError> {
        self.verify_in(STORE, app_hash, key)
    }

    fn verify_in(&self, store: &str, app_hash: &[u8], key: &[u8]) -> Result<Lookup, ProofError> {
        let proofs: Vec<_> =
            self.proofs.iter().filter_map(|proof| CommitmentProof::decode(proof.as_slice()).ok()).collect();
        let lookup = verify(&proofs, store, &app_hash.to_vec(), key, self.value.to_vec());
        lookup.ok_or_else(|| ProofError::Invalid("a value does not match its Merkle proof".into()))
    }
}

impl ProvedState {
    pub(crate) fn new(node: QueryClient, header: &Header) -> Self {
        let block = Block { height: header.height.value(), time: header.time.unix_timestamp().try_into().unwrap_or(0) };
        let (chain_id, app_hash) = (header.chain_id.to_string(), header.app_hash.as_bytes().to_vec());
        Self { node, block, chain_id, app_hash, lookups: Mutex::default() }
    }

    /// The verified block.
    pub fn block(&self) -> Block {
        self.block
    }

    /// The bytes under a key of a contract's storage; empty where there are none.
    ///
    /// # Errors
    /// [`ProofError`].
    pub async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ProofError> {
        Ok(match self.look_up(&[&prefix(contract), key].concat()).await? {
            Lookup::Present(value) => value,
            Lookup::Absent { .. } => Vec::new(),
        })
    }

    /// The sequence of an account's next transaction.
    ///
    /// # Errors
    /// [`ProofError`].
    pub async fn sequence(&self, address: &AccountId) -> Result<u64, ProofError> {
        let key = [vec![ACCOUNT], address.to_bytes()].concat();
        let proof = MerkleProof::fetch_in(ACCOUNT_STORE, &self.node, self.block.height, &key).await?;
        let Lookup::Present(stored) = proof.verify_in(ACCOUNT_STORE, &self.app_hash, &key)? else { return Ok(0) };
        let account = Any::decode(stored.as_slice()).and_then(|any| any.to_msg::<BaseAccount>());
        Ok(account.map_err(|reason| ProofError::Invalid(format!("the account cannot be read: {reason}")))?.sequence)
    }

    pub(super) fn chain_id(&self) -> &str {
        &self.chain_id
    }

    /// The first entry in `start..end` of a contract's storage, in this order. A proof of absence names the neighbours of a
    /// key, so no entry can be left out.
    pub(super) async fn first_in(
        &self,
        contract: &AccountId,
        (start, end): (&[u8], Option<&[u8]>),
        order: Order,
    ) -> Result<Option<Entry>, ProofError> {
        let prefix = prefix(contract);
        let (start, end) = ([&prefix, start].concat(), [&prefix, end.unwrap_or(&[0xff; PADDING])].concat());
        let asked = if order == Order::Ascending { start.clone() } else { just_before(&end) };
        let found = match self.look_up(&asked).await? {
            Lookup::Present(value) => Some((asked, value)),
            Lookup::Absent { after, .. } if order == Order::Ascending => after,
            Lookup::Absent { before, .. } => before,
        };
        Ok(found
            .filter(|(key, _)| (&start..&end).contains(&key))
            .map(|(key, value)| (key[prefix.len()..].to_vec(), value)))
    }

    async fn look_up(&self, key: &[u8]) -> Result<Lookup, ProofError> {
        if let Some(known) = self.lookups().get(key) {
            return Ok(known.clone());
        }
        let lookup = MerkleProof::fetch(&self.node, self.block.height, key).await?.verify(&self.app_hash, key)?;
        let mut lookups = self.lookups();
        if lookups.len() < MOST_LOOKUPS {
            lookups.insert(key.to_vec(), lookup.clone());
        }
        Ok(lookup)
    }

    fn lookups(&self) -> MutexGuard<'_, HashMap<Vec<u8>, Lookup>> {
        self.lookups.lock().expect("no holder of this lock panics")
    }
}

/// The first proof leads from the key to the store's root, the second from there to the application's hash.
fn verify(proofs: &[CommitmentProof], store: &str, app_hash: &Vec<u8>, key: &[u8], value: Vec<u8>) -> Option<Lookup> {
    let [in_store, of_store] = proofs else { return None };
    let Some(Proof::Exist(ExistenceProof { value: root, .. })) = &of_store.proof else { return None };
    if !ics23::verify_membership::<Hashes>(of_store, &ics23::tendermint_spec(), app_hash, store.as_bytes(), root) {
        return None;
    }
    let entry = |proof: &Option<ExistenceProof>| proof.as_ref().map(|proof| (proof.key.clone(), proof.value.clone()));
    match in_store.proof.as_ref()? {
        Proof::Exist(_) => ics23::verify_membership::<Hashes>(in_store, &ics23::iavl_spec(), root, key, &value)
            .then_some(Lookup::Present(value)),
        Proof::Nonexist(absent) => ics23::verify_non_membership::<Hashes>(in_store, &ics23::iavl_spec(), root, key)
            .then(|| Lookup::Absent { before: entry(&absent.left), after: entry(&absent.right) }),
        Proof::Batch(_) | Proof::Compressed(_) => None,
    }
}

pub(super) fn prefix(contract: &AccountId) -> Vec<u8> {
    [vec![CONTRACT_STORAGE], contract.to_bytes()].concat()
}

/// The last possible key before this one.
fn just_before(key: &[u8]) -> Vec<u8> {
    let mut key = key.to_vec();
    if let Some(last) = key.pop().and_then(|last| last.checked_sub(1)) {
        key.push(last);
        key.extend([0xff; PADDING]);
    }
    key
}
