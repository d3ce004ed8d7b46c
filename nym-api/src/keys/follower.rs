//! Follows on the chain which key generations serve.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_api_requests::KeyGenerationError;
use tokio::sync::Mutex;

use super::KeyError;
use crate::chain::QuorumChain;
use crate::context::Context;
use crate::metrics::Metrics;
use crate::shutdown::Shutdown;
use crate::storage::{Storage, StorageError};

/// Keys that end so many seconds before their time have ended in time: clocks differ.
const ABOUT_TIME: i64 = 3600;

/// What goes wrong while the chain is followed.
#[derive(Debug, thiserror::Error)]
pub enum FollowError {
    /// The chain did not tell, or no usable generation.
    #[error(transparent)]
    Chain(#[from] KeyGenerationError),
    /// The disk did not take it.
    #[error(transparent)]
    Keys(#[from] KeyError),
    /// The database did not take it.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Keeps this signer's generations as the chain has them.
#[derive(Debug)]
pub struct KeyFollower {
    context: Arc<Context>,
    chain: QuorumChain,
    storage: Storage,
    metrics: Metrics,
    /// Held while the chain is asked which generations serve.
    turn: Mutex<()>,
    /// When it was last asked because somebody unknown spoke.
    learned: Mutex<Option<Instant>>,
}

impl KeyFollower {
    pub(crate) fn new(context: Arc<Context>, chain: QuorumChain, storage: Storage, metrics: Metrics) -> Self {
        Self { context, chain, storage, metrics, turn: Mutex::default(), learned: Mutex::default() }
    }

    /// Follows until the end; the driver of key generations wakes it as well.
    pub(crate) async fn run(self: Arc<Self>, every: Duration, shutdown: Shutdown) {
        let generations = &self.context.generations;
        let mut changes = generations.changes();
        loop {
            let refreshed = self.refresh().await;
            let in_service = generations.in_service();
            let epoch_id = in_service.as_ref().map(|generation| generation.epoch_id());
            match refreshed {
                Ok(true) => tracing::info!(
                    epoch_id,
                    signers = in_service.as_ref().map(|generation| generation.public.signers.len()),
                    signs = in_service.as_ref().is_some_and(|generation| generation.own.is_some()),
                    "keys in service"
                ),
                Ok(false) => {}
                Err(error) => tracing::warn!(%error, "cannot tell which keys are in service"),
            }
            self.metrics.epoch.set(epoch_id.map_or(-1, |epoch_id| i64::try_from(epoch_id).unwrap_or(i64::MAX)));
            changes.mark_unchanged();
            if !shutdown.sleep_until_change(&mut changes, every).await {
                return;
            }
        }
    }

    /// Asks the chain which generations serve. True if that changed. Background tasks do it all the time; call it to know
    /// at once.
    ///
    /// # Errors
    /// [`FollowError`]; what was in service stays, and outgoing keys end when their time is over.
    pub async fn refresh(&self) -> Result<bool, FollowError> {
        // One after another: an answer that comes late must not bring earlier keys back.
        let _turn = self.turn.lock().await;
        let (quorum, now) = (self.chain.quorum().await, self.context.now().await);
        let quorum = match quorum {
            Ok(quorum) => quorum,
            Err(error) => {
                self.context.generations.end_outdated(now)?;
                return Err(error.into());
            }
        };
        let Some(in_service) = quorum.in_service else { return Ok(false) };
        self.note_ended(&quorum.listed, now).await?;
        Ok(self.context.generations.follow(in_service, quorum.outgoing, now)?)
    }

    /// Notes which keys the quorum has ended before their time, as it does when they have leaked: nobody is paid for their
    /// tickets. Keys that the chain lists again have not ended; another chain was asked by mistake.
    async fn note_ended(&self, listed: &BTreeSet<u64>, now: i64) -> Result<(), StorageError> {
        let noted = self.storage.ended_generations().await?;
        let mut ended = noted.clone();
        let known = self.context.generations.all();
        let early = known.iter().filter(|generation| generation.public.is_usable_at(now.saturating_add(ABOUT_TIME)));
        ended.extend(early.map(|generation| generation.epoch_id()));
        ended.retain(|epoch_id| !listed.contains(epoch_id));
        if ended == noted {
            return Ok(());
        }
        tracing::warn!(epochs = ?ended, "keys were revoked early: their tickets cannot be redeemed");
        self.storage.end_generations(ended).await
    }

    /// Asks the chain who signs, at most once a second, whoever gives the reason.
    pub(crate) async fn learn_signers(&self) {
        let mut learned = self.learned.lock().await;
        if learned.is_some_and(|at| at.elapsed() < Duration::from_secs(1)) {
            return;
        }
        *learned = Some(Instant::now());
        if let Err(error) = self.refresh().await {
            tracing::debug!(%error, "cannot read the signers from the chain");
        }
    }
}
