//! Accounts of several keys, of which so many must sign (`docs/protocol/faces.md §7.3`). A member is a secp256k1 key or
//! such an account again.

use cosmos_sdk_proto::Any;
use cosmos_sdk_proto::cosmos::crypto::multisig::LegacyAminoPubKey;
use cosmos_sdk_proto::cosmos::crypto::multisig::v1beta1::{CompactBitArray, MultiSignature};
use cosmos_sdk_proto::cosmos::tx::v1beta1::ModeInfo;
use cosmos_sdk_proto::cosmos::tx::v1beta1::mode_info::Sum;
use prost::{Message, Name, encoding};

use super::Tx;
use crate::error::{ExecResult, Root, SdkError};
use crate::modules::auth::secp256k1_key;

/// What amino puts before a key of several.
const AMINO_MULTISIG: [u8; 4] = [0x22, 0xc1, 0xf7, 0xe2];
/// What it puts before a secp256k1 key, the length included.
const AMINO_SECP256K1: [u8; 5] = [0xeb, 0x5a, 0xe9, 0x87, 33];

/// How deep signatures may be nested. Their events double with each level, before any key is looked at.
const MAX_DEPTH: u8 = 2;
/// Signatures in one list.
const MAX_BREADTH: usize = 32;

/// Threshold and members; `None` for another kind of key.
pub fn multisig_key(key: &Any) -> Option<LegacyAminoPubKey> {
    (key.type_url == LegacyAminoPubKey::type_url()).then(|| Message::decode(&key.value[..]).ok()).flatten()
}

/// A key in amino's binary form; `None` if it is of an unknown kind, or a member is.
pub(super) fn amino_bytes(key: &Any) -> Option<Vec<u8>> {
    let Some(LegacyAminoPubKey { threshold, public_keys }) = multisig_key(key) else {
        return secp256k1_key(key).filter(|key| key.len() == 33).map(|key| [&AMINO_SECP256K1, &key[..]].concat());
    };
    let mut bytes = AMINO_MULTISIG.to_vec();
    if threshold != 0 {
        encoding::uint32::encode(1, &threshold, &mut bytes);
    }
    for member in &public_keys {
        encoding::bytes::encode(2, &amino_bytes(member)?, &mut bytes);
    }
    Some(bytes)
}

/// Of how many single keys a key is made.
pub(super) fn count_keys(key: &Any) -> u64 {
    multisig_key(key).map_or(1, |key| key.public_keys.iter().map(count_keys).sum())
}

/// What a transaction brings for one signer, or for one member.
pub(super) enum Signed {
    /// No mode is named for it.
    Missing,
    Single {
        mode: i32,
        signature: Vec<u8>,
    },
    Multi(Members),
}

/// Which members have signed, and what each of them brings.
pub(super) struct Members {
    marks: CompactBitArray,
    pub(super) signed: Vec<Signed>,
}

type Member<'a> = (usize, &'a Any, &'a Signed);

impl Signed {
    /// That of the signer number `index`.
    pub(super) fn of(tx: &Tx, index: usize) -> ExecResult<Self> {
        let mode = tx.auth_info.signer_infos.get(index).and_then(|info| info.mode_info.as_ref());
        Self::read(mode, tx.signatures.get(index).cloned().unwrap_or_default(), 0)
    }

    fn read(mode: Option<&ModeInfo>, signature: Vec<u8>, depth: u8) -> ExecResult<Self> {
        let multi = match mode.and_then(|mode| mode.sum.as_ref()) {
            None => return Ok(Self::Missing),
            Some(Sum::Single(single)) => return Ok(Self::Single { mode: single.mode, signature }),
            // Each level copies the signature. `flatten` refuses this one, at the step at which nyxd does.
            Some(Sum::Multi(_)) if depth > MAX_DEPTH => return Ok(Self::Single { mode: 0, signature }),
            Some(Sum::Multi(multi)) => multi,
        };
        let list = MultiSignature::decode(&signature[..]).map_err(|error| SdkError::unregistered(error.to_string()))?;
        // Nobody signs these bytes: whoever passes them on could pad them until the gas runs out.
        if list.encoded_len() != signature.len() {
            return Err(SdkError::unregistered("rejecting unrecognized fields found in MultiSignature").into());
        }
        let (modes, count) = (multi.mode_infos.len(), list.signatures.len());
        if modes != count {
            return Err(SdkError::unregistered(format!("expected {modes} multisig signatures, got {count}")).into());
        }
        let signed =
            multi.mode_infos.iter().zip(list.signatures).map(|(mode, one)| Self::read(Some(mode), one, depth + 1));
        let marks = multi.bitarray.clone().unwrap_or_default();
        Ok(Self::Multi(Members { marks, signed: signed.collect::<ExecResult<_>>()? }))
    }

    /// Whether no signature is left out, as simulations may do.
    pub(super) fn is_complete(&self) -> bool {
        match self {
            Self::Missing => false,
            Self::Single { signature, .. } => !signature.is_empty(),
            Self::Multi(members) => !members.signed.is_empty() && members.signed.iter().all(Self::is_complete),
        }
    }

    /// Whether all of it is signed in one mode.
    pub(super) fn is_all_in(&self, wanted: i32) -> bool {
        match self {
            Self::Missing => false,
            Self::Single { mode, .. } => *mode == wanted,
            Self::Multi(members) => members.signed.iter().all(|one| one.is_all_in(wanted)),
        }
    }

    /// What events name: each member's signature, and after them the list of all that went before.
    pub(super) fn into_listed(self) -> Result<Vec<Vec<u8>>, SdkError> {
        self.flatten(0).map_err(|reason| Root::TooManySignatures.wrap(reason))
    }

    fn flatten(self, depth: u8) -> Result<Vec<Vec<u8>>, String> {
        match self {
            Self::Missing => Err("SignatureData is required".into()),
            _ if depth > MAX_DEPTH => Err(format!("max depth of {MAX_DEPTH} reached")),
            Self::Single { signature, .. } => Ok(vec![signature]),
            Self::Multi(members) if members.signed.len() > MAX_BREADTH => {
                Err(format!("max breadth of {MAX_BREADTH} reached"))
            }
            Self::Multi(members) => {
                let mut list = MultiSignature::default();
                for one in members.signed {
                    list.signatures.extend(one.flatten(depth + 1)?);
                }
                list.signatures.push(list.encode_to_vec());
                Ok(list.signatures)
            }
        }
    }
}

impl Members {
    /// For how many members there is a mark, set or not.
    fn size(&self) -> usize {
        let bits = self.marks.elems.len() * 8;
        match self.marks.extra_bits_stored as usize {
            0 => bits,
            extra => bits.saturating_add(extra).saturating_sub(8),
        }
    }

    /// Place, key and signature of each member that is marked. The first member has the highest bit.
    /// A mark without a signature is an error only when it is reached, because a node charges gas for the members before it.
    pub(super) fn marked<'a>(
        &'a self,
        keys: &'a [Any],
    ) -> Result<impl Iterator<Item = Result<Member<'a>, String>>, String> {
        if self.size() != keys.len() {
            return Err(format!("bit array size is incorrect, expecting: {}", keys.len()));
        }
        let is_marked =
            |place: usize| self.marks.elems.get(place / 8).is_some_and(|byte| byte & (0x80 >> (place % 8)) != 0);
        let marked = keys.iter().enumerate().filter(move |(place, _)| is_marked(*place));
        Ok(marked.enumerate().map(|(index, (place, key))| match self.signed.get(index) {
            Some(signed) => Ok((place, key, signed)),
            None => Err(format!("signature size is incorrect {}", self.signed.len())),
        }))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use cosmos_sdk_proto::cosmos::tx::v1beta1::mode_info::Multi;

    use super::*;

    #[test]
    fn signatures_below_the_deepest_level_are_not_decoded() {
        let (mut mode, mut signature) = (ModeInfo::default(), vec![1]);
        for _ in 0..40 {
            mode = ModeInfo { sum: Some(Sum::Multi(Multi { bitarray: None, mode_infos: vec![mode] })) };
            signature = MultiSignature { signatures: vec![signature] }.encode_to_vec();
        }
        let (signed, mut depth) = (Signed::read(Some(&mode), signature, 0).unwrap(), 0);
        let mut level = &signed;
        while let Signed::Multi(members) = level {
            (level, depth) = (&members.signed[0], depth + 1);
        }
        assert_eq!(depth, MAX_DEPTH + 1);
        assert_eq!(signed.flatten(0).unwrap_err(), "max depth of 2 reached");
    }
}
