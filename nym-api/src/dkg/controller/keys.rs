//! The steps from dealings to keys: the arithmetic of a key generation, between what is fetched and what is kept.

use std::sync::Arc;

use nym_dkg::{Base, Ceremony, DecryptionKey, DkgError, NodeIndex, PublicKeys, PublishedKey};
use nym_ecash::{SecretKeyAuth, VerificationKeyAuth};
use nym_io::disk::blocking;
use rand::rngs::OsRng;
use rand::{CryptoRng, RngCore};
use tokio::task::JoinSet;
use zeroize::Zeroizing;

use super::{Controller, compute};
use crate::dkg::facts::{Facts, InService};
use crate::dkg::messages::Piece;
use crate::dkg::status::explain_refusal;
use crate::dkg::{Ballot, CeremonyError, Outcome, Record, Verdict};

impl Controller {
    pub(super) async fn deal(&mut self, facts: &Facts) -> Result<(), CeremonyError> {
        let ceremony = self.ceremony(facts);
        let base_key = match facts.in_service.as_ref().filter(|_| facts.resharing) {
            None => None,
            Some(base) => {
                let key = self.keys.secret(base.epoch);
                Some(key.ok_or(CeremonyError::NoBaseKey { generation: base.epoch })?)
            }
        };
        let own = facts.dealer(&self.account).map_or(0, |(node, _)| node);
        let dealings = compute(move || {
            let previous = base_key.map(|key| Zeroizing::new(key.components().copied().collect::<Vec<_>>()));
            let dealings = ceremony?.deal(NodeIndex::new(own)?, previous.as_deref().map(Vec::as_slice), &mut OsRng)?;
            Ok(dealings.iter().map(nym_dkg::Dealing::to_bytes).collect::<Vec<_>>())
        })
        .await?
        .map_err(|source| CeremonyError::Dealings { epoch: facts.epoch, source })?;
        let epoch = facts.epoch;
        let dealings = self.store.with(move |store| store.save_dealings(epoch, &dealings).map(|()| dealings)).await?;
        self.memory.dealing_lengths = Some(dealings.iter().map(Vec::len).collect());
        Ok(())
    }

    pub(super) async fn send_dealings(&mut self, facts: &Facts, pieces: &[Piece]) -> Result<(), CeremonyError> {
        let epoch = facts.epoch;
        let Some(dealings) = self.store.with(move |store| store.dealings(epoch)).await? else {
            self.memory.dealing_lengths = None;
            return Ok(());
        };
        let messages = pieces.iter().filter_map(|piece| piece.message(&dealings, facts.resharing));
        let dkg = self.settings.dkg_contract.clone();
        self.send_batch(&dkg, messages, "dealing commitment").await
    }

    /// Fetches and verifies dealers' dealings, as many dealers at once as there are threads for. The rest follows with
    /// the next pass, so that more urgent things are not kept waiting.
    pub(super) async fn judge(&mut self, facts: &Facts, dealers: &[u64]) -> Result<(), CeremonyError> {
        let ceremony = self.ceremony(facts);
        if self.memory.receiver.is_none() {
            self.memory.receiver = self.receiver(facts, ceremony.as_deref().ok()).await?.map(Arc::new);
        }
        let mut running = JoinSet::new();
        for node in dealers.iter().take(self.settings.threads.max(1)) {
            let node = *node;
            let admitted = ceremony.clone().and_then(|ceremony| Ok((ceremony.dealer(node)?, ceremony)));
            let (dealer, ceremony) = match admitted {
                Ok(admitted) => admitted,
                Err(reason) => {
                    self.keep_verdict(facts, node, Err(reason).into()).await?;
                    continue;
                }
            };
            let dealings = self.fetch(facts, node).await?;
            let receiver = self.memory.receiver.clone();
            running.spawn_blocking(move || {
                let receiver = receiver.as_deref().map(|(node, key)| (*node, key));
                (node, Verdict::from(ceremony.judge(dealer, &dealings, receiver, &mut OsRng)))
            });
        }
        while let Some(judged) = running.join_next().await {
            let (node, verdict) = judged?;
            self.keep_verdict(facts, node, verdict).await?;
        }
        Ok(())
    }

    async fn keep_verdict(&mut self, facts: &Facts, node: u64, verdict: Verdict) -> Result<(), CeremonyError> {
        if let Verdict::Rejected(reason) = &verdict {
            let dealer = facts.dealers.get(&node).map_or("", |dealer| dealer.address.as_str());
            tracing::warn!(epoch = facts.epoch, node, dealer, reason, "excluding a dealer");
        }
        let epoch = facts.epoch;
        let verdict = self.store.with(move |store| store.save_verdict(epoch, node, &verdict).map(|()| verdict)).await?;
        self.memory.verdicts.insert(node, verdict);
        Ok(())
    }

    /// A dealer's dealings, `None` where one is missing. A dealer that has not sent all is rejected anyway, so the
    /// first gap ends the reading.
    async fn fetch(&self, facts: &Facts, node: u64) -> Result<Vec<Option<Vec<u8>>>, CeremonyError> {
        let Some(dealer) = facts.dealers.get(&node) else { return Ok(Vec::new()) };
        if !facts.has_all_dealings(node) && facts.complete_dealings.get(&node).copied().unwrap_or(0) == 0 {
            return Ok(vec![None; facts.key_size as usize]);
        }
        let questions = (0..facts.key_size).map(|dealing| self.reader.dealing(facts.epoch, &dealer.address, dealing));
        Ok(futures::future::try_join_all(questions).await?)
    }

    /// Puts keys together and keeps them, the secret first.
    pub(super) async fn conclude(&mut self, facts: &Facts, record: &mut Record) -> Result<(), CeremonyError> {
        let ceremony = self.ceremony(facts);
        let verdicts = self.memory.verdicts.clone();
        let (outcome, secret) = compute(move || match ceremony {
            Ok(ceremony) => Outcome::of(&ceremony, verdicts),
            Err(error) => (Outcome::impossible(&error), None),
        })
        .await?;
        match secret {
            Some(Ok(components)) => {
                let key = signing_key(facts.epoch, &components)?;
                self.confirm_own(facts, &outcome, &key.verification_key());
                let keys = self.keys.clone();
                let epoch = facts.epoch;
                blocking(move || keys.store_secret(epoch, &key)).await?;
            }
            Some(Err(error)) => {
                tracing::error!(epoch = facts.epoch, %error, "cannot compute this signer's share: it gets no key from this key generation");
            }
            None => {}
        }
        match &outcome.keys {
            Ok(_) => tracing::info!(
                epoch = facts.epoch,
                dealers = outcome.accepted.len(),
                left_out = ?outcome.rejected,
                copies = ?outcome.copies,
                "derived a key from the dealings"
            ),
            Err(reason) => {
                tracing::error!(epoch = facts.epoch, reason, left_out = ?outcome.rejected, "cannot derive a key from the dealings");
            }
        }
        record.outcome = Some(outcome);
        let record = record.clone();
        self.store.with(move |store| store.save_record(&record)).await
    }

    /// A derived key always agrees with the public keys; should it not, the others' votes will say so.
    fn confirm_own(&self, facts: &Facts, outcome: &Outcome, key: &VerificationKeyAuth) {
        let (Some((node, _)), Ok(keys)) = (facts.dealer(&self.account), &outcome.keys) else { return };
        if let Err(reason) = examine(keys, node, &key.to_base58(), &mut OsRng) {
            tracing::error!(epoch = facts.epoch, reason, "this signer's own key share contradicts the dealings");
        }
    }

    pub(super) async fn examine(
        &mut self,
        facts: &Facts,
        owners: &[String],
        record: &mut Record,
    ) -> Result<(), CeremonyError> {
        let Some(outcome) = record.outcome.clone() else { return Ok(()) };
        let shares: Vec<_> = owners
            .iter()
            .filter_map(|owner| {
                let share = facts.shares.get(owner)?;
                Some((owner.clone(), share.proposal?, share.node, share.key.clone()))
            })
            .collect();
        let ballots = compute(move || {
            let judge = |(owner, proposal, node, key): (String, u64, u64, String)| {
                let objection = match &outcome.keys {
                    Ok(keys) => examine(keys, node, &key, &mut OsRng).err(),
                    Err(reason) => Some(reason.clone()),
                };
                (proposal, Ballot { owner, objection })
            };
            shares.into_iter().map(judge).collect::<Vec<_>>()
        })
        .await?;
        for (_, ballot) in &ballots {
            if let Some(reason) = &ballot.objection {
                tracing::warn!(epoch = facts.epoch, owner = ballot.owner, reason, "voting against a key share");
            }
        }
        record.ballots.extend(ballots);
        let record = record.clone();
        self.store.with(move |store| store.save_record(&record)).await
    }

    /// The ceremony of the epoch, made once registration is closed.
    fn ceremony(&mut self, facts: &Facts) -> Result<Arc<Ceremony>, DkgError> {
        if let Some(ceremony) = &self.memory.ceremony {
            return ceremony.clone();
        }
        let base = facts.in_service.as_ref().filter(|_| facts.resharing).map(base_of);
        let threshold = usize::try_from(facts.threshold.unwrap_or(0)).unwrap_or(usize::MAX);
        let ceremony = Ceremony::new(facts.session, facts.registrations(), threshold, facts.key_size as usize, base);
        match &ceremony {
            Ok(ceremony) => {
                for refused in ceremony.refused() {
                    let reason = explain_refusal(&refused.reason);
                    tracing::warn!(epoch = facts.epoch, node = refused.node, %reason, "excluding a dealer's registration");
                }
            }
            Err(error) => {
                tracing::error!(epoch = facts.epoch, %error, "cannot generate a key with the registered dealers")
            }
        }
        self.memory.ceremony.insert(ceremony.map(Arc::new)).clone()
    }

    /// This signer as a receiver of shares: it registered in this epoch, with the key that it holds.
    async fn receiver(
        &mut self,
        facts: &Facts,
        ceremony: Option<&Ceremony>,
    ) -> Result<Option<(NodeIndex, DecryptionKey)>, CeremonyError> {
        let (Some((node, dealer)), Some(ceremony)) = (facts.dealer(&self.account), ceremony) else {
            return Ok(None);
        };
        let epoch = facts.epoch;
        let own = self.store.with(move |store| store.encryption_key(epoch)).await?.map(|key| key.to_base58());
        if own.as_deref() != Some(dealer.encryption_key.as_str()) {
            tracing::error!(
                epoch = facts.epoch,
                "this signer's registered encryption key differs from the stored one: it cannot receive a share, but \
                 will still vote"
            );
            return Ok(None);
        }
        let admitted = ceremony.receivers().indices().iter().find(|index| index.get() == node).copied();
        let key = match self.memory.decryption_key.take() {
            None => self.store.with(move |store| store.decryption_key(epoch)).await?,
            made => made,
        };
        Ok(admitted.zip(key))
    }
}

/// The base of a resharing as the crypto needs it. A verified share that does not decode belongs to nobody who could
/// deal, so it is left out, the same for everyone.
fn base_of(in_service: &InService) -> Base {
    let keys = in_service.shares.iter().filter_map(|(node, share)| {
        let key = VerificationKeyAuth::from_base58(share).ok()?;
        let mut components = vec![key.alpha];
        components.extend(key.beta_g2);
        Some((*node, components))
    });
    Base { threshold: usize::try_from(in_service.threshold).unwrap_or(usize::MAX), keys: keys.collect() }
}

/// Checks a key share that a signer publishes against what the dealings gave; an error says why it must not be confirmed.
fn examine<R: RngCore + CryptoRng + ?Sized>(
    keys: &PublicKeys,
    owner: u64,
    share: &str,
    rng: &mut R,
) -> Result<(), String> {
    let Some(derived) = keys.partials.get(&owner) else {
        return Err(format!("node {owner} receives no share in this key generation"));
    };
    let key = VerificationKeyAuth::from_base58(share).map_err(|error| error.to_string())?;
    let published = PublishedKey { alpha: &key.alpha, beta_g1: &key.beta_g1, beta_g2: &key.beta_g2 };
    published.check(derived, rng).map_err(|error| error.to_string())
}

fn signing_key(epoch: u64, components: &[nym_curve::Scalar]) -> Result<SecretKeyAuth, CeremonyError> {
    let (x, ys) = components
        .split_first()
        .ok_or(CeremonyError::Dealings { epoch, source: DkgError::NotEnoughDealers { threshold: 1, got: 0 } })?;
    SecretKeyAuth::new(*x, ys.to_vec()).map_err(|source| CeremonyError::Key { epoch, source })
}
