//! Results of monitors from outside the quorum (`docs/protocol/scores.md` §5). They reach a score only through the report of a
//! member that goes by them, so scores stay a function of reports.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use futures::future::OptionFuture;
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_epochs::scores::{Hundredths, MonitorId, StressBatch};
use nyxd_client::network_monitors::NetworkMonitors;
use nyxd_client::{Changes, Ledger, machine_time};
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};

use super::kept::Kept;
use crate::directory::Registry;
use crate::error::{ApiError, ApiResult};
use crate::shutdown::Shutdown;

/// Seconds by which a batch may be off this machine's clock. One from the future would shut its own signer out.
const CLOCK_TOLERANCE: u64 = 30;
/// Seconds for which a test counts: two rounds of the published monitor.
const LIFETIME: i64 = 4 * 3600;

/// The latest test of each node by each orchestrator.
#[derive(Debug)]
pub(crate) struct StressTests {
    orchestrators: RwLock<BTreeSet<MonitorId>>,
    submitted: Kept<BTreeMap<MonitorId, Submitted>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Submitted {
    /// Of the last batch, in Unix nanoseconds.
    timestamp: i128,
    /// By node: when it was tested, in Unix seconds, and what came back.
    tests: BTreeMap<u32, (i64, Hundredths)>,
}

impl StressTests {
    pub(crate) fn open(folder: &Path) -> Self {
        Self { orchestrators: RwLock::default(), submitted: Kept::open(folder.join("stress.json")) }
    }

    /// Follows the orchestrators, and forgets old tests every `pause`, until the end.
    pub(crate) async fn run(
        self: Arc<Self>,
        contract: NetworkMonitors<Arc<dyn Ledger>>,
        mut changes: Changes,
        pause: Duration,
        shutdown: Shutdown,
    ) {
        loop {
            match OptionFuture::from(changes.take().then(|| contract.orchestrators())).await {
                None => {}
                Some(Ok(listed)) => {
                    *self.orchestrators.write() =
                        listed.into_iter().filter_map(|one| one.identity_key?.parse().ok()).collect();
                    self.submitted.change(|all| all.retain(|signer, _| self.knows(*signer))).await;
                }
                Some(Err(error)) => {
                    tracing::debug!(%error, "cannot refresh the list of orchestrators");
                    changes.retry();
                }
            }
            self.submitted.change(|all| all.values_mut().for_each(|one| one.expire(machine_time()))).await;
            if !shutdown.sleep(pause).await {
                return;
            }
        }
    }

    /// Whether an orchestrator has announced this key.
    pub(crate) fn knows(&self, key: MonitorId) -> bool {
        self.orchestrators.read().contains(&key)
    }

    /// Takes a signed batch as it was received: its fractions would not be written anew digit by digit.
    ///
    /// # Errors
    /// For what no orchestrator has signed just now, or not after its last batch.
    pub(crate) async fn submit(&self, json: &[u8], registry: &Registry) -> ApiResult<()> {
        let read = serde_json::from_slice::<SignedMessage<StressBatch>>(json);
        let mut batch = read.map_err(|error| ApiError::refused(ErrorCode::Malformed, error.to_string()))?.body;
        let untimely = |advice| ApiError::refused(ErrorCode::DateOutOfRange, advice);
        if batch.timestamp.unix_timestamp().abs_diff(machine_time()) > CLOCK_TOLERANCE {
            return Err(untimely("the batch's timestamp is more than 30 s off: check the clock, and sign it again"));
        }
        let key = VerifyingKey::from_bytes(&batch.signer.0).ok().filter(|_| self.knows(batch.signer));
        if key.is_none_or(|key| SignedMessage::<StressBatch>::read_verified(json, &key).is_err()) {
            let advice = "no orchestrator has signed this: announce the key in the network-monitors contract";
            return Err(ApiError::refused(ErrorCode::UnknownMonitor, advice));
        }
        batch.results.retain(|result| registry.node(result.node_id).is_some());
        let is_new = self.submitted.change(|all| all.entry(batch.signer).or_default().take(&batch)).await;
        if is_new {
            Ok(())
        } else {
            Err(untimely("the batch is not later than the last one: sign it with a new timestamp"))
        }
    }

    /// What a node delivers under load: the median over orchestrators.
    pub(crate) fn of(&self, node_id: u32) -> Option<Hundredths> {
        Hundredths::median(self.submitted.get().values().filter_map(|one| one.of(node_id)))
    }
}

impl Submitted {
    /// False for a replay.
    fn take(&mut self, batch: &StressBatch) -> bool {
        if batch.timestamp.unix_timestamp_nanos() <= self.timestamp {
            return false;
        }
        self.timestamp = batch.timestamp.unix_timestamp_nanos();
        for result in &batch.results {
            if result.is_mixnode && (0.0..=1.0).contains(&result.test_performance) {
                let at = result.test_timestamp.min(batch.timestamp).unix_timestamp();
                let test = (at, Hundredths::floor(result.test_performance));
                self.tests.entry(result.node_id).and_modify(|last| *last = test.max(*last)).or_insert(test);
            }
        }
        self.expire(batch.timestamp.unix_timestamp());
        true
    }

    fn expire(&mut self, now: i64) {
        self.tests.retain(|_, (at, _)| now - *at < LIFETIME);
    }

    /// An orchestrator to which most nodes return nothing has a fault of its own.
    fn of(&self, node_id: u32) -> Option<Hundredths> {
        let (_, value) = self.tests.get(&node_id)?;
        let reached = self.tests.values().filter(|(_, value)| *value > Hundredths::ZERO).count();
        (2 * reached >= self.tests.len()).then_some(*value)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use nym_epochs::scores::StressResult;
    use time::OffsetDateTime;

    use super::*;

    fn batch(sent: i64, tests: &[(u32, i64, f64)]) -> StressBatch {
        let time = |seconds| OffsetDateTime::from_unix_timestamp(seconds).unwrap();
        let result = |&(node_id, at, test_performance): &(u32, i64, f64)| StressResult {
            testrun_id: at,
            node_id,
            is_mixnode: true,
            test_timestamp: time(at),
            test_performance,
            was_reachable: true,
        };
        StressBatch { signer: MonitorId([1; 32]), timestamp: time(sent), results: tests.iter().map(result).collect() }
    }

    #[test]
    fn the_latest_test_counts_for_a_while_unless_the_monitor_is_cut_off() {
        let mut submitted = Submitted::default();
        let values = |submitted: &Submitted| [1, 2, 3].map(|node_id| submitted.of(node_id).map(Hundredths::get));
        assert!(submitted.take(&batch(9, &[(1, 5, 0.995), (1, 4, 1.0), (2, 9_999_999, 0.0), (3, 5, 1.5)])));
        assert!(!submitted.take(&batch(9, &[(1, 8, 0.1)])));
        assert_eq!(values(&submitted), [Some(99), Some(0), None]);
        submitted.take(&batch(10, &[(3, 10, 0.0)]));
        assert_eq!(values(&submitted), [None; 3]);
        submitted.expire(10 + LIFETIME);
        assert!(submitted.tests.is_empty());
    }
}
