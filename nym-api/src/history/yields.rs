//! The response with every node's realised yield. It changes once a day, and is computed once for all requests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use nym_history::nodes::Realised;
use nym_history::{HistoryError, Store};
use nym_io::clock::SECONDS_PER_DAY;
use nym_io::database::within;
use nym_io::supervisor;
use tokio::sync::Mutex;

use crate::directory::Document;
use crate::error::{ApiError, ApiResult};
use crate::shutdown::Shutdown;
use crate::tasks;
use crate::workers::Busy;

/// The computation reads a year of all nodes' days.
const TIMEOUT: Duration = Duration::from_secs(600);
/// The shortest and the longest pause between two checks for a new day.
const MIN_PAUSE: Duration = Duration::from_secs(10);
const MAX_PAUSE: Duration = Duration::from_secs(3600);

/// Clones share the response.
#[derive(Clone, Debug, Default)]
pub(crate) struct YieldsCache(Arc<Mutex<Option<Computed>>>);

#[derive(Debug)]
struct Computed {
    /// The number of the last block's day.
    day: u64,
    /// The history's first block and the number of its gaps, which change when missing blocks are read.
    extent: (i64, usize),
    yields: Arc<DailyYields>,
}

#[derive(Debug)]
pub(crate) struct DailyYields {
    pub(crate) document: Document,
    /// The same for the table of nodes.
    pub(crate) realised: BTreeMap<u32, Vec<Realised>>,
}

impl YieldsCache {
    /// The response, and the time that is left of the last block's day.
    pub(crate) async fn get(&self, store: &Store) -> ApiResult<(Arc<DailyYields>, Duration)> {
        let coverage = store.coverage().await?;
        let (time, extent) = (coverage.time.unsigned_abs(), (coverage.first_height, coverage.gaps.len()));
        let (day, left) = (time / SECONDS_PER_DAY, Duration::from_secs(SECONDS_PER_DAY - time % SECONDS_PER_DAY));
        let mut latest = self.0.clone().lock_owned().await;
        if let Some(computed) = latest.as_ref().filter(|computed| computed.day >= day && computed.extent == extent) {
            return Ok((computed.yields.clone(), left));
        }
        // In a task of its own, so that a client who hangs up does not end it.
        let store = store.clone();
        let computation = tasks::run(Box::pin(async move {
            let yields = Arc::new(compute(&store).await?);
            *latest = Some(Computed { day, extent, yields: yields.clone() });
            Ok::<_, ApiError>(yields)
        }));
        Ok((computation.await.map_err(|_| Busy)??, left))
    }

    /// Computes each day's response when the day begins, so that requests seldom wait for it.
    pub(crate) async fn refresh(self, store: Store, shutdown: Shutdown) {
        let mut pause = MIN_PAUSE;
        loop {
            let next = async {
                supervisor::sleep(pause).await;
                self.get(&store).await.map_or(MIN_PAUSE, |(_, left)| left.clamp(MIN_PAUSE, MAX_PAUSE))
            };
            let next_pause = tokio::select! {
                biased;
                () = shutdown.triggered() => return,
                next_pause = next => next_pause,
            };
            pause = next_pause;
        }
    }
}

async fn compute(store: &Store) -> ApiResult<DailyYields> {
    let yields =
        within(TIMEOUT, store.yields()).await.map_err(|error| HistoryError::from(sqlx::Error::Io(error)))??;
    let encode = move || {
        let document = Document::json_only(&yields);
        // Compressed here, so that no handler has to.
        document.json.gzip();
        DailyYields { document, realised: Realised::by_node(&yields) }
    };
    Ok(tasks::blocking(encode).await.map_err(|_| Busy)?)
}
