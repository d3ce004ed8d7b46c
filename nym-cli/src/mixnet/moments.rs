//! When requests count that have to wait, and waiting for the one moment in which the contract takes none.

use std::time::Duration;

use nym_files::format_span;
use nym_mixnet_contract::types::EpochState;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{ClientError, Ledger};
use tokio::time::{Instant, sleep};

use super::moves;
use crate::fleet::is_new;
use crate::output::{progress, say};

/// How long the turn of an epoch may take; most take seconds.
const PATIENCE: Duration = Duration::from_secs(60);
/// The contract's words while it does.
const TURNING: &str = "the next epoch is being prepared";
/// For stakers whose exit no epoch may execute.
pub(super) const OVERDUE_EXITS: &str =
    "note: if an exit still waits after two epochs or a day, `nym-cli mixnet complete-exits` executes it";

/// "at the end of the epoch, in 7 s".
pub(crate) async fn epoch_end(mixnet: &Mixnet<impl Ledger>) -> String {
    // What this is said of stands already, so an answer that is missing spoils nothing.
    let left =
        mixnet.current_interval().await.ok().map(|now| now.interval.seconds_until_epoch_end(now.current_blocktime));
    match left {
        Some(left) if left > 0 => format!("at the end of the epoch, in {}", format_span(left)),
        Some(_) => "at the end of the epoch, which is due now".to_owned(),
        None => "at the end of the epoch".to_owned(),
    }
}

/// The same for an undelegation or unbonding that was just queued. If the epoch is late, a note says what else can be done.
pub(crate) async fn exit_time(mixnet: &Mixnet<impl Ledger>) -> String {
    let is_due = mixnet
        .current_interval()
        .await
        .is_ok_and(|now| now.interval.seconds_until_epoch_end(now.current_blocktime) <= 0);
    if is_due && moves::are_supported(mixnet).await.unwrap_or(false) {
        progress(OVERDUE_EXITS);
    }
    if is_in_transition(mixnet).await {
        "at the end of the epoch, which is only now beginning".to_owned()
    } else {
        epoch_end(mixnet).await
    }
}

pub(crate) async fn is_in_transition(mixnet: &Mixnet<impl Ledger>) -> bool {
    mixnet.epoch_status().await.is_ok_and(|status| status.state != EpochState::InProgress)
}

/// "at the end of the interval, in 12 days (2027-01-16)".
pub(crate) async fn interval_end(mixnet: &Mixnet<impl Ledger>) -> String {
    let Ok(now) = mixnet.current_interval().await else { return "at the end of the interval".to_owned() };
    let interval = now.interval;
    let from_epoch = interval.interval_end_unix() - interval.epoch_start_unix();
    let end = interval.current_epoch_start() + Duration::from_secs(from_epoch.max(0).unsigned_abs());
    let left = interval.seconds_until_interval_end(now.current_blocktime);
    format!("at the end of the interval, in {} ({})", format_span(left), end.date())
}

/// Whether the contract refused because it is preparing the next epoch.
pub(crate) fn is_turning(error: &ClientError) -> bool {
    error.chain_failure().is_some_and(|failure| failure.log.contains(TURNING))
}

/// Sends a transaction. Where the contract prepares the next epoch and takes nothing, it is sent once more afterwards.
pub(crate) async fn send<T, F>(transaction: impl Fn() -> F) -> Result<T, ClientError>
where
    F: Future<Output = Result<T, ClientError>>,
{
    const WAITING: &str = "the next epoch is being prepared: waiting until it has begun";
    let begun = Instant::now();
    loop {
        let sent = transaction().await;
        if !sent.as_ref().is_err_and(is_turning) || begun.elapsed() > PATIENCE {
            return sent;
        }
        if is_new(WAITING) {
            say(WAITING);
        }
        sleep(Duration::from_millis(500)).await;
    }
}
