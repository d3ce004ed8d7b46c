//! The quorum's contracts as this service reads them.
//!
//! What one contract answers, or is told, goes through its typed client in [`QuorumChain::contracts`]. Here stands what is
//! put together of several answers.

mod proposals;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::{StreamExt, TryStreamExt};
use nym_api_requests::quorum::{KeyGeneration, KeyGenerationError, announced_api, if_usable, key_of_base58};
use nyxd_client::dkg::contract::types::{DealerDetails, KeyGeneration as Listed};
use nyxd_client::{ClientError, Ledger, QuorumContracts, Watcher};
use parking_lot::Mutex;
pub(crate) use proposals::PayoutTerms;
pub use proposals::{Matter, Proposal};
use url::Url;

/// Generations that are remembered.
const REMEMBERED: usize = 32;

/// Who signs.
#[derive(Clone, Debug, Default)]
pub struct Quorum {
    /// The generation that signs.
    pub in_service: Option<KeyGeneration>,
    /// Earlier generations whose tickets may still be spent.
    pub outgoing: Vec<KeyGeneration>,
    /// Epochs of all that the chain lists, also of those that cannot be used here: they have not ended.
    pub listed: BTreeSet<u64>,
}

/// How many deposits there are, and which keys serve. Whoever knows of a deposit below the number knows these keys, since
/// they are read from the same state of the chain or a later one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outlook {
    /// The number that the next deposit gets.
    pub next_deposit: u32,
    /// Epoch of the generation in service, if there is one.
    pub in_service: Option<u64>,
}

/// A generation that was replaced.
#[derive(Debug)]
pub(crate) struct Retired {
    pub(crate) generation: KeyGeneration,
    /// When, in unix seconds.
    pub(crate) at: i64,
}

#[derive(Clone, Debug)]
struct Read {
    verified_keys: u32,
    /// When the addresses were read; `None` if they may have changed since.
    at: Option<Instant>,
    generation: KeyGeneration,
}

/// The contracts of one network. Clones share what was read.
#[derive(Clone, Debug)]
pub struct QuorumChain {
    /// Their typed clients.
    pub contracts: QuorumContracts<Arc<dyn Ledger>>,
    /// Generations read lately, by epoch.
    read: Arc<Mutex<BTreeMap<u64, Read>>>,
    read_again: Duration,
    pub(crate) watcher: Watcher,
}

impl QuorumChain {
    /// Asks again after a time where signers are: so long may it take until a new address is noticed.
    pub fn new(contracts: QuorumContracts<Arc<dyn Ledger>>, read_again: Duration) -> Self {
        Self { contracts, read: Arc::default(), read_again, watcher: Watcher::default() }
    }

    pub(crate) fn watched_by(self, watcher: Watcher) -> Self {
        Self { watcher, ..self }
    }

    /// Makes the next read ask where the signers are, however recent the last one is.
    pub(crate) fn expire_addresses(&self) {
        self.read.lock().values_mut().for_each(|read| read.at = None);
    }

    /// The chain that the contracts are on.
    pub fn ledger(&self) -> &Arc<dyn Ledger> {
        self.contracts.ecash.ledger()
    }

    /// Generations and their signers.
    ///
    /// # Errors
    /// [`KeyGenerationError`], also if the generation in service cannot be used. Outgoing ones are then left out.
    pub async fn quorum(&self) -> Result<Quorum, KeyGenerationError> {
        let generations = self.contracts.dkg.key_generations().await?;
        // Whoever takes part in a ceremony that runs has registered its address anew there. After one that failed it
        // announces the address for its keys in service, which is the later word.
        let dealers = match generations.ceremony {
            Some(ceremony) => self.dealers(ceremony.epoch_id).await?,
            None => HashMap::new(),
        };
        let mut addresses = dealers.into_iter().map(|(owner, (api, _))| (owner, api)).collect();
        let in_service = match &generations.in_service {
            Some(generation) => Some(at_latest_addresses(self.generation(generation).await?, &mut addresses)),
            None => None,
        };
        let listed = generations.in_service.iter().chain(&generations.outgoing).map(|listed| listed.epoch_id).collect();
        let mut outgoing = Vec::new();
        for generation in &generations.outgoing {
            let generation = if_usable(self.generation(generation).await)?;
            outgoing.extend(generation.map(|generation| at_latest_addresses(generation, &mut addresses)));
        }
        Ok(Quorum { in_service, outgoing, listed })
    }

    /// How many deposits there are, and which keys serve now.
    ///
    /// # Errors
    /// [`ClientError`], as all below.
    pub(crate) async fn outlook(&self) -> Result<Outlook, ClientError> {
        let latest = self.contracts.ecash.latest_deposit().await?;
        self.outlook_after(latest.map_or(0, |deposit| deposit.id.saturating_add(1))).await
    }

    /// For a caller that has read the deposit before `next_deposit`. The keys are then those of that state, or of a later one.
    pub(crate) async fn outlook_after(&self, next_deposit: u32) -> Result<Outlook, ClientError> {
        let generations = self.contracts.dkg.key_generations().await?;
        Ok(Outlook { next_deposit, in_service: generations.in_service.map(|generation| generation.epoch_id) })
    }

    /// The generation that was in service before another, however long ago; `None` before the first.
    ///
    /// # Errors
    /// [`KeyGenerationError`], also if it cannot be used.
    pub(crate) async fn generation_before(&self, epoch_id: u64) -> Result<Option<KeyGeneration>, KeyGenerationError> {
        let mut before = None;
        let mut history = self.contracts.dkg.key_generations_history();
        while let Some(generation) = history.next().await {
            let generation = generation?;
            if generation.epoch_id < epoch_id {
                before = Some(generation);
            }
        }
        let Some(before) = before else { return Ok(None) };
        let quorum = self.quorum().await?;
        let latest = quorum.in_service.into_iter().chain(quorum.outgoing).flat_map(|generation| generation.signers);
        let mut addresses = HashMap::new();
        for signer in latest {
            addresses.entry(signer.owner).or_insert(signer.api);
        }
        Ok(Some(at_latest_addresses(self.generation(&before).await?, &mut addresses)))
    }

    /// The generations before `in_service` that were replaced since a time; `None` if the node does not know `in_service` yet.
    pub(crate) async fn retired_since(
        &self,
        since: i64,
        in_service: &KeyGeneration,
    ) -> Result<Option<Vec<Retired>>, KeyGenerationError> {
        let history: Vec<Listed> = self.contracts.dkg.key_generations_history().try_collect().await?;
        let Some(end) = history.iter().position(|listed| listed.epoch_id == in_service.epoch_id) else {
            return Ok(None);
        };
        let mut addresses =
            in_service.signers.iter().map(|signer| (signer.owner.clone(), signer.api.clone())).collect();
        let mut retired = Vec::new();
        for listed in history[..end].iter().rev() {
            if let Some(at) = listed.retired_at.map(|at| at.seconds().cast_signed()).filter(|at| *at >= since)
                && let Some(generation) = if_usable(self.generation(listed).await)?
            {
                retired.push(Retired { generation: at_latest_addresses(generation, &mut addresses), at });
            }
        }
        Ok(Some(retired))
    }

    /// Whether this account may vote.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn is_member(&self) -> Result<bool, ClientError> {
        let Some(account) = self.ledger().sender() else { return Ok(false) };
        Ok(self.contracts.group.member(account).await?.is_some_and(|weight| weight > 0))
    }

    /// A generation. Accepted shares stay as they are and are read once; where their holders are is asked for once in a while.
    async fn generation(&self, listed: &Listed) -> Result<KeyGeneration, KeyGenerationError> {
        let (epoch_id, verified_keys) = (listed.epoch_id, listed.verified_keys);
        let known = self.read.lock().get(&epoch_id).cloned();
        let mut generation = match known.filter(|known| known.verified_keys == verified_keys) {
            Some(known) if known.at.is_some_and(|at| at.elapsed() < self.read_again) => known.generation,
            known => {
                let moved = match known {
                    Some(known) => self.announced_lately(known.generation).await?,
                    None => None,
                };
                let generation = match moved {
                    Some(generation) => generation,
                    None => KeyGeneration::read(&self.contracts.dkg, listed).await?,
                };
                let mut all = self.read.lock();
                all.insert(epoch_id, Read { verified_keys, at: Some(Instant::now()), generation: generation.clone() });
                while all.len() > REMEMBERED {
                    all.pop_first();
                }
                generation
            }
        };
        // Its end is news of its own, which may come at any time.
        generation.usable_until = listed.usable_until.map(|end| end.seconds().cast_signed());
        Ok(generation)
    }

    /// A generation with the addresses and identities that its signers have now; `None` if a place has changed hands.
    async fn announced_lately(&self, mut generation: KeyGeneration) -> Result<Option<KeyGeneration>, ClientError> {
        let dealers = self.dealers(generation.epoch_id).await?;
        for signer in &mut generation.signers {
            let Some((api, identity)) = dealers.get(&signer.owner) else { return Ok(None) };
            (signer.api, signer.identity) = (api.clone(), *identity);
        }
        Ok(Some(generation))
    }

    /// Where the dealers of an epoch are, and who; those at addresses that are none are left out.
    async fn dealers(&self, epoch_id: u64) -> Result<HashMap<String, (Url, Option<[u8; 32]>)>, ClientError> {
        let dealers: Vec<DealerDetails> = self.contracts.dkg.epoch_dealers(epoch_id).try_collect().await?;
        let known = dealers.into_iter().filter_map(|dealer| {
            let api = announced_api(&dealer.announce_address).ok()?;
            Some((dealer.address.into_string(), (api, key_of_base58(&dealer.ed25519_identity))))
        });
        Ok(known.collect())
    }
}

/// A signer is in one place, whichever generation its share is of: where it announced to be last. Generations are given
/// latest first; what a signer registers for a ceremony the contract notes for that one only.
fn at_latest_addresses(mut generation: KeyGeneration, addresses: &mut HashMap<String, Url>) -> KeyGeneration {
    for signer in &mut generation.signers {
        let latest = addresses.entry(signer.owner.clone()).or_insert_with(|| signer.api.clone());
        signer.api.clone_from(latest);
    }
    generation
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use nym_api_requests::quorum::Signer;

    use super::*;

    fn generation(epoch_id: u64, signers: &[(&str, &str)]) -> KeyGeneration {
        let key = nym_ecash::DealtKeys::deal(1, 1, &mut rand::rngs::OsRng).shares[0].1.verification_key();
        let signer = |(index, (owner, address)): (u64, &(&str, &str))| Signer {
            index,
            owner: (*owner).into(),
            api: address.parse().unwrap(),
            identity: None,
            key: key.clone(),
        };
        let signers = (1..).zip(signers).map(signer).collect();
        KeyGeneration::new(epoch_id, 1, None, signers).unwrap()
    }

    #[test]
    fn a_signer_is_where_it_announced_to_be_last() {
        // One has registered for a later ceremony, one has announced anew in the generation in service, one has left.
        let mut addresses = HashMap::from([("a".to_owned(), "http://later.example/".parse().unwrap())]);
        let in_service = generation(2, &[("a", "http://a.example/"), ("b", "http://moved.example/")]);
        let outgoing =
            generation(1, &[("a", "http://a.example/"), ("b", "http://b.example/"), ("c", "http://c.example/")]);
        let places = |generation: KeyGeneration| -> Vec<String> {
            generation.signers.into_iter().map(|signer| signer.api.to_string()).collect()
        };
        let latest = places(at_latest_addresses(in_service, &mut addresses));
        assert_eq!(latest, ["http://later.example/", "http://moved.example/"]);
        let earlier = places(at_latest_addresses(outgoing, &mut addresses));
        assert_eq!(earlier, ["http://later.example/", "http://moved.example/", "http://c.example/"]);
    }
}
