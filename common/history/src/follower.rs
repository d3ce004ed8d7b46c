//! Following the chain (`docs/protocol/history.md` §2).

mod fill;
mod gaps;

use std::ops::RangeInclusive;

use fill::Filling;
use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
pub use gaps::GapPolicy;
use gaps::{Misses, Schedule};
use nyxd_client::QueryClient;

use crate::source::{self, state};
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
    replay: Option<Replay>,
    /// Likewise.
    filling: Option<Filling>,
    misses: Misses,
    schedule: Schedule,
    health: Health,
}

/// What a monitor needs to know.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Health {
    /// The last block that is stored.
    pub height: i64,
    /// Blocks that the chain has beyond it.
    pub behind: i64,
    /// The block time at which a difference from the chain was last found, or 0.
    pub last_difference: i64,
    /// Whether a fill has more blocks to read now.
    pub is_filling: bool,
}

impl Follower {
    /// It reads no block before `start_height`.
    pub fn new(chain: QueryClient, store: Store, start_height: u32) -> Self {
        Self {
            chain,
            store,
            start_height: start_height.max(1).into(),
            policy: GapPolicy::default(),
            replay: None,
            filling: None,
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
    /// Then it reads some blocks of a fill, whose failure is only logged.
    ///
    /// # Errors
    /// [`HistoryError`]. The next step continues after the last commit.
    pub fn step(&mut self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            // Unlike the node's status, this names a block that has been executed.
            let latest: i64 = self.chain.application().await?.last_block_height.into();
            let store = self.store.clone();
            let mut replay = match self.replay.take() {
                Some(replay) => replay,
                None => store.load().await?,
            };
            let had_blocks = replay.height() > 0;
            let next = match replay.height() {
                0 => self.begin(&mut replay, latest).await?,
                stored if stored + 1 < self.start_height => {
                    self.skip_to(&mut replay, self.start_height, latest).await?
                }
                stored => stored + 1,
            };
            let differences = replay.progress.coverage.differences;
            let heights = next..=latest.min(next + BLOCKS_PER_STEP - 1);
            if let Some(failure) = self.read_blocks(&store, &mut replay, heights).await? {
                let height = next.max(replay.height() + 1);
                if replay.height() == 0 {
                    self.keep(replay, latest, false);
                    return Err(with_remedy(height, failure));
                }
                match self.give_up(height, failure).await {
                    Ok(oldest) => {
                        tracing::warn!(height, oldest, "no RPC node has the next block: the history gets a gap");
                        self.skip_to(&mut replay, oldest, latest).await?;
                    }
                    Err(error) => {
                        self.keep(replay, latest, false);
                        return Err(error);
                    }
                }
            }
            self.compare_if_due(&store, &mut replay, differences, latest).await?;
            let is_filling = had_blocks && self.fill(&mut replay, latest).await?;
            self.keep(replay, latest, is_filling);
            Ok(())
        })
    }

    fn keep(&mut self, replay: Replay, latest: i64, is_filling: bool) {
        let height = replay.height();
        let last_difference = replay.progress.reported.0;
        self.health = Health { height, behind: (latest - height).max(0), last_difference, is_filling };
        self.replay = Some(replay);
    }

    /// Returns the first block to replay. If the contracts are older than that, the history opens with their state.
    async fn begin(&mut self, replay: &mut Replay, latest: i64) -> Result<i64> {
        let mut first = self.start_height;
        if source::oldest_block(&self.chain, first).await? > first
            && let Err(failure) = source::block(&self.chain, first).await
        {
            first = self.give_up(first, failure).await?;
        }
        if source::is_before_creation(&self.chain, &replay.contracts, first).await? {
            return Ok(first);
        }
        self.skip_to(replay, first, latest).await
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

    /// Returns why a block could not be read. Those before it are stored.
    async fn read_blocks(
        &self,
        store: &Store,
        replay: &mut Replay,
        heights: RangeInclusive<i64>,
    ) -> Result<Option<HistoryError>> {
        let next = *heights.start();
        let chain = self.chain.clone();
        let mut blocks = stream::iter(heights).map(|height| source::block(&chain, height)).buffered(CONCURRENT_BLOCKS);
        let (mut failure, differences) = (None, replay.progress.coverage.differences);
        while failure.is_none()
            && !replay.is_commit_due()
            && replay.progress.coverage.differences == differences
            && let Some(block) = blocks.next().await
        {
            failure = block.and_then(|block| replay.apply(&block)).err();
        }
        if replay.height() >= next {
            store.commit(replay).await?;
        }
        Ok(failure)
    }

    /// Continues from the oldest state at or after `first`, and returns the next block.
    async fn skip_to(&self, replay: &mut Replay, first: i64, latest: i64) -> Result<i64> {
        let height = source::oldest_state(&self.chain, &replay.contracts.mixnet, first, latest).await?;
        let kind = replay.skip_to(&source::block(&self.chain, height).await?);
        self.compare(&self.store, replay, kind, latest).await.map(|()| height + 1)
    }

    /// In a backfill, a difference beyond the `known` ones is corrected at once if the node still has that state.
    async fn compare_if_due(&self, store: &Store, replay: &mut Replay, known: i64, latest: i64) -> Result<()> {
        let Replay { progress, contracts, .. } = &*replay;
        if progress.coverage.height == latest && progress.is_check_due
            || progress.coverage.differences > known
                && source::has_state(&self.chain, &contracts.mixnet, progress.coverage.height).await?
        {
            self.compare(store, replay, MovementKind::Correction, latest).await?;
        }
        Ok(())
    }

    async fn compare(&self, store: &Store, replay: &mut Replay, kind: MovementKind, latest: i64) -> Result<()> {
        let chain = self.chain.at(replay.height().unsigned_abs())?;
        let stakes = state::stakes(&chain, &replay.contracts).await?;
        let (mut writer, mut key) = (store.writer(replay).await?, Vec::new());
        if let Some(gap) = replay.batch.gaps.last() {
            store.save_before_gap(&mut writer, gap).await?;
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
        writer.commit(replay).await
    }
}

/// For a block that the nodes have not pruned.
fn with_remedy(height: i64, failure: HistoryError) -> HistoryError {
    match failure {
        HistoryError::Node { .. } => HistoryError::Stalled { height, cause: failure.to_string() },
        other => other,
    }
}
