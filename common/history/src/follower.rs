//! Following the chain (`docs/protocol/history.md` §2).

mod gaps;

use std::ops::RangeInclusive;

use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
pub use gaps::GapPolicy;
use gaps::{Misses, Restart, Schedule};
use nyxd_client::QueryClient;

use crate::source::{self, state};
use crate::store::Writer;
use crate::{HistoryError, MovementKind, Replay, Result, Store};

/// Blocks that are requested at once.
const CONCURRENT_BLOCKS: usize = 8;
/// Blocks of one step, and so the most that a crash makes it read again.
const BLOCKS_PER_STEP: i64 = 2000;

/// Writes the history.
#[derive(Debug)]
pub struct Follower {
    chain: QueryClient,
    store: Store,
    start_height: i64,
    policy: GapPolicy,
    /// Always equal to what is written. It is taken out during a step, so a step that fails or is cancelled leaves none.
    /// The mutex is never locked. It keeps a follower `Sync`, which a transaction is not.
    work: tokio::sync::Mutex<Option<Work>>,
    misses: Misses,
    schedule: Schedule,
    health: Health,
}

#[derive(Debug)]
struct Work {
    replay: Replay,
    /// While a gap is filled, the blocks that are read again.
    fill: Option<RangeInclusive<i64>>,
    /// A fill is one transaction, so that nothing is lost if the blocks vanish again.
    uncommitted: Option<Writer>,
}

/// What a monitor needs to know.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Health {
    /// The last block that is stored, or that a fill has reached.
    pub height: i64,
    /// Blocks that the chain has beyond it.
    pub behind: i64,
    /// The block time at which a difference from the chain was last found, or 0.
    pub last_difference: i64,
}

impl Follower {
    /// It reads no block before `start_height`.
    pub fn new(chain: QueryClient, store: Store, start_height: u32) -> Self {
        Self {
            chain,
            store,
            start_height: start_height.max(1).into(),
            policy: GapPolicy::default(),
            work: tokio::sync::Mutex::default(),
            misses: Misses::default(),
            schedule: Schedule::default(),
            health: Health::default(),
        }
    }

    /// The same with other limits for missing blocks.
    #[must_use]
    pub fn with_policy(self, policy: GapPolicy) -> Self {
        Self { policy, ..self }
    }

    /// As of the last step.
    pub fn health(&self) -> Health {
        self.health
    }

    /// Stores the next blocks. After the latest one, it compares the state with the chain's if an epoch or a day has ended.
    ///
    /// # Errors
    /// [`HistoryError`]. The next step continues after the last commit.
    pub fn step(&mut self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            // Unlike the node's status, this names a block that has been executed.
            let latest: i64 = self.chain.application().await?.last_block_height.into();
            let mut work = match self.work.get_mut().take() {
                Some(work) => work,
                None => Work { replay: self.store.load().await?, fill: None, uncommitted: None },
            };
            if work.fill.is_none() && work.replay.height() > 0 && self.schedule.is_due(self.policy) {
                self.begin_fill(&mut work).await?;
            }
            let next = match (work.replay.height(), work.fill.as_ref().map(|fill| *fill.start())) {
                (0, Some(first)) => first,
                (0, None) => self.begin(&mut work, latest).await?,
                (stored, _) if stored + 1 < self.start_height => {
                    self.skip_to(&mut work, self.start_height, latest).await?
                }
                (stored, _) => stored + 1,
            };
            let differences = work.replay.progress.coverage.differences;
            if let Some(failure) = self.read_blocks(&mut work, next, latest).await? {
                let height = next.max(work.replay.height() + 1);
                if work.fill.is_some() {
                    return Err(self.fail_fill(work, height, latest, failure));
                }
                if work.replay.height() == 0 {
                    self.keep(work, latest);
                    return Err(with_remedy(height, failure));
                }
                match self.give_up(height, failure).await {
                    Ok(oldest) => {
                        tracing::warn!(height, oldest, "no RPC node has the next block: the history gets a gap");
                        self.skip_to(&mut work, oldest, latest).await?;
                    }
                    Err(error) => {
                        self.keep(work, latest);
                        return Err(error);
                    }
                }
            }
            // A difference in a backfill is corrected at once if the node still has that state.
            let Replay { progress, contracts, .. } = &work.replay;
            if progress.coverage.height == latest && progress.is_check_due
                || progress.coverage.differences > differences
                    && source::has_state(&self.chain, &contracts.mixnet, progress.coverage.height).await?
            {
                self.compare(&mut work, MovementKind::Correction, latest).await?;
            }
            self.keep(work, latest);
            Ok(())
        })
    }

    fn keep(&mut self, work: Work, latest: i64) {
        let (height, last_difference) = (work.replay.height(), work.replay.progress.reported.0);
        self.health = Health { height, behind: (latest - height).max(0), last_difference };
        *self.work.get_mut() = Some(work);
    }

    /// Returns the first block to replay. If the contracts are older than that, the history opens with their state.
    async fn begin(&mut self, work: &mut Work, latest: i64) -> Result<i64> {
        let mut first = self.start_height;
        if source::oldest_block(&self.chain, first).await? > first
            && let Err(failure) = source::block(&self.chain, first).await
        {
            first = self.give_up(first, failure).await?;
        }
        if source::is_before_creation(&self.chain, &work.replay.contracts, first).await? {
            return Ok(first);
        }
        self.skip_to(work, first, latest).await
    }

    /// Notes that a block could not be read. Returns the nodes' first block if they have agreed for long enough that this one is gone.
    async fn give_up(&mut self, height: i64, failure: HistoryError) -> Result<i64> {
        self.misses = self.misses.and(height, source::oldest_block(&self.chain, height).await?);
        let Misses { count, oldest, .. } = self.misses;
        if oldest <= height {
            self.misses = Misses::default();
            return Err(with_remedy(height, failure));
        }
        if count < self.policy.attempts {
            return Err(HistoryError::Pruned {
                oldest,
                attempts: self.policy.attempts - count,
                cause: failure.to_string(),
            });
        }
        // If the nodes have pruned that block too by now, the next attempt takes their new answer.
        self.misses.oldest = i64::MAX;
        self.schedule.restart();
        Ok(oldest)
    }

    /// Goes back to before the blocks that the history lacks, if a node has them now.
    async fn begin_fill(&mut self, work: &mut Work) -> Result<()> {
        self.schedule.restart();
        let found = gaps::find_restart(&self.chain, &self.store, &work.replay.contracts, self.start_height).await?;
        let Some(Restart { from_height, progress, next_block }) = found else { return Ok(()) };
        tracing::info!(height = next_block, "an RPC node has blocks that the history lacks: reading again from there");
        self.schedule.unfinished = self.schedule.unfinished.saturating_add(1);
        work.fill = Some(next_block..=work.replay.height());
        work.uncommitted = Some(self.store.rewind(&mut work.replay, from_height, progress).await?);
        Ok(())
    }

    /// A fill whose next block stays missing is rolled back.
    fn fail_fill(&mut self, work: Work, height: i64, latest: i64, failure: HistoryError) -> HistoryError {
        self.misses = self.misses.and(height, height + 1);
        if self.misses.count < self.policy.attempts {
            self.keep(work, latest);
        } else {
            tracing::warn!(height, error = %failure, "the history keeps its gap for now");
            self.misses = Misses::default();
            self.schedule.restart();
        }
        failure
    }

    /// Returns why a block could not be read. Those before it are stored.
    async fn read_blocks(&mut self, work: &mut Work, next: i64, latest: i64) -> Result<Option<HistoryError>> {
        let (chain, replay) = (self.chain.clone(), &mut work.replay);
        let heights = stream::iter(next..=latest.min(next + BLOCKS_PER_STEP - 1));
        let mut blocks = heights.map(|height| source::block(&chain, height)).buffered(CONCURRENT_BLOCKS);
        let (mut failure, differences) = (None, replay.progress.coverage.differences);
        while failure.is_none()
            && !replay.is_commit_due()
            && replay.progress.coverage.differences == differences
            && let Some(block) = blocks.next().await
        {
            failure = block.and_then(|block| replay.apply(&block)).err();
        }
        if replay.height() >= next {
            let writer = work.writer(&self.store).await?;
            self.save(work, writer).await?;
        }
        Ok(failure)
    }

    /// Continues from the oldest state at or after `first`, and returns the next block.
    async fn skip_to(&mut self, work: &mut Work, first: i64, latest: i64) -> Result<i64> {
        let height = source::oldest_state(&self.chain, &work.replay.contracts.mixnet, first, latest).await?;
        let kind = work.replay.skip_to(&source::block(&self.chain, height).await?);
        self.compare(work, kind, latest).await.map(|()| height + 1)
    }

    async fn compare(&mut self, work: &mut Work, kind: MovementKind, latest: i64) -> Result<()> {
        let chain = self.chain.at(work.replay.height().unsigned_abs())?;
        let stakes = state::stakes(&chain, &work.replay.contracts).await?;
        let (mut writer, mut key) = (work.writer(&self.store).await?, Vec::new());
        let replay = &mut work.replay;
        if let Some(gap) = replay.batch.gaps.last() {
            self.store.save_before_gap(&mut writer, gap).await?;
        }
        replay.adopt(stakes, kind);
        loop {
            let (balances, next) = state::balances(&chain, &replay.contracts, key).await?;
            writer.add_chain_balances(balances).await?;
            key = next;
            if key.is_empty() {
                break;
            }
        }
        writer.adopt_chain_balances(replay, kind).await?;
        replay.progress.has_balances = true;
        if replay.height() >= latest {
            replay.mark_checked();
        }
        self.save(work, writer).await
    }

    /// Commits, unless that would take from readers what they had before a fill.
    async fn save(&mut self, work: &mut Work, mut writer: Writer) -> Result<()> {
        let coverage = &work.replay.progress.coverage;
        if work.fill.as_ref().is_some_and(|fill| coverage.height < *fill.end() || coverage.checked_height.is_none()) {
            writer.save(&mut work.replay).await?;
            work.uncommitted = Some(writer);
            return Ok(());
        }
        writer.commit(&mut work.replay).await?;
        if let Some(fill) = work.fill.take() {
            tracing::info!(from = fill.start(), to = fill.end(), "the history has read the blocks that it lacked");
            self.schedule.unfinished = 0;
        }
        Ok(())
    }
}

/// For a block that the nodes have not pruned.
fn with_remedy(height: i64, failure: HistoryError) -> HistoryError {
    match failure {
        HistoryError::Node { .. } => HistoryError::Stalled { height, cause: failure.to_string() },
        other => other,
    }
}

impl Work {
    async fn writer(&mut self, store: &Store) -> Result<Writer> {
        match self.uncommitted.take() {
            Some(writer) => Ok(writer),
            None => store.writer(&mut self.replay).await,
        }
    }
}
