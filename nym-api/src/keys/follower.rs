//! Follows on the chain which key generations serve.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::TryStreamExt as _;
use nym_api_requests::KeyGenerationError;
use nym_io::disk::blocking;
use nym_server::health::{Cause, Fact};
use nyxd_client::{ClientError, TimeBounds};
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
    turn: Arc<Mutex<()>>,
    /// When it was last asked because somebody unknown spoke.
    learned: Mutex<Option<Instant>>,
}

impl KeyFollower {
    pub(crate) fn new(context: Arc<Context>, chain: QuorumChain, storage: Storage, metrics: Metrics) -> Self {
        Self { context, chain, storage, metrics, turn: Arc::default(), learned: Mutex::default() }
    }

    /// Follows until the end; the driver of key generations wakes it as well.
    pub(crate) async fn run(self: Arc<Self>, every: Duration, shutdown: Shutdown) {
        let generations = &self.context.generations;
        let mut own_changes = generations.changes();
        let mut changes = self.chain.watcher.changes([self.chain.contracts.dkg.address()]);
        loop {
            self.chain.expire_addresses();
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
                Err(error) => {
                    if self.context.is_enabled {
                        tracing::warn!(%error, "cannot tell which keys are in service; retrying");
                    }
                    changes.retry();
                }
            }
            self.observe_share();
            self.metrics.epoch.set(epoch_id.map_or(-1, |epoch_id| i64::try_from(epoch_id).unwrap_or(i64::MAX)));
            for end in generations.all().iter().filter_map(|generation| generation.public.usable_until) {
                changes.wake_at(end.unsigned_abs());
            }
            own_changes.mark_unchanged();
            tokio::select! {
                () = shutdown.triggered() => return,
                () = changes.wait(every) => {}
                _ = own_changes.changed() => {}
            }
        }
    }

    /// Whether this signer holds the share that the key in service has for its account.
    fn observe_share(&self) {
        let (generations, account) = (&self.context.generations, self.chain.ledger().sender().map(ToString::to_string));
        let listed = generations.in_service().filter(|keys| {
            self.context.is_enabled && keys.public.signers.iter().any(|signer| Some(&signer.owner) == account.as_ref())
        });
        self.context.health.observe(&listed.map_or(Fact::Cause(Cause::ShareMissing, None), |keys| Fact::Share {
            file: generations.shared.key_file.clone(),
            epoch: keys.epoch_id(),
            is_held: keys.own.is_some(),
        }));
    }

    /// Asks the chain which generations serve. True if that changed. Background tasks do it all the time; call it to know
    /// at once.
    ///
    /// # Errors
    /// [`FollowError`]; what was in service stays, and outgoing keys end when their time is over.
    pub async fn refresh(&self) -> Result<bool, FollowError> {
        // One after another: an answer that comes late must not bring earlier keys back.
        let turn = self.turn.clone().lock_owned().await;
        let generations = self.context.generations.clone();
        let (quorum, now) = (self.chain.quorum().await, self.context.now().await);
        let quorum = match quorum {
            Ok(quorum) => quorum,
            Err(error) => {
                blocking(move || (generations.end_outdated(now), turn)).await.0?;
                return Err(error.into());
            }
        };
        let Some(in_service) = quorum.in_service else { return Ok(false) };
        self.note_ended(&quorum.listed, in_service.epoch_id, now).await?;
        let outgoing = quorum.outgoing;
        Ok(blocking(move || (generations.follow(in_service, outgoing, now), turn)).await.0?)
    }

    /// Notes which keys the quorum has ended before their time, as it does when they have leaked: nobody is paid for their
    /// later tickets. Keys that the chain lists again have not ended; another chain was asked by mistake.
    async fn note_ended(&self, listed: &BTreeSet<u64>, in_service: u64, now: i64) -> Result<(), FollowError> {
        let noted = self.storage.ended_generations().await?;
        let mut ended = noted.clone();
        let known = self.context.generations.all();
        // Only later keys in service show an end. A node that lags does not list the latest ones either.
        for gone in known.iter().filter(|keys| keys.epoch_id() < in_service && !listed.contains(&keys.epoch_id())) {
            let bounds = TimeBounds::read(self.chain.ledger().as_ref(), now).await.map_err(KeyGenerationError::from)?;
            if gone.public.is_usable_at(bounds.latest().saturating_add(ABOUT_TIME)) {
                ended.insert(gone.epoch_id());
            }
        }
        ended.retain(|epoch_id| !listed.contains(epoch_id));
        if ended == noted {
            return Ok(());
        }
        let ended = self.payable_until(ended, now).await.map_err(KeyGenerationError::from)?;
        tracing::warn!(
            ?ended,
            "keys were revoked: their tickets are paid only if they were recorded by these Unix times"
        );
        Ok(self.storage.revoke(ended).await?)
    }

    /// For each revoked generation, the last moment at which its tickets could be paid anyway: the revocation, or the start of a
    /// pause of payouts that lasted until then. A thief gains nothing by having tickets recorded during that pause.
    async fn payable_until(&self, ended: BTreeSet<u64>, now: i64) -> Result<BTreeMap<u64, u64>, ClientError> {
        let contracts = &self.chain.contracts;
        let (pause, mut times) = (contracts.ecash.payout_pause().await?, BTreeMap::new());
        let history: Vec<_> = contracts.dkg.key_generations_history().try_collect().await?;
        for epoch_id in ended {
            let end = history.iter().find(|listed| listed.epoch_id == epoch_id).and_then(|listed| listed.usable_until);
            let revoked_at = end.map_or(now.unsigned_abs(), |end| end.seconds());
            let pause = pause.filter(|pause| (pause.since..=pause.until).contains(&revoked_at));
            times.insert(epoch_id, pause.map_or(revoked_at, |pause| pause.since));
        }
        Ok(times)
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
