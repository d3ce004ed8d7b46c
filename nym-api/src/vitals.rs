//! Looks once in a while at what would stop this signer, so that somebody hears of it before.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use nym_io::database::within;
use nym_io::disk::blocking;
use nym_server::health::{Cause, Fact};
use nyxd_client::{Changes, MAX_CLOCK_SKEW};
use tokio::time::Instant;

use crate::chain::QuorumChain;
use crate::context::Context;
use crate::health;
use crate::metrics::{self, Metrics};
use crate::shutdown::Shutdown;
use crate::storage::Storage;

/// The longest pause while the signer cannot work: buyers stay away until it says that it can.
const IMPAIRED_PAUSE: Duration = Duration::from_secs(2);
/// A write that takes longer is reported at once, long before the database's own deadline.
const HANGING: Duration = Duration::from_secs(12);

/// What is looked at.
pub(crate) struct Vitals {
    pub(crate) context: Arc<Context>,
    pub(crate) chain: QuorumChain,
    pub(crate) storage: Storage,
    pub(crate) database: PathBuf,
    pub(crate) metrics: Metrics,
    /// What the account should hold, in base units; `None` if this process needs no account.
    pub(crate) minimum_balance: Option<u64>,
    /// Whether the signer takes its time from the chain. It then has no clock to compare, only a cached block time.
    pub(crate) chain_time: bool,
}

/// What was seen of the chain last.
struct Seen {
    block_time: i64,
    at: Instant,
    is_poor: bool,
}

impl Vitals {
    /// Looks until the end. A disk that hangs does not delay the news of the chain, nor the other way round.
    pub(crate) async fn watch(self, every: Duration, shutdown: Shutdown) {
        let mut seen = Seen { block_time: i64::MIN, at: Instant::now(), is_poor: false };
        let contracts = [self.chain.contracts.dkg.address(), self.chain.contracts.multisig.address()];
        let addresses = self.chain.ledger().sender().into_iter().chain(contracts);
        let mut changes = self.chain.watcher.changes(addresses);
        let pause = |cause| if self.context.health.has(cause) { every.min(IMPAIRED_PAUSE) } else { every };
        let files = async {
            loop {
                self.look_at_files().await;
                // Threads come and go, and each arena would keep the most that it has ever held.
                let _cancelled = crate::tasks::blocking(nym_program::heap::trim).await;
                if !shutdown.sleep(pause(Cause::Disk)).await {
                    return;
                }
            }
        };
        let chain = async {
            loop {
                self.look_at_chain(&mut seen, &mut changes).await;
                nym_io::supervisor::sleep(pause(Cause::NodeSilent)).await;
            }
        };
        tokio::select! {
            () = files => {}
            () = chain => {}
        }
    }

    fn gauges(&self) -> &metrics::Vitals {
        &self.metrics.vitals
    }

    async fn look_at_files(&self) {
        let mut looking = Box::pin(self.look_at_disk());
        let (disk, size) = match within(HANGING, &mut looking).await {
            Ok(seen) => seen,
            Err(_) => {
                self.context.health.observe(&Fact::DiskHangs { seconds: HANGING.as_secs() });
                looking.await
            }
        };
        self.context.health.observe(&disk);
        let generations = self.context.generations.clone();
        let is_backed_up = blocking(move || generations.update_backup()).await;
        self.metrics.share_backed_up.set(is_backed_up.into());
        self.gauges().database.set(gauge(size));
        if let Fact::Disk { free: Some(free), .. } = disk {
            self.gauges().free_disk.set(gauge(free));
        }
        match self.storage.backlog().await {
            Ok(backlog) => {
                self.gauges().waiting_votes.set(backlog.votes);
                self.gauges().waiting_accusations.set(backlog.accusations);
            }
            Err(error) => tracing::debug!(%error, "cannot count pending votes and accusations"),
        }
    }

    /// With the size of the database.
    async fn look_at_disk(&self) -> (Fact, u64) {
        let takes_writes = if self.context.is_enabled { Some(self.storage.takes_writes().await) } else { None };
        let database = self.database.clone();
        blocking(move || (health::disk(&database, takes_writes), health::database_size(&database))).await
    }

    async fn look_at_chain(&self, seen: &mut Seen, changes: &mut Changes) {
        let ledger = self.chain.ledger();
        let latest = ledger.latest_block().await.ok().map(|block| block.time.cast_signed());
        let files = nym_server::open_files::observe(health::OPEN_FILES);
        self.context.health.observe(&files);
        if self.context.is_enabled {
            let limit = self.context.now().await.saturating_add_unsigned(MAX_CLOCK_SKEW);
            let is_ahead = |time: i64| !self.chain_time && time > limit;
            if latest.is_some() || !matches!(files, Fact::NoFileLeft) {
                self.context.health.set(Cause::NodeSilent, latest.is_none());
            }
            self.context.health.observe(&Fact::Cause(Cause::ClockBehind, latest.map(is_ahead)));
        }
        let time = latest.unwrap_or(seen.block_time);
        // A node that goes back has no new block.
        if time > std::mem::replace(&mut seen.block_time, time) {
            seen.at = Instant::now();
        }
        self.gauges().silence.set(gauge(seen.at.elapsed().as_secs()));
        if !changes.take() {
            return;
        }
        if let Ok(generations) = self.chain.contracts.dkg.key_generations().await {
            let deadline = generations.ceremony.and_then(|ceremony| ceremony.deadline);
            deadline.inspect(|deadline| changes.wake_at(deadline.seconds()));
            let overdue = deadline.map_or(0, |deadline| time.saturating_sub(deadline.seconds().cast_signed()).max(0));
            self.gauges().overdue_ceremony.set(overdue);
            self.gauges().failed_ceremony.set(generations.retry.is_some().into());
        } else {
            changes.retry();
        }
        match self.chain.waiting_payouts().await {
            Ok(count) => self.metrics.waiting_payouts.set(gauge(count)),
            Err(_) => changes.retry(),
        }
        let Some(minimum) = self.minimum_balance else { return };
        self.gauges().minimum_balance.set(gauge(minimum));
        let Some(account) = ledger.sender() else { return };
        let Ok(balance) = ledger.balance(account, ledger.mix_denom()).await else { return changes.retry() };
        let balance = u128::from(balance.amount);
        self.gauges().balance.set(gauge(balance));
        let is_poor = balance < minimum.into();
        if is_poor && !seen.is_poor {
            tracing::warn!(
                %account,
                balance,
                minimum,
                "the account balance is low: fund it, or this signer will be unable to vote or take part in key \
                 generations; issuing and verifying tickets costs no fees"
            );
        }
        seen.is_poor = is_poor;
    }
}

fn gauge(value: impl TryInto<i64>) -> i64 {
    value.try_into().unwrap_or(i64::MAX)
}
