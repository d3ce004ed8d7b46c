//! When the follower gives blocks up, and when it goes back for them (`docs/protocol/history.md` §2).

use std::path::Path;
use std::time::Duration;

use nym_io::backoff::doubled;
use nyxd_client::QueryClient;
use tokio::time::Instant;

use crate::batch::Progress;
use crate::{Contracts, HistoryError, Result, Store, source};

const MAX_FILL_INTERVAL: Duration = Duration::from_secs(86_400);

/// The follower's limits for missing blocks.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct GapPolicy {
    /// Steps in a row in which a block must be missing before it is given up.
    pub attempts: u32,
    /// The pause between two looks for the blocks that the history lacks.
    pub fill_interval: Duration,
    /// The free bytes on a folder's disk. A fill checks them if they are known.
    pub free_space: fn(&Path) -> Option<u64>,
}

impl Default for GapPolicy {
    fn default() -> Self {
        Self { attempts: 6, fill_interval: Duration::from_secs(600), free_space: |_| None }
    }
}

/// The steps in a row that have failed at one block.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Misses {
    height: i64,
    pub(super) count: u32,
    /// The lowest first block that a node has reported in them.
    pub(super) oldest: i64,
}

impl Misses {
    pub(super) fn and(self, height: i64, oldest: i64) -> Self {
        if height == self.height {
            Self { height, count: self.count.saturating_add(1), oldest: oldest.min(self.oldest) }
        } else {
            Self { height, count: 1, oldest }
        }
    }
}

/// When to look for missing blocks.
#[derive(Debug, Default)]
pub(super) struct Schedule {
    last_look: Option<Instant>,
    /// Fills that have failed since one has ended. Each doubles the pause, because it may read many blocks in vain.
    failures: u32,
    lacks_space: bool,
}

impl Schedule {
    pub(super) fn is_due(&self, policy: GapPolicy) -> bool {
        let pause = doubled(policy.fill_interval, self.failures, MAX_FILL_INTERVAL);
        self.last_look.is_none_or(|at| at.elapsed() >= pause)
    }

    /// Returns whether the failure is news. A check of the space costs nothing, so repeating it does not lengthen the pause.
    pub(super) fn note_failure(&mut self, error: &HistoryError) -> bool {
        let lacks_space = matches!(error, HistoryError::NoSpace { .. });
        let is_news = !(std::mem::replace(&mut self.lacks_space, lacks_space) && lacks_space);
        self.failures = self.failures.saturating_add(is_news.into());
        is_news
    }

    pub(super) fn restart(&mut self) {
        self.last_look = Some(Instant::now());
    }
}

/// A point from which the node can deliver the blocks that the history lacks.
pub(super) struct Restart {
    /// Of the gap, or 0 for the history's beginning.
    pub(super) from_height: i64,
    pub(super) progress: Progress,
    pub(super) next_block: i64,
}

/// The earliest point after which each gap's first block can be read now.
pub(super) async fn find_restart(
    chain: &QueryClient,
    store: &Store,
    contracts: &Contracts,
    start_height: i64,
) -> Result<Option<Restart>> {
    let coverage = store.coverage().await?;
    let (mut found, mut needs_beginning) = (None, false);
    for gap in coverage.gaps.into_iter().rev() {
        let saved = store.progress_before(&gap).await?;
        let next_block = saved.as_ref().map_or(gap.from_height, |progress| progress.coverage.height) + 1;
        if next_block < start_height || !source::has_block(chain, next_block).await {
            return Ok(found);
        }
        needs_beginning = saved.is_none();
        found = saved.map(|progress| Restart { from_height: gap.from_height, progress, next_block }).or(found);
    }
    // An endpoint that is down must not fail the step.
    if (needs_beginning || coverage.first_height > start_height)
        && let Ok(oldest) = source::oldest_block(chain, start_height).await
    {
        let first = oldest.max(start_height);
        let is_better = first < coverage.first_height || needs_beginning && first == coverage.first_height;
        if is_better
            && source::is_before_creation(chain, contracts, first).await?
            && source::has_block(chain, first).await
        {
            return Ok(Some(Restart { from_height: 0, progress: Progress::default(), next_block: first }));
        }
    }
    Ok(found)
}
