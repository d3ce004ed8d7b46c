//! Signature sets that every client needs: this signer's parts, and the quorum's aggregates
//! (`docs/protocol/nym-api.md` §7.7).
//!
//! Both are computed once per generation (and date), kept on disk and served from memory. Aggregates need `t` good
//! answers: signers are asked together, wrong parts are dropped and named, and silence of some does not matter. When too many
//! are silent, whoever asks in the next seconds hears so at once.

mod sets;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use nym_api_requests::ErrorCode;
use nym_api_requests::quorum::Signer;
use nym_ecash::{
    AggregatedSet, CoinIndexSignature, EcashDay, EcashError, ExpirationDateSignature, SetShare, aggregate_coin_indices,
    aggregate_expiration_dates, sign_coin_indices, sign_expiration_dates,
};
use rand::rngs::OsRng;
pub(crate) use sets::Cache;
use sets::Key;

use crate::context::Context;
use crate::error::{ApiError, ApiResult};
use crate::keys::Generation;
use crate::metrics::Metrics;
use crate::peer_polls::MAX_PAUSE;
use crate::shutdown::Shutdown;
use crate::storage::Storage;
use crate::workers::Workers;

/// Signers asked at the same time.
const CONCURRENCY: usize = 8;

/// Makes, keeps and serves them.
#[derive(Debug)]
pub(crate) struct Signatures {
    pub(crate) context: Arc<Context>,
    pub(crate) storage: Storage,
    pub(crate) workers: Workers,
    pub(crate) metrics: Metrics,
    pub(crate) cache: Cache,
}

impl Signatures {
    /// Makes the sets of today's and tomorrow's ticketbooks before anybody asks, until the end.
    pub(crate) async fn run(self: Arc<Self>, every: Duration, shutdown: Shutdown) {
        let mut changes = self.context.generations.changes();
        loop {
            changes.mark_unchanged();
            let pause = match self.prefetch().await {
                Ok(()) => every.max(MAX_PAUSE),
                Err(error) => {
                    tracing::debug!(%error, "aggregated signatures are not complete yet");
                    every
                }
            };
            if !shutdown.sleep_until_change(&mut changes, pause).await {
                return;
            }
        }
    }

    async fn prefetch(self: &Arc<Self>) -> ApiResult<()> {
        let Some(generation) = self.context.generations.in_service() else { return Ok(()) };
        let today = self.context.today().await?;
        let default = today.default_expiration().unwrap_or(today);
        let tomorrow = default.plus_days(1).unwrap_or(default);
        if self.context.own_share(&generation).is_ok() {
            self.partial_coin_indices(&generation).await?;
            self.partial_expiration_dates(&generation, default).await?;
            self.partial_expiration_dates(&generation, tomorrow).await?;
        }
        self.aggregated_coin_indices(&generation).await?;
        self.aggregated_expiration_dates(&generation, default).await?;
        self.aggregated_expiration_dates(&generation, tomorrow).await?;
        Ok(())
    }

    /// This signer's coin-index signatures of a generation it has a share of.
    pub(crate) async fn partial_coin_indices(
        self: &Arc<Self>,
        generation: &Generation,
    ) -> ApiResult<Arc<Vec<CoinIndexSignature>>> {
        let own = self.context.own_share(generation)?.clone();
        let key = Key { kind_is_partial: true, epoch_id: generation.epoch_id(), expiration: None };
        let (master, workers) = (generation.public.master().clone(), self.workers.clone());
        self.set(key, async move { Ok(workers.run(move || sign_coin_indices(&own.secret, &master)).await?) }).await
    }

    /// The quorum's coin-index signatures of a generation.
    pub(crate) async fn aggregated_coin_indices(
        self: &Arc<Self>,
        generation: &Arc<Generation>,
    ) -> ApiResult<Arc<Vec<CoinIndexSignature>>> {
        let key = Key { kind_is_partial: false, epoch_id: generation.epoch_id(), expiration: None };
        let (signatures, with) = (self.clone(), generation.clone());
        let ask = move |signer: Signer| {
            let (signatures, with) = (signatures.clone(), with.clone());
            async move {
                if is_own(&with, &signer) {
                    return Ok(signatures.partial_coin_indices(&with).await?.to_vec());
                }
                let answer =
                    signatures.context.peer(&signer.api).partial_coin_indices_signatures(Some(with.epoch_id())).await;
                Ok(answer.map_err(|error| Silence(error.to_string()))?.signatures)
            }
            .boxed()
        };
        let combine: Combine<CoinIndexSignature> = Arc::new(|shares, generation| {
            aggregate_coin_indices(shares, generation.public.threshold, generation.public.master(), &mut OsRng)
        });
        let (signatures, generation) = (self.clone(), generation.clone());
        self.set(key, async move { signatures.aggregate(&generation, ask, combine).await }).await
    }

    /// This signer's expiration-date signatures.
    pub(crate) async fn partial_expiration_dates(
        self: &Arc<Self>,
        generation: &Generation,
        expiration: EcashDay,
    ) -> ApiResult<Arc<Vec<ExpirationDateSignature>>> {
        let own = self.context.own_share(generation)?.clone();
        let key = Key { kind_is_partial: true, epoch_id: generation.epoch_id(), expiration: Some(expiration) };
        let workers = self.workers.clone();
        self.set(key, async move {
            let signed = workers.run(move || sign_expiration_dates(&own.secret, expiration)).await?;
            signed.map_err(|error| ApiError::refused(ErrorCode::DateOutOfRange, error.to_string()))
        })
        .await
    }

    /// The quorum's expiration-date signatures.
    pub(crate) async fn aggregated_expiration_dates(
        self: &Arc<Self>,
        generation: &Arc<Generation>,
        expiration: EcashDay,
    ) -> ApiResult<Arc<Vec<ExpirationDateSignature>>> {
        let key = Key { kind_is_partial: false, epoch_id: generation.epoch_id(), expiration: Some(expiration) };
        let (signatures, with) = (self.clone(), generation.clone());
        let ask = move |signer: Signer| {
            let (signatures, with) = (signatures.clone(), with.clone());
            async move {
                if is_own(&with, &signer) {
                    return Ok(signatures.partial_expiration_dates(&with, expiration).await?.to_vec());
                }
                let peer = signatures.context.peer(&signer.api);
                let answer = peer.partial_expiration_date_signatures(Some(expiration), Some(with.epoch_id())).await;
                Ok(answer.map_err(|error| Silence(error.to_string()))?.signatures)
            }
            .boxed()
        };
        let combine: Combine<ExpirationDateSignature> = Arc::new(move |shares, generation| {
            aggregate_expiration_dates(
                shares,
                expiration,
                generation.public.threshold,
                generation.public.master(),
                &mut OsRng,
            )
        });
        let (signatures, generation) = (self.clone(), generation.clone());
        self.set(key, async move { signatures.aggregate(&generation, ask, combine).await }).await
    }

    /// The date asked for, or the one of a ticketbook bought today; refused outside what can still be bought.
    pub(crate) async fn expiration_in_range(&self, asked: Option<EcashDay>) -> ApiResult<EcashDay> {
        let today = self.context.today().await?;
        let default = today.default_expiration().unwrap_or(today);
        // A day more, for clients whose day has begun already.
        let latest = default.plus_days(1).unwrap_or(default);
        let date = asked.unwrap_or(default);
        if date < today || date > latest {
            return Err(ApiError::refused(
                ErrorCode::DateOutOfRange,
                format!("the expiration date {date} is not between {today} and {latest}: check the clock"),
            ));
        }
        Ok(date)
    }

    /// Asks signers until `t` good parts are there.
    async fn aggregate<T: Send + Sync + 'static>(
        self: &Arc<Self>,
        generation: &Arc<Generation>,
        ask: impl Fn(Signer) -> BoxFuture<'static, Result<Vec<T>, Silence>> + Send + Sync,
        combine: Combine<T>,
    ) -> ApiResult<Vec<T>> {
        // The own part costs nothing, so it comes first.
        let mut signers = generation.public.signers.clone();
        signers.sort_by_key(|signer| !is_own(generation, signer));
        let mut waiting = signers.into_iter();
        let mut asked = FuturesUnordered::new();
        let question = |signer: Signer| {
            let (index, address) = (signer.index, signer.api.to_string());
            ask(signer).map(move |answer| (index, address, answer)).boxed()
        };
        asked.extend(waiting.by_ref().take(CONCURRENCY).map(&question));
        let mut parts: Vec<(u64, Vec<T>)> = Vec::new();
        let mut failures = Vec::new();
        while let Some((index, address, answer)) = asked.next().await {
            asked.extend(waiting.next().map(&question));
            match answer {
                Ok(part) => parts.push((index, part)),
                Err(Silence(reason)) => {
                    tracing::debug!(index, address, reason, "cannot fetch a signer's partial signatures");
                    failures.push(format!("{address}: {reason}"));
                }
            }
            if parts.len() < generation.public.threshold {
                continue;
            }
            let (with, tried, combine) = (generation.clone(), std::mem::take(&mut parts), combine.clone());
            let (outcome, mut tried) = self
                .workers
                .run(move || {
                    let shares: Vec<SetShare<'_, T>> = tried
                        .iter()
                        .filter_map(|(index, signatures)| {
                            let key = &with.public.signer(*index)?.key;
                            Some(SetShare { index: *index, key, signatures })
                        })
                        .collect();
                    let outcome = combine(&shares, &with);
                    drop(shares);
                    (outcome, tried)
                })
                .await?;
            match outcome {
                Ok(set) => {
                    for index in &set.rejected {
                        self.metrics.bad_parts.inc();
                        tracing::warn!(
                            index,
                            epoch_id = generation.epoch_id(),
                            "a signer returned invalid partial signatures"
                        );
                    }
                    return Ok(set.signatures);
                }
                Err(error) => {
                    // Some part is wrong; with one more there may be enough good ones.
                    tracing::debug!(%error, parts = tried.len(), "not enough valid partial signatures yet");
                    parts.append(&mut tried);
                }
            }
        }
        Err(ApiError::refused(
            ErrorCode::NotEnoughSigners,
            format!(
                "{} of {} signers returned partial signatures, and {} valid ones are needed: try again in a minute \
                 ({})",
                parts.len(),
                generation.public.signers.len(),
                generation.public.threshold,
                failures.join("; ")
            ),
        ))
    }
}

/// Makes one set of many parts.
type Combine<T> = Arc<dyn Fn(&[SetShare<'_, T>], &Generation) -> Result<AggregatedSet<T>, EcashError> + Send + Sync>;

/// Why a signer gave no part.
struct Silence(String);

impl From<ApiError> for Silence {
    fn from(error: ApiError) -> Self {
        Self(error.message)
    }
}

fn is_own(generation: &Generation, signer: &Signer) -> bool {
    generation.own.as_ref().is_some_and(|own| own.index == signer.index)
}
