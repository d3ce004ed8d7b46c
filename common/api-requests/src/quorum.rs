//! A key generation of the quorum, read from the chain and checked once, for everybody who deals with its signers
//! (`docs/protocol/quorum-contracts.md` §4.6, `docs/protocol/crypto.md` §2.1).

mod stored;

use std::sync::Arc;

use futures::TryStreamExt;
use futures::future::join_all;
use nym_ecash::{EcashError, PreparedKey, VerificationKeyAuth};
use nyxd_client::dkg::Dkg;
use nyxd_client::dkg::contract::types::{ContractVKShare, DealerDetails, KeyGeneration as Listed};
use nyxd_client::{ClientError, Ledger};
use url::Url;

use crate::NymApiClient;

/// A signer of a generation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signer {
    /// Evaluation point of its share, from 1.
    pub index: u64,
    /// Its account.
    pub owner: String,
    /// Base URL of its nym-api.
    pub api: Url,
    /// Its ed25519 identity, where the chain has a valid one.
    pub identity: Option<[u8; 32]>,
    /// The key that its part of a signature verifies under.
    pub key: VerificationKeyAuth,
}

/// The public part of a key generation.
#[derive(Clone, Debug)]
pub struct KeyGeneration {
    /// DKG epoch of the ceremony that made it.
    pub epoch_id: u64,
    /// Signers that are needed, and enough, for a signature: at least one.
    pub threshold: usize,
    /// Unix seconds when the last ticket that it signed expires, or when the quorum ends it before; `None` in service.
    pub usable_until: Option<i64>,
    /// Who signs, by index.
    pub signers: Vec<Signer>,
    master: Arc<PreparedKey>,
}

/// Why a key generation cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyGenerationError {
    /// The chain did not answer, or refused.
    #[error(transparent)]
    Chain(#[from] ClientError),
    /// Too few signers to serve anybody.
    #[error(
        "key generation {epoch_id} has {usable} usable shares and needs {threshold}; left out: {}",
        listed(left_out)
    )]
    TooFewShares {
        /// Its epoch.
        epoch_id: u64,
        /// Shares that can be used.
        usable: usize,
        /// Shares that are needed.
        threshold: usize,
        /// Owners of the others, with what is wrong.
        left_out: Vec<(String, String)>,
    },
    /// The shares do not make a key.
    #[error("the shares of key generation {epoch_id} do not make a key: {source}")]
    Shares {
        /// Its epoch.
        epoch_id: u64,
        /// Why not.
        #[source]
        source: EcashError,
    },
}

fn listed(left_out: &[(String, String)]) -> String {
    let all: Vec<String> = left_out.iter().map(|(owner, reason)| format!("{owner} ({reason})")).collect();
    if all.is_empty() { "nobody".into() } else { all.join(", ") }
}

impl PartialEq for KeyGeneration {
    /// The master key follows from the rest.
    fn eq(&self, other: &Self) -> bool {
        (self.epoch_id, self.threshold, self.usable_until, &self.signers)
            == (other.epoch_id, other.threshold, other.usable_until, &other.signers)
    }
}

impl KeyGeneration {
    /// Combines the keys of signers.
    ///
    /// # Errors
    /// [`KeyGenerationError::TooFewShares`], [`KeyGenerationError::Shares`] for an index that stands twice or keys that do
    /// not fit together.
    pub fn new(
        epoch_id: u64,
        threshold: usize,
        usable_until: Option<i64>,
        mut signers: Vec<Signer>,
    ) -> Result<Self, KeyGenerationError> {
        // A threshold of nothing would call a ticketbook without signatures complete.
        let threshold = threshold.max(1);
        if signers.len() < threshold {
            let (usable, left_out) = (signers.len(), Vec::new());
            return Err(KeyGenerationError::TooFewShares { epoch_id, usable, threshold, left_out });
        }
        signers.sort_by_key(|signer| signer.index);
        let shares: Vec<_> = signers.iter().map(|signer| (signer.index, &signer.key)).collect();
        let master = VerificationKeyAuth::aggregate(&shares).and_then(PreparedKey::new);
        let master = Arc::new(master.map_err(|source| KeyGenerationError::Shares { epoch_id, source })?);
        Ok(Self { epoch_id, threshold, usable_until, signers, master })
    }

    /// Asks the chain for the signers of a generation. Shares that are unverified or malformed are left out and named in
    /// the log: one bad share never hides the others.
    ///
    /// # Errors
    /// As [`Self::new`], and [`KeyGenerationError::Chain`].
    pub async fn read(dkg: &Dkg<impl Ledger>, generation: &Listed) -> Result<Self, KeyGenerationError> {
        let epoch_id = generation.epoch_id;
        let shares = dkg.verification_keys(epoch_id).try_collect::<Vec<ContractVKShare>>();
        let dealers = dkg.epoch_dealers(epoch_id).try_collect::<Vec<DealerDetails>>();
        let (shares, dealers) = futures::future::try_join(shares, dealers).await?;
        let (mut signers, mut left_out) = (Vec::<Signer>::new(), Vec::new());
        for share in shares {
            let owner = share.owner.to_string();
            let signer = signer(share, &dealers).and_then(|signer| {
                let is_taken = signers.iter().any(|other| other.index == signer.index);
                if is_taken { Err(format!("index {} is taken", signer.index)) } else { Ok(signer) }
            });
            match signer {
                Ok(signer) => signers.push(signer),
                Err(reason) => {
                    tracing::warn!(epoch_id, owner, reason, "ignoring a signer's key share");
                    left_out.push((owner, reason));
                }
            }
        }
        let threshold = usize::try_from(generation.threshold).unwrap_or(usize::MAX);
        let usable_until = generation.usable_until.map(|end| i64::try_from(end.seconds()).unwrap_or(i64::MAX));
        Self::new(epoch_id, threshold, usable_until, signers).map_err(|error| match error {
            KeyGenerationError::TooFewShares { epoch_id, usable, threshold, .. } => {
                KeyGenerationError::TooFewShares { epoch_id, usable, threshold, left_out }
            }
            other => other,
        })
    }

    /// The generation that signs now; `None` before the first.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub async fn in_service(dkg: &Dkg<impl Ledger>) -> Result<Option<Self>, KeyGenerationError> {
        let Some(listed) = dkg.in_service().await? else { return Ok(None) };
        Self::read(dkg, &listed).await.map(Some)
    }

    /// The generations whose tickets the chain accepts: that in service first, unless there is none, then the [`if_usable`] of
    /// the outgoing ones.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub async fn accepted(dkg: &Dkg<impl Ledger>) -> Result<Vec<Self>, KeyGenerationError> {
        let ((in_service, outgoing), mut generations) = (dkg.accepted_keys().await?, Vec::new());
        if let Some(in_service) = &in_service {
            generations.push(Self::read(dkg, in_service).await?);
        }
        for outgoing in &outgoing {
            generations.extend(if_usable(Self::read(dkg, outgoing).await)?);
        }
        Ok(generations)
    }

    /// The key that tickets of this generation verify under.
    pub fn master(&self) -> &Arc<PreparedKey> {
        &self.master
    }

    /// The signer at an index.
    pub fn signer(&self, index: u64) -> Option<&Signer> {
        self.signers.iter().find(|signer| signer.index == index)
    }

    /// Each signer's name for operators, and whether it says that it can sign. `None` if it does not answer.
    pub async fn readiness(&self, http: &reqwest::Client) -> Vec<(String, Option<bool>)> {
        let signers = self.signers.iter().map(async |signer| {
            let status = NymApiClient::over(http.clone(), signer.api.clone()).signer_status().await.ok();
            let can_sign = status.map(|status| status.body.has_signing_keys && !status.body.signer_disabled);
            (format!("{} ({})", signer.api, signer.owner), can_sign)
        });
        join_all(signers).await
    }

    /// Whether its tickets may be spent at a time.
    pub fn is_usable_at(&self, unix_seconds: i64) -> bool {
        self.usable_until.is_none_or(|end| unix_seconds < end)
    }
}

/// An outgoing generation that cannot be used is named in the log, and does not stand in the way of the others.
///
/// # Errors
/// [`KeyGenerationError::Chain`], which says nothing about the generation.
pub fn if_usable(
    outgoing: Result<KeyGeneration, KeyGenerationError>,
) -> Result<Option<KeyGeneration>, KeyGenerationError> {
    match outgoing {
        Err(error @ KeyGenerationError::Chain(_)) => Err(error),
        other => Ok(other.inspect_err(|error| tracing::warn!(%error, "outgoing keys cannot be used")).ok()),
    }
}

fn signer(share: ContractVKShare, dealers: &[DealerDetails]) -> Result<Signer, String> {
    if !share.verified {
        return Err("its share is not verified".into());
    }
    let key = VerificationKeyAuth::from_base58(&share.share).map_err(|reason| reason.to_string())?;
    key.check().map_err(|reason| reason.to_string())?;
    let api = announced_api(&share.announce_address)?;
    let dealer = dealers.iter().find(|dealer| dealer.address == share.owner);
    let identity = dealer.and_then(|dealer| key_of_base58(&dealer.ed25519_identity));
    Ok(Signer { index: share.node_index, owner: share.owner.into_string(), api, identity, key })
}

/// The nym-api at an address that a signer has announced on the chain.
///
/// # Errors
/// Why it is none, as a clause about the signer.
pub fn announced_api(address: &str) -> Result<Url, String> {
    match address.parse::<Url>() {
        Ok(api) if matches!(api.scheme(), "http" | "https") => Ok(api),
        Ok(_) => Err(format!("its address {address:?} is neither http nor https")),
        Err(reason) => Err(format!("its address {address:?} is not a valid URL: {reason}")),
    }
}

/// The 32 bytes of a key in base58.
pub fn key_of_base58(text: &str) -> Option<[u8; 32]> {
    // Base58 takes quadratic time; a key is at most 44 characters.
    if text.len() > 64 {
        return None;
    }
    bs58::decode(text).into_vec().ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use nym_ecash::DealtKeys;
    use rand_core::OsRng;

    use super::*;

    fn shares(keys: &DealtKeys) -> Vec<ContractVKShare> {
        let share = |(index, secret): &(u64, nym_ecash::SecretKeyAuth)| ContractVKShare {
            share: secret.verification_key().to_base58(),
            announce_address: format!("https://signer{index}.example/"),
            node_index: *index,
            owner: cosmwasm_std::Addr::unchecked(format!("signer {index}")),
            epoch_id: 1,
            verified: true,
        };
        keys.shares.iter().map(share).collect()
    }

    #[test]
    fn what_no_signer_can_be_is_left_out_with_a_reason() {
        let keys = DealtKeys::deal(1, 1, &mut OsRng);
        let with = |change: &dyn Fn(&mut ContractVKShare)| {
            let mut share = shares(&keys).remove(0);
            change(&mut share);
            signer(share, &[])
        };
        assert_eq!(with(&|_| {}).unwrap().index, 1);
        assert!(with(&|share| share.verified = false).unwrap_err().contains("not verified"));
        assert!(
            with(&|share| share.announce_address = "signer.example".into()).unwrap_err().contains("not a valid URL")
        );
        assert!(with(&|share| share.announce_address = "ftp://a.example".into()).unwrap_err().contains("neither"));
        assert!(with(&|share| share.share = "nonsense".into()).is_err());
    }

    #[test]
    fn a_generation_needs_enough_signers_and_each_once() {
        let keys = DealtKeys::deal(3, 2, &mut OsRng);
        let signers =
            || -> Vec<Signer> { shares(&keys).into_iter().map(|share| signer(share, &[]).unwrap()).collect() };
        let generation = KeyGeneration::new(1, 2, Some(100), signers()).unwrap();
        assert_eq!(*generation.master().key(), keys.master.verification_key());
        assert!(generation.is_usable_at(99) && !generation.is_usable_at(100));
        assert!(KeyGeneration::new(1, 0, None, Vec::new()).is_err(), "a threshold of nothing is none");
        let few = KeyGeneration::new(1, 4, None, signers());
        assert!(matches!(&few, Err(KeyGenerationError::TooFewShares { usable: 3, threshold: 4, .. })));
        assert!(if_usable(few).unwrap().is_none(), "outgoing, it stops nobody");
        let away = ClientError::NoContract { name: "the DKG contract" };
        assert!(if_usable(Err(away.into())).is_err(), "a chain that does not answer ends no keys");
        let mut twice = signers();
        twice[1].index = 1;
        assert!(matches!(KeyGeneration::new(1, 2, None, twice), Err(KeyGenerationError::Shares { .. })));
    }
}
