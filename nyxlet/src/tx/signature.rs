//! Signatures of transactions: what is signed, how it is verified, and the memory of what was verified on entry.

use std::collections::{HashSet, VecDeque};

use cosmos_sdk_proto::Any;
use cosmos_sdk_proto::cosmos::crypto::multisig::LegacyAminoPubKey;
use cosmos_sdk_proto::cosmos::tx::v1beta1::SignDoc;
use parking_lot::Mutex;
use prost::Message;
use ripemd::Ripemd160;
use secp256k1::ecdsa::Signature;
use secp256k1::{Message as Prehash, PublicKey, SECP256K1};
use sha2::{Digest, Sha256};

use super::multisig::{self, Members, Signed, multisig_key};
use super::{Tx, amino};
use crate::app::Router;
use crate::modules::auth::secp256k1_key;

/// `SIGN_MODE_DIRECT`.
const DIRECT: i32 = 1;

/// `SIGN_MODE_LEGACY_AMINO_JSON`.
pub(super) const AMINO: i32 = 127;

/// How many verified signatures are remembered between entry and delivery.
const REMEMBERED: usize = 1 << 16;

/// Remembers which signatures were verified on entry, so that delivery does not verify them again.
#[derive(Default)]
pub struct VerifiedSignatures(Mutex<Remembered>);

#[derive(Default)]
struct Remembered {
    set: HashSet<[u8; 32]>,
    order: VecDeque<[u8; 32]>,
}

/// Whose signature is verified, and over what beside the transaction.
#[derive(Clone, Copy)]
pub(super) struct SignerData<'a> {
    pub(super) key: &'a Any,
    pub(super) chain_id: &'a str,
    pub(super) account_number: u64,
    pub(super) sequence: u64,
}

/// The hash of what is signed in a mode.
type Hasher<'a> = &'a dyn Fn(i32) -> Result<[u8; 32], String>;

impl VerifiedSignatures {
    /// Verifies what a transaction brings for a signer, or remembers that it did.
    ///
    /// # Errors
    /// The text that the node puts into the error.
    pub(super) fn verify(
        &self,
        router: &Router,
        tx: &Tx,
        signed: &Signed,
        signer: SignerData<'_>,
    ) -> Result<(), String> {
        let SignerData { key, chain_id, account_number, sequence } = signer;
        let hash: Hasher<'_> = &|mode| {
            let document = match mode {
                DIRECT => sign_bytes(tx, chain_id, account_number),
                AMINO => amino::sign_bytes(tx, router, chain_id, account_number, sequence)?,
                other => return Err(unsupported(other)),
            };
            Ok(Sha256::digest(document).into())
        };
        match signed {
            Signed::Single { mode, signature } if self.holds(key, &hash(*mode)?, signature) => Ok(()),
            Signed::Single { .. } => Err("unable to verify single signer signature".into()),
            Signed::Multi(members) => {
                self.verify_members(&multisig_key(key).ok_or("expected <nil>, got *secp256k1.PubKey")?, members, hash)
            }
            Signed::Missing => Err("unexpected SignatureData <nil>".into()),
        }
    }

    /// Every marked member's signature must hold, also those beyond the threshold.
    fn verify_members(&self, key: &LegacyAminoPubKey, members: &Members, hash: Hasher<'_>) -> Result<(), String> {
        let (least, most) = (key.threshold as usize, key.public_keys.len());
        let marked = members.marked(&key.public_keys)?;
        if !(least..=most).contains(&members.signed.len()) {
            return Err(format!("signature size is incorrect {}", members.signed.len()));
        }
        let marked = marked.collect::<Result<Vec<_>, _>>()?;
        if marked.len() < least {
            return Err(format!("not enough signatures set, have {}, expected {least}", marked.len()));
        }
        marked.into_iter().try_for_each(|(place, key, signed)| match signed {
            Signed::Single { mode, signature } if self.holds(key, &hash(*mode)?, signature) => Ok(()),
            Signed::Single { .. } | Signed::Missing => Err(format!("unable to verify signature at index {place}")),
            Signed::Multi(inner) => {
                let key = multisig_key(key).ok_or_else(|| format!("unable to parse pubkey of index {place}"))?;
                self.verify_members(&key, inner, hash)
            }
        })
    }

    fn holds(&self, key: &Any, hash: &[u8; 32], signature: &[u8]) -> bool {
        // With the key's length: else the end of one key could pass for the beginning of a signature by another.
        let id = Sha256::new().chain_update(hash).chain_update(key.value.len().to_be_bytes());
        let id: [u8; 32] = id.chain_update(&key.value).chain_update(signature).finalize().into();
        if self.0.lock().set.contains(&id) {
            return true;
        }
        let valid = is_valid(key, hash, signature);
        if valid {
            self.remember(id);
        }
        valid
    }

    fn remember(&self, id: [u8; 32]) {
        let mut remembered = self.0.lock();
        if !remembered.set.insert(id) {
            return;
        }
        remembered.order.push_back(id);
        if remembered.order.len() > REMEMBERED
            && let Some(oldest) = remembered.order.pop_front()
        {
            remembered.set.remove(&oldest);
        }
    }
}

/// The bytes that `SIGN_MODE_DIRECT` signs.
pub(super) fn sign_bytes(tx: &Tx, chain_id: &str, account_number: u64) -> Vec<u8> {
    SignDoc {
        body_bytes: tx.body_bytes.clone(),
        auth_info_bytes: tx.auth_info_bytes.clone(),
        chain_id: chain_id.to_owned(),
        account_number,
    }
    .encode_to_vec()
}

/// The address of a secp256k1 key or of a multisig key; `None` for another kind.
pub(super) fn address_of(key: &Any) -> Option<Vec<u8>> {
    if multisig_key(key).is_some() {
        return Some(Sha256::digest(multisig::amino_bytes(key)?)[..20].to_vec());
    }
    let key = secp256k1_key(key)?;
    (key.len() == 33).then(|| Ripemd160::digest(Sha256::digest(&key)).to_vec())
}

fn is_valid(key: &Any, hash: &[u8; 32], signature: &[u8]) -> bool {
    let Some(key) = secp256k1_key(key).and_then(|bytes| PublicKey::from_slice(&bytes).ok()) else {
        return false;
    };
    // High s is refused by the verification, as it is on a node: such a signature could be mirrored.
    Signature::from_compact(signature)
        .is_ok_and(|signature| SECP256K1.verify_ecdsa(Prehash::from_digest(*hash), &signature, &key).is_ok())
}

fn unsupported(mode: i32) -> String {
    let name = match mode {
        0 => "SIGN_MODE_UNSPECIFIED",
        2 => "SIGN_MODE_TEXTUAL",
        3 => "SIGN_MODE_DIRECT_AUX",
        191 => "SIGN_MODE_EIP_191",
        other => return format!("unsupported sign mode {other}"),
    };
    format!("unsupported sign mode {name}")
}
