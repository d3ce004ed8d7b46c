//! Points that the chain can go back to.
//!
//! State, blocks and index are tables of one database, so they go back together. What lies beside it needs no undoing:
//! compiled code and verified signatures are found by the hash of their content.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::record::BlockRecord;
use super::{ControlError, ProductionError, Shared, Tip};
use crate::clock::{ChainClock, Nanos};
use crate::store::Savepoint;

/// The most that are kept at one time.
pub(super) const MOST_SNAPSHOTS: usize = 1_000;

/// The snapshots by id. No id is given twice, so one that is used up never leads somewhere else.
#[derive(Default)]
pub(super) struct Snapshots {
    kept: BTreeMap<u64, Kept>,
    last_id: u64,
}

struct Kept {
    savepoint: Savepoint,
    block: Arc<BlockRecord>,
    now: Nanos,
}

impl Snapshots {
    pub(super) fn take(&mut self, shared: &Shared) -> Result<Result<u64, ControlError>, ProductionError> {
        if self.kept.len() >= MOST_SNAPSHOTS {
            return Ok(Err(ControlError::TooManySnapshots));
        }
        let block = shared.tip.read().block.clone();
        let now = shared.clock.lock().now(Nanos::wall());
        let savepoint = shared.db.savepoint()?;
        self.last_id += 1;
        tracing::info!(id = self.last_id, height = block.height(), "snapshot");
        self.kept.insert(self.last_id, Kept { savepoint, block, now });
        Ok(Ok(self.last_id))
    }

    pub(super) fn revert(&mut self, shared: &Shared, id: u64) -> Result<Result<(), ControlError>, ProductionError> {
        let Some(Kept { savepoint, block, now }) = self.kept.remove(&id) else {
            return Ok(Err(ControlError::NoSnapshot(id)));
        };
        self.kept.retain(|earlier, _| *earlier < id);
        let height = block.height();
        savepoint.restore()?;
        shared.mempool.reset(|| -> Result<(), ProductionError> {
            shared.app.committed()?;
            *shared.clock.lock() = ChainClock::new(block.time(), now.0.saturating_sub(Nanos::wall().0));
            *shared.tip.write() = Tip { block, snapshot: shared.db.snapshot()? };
            Ok(())
        })?;
        tracing::info!(id, height, "reverted");
        Ok(Ok(()))
    }
}
