//! What every payer of an epoch needs: the master key, the signatures on ticket numbers, and those on the days of an
//! expiration date. They are fetched from whoever answers, verified under the master key that the chain's shares give,
//! and kept (`docs/protocol/crypto.md` §3.3, §3.4).

use std::sync::Arc;

use nym_api_requests::KeyGeneration;
use nym_ecash::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, CoinIndexSignature, EcashDay,
    ExpirationDateSignature, ImportableTicketBook, IssuedTicketBook, PreparedKey, Stored, verify_coin_indices,
    verify_expiration_dates,
};
use nyxd_client::Ledger;
use rand::rngs::OsRng;
use rand::seq::SliceRandom;
use tokio::time::timeout;
use url::Url;

use crate::{Apis, Buyer, Result, Store, TicketbookError};

pub(crate) const COIN_INDICES: &str = "coin-index signatures";
pub(crate) const EXPIRATION_DATES: &str = "expiration-date signatures";
pub(crate) const MASTER_KEY: &str = "master verification key";

/// What spending from a ticketbook needs, all of it verified under the key.
#[derive(Debug)]
pub(crate) struct PublicData {
    expiration: EcashDay,
    pub(crate) key: Arc<PreparedKey>,
    pub(crate) coin_indices: Vec<CoinIndexSignature>,
    pub(crate) expiration_dates: Vec<ExpirationDateSignature>,
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// Makes sure that the store has what spending a ticketbook of this generation and date needs. APIs are asked in
    /// random order; what does not verify is as good as no answer, and the next one is asked.
    ///
    /// # Errors
    /// [`TicketbookError::Unavailable`] when no API gives it.
    pub async fn fetch_public_data(&self, generation: &KeyGeneration, expiration: EcashDay) -> Result<()> {
        let epoch_id = generation.epoch_id;
        if self.store.public_data(epoch_id, expiration).await.is_ok() {
            return Ok(());
        }
        let key = generation.master();
        if is_wanting(self.store.verified_coin_indices(key, epoch_id).await)? {
            let signatures = self
                .first_answer(COIN_INDICES, generation, async |api: &Url| {
                    let signatures = self.apis.coin_index_signatures(api, epoch_id).await?;
                    verify_coin_indices(key.key(), key, &signatures, &mut OsRng)
                        .map_err(|reason| reason.to_string())?;
                    Ok(signatures)
                })
                .await?;
            let aggregated = AggregatedCoinIndicesSignatures { epoch_id, signatures };
            self.store.keep_coin_indices(&aggregated, true).await?;
        }
        if is_wanting(self.store.verified_expiration_dates(key, epoch_id, expiration).await)? {
            let signatures = self
                .first_answer(EXPIRATION_DATES, generation, async |api: &Url| {
                    let signatures = self.apis.expiration_date_signatures(api, epoch_id, expiration).await?;
                    verify_expiration_dates(key.key(), expiration, &signatures, &mut OsRng)
                        .map_err(|reason| reason.to_string())?;
                    Ok(signatures)
                })
                .await?;
            let aggregated = AggregatedExpirationDateSignatures { epoch_id, expiration_date: expiration, signatures };
            self.store.keep_expiration_dates(&aggregated, true).await?;
        }
        Ok(())
    }

    /// The same for a ticketbook that came without, with its master key.
    ///
    /// # Errors
    /// [`TicketbookError::Missing`] if the chain does not accept tickets of that epoch, and as [`Self::fetch_public_data`].
    pub async fn fetch_public_data_of(&self, epoch_id: u64, expiration: EcashDay) -> Result<()> {
        if self.store.public_data(epoch_id, expiration).await.is_ok() {
            return Ok(());
        }
        // Chains that list no outgoing keys can still tell those in service.
        let mut generations = vec![self.generation().await?];
        if generations[0].epoch_id != epoch_id {
            generations = KeyGeneration::accepted(&self.dkg).await?;
        }
        let generation = generations.iter().find(|generation| generation.epoch_id == epoch_id);
        let generation = generation.ok_or(TicketbookError::Missing { what: MASTER_KEY, epoch_id })?;
        self.keep_key_of(generation).await?;
        self.fetch_public_data(generation, expiration).await
    }

    /// The same for the bytes of an exported or bare ticketbook whose import has failed with [`TicketbookError::Missing`].
    ///
    /// # Errors
    /// As [`Self::fetch_public_data_of`], and [`TicketbookError::Ecash`] for other bytes.
    pub async fn fetch_public_data_for_import(&self, data: &[u8]) -> Result<()> {
        let bundle =
            ImportableTicketBook::unpack(data, ImportableTicketBook::REVISION).and_then(|bundle| bundle.import());
        let book = bundle
            .map(|bundle| bundle.ticketbook)
            .or_else(|_| IssuedTicketBook::unpack(data, IssuedTicketBook::REVISION))?;
        self.fetch_public_data_of(book.epoch_id, book.expiration_date).await
    }

    async fn first_answer<T>(
        &self,
        what: &'static str,
        generation: &KeyGeneration,
        ask: impl AsyncFn(&Url) -> Result<T, String>,
    ) -> Result<T> {
        let mut apis: Vec<&Url> = generation.signers.iter().map(|signer| &signer.api).collect();
        apis.shuffle(&mut OsRng);
        apis.extend(&self.other_apis);
        let mut tried = Vec::new();
        for api in apis {
            let answer = timeout(self.deadlines.answer, ask(api)).await;
            match answer.unwrap_or_else(|_| Err(self.no_answer())) {
                Ok(found) => return Ok(found),
                Err(reason) => {
                    let api = nyxd_client::redacted(api);
                    tracing::info!(%api, reason, "no {what}");
                    tried.push((api, reason));
                }
            }
        }
        Err(TicketbookError::Unavailable { what, epoch_id: generation.epoch_id, tried })
    }
}

impl Store {
    /// What spending from a ticketbook of this epoch and date needs. Imported data is verified on its first use.
    ///
    /// # Errors
    /// [`TicketbookError::Missing`] for what is not there, [`TicketbookError::Ecash`] for what does not verify.
    pub(crate) async fn public_data(&self, epoch_id: u64, expiration: EcashDay) -> Result<Arc<PublicData>> {
        let last = self.decoded.lock().get(&epoch_id).cloned();
        let key = match last {
            // Whoever shares the file may have removed them as expired, by a clock that is ahead.
            Some(last) if last.expiration == expiration && self.has_expiration_dates(epoch_id, expiration).await? => {
                return Ok(last);
            }
            // With its tables: the store never changes an epoch's key.
            Some(last) => last.key.clone(),
            None => {
                let stored =
                    self.master_key(epoch_id).await?.ok_or(TicketbookError::Missing { what: MASTER_KEY, epoch_id })?;
                Arc::new(PreparedKey::new(stored.key)?)
            }
        };
        let coin_indices = self.verified_coin_indices(&key, epoch_id).await?;
        let expiration_dates = self.verified_expiration_dates(&key, epoch_id, expiration).await?;
        let public = Arc::new(PublicData { expiration, key, coin_indices, expiration_dates });
        self.decoded.lock().insert(epoch_id, public.clone());
        Ok(public)
    }

    async fn verified_coin_indices(&self, key: &PreparedKey, epoch_id: u64) -> Result<Vec<CoinIndexSignature>> {
        let kept =
            self.coin_indices(epoch_id).await?.ok_or(TicketbookError::Missing { what: COIN_INDICES, epoch_id })?;
        if !kept.verified {
            verify_coin_indices(key.key(), key, &kept.item.signatures, &mut OsRng)?;
            self.keep_coin_indices(&kept.item, true).await?;
        }
        Ok(kept.item.signatures)
    }

    async fn verified_expiration_dates(
        &self,
        key: &PreparedKey,
        epoch_id: u64,
        expiration: EcashDay,
    ) -> Result<Vec<ExpirationDateSignature>> {
        let kept = self.expiration_dates(epoch_id, expiration).await?;
        let kept = kept.ok_or(TicketbookError::Missing { what: EXPIRATION_DATES, epoch_id })?;
        if !kept.verified {
            verify_expiration_dates(key.key(), expiration, &kept.item.signatures, &mut OsRng)?;
            self.keep_expiration_dates(&kept.item, true).await?;
        }
        Ok(kept.item.signatures)
    }
}

/// Whether what the store has is missing or wrong, which an API can mend. A failure of the store itself stays one.
fn is_wanting<T>(kept: Result<T>) -> Result<bool> {
    match kept {
        Ok(_) => Ok(false),
        Err(TicketbookError::Missing { .. } | TicketbookError::Ecash(_)) => Ok(true),
        Err(error) => Err(error),
    }
}
