//! All signers' shards, read and counted: a ticket is in the aggregate once `t` signers of the generation in service
//! report it (`docs/protocol/spent-tickets.md`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use nym_api_requests::filter::{
    ShardError, ShardKind, ShardReader, SpentTicketsDay, SpentTicketsStatus, VERSION, is_kept,
};
use nym_api_requests::quorum::Signer;
use nym_ecash::EcashDay;

use super::aggregates::Aggregates;
use super::shards::Shards;
use crate::context::{Context, PEER_TIMEOUT};
use crate::error::ApiResult;
use crate::keys::Generation;
use crate::metrics::Metrics;
use crate::peer_polls::PeerPolls;
use crate::shutdown::Shutdown;
use crate::storage::{Result, Storage};
use crate::workers::Workers;

/// Segments read of one signer and day in a round: a million entries.
const SEGMENTS_AT_ONCE: usize = 128;

/// This signer's lists of spent tickets, and those that it makes of all signers'.
#[derive(Debug)]
pub struct SpentTickets {
    context: Arc<Context>,
    storage: Storage,
    workers: Workers,
    metrics: Metrics,
    /// How often other signers' lists are read, and how long one of them may take.
    every: Duration,
    pub(super) shards: Shards,
    aggregates: Aggregates,
}

impl SpentTickets {
    /// Restores the lists from the database.
    pub(crate) async fn restore(
        context: Arc<Context>,
        storage: Storage,
        workers: Workers,
        metrics: Metrics,
        every: Duration,
    ) -> Result<Self> {
        let shards = Shards::restore(&storage, &context.identity).await?;
        let aggregates = Aggregates::restore(&storage, &context.identity).await?;
        Ok(Self { context, storage, workers, metrics, every, shards, aggregates })
    }

    /// Reads all signers' shards, round after round.
    pub(crate) async fn run(self: Arc<Self>, shutdown: Shutdown) {
        let mut polls = PeerPolls::new(self.every);
        while shutdown.sleep(self.every).await {
            if !polls.take(Some((self.shards.days(), self.aggregates.lengths(), self.context.generations.version()))) {
                continue;
            }
            match self.aggregate().await {
                Ok(0) => {}
                Ok(news) => tracing::debug!(news, "aggregated spent tickets"),
                Err(error) => tracing::warn!(%error, "spent tickets were not aggregated"),
            }
        }
    }

    /// Forgets the lists of days before one.
    pub(crate) fn forget_before(&self, day: EcashDay) {
        self.shards.forget_before(day);
        self.aggregates.forget_before(day);
    }

    /// Removes the tickets of days before one; returns how many.
    pub(crate) async fn remove_before(&self, day: EcashDay) -> Result<u64> {
        let removed = self.storage.remove_spent_before(day).await?;
        self.shards.forget_records_before(day);
        Ok(removed)
    }

    /// One round: what every signer appended since the last one. Returns the number of newly confirmed tickets.
    ///
    /// # Errors
    /// Of clock and database; signers that do not answer, or answer wrongly, are named in the log and left out.
    pub async fn aggregate(&self) -> ApiResult<usize> {
        let _round = self.aggregates.round.lock().await;
        let Some(generation) = self.context.generations.in_service() else { return Ok(0) };
        let today = self.context.today().await?;
        // What was read of a slow signer counts, the rest comes with the next round: nobody waits for it.
        let patience = self.every.max(PEER_TIMEOUT);
        let rounds = generation.public.signers.iter().enumerate().map(|(place, signer)| {
            let generation = &generation;
            async move {
                match tokio::time::timeout(patience, self.read_signer(generation, place, signer, today)).await {
                    Ok(Ok(())) => {}
                    Ok(Err(reason)) => {
                        tracing::debug!(index = signer.index, reason, "a signer's spent tickets were not read");
                    }
                    Err(_) => {
                        tracing::debug!(index = signer.index, "a signer's spent tickets were not read to the end")
                    }
                }
            }
        });
        futures::future::join_all(rounds).await;
        self.store_confirmed(&generation).await
    }

    async fn read_signer(
        &self,
        generation: &Generation,
        place: usize,
        signer: &Signer,
        today: EcashDay,
    ) -> std::result::Result<(), String> {
        let identity = signer
            .identity
            .and_then(|identity| VerifyingKey::from_bytes(&identity).ok())
            .ok_or("it registered no ed25519 identity")?;
        let is_own = generation.own.as_ref().is_some_and(|own| own.index == signer.index);
        let peer = self.context.peer(&signer.api);
        let days: Vec<(EcashDay, u64)> = if is_own {
            self.shards.days().into_iter().map(|(day, entries)| (day, entries as u64)).collect()
        } else {
            let status = peer.spent_tickets().await.map_err(|error| error.to_string())?;
            status.days.into_iter().take(32).map(|day| (day.spend_date, day.shard_entries)).collect()
        };
        for (day, entries) in days {
            if day > today || !is_kept(day, today) {
                continue;
            }
            for segments in 0..SEGMENTS_AT_ONCE {
                let position = self.aggregates.with_day(day, generation, |state| {
                    let fresh = || ShardReader::new(ShardKind::Signer, day, identity);
                    let reader = state.counted.readers.entry(signer.index).or_insert_with(fresh);
                    // A list grows while it is read, so only what earlier rounds have read can show that it is shorter now.
                    if segments == 0 && reader.position() > entries {
                        // A signer that was restored from a backup. What it had reported stays reported.
                        *reader = fresh();
                    }
                    (state.counted.aggregator.takes_from(place) && reader.position() < entries)
                        .then(|| reader.position())
                });
                let Some(position) = position else { break };
                let segment = if is_own {
                    self.shards.part(day, position).ok_or("its own shard shrank")?.sign(&self.context.identity)
                } else {
                    peer.spent_tickets_segment(ShardKind::Signer, day, position)
                        .await
                        .map_err(|error| error.to_string())?
                };
                let read = self.aggregates.with_day(day, generation, |state| {
                    let reader = state.counted.readers.get_mut(&signer.index)?;
                    let entries = match reader.accept(&segment) {
                        Ok(entries) => entries,
                        Err(error) => {
                            if matches!(error, ShardError::Rewritten(_)) {
                                // As above: the new list is read from its start in the next round.
                                *reader = ShardReader::new(ShardKind::Signer, day, identity);
                            }
                            return Some(Err(error));
                        }
                    };
                    for entry in &entries {
                        if state.counted.aggregator.report(place, *entry) {
                            state.counted.entries.push(*entry);
                        }
                    }
                    Some(Ok(entries.len()))
                });
                match read {
                    Some(Ok(read)) if read > 0 => {}
                    Some(Err(error)) => {
                        self.metrics.bad_shards.inc();
                        if !matches!(error, ShardError::Elsewhere { .. }) {
                            tracing::warn!(index = signer.index, %day, %error, "a signer's shard cannot be used");
                        }
                        return Err(error.to_string());
                    }
                    _ => break,
                }
            }
        }
        Ok(())
    }

    /// What was confirmed in memory goes to disk and then into the published list.
    async fn store_confirmed(&self, generation: &Generation) -> ApiResult<usize> {
        let days: Vec<EcashDay> = self.aggregates.days.lock().keys().copied().collect();
        let mut news = 0;
        for day in days {
            let (first, entries) = self.aggregates.with_day(day, generation, |state| {
                let first = state.log.len();
                (first, state.counted.entries[first..].to_vec())
            });
            if entries.is_empty() {
                continue;
            }
            news += entries.len();
            self.storage.append_aggregate(day, first, entries.clone()).await?;
            self.aggregates.with_day(day, generation, |state| {
                // Rounds do not overlap, so the list still ends where it did.
                entries.iter().for_each(|entry| state.log.append(*entry));
            });
        }
        Ok(news)
    }

    /// What there is to read here.
    pub(crate) fn status(&self) -> SpentTicketsStatus {
        let mut days: BTreeMap<EcashDay, SpentTicketsDay> = BTreeMap::new();
        let empty = |day| SpentTicketsDay { spend_date: day, shard_entries: 0, aggregate_entries: 0 };
        for (day, entries) in self.shards.days() {
            days.entry(day).or_insert_with(|| empty(day)).shard_entries = entries as u64;
        }
        for (day, entries) in self.aggregates.lengths() {
            days.entry(day).or_insert_with(|| empty(day)).aggregate_entries = entries as u64;
        }
        SpentTicketsStatus {
            version: VERSION,
            identity: bs58::encode(self.context.identity.verifying_key().as_bytes()).into_string(),
            threshold: self.context.generations.in_service().map_or(0, |generation| generation.public.threshold),
            days: days.into_values().collect(),
        }
    }

    /// A segment of either list. The list is held while entries are copied; what there is to compute is done elsewhere.
    pub(crate) async fn segment(&self, kind: ShardKind, day: EcashDay, from: u64) -> ApiResult<Option<Vec<u8>>> {
        let (shards, aggregates) = (&self.shards, &self.aggregates);
        let part = match kind {
            ShardKind::Signer => shards.part(day, from),
            ShardKind::Aggregate => aggregates.part(day, from),
        };
        let Some(part) = part else { return Ok(None) };
        let key = self.context.identity.clone();
        if part.is_signed() {
            return Ok(Some(part.sign(&key)));
        }
        let segment = self.workers.run(move || part.sign(&key)).await?;
        match kind {
            ShardKind::Signer => shards.keep_signature(day, from, &segment),
            ShardKind::Aggregate => aggregates.keep_signature(day, from, &segment),
        }
        Ok(Some(segment))
    }
}
