//! The one rule by which services erase keys and records (`docs/protocol/signer-memory.md` §10).

use crate::{Block, ClientError, Ledger};

/// Seconds by which two clocks may differ and both be right.
pub const MAX_CLOCK_SKEW: u64 = 600;

/// The time by a service's own clock and by the chain, in Unix seconds. If either is right, the true time lies between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeBounds {
    clock: i64,
    block: i64,
}

impl TimeBounds {
    /// From a reading of the clock and the latest block.
    pub fn new(clock: i64, block: Block) -> Self {
        Self { clock, block: i64::try_from(block.time).unwrap_or(i64::MAX) }
    }

    /// Asks for the latest block.
    ///
    /// # Errors
    /// When the node does not answer. Then nothing may be erased.
    pub async fn read(chain: &dyn Ledger, clock: i64) -> Result<Self, ClientError> {
        Ok(Self::new(clock, chain.latest_block().await?))
    }

    /// The time that has certainly come. Only what has expired by then may be erased.
    pub fn earliest(self) -> i64 {
        self.clock.min(self.block)
    }

    /// The time that is certainly not over. It dates an event from which a precaution lasts.
    pub fn latest(self) -> i64 {
        self.clock.max(self.block)
    }

    /// Whether the clock and the chain confirm each other.
    pub fn agree(self) -> bool {
        self.clock.abs_diff(self.block) <= MAX_CLOCK_SKEW
    }
}
