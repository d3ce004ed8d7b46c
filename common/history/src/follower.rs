//! Following the chain (`docs/protocol/history.md` §2).

use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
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
    /// Always equal to what is stored. It is taken out during a step, so a step that fails or is cancelled leaves none.
    replay: Option<Replay>,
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
}

impl Follower {
    /// It reads no block before `start_height`.
    pub fn new(chain: QueryClient, store: Store, start_height: u32) -> Self {
        Self { chain, store, start_height: start_height.max(1).into(), replay: None, health: Health::default() }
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
            let mut replay = match self.replay.take() {
                Some(replay) => replay,
                None => self.store.load().await?,
            };
            let next = match replay.height() {
                0 => self.begin(&mut replay, latest).await?,
                stored if stored + 1 < self.start_height => {
                    self.skip_to(&mut replay, self.start_height, latest).await?
                }
                stored => stored + 1,
            };
            let differences = replay.progress.coverage.differences;
            if let Some(failure) = self.read_blocks(&mut replay, next, latest).await? {
                let oldest = source::oldest_block(&self.chain, replay.height() + 1).await?;
                if replay.height() == 0 || oldest <= replay.height() + 1 {
                    self.keep(replay, latest);
                    return Err(failure);
                }
                tracing::warn!(
                    after = replay.height(),
                    oldest,
                    "no RPC node has the next block: the history gets a gap"
                );
                self.skip_to(&mut replay, oldest, latest).await?;
            }
            // A difference in a backfill is corrected at once if the node still has that state.
            if replay.height() == latest && replay.progress.is_check_due
                || replay.progress.coverage.differences > differences
                    && source::has_state(&self.chain, &replay.contracts.mixnet, replay.height()).await?
            {
                self.compare(&mut replay, MovementKind::Correction, latest).await?;
            }
            self.keep(replay, latest);
            Ok(())
        })
    }

    fn keep(&mut self, replay: Replay, latest: i64) {
        let (height, last_difference) = (replay.height(), replay.progress.reported.0);
        (self.health, self.replay) =
            (Health { height, behind: (latest - height).max(0), last_difference }, Some(replay));
    }

    /// Returns the first block to replay. If the contracts are older than that, the history opens with their state.
    async fn begin(&self, replay: &mut Replay, latest: i64) -> Result<i64> {
        let first = source::oldest_block(&self.chain, self.start_height).await?.max(self.start_height);
        let mut created = i64::MAX;
        for contract in [&replay.contracts.mixnet, &replay.contracts.vesting] {
            if !contract.is_empty() {
                let height = self.chain.contract_info(&self.chain.address(contract)?).await?.created_at;
                created = created.min(height.unwrap_or(0).cast_signed());
            }
        }
        if (first..=latest).contains(&created) {
            return Ok(first);
        }
        self.skip_to(replay, first, latest).await
    }

    /// Returns why a block could not be read. Those before it are stored.
    async fn read_blocks(&self, replay: &mut Replay, next: i64, latest: i64) -> Result<Option<HistoryError>> {
        let heights = stream::iter(next..=latest.min(next + BLOCKS_PER_STEP - 1));
        let mut blocks = heights.map(|height| source::block(&self.chain, height)).buffered(CONCURRENT_BLOCKS);
        let (mut failure, differences) = (None, replay.progress.coverage.differences);
        while failure.is_none()
            && !replay.is_commit_due()
            && replay.progress.coverage.differences == differences
            && let Some(block) = blocks.next().await
        {
            failure = block.and_then(|block| replay.apply(&block)).err();
        }
        if replay.height() >= next {
            self.store.commit(replay).await?;
        }
        Ok(failure)
    }

    /// Continues from the oldest state at or after `first`, and returns the next block.
    async fn skip_to(&self, replay: &mut Replay, first: i64, latest: i64) -> Result<i64> {
        let height = source::oldest_state(&self.chain, &replay.contracts.mixnet, first, latest).await?;
        let kind = replay.skip_to(&source::block(&self.chain, height).await?);
        self.compare(replay, kind, latest).await.map(|()| height + 1)
    }

    async fn compare(&self, replay: &mut Replay, kind: MovementKind, latest: i64) -> Result<()> {
        let chain = self.chain.at(replay.height().unsigned_abs())?;
        let stakes = state::stakes(&chain, &replay.contracts).await?;
        replay.adopt(stakes, kind);
        let (mut writer, mut key) = (self.store.writer(replay).await?, Vec::new());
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
