//! Time as a parameter: the system's, the chain's block time, or one that a test sets.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use nym_ecash::{EcashDay, EcashError};
use nym_io::clock;
use nyxd_client::{Ledger, machine_time};
use parking_lot::Mutex;

/// A block time is asked for again when it is older than this. Well below the shortest block interval, so that a clock
/// that was moved on the chain is seen by the next request.
const FRESH: Duration = Duration::from_millis(200);

/// What tells the time. Clones share it.
#[derive(Clone)]
pub struct Clock(Source);

#[derive(Clone)]
enum Source {
    System,
    Chain(Arc<ChainTime>),
    Manual(Arc<AtomicI64>),
}

struct ChainTime {
    ledger: Arc<dyn Ledger>,
    last: Mutex<Option<(i64, Instant)>>,
}

impl Clock {
    /// The machine's clock.
    pub fn system() -> Self {
        Self(Source::System)
    }

    /// The time of the latest block. While the chain does not answer, time passes from the last block heard of.
    pub fn of_chain(ledger: Arc<dyn Ledger>) -> Self {
        Self(Source::Chain(Arc::new(ChainTime { ledger, last: Mutex::new(None) })))
    }

    /// Stands still at `unix_seconds` until it is set.
    pub fn manual(unix_seconds: i64) -> Self {
        Self(Source::Manual(Arc::new(AtomicI64::new(unix_seconds))))
    }

    /// Sets a manual clock; others keep their own time.
    pub fn set(&self, unix_seconds: i64) {
        if let Source::Manual(time) = &self.0 {
            time.store(unix_seconds, Ordering::SeqCst);
        }
    }

    /// Unix seconds.
    pub async fn now(&self) -> i64 {
        match &self.0 {
            Source::System => machine_time(),
            Source::Manual(time) => time.load(Ordering::SeqCst),
            Source::Chain(time) => time.now().await,
        }
    }

    /// The UTC day.
    ///
    /// # Errors
    /// [`EcashError::NotADay`] for a clock outside 1970 to 2106.
    pub async fn today(&self) -> Result<EcashDay, EcashError> {
        EcashDay::containing(self.now().await)
    }
}

impl ChainTime {
    async fn now(&self) -> i64 {
        let last = *self.last.lock();
        if let Some((seconds, heard)) = last
            && clock::elapsed(heard) < FRESH
        {
            return seconds;
        }
        match self.ledger.latest_block().await {
            Ok(block) => {
                let seconds = block.time.cast_signed();
                *self.last.lock() = Some((seconds, clock::now()));
                seconds
            }
            Err(error) => {
                tracing::debug!(%error, "cannot read the block time; continuing from the last known one");
                match last {
                    Some((seconds, heard)) => {
                        seconds.saturating_add(i64::try_from(clock::elapsed(heard).as_secs()).unwrap_or(i64::MAX))
                    }
                    None => machine_time(),
                }
            }
        }
    }
}

impl std::fmt::Debug for Clock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match &self.0 {
            Source::System => "Clock(system)",
            Source::Chain(_) => "Clock(chain)",
            Source::Manual(_) => "Clock(manual)",
        })
    }
}
