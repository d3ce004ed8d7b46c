//! The history role (`docs/history.md`).

mod yields;

use std::time::Duration;

use nym_history::{Contracts, Follower, GapPolicy, HistoryError, Store};
use nym_io::database::within;
use nym_network::Network;
use nyxd_client::{Changes, QueryClient};
use prometheus::{IntGauge, Registry};
pub(crate) use yields::YieldsCache;

use crate::config::{Config, ConfigError, HistorySettings, Secret};
use crate::error::ApiError;
use crate::metrics::register;
use crate::shutdown::Shutdown;

/// After failures it pauses for at most this many polling intervals.
const MAX_BACKOFF: u32 = 6;
/// It looks for the blocks of a gap once in this many polling intervals.
const FILL_INTERVALS: u32 = 60;
/// Bytes that a fill does not count as free: for the other files, and for what a step and the log take between two checks.
const FILL_RESERVE: u64 = 64_000_000;
/// A step may load all positions, and compare them with the chain's.
const STEP_TIMEOUT: Duration = Duration::from_secs(1800);

#[derive(Clone, Debug)]
pub(crate) struct Gauges {
    height: IntGauge,
    behind: IntGauge,
    failures: IntGauge,
    last_difference: IntGauge,
}

/// `None` if the role is off.
pub(crate) fn store(
    config: &Config,
    settings: &HistorySettings,
    network: Option<&Network>,
) -> Result<Option<Store>, ConfigError> {
    let Some(network) = network.filter(|_| settings.enabled) else { return Ok(None) };
    let advice = "the history needs MIXNET_CONTRACT_ADDRESS in the network's env file";
    let contracts = Contracts::of(&network.details).ok_or_else(|| ConfigError::Invalid(advice.into()))?;
    let (url, file) =
        (settings.database_url.as_ref().map(Secret::expose), HistorySettings::file(config).with_extension("sqlite"));
    Store::new(url, &file, contracts).map(Some).map_err(|error| ConfigError::Invalid(error.to_string()))
}

pub(crate) fn follower(chain: QueryClient, store: Store, settings: &HistorySettings, interval: Duration) -> Follower {
    let mut policy = GapPolicy::default();
    policy.fill_interval = interval.saturating_mul(FILL_INTERVALS);
    policy.free_space = |folder| Some(nym_server::free_space(folder)?.saturating_sub(FILL_RESERVE));
    Follower::new(chain, store, settings.start_height).with_policy(policy)
}

pub(crate) async fn follow(
    mut follower: Follower,
    mut changes: Changes,
    gauges: Gauges,
    interval: Duration,
    shutdown: Shutdown,
) {
    let (mut failures, mut steps_behind, mut was_current) = (0_u32, 0_u32, false);
    loop {
        let step = tokio::select! {
            biased;
            () = shutdown.triggered() => return,
            step = within(STEP_TIMEOUT, follower.step()) => step,
        };
        let step = step.unwrap_or_else(|error| Err(sqlx::Error::Io(error).into()));
        let health = follower.health();
        failures = if step.is_ok() { 0 } else { failures.saturating_add(1) };
        steps_behind = if health.behind == 0 { 0 } else { steps_behind.wrapping_add(1) };
        match step {
            Err(error) if failures.is_power_of_two() => {
                tracing::warn!(%error, failures, "cannot update the history; retrying")
            }
            Ok(()) if steps_behind % 50 == 1 => {
                tracing::info!(health.height, health.behind, "reading earlier blocks for the history")
            }
            Ok(()) if health.behind == 0 && !was_current => tracing::info!(health.height, "the history is up to date"),
            _ => {}
        }
        was_current = failures == 0 && health.behind == 0;
        gauges.height.set(health.height);
        gauges.behind.set(health.behind);
        gauges.failures.set(failures.into());
        gauges.last_difference.set(health.last_difference);
        if failures > 0 {
            shutdown.sleep(interval * failures.min(MAX_BACKOFF)).await;
        } else if health.behind == 0 && !health.is_filling {
            changes.wake_at_next_block();
            shutdown.wait(&mut changes, interval).await;
        }
    }
}

impl Gauges {
    pub(crate) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(format!("nym_api_history_{name}"), help));
        Self {
            height: gauge("height", "last block in the history"),
            behind: gauge("blocks_behind", "blocks that the history has yet to read"),
            failures: gauge("failures", "updates of the history that have failed in a row"),
            last_difference: gauge(
                "last_difference_timestamp_seconds",
                "when the history last differed from the chain, or 0",
            ),
        }
    }
}

impl From<HistoryError> for ApiError {
    fn from(error: HistoryError) -> Self {
        use nym_api_requests::ErrorCode::{Busy, Malformed, NotArchived, StorageFailed};
        let code = match error {
            HistoryError::Request(_) => Malformed,
            HistoryError::NotRecorded(_) => NotArchived,
            HistoryError::Backfilling(_) => Busy,
            // The cause may name the database's host and user.
            _ => {
                tracing::debug!(%error, "cannot read the history");
                return Self::refused(StorageFailed, "the history's database is unavailable: try again later");
            }
        };
        Self::refused(code, error.to_string())
    }
}
