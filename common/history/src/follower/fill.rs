//! Reading again the blocks from a gap on, in turns with the new ones (`docs/protocol/history.md` §2).

use super::Follower;
use super::gaps::{self, Misses};
use crate::store::{Fill, Space};
use crate::{HistoryError, Replay, Result};

/// New blocks wait for no more than so many earlier ones.
const BLOCKS_PER_STEP: i64 = 250;

/// A fill that is under way.
#[derive(Debug)]
pub(super) struct Filling {
    fill: Fill,
    first_block: i64,
    size: Size,
    misses: Misses,
}

/// In bytes, at the beginning of a fill.
#[derive(Clone, Copy, Debug)]
struct Size {
    whole: u64,
    /// What the fill is expected to write again.
    rewritten: u64,
}

impl Follower {
    /// Begins or continues a fill, and returns whether it can go on at once. If it fails, the history stays as it is.
    pub(super) async fn fill(&mut self, current: &mut Replay, latest: i64) -> Result<bool> {
        let commits = current.commits;
        let error = match self.step_of_fill(current, latest).await {
            Ok(goes_on) => return Ok(goes_on),
            Err(error) => error,
        };
        self.schedule.restart();
        if self.schedule.note_failure(&error) {
            tracing::warn!(%error, "the history keeps its gap for now");
        }
        if let Err(error) = self.store.discard_fill().await {
            tracing::debug!(%error, "cannot remove the rows of a fill");
        }
        // A transaction that has failed may or may not have been committed.
        if current.commits != commits {
            *current = self.store.load().await?;
        }
        Ok(false)
    }

    async fn step_of_fill(&mut self, current: &mut Replay, latest: i64) -> Result<bool> {
        let filling = match self.filling.take() {
            None if self.schedule.is_due(self.policy) => self.begin_fill(current).await?,
            filling => filling,
        };
        let Some(mut filling) = filling else { return Ok(false) };
        self.check_space(filling.size).await?;
        let Fill { store, replay, .. } = &mut filling.fill;
        let next = filling.first_block.max(replay.height() + 1);
        let differences = replay.progress.coverage.differences;
        if let Some(failure) = self.read_blocks(store, replay, next..=latest.min(next + BLOCKS_PER_STEP - 1)).await? {
            filling.misses = filling.misses.and(next.max(replay.height() + 1), i64::MAX);
            if filling.misses.count >= self.policy.attempts {
                return Err(failure);
            }
            self.filling = Some(filling);
            return Ok(false);
        }
        self.compare_if_due(store, replay, differences, latest).await?;
        if replay.height() < current.height() || replay.progress.coverage.checked_height.is_none() {
            let goes_on = replay.height() < latest;
            self.filling = Some(filling);
            return Ok(goes_on);
        }
        self.store.adopt(current, filling.fill).await?;
        tracing::info!(
            from = filling.first_block,
            to = current.height(),
            "the history has read the blocks that it lacked"
        );
        self.schedule = gaps::Schedule::default();
        self.schedule.restart();
        Ok(false)
    }

    /// Goes back to before the blocks that the history lacks, if a node has them now.
    async fn begin_fill(&mut self, current: &mut Replay) -> Result<Option<Filling>> {
        self.schedule.restart();
        // A process that was killed may have left one.
        self.store.discard_fill().await?;
        let found = gaps::find_restart(&self.chain, &self.store, &current.contracts, self.start_height).await?;
        let Some(restart) = found else { return Ok(None) };
        let whole = self.store.space().await?.map_or(0, |space| space.used);
        let blocks_from = |first: i64| (current.height() - first + 1).max(1).unsigned_abs();
        let size =
            Size::of(whole, blocks_from(restart.next_block), blocks_from(current.progress.coverage.first_height));
        self.check_space(size).await?;
        let first_block = restart.next_block;
        tracing::info!(height = first_block, "an RPC node has blocks that the history lacks: reading again from there");
        let fill = self.store.begin_fill(current, restart.from_height, restart.progress).await?;
        Ok(Some(Filling { fill, first_block, size, misses: Misses::default() }))
    }

    /// Other files share the disk, so a fill gives up before it is full. PostgreSQL does not tell its space.
    async fn check_space(&self, size: Size) -> Result<()> {
        if self.compare_space(size).await.is_ok() {
            return Ok(());
        }
        // What the log takes now is part of what is needed later.
        self.store.empty_log().await?;
        self.compare_space(size).await
    }

    async fn compare_space(&self, size: Size) -> Result<()> {
        let Some(free) = self.store.file().map(nym_files::folder_of).and_then(self.policy.free_space) else {
            return Ok(());
        };
        let needed = self.store.space().await?.map_or(0, |space| needed_space(size, space));
        if free < needed { Err(HistoryError::NoSpace { needed, free }) } else { Ok(()) }
    }
}

impl Size {
    /// For a fill that reads `again` so many of the history's `blocks`. A quarter stands for the daily tables, which it copies.
    /// Later rows lie scattered among the earlier ones, so each may change a page of about 32.
    fn of(whole: u64, again: u64, blocks: u64) -> Self {
        Self {
            whole,
            rewritten: whole.min((whole / 4).saturating_add(whole.div_ceil(blocks).saturating_mul(32 * again))),
        }
    }
}

/// The bytes that a fill may still take: the rest of its tables, and the log of the transaction that ends it.
fn needed_space(size: Size, now: Space) -> u64 {
    let grown = now.used.saturating_sub(size.whole);
    size.rewritten.saturating_sub(grown + now.reusable) + size.rewritten.max(grown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fill_needs_twice_the_size_less_what_it_has_taken_and_more_if_it_outgrows_the_history() {
        for (used, reusable, needed) in [(100, 0, 200), (100, 30, 170), (160, 0, 140), (100, 500, 100), (400, 0, 300)] {
            assert_eq!(needed_space(Size::of(100, 9, 10), Space { used, reusable }), needed);
        }
    }

    #[test]
    fn a_recent_gap_needs_less() {
        assert_eq!(needed_space(Size::of(4000, 1, 1000), Space { used: 4000, reusable: 0 }), 2 * (1000 + 128));
    }
}
