//! When the monitors' agents are read. Upstream's agent begins to test as soon as it is authorised, so a peer that may be one
//! waits for a read.

use std::time::Duration;

use nym_io::supervisor::idle;
use nyxd_client::{Changes, Watcher};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

/// The shortest time between two reads that peers cause.
const MIN_INTERVAL: Duration = Duration::from_secs(4);
/// How long a peer waits for its read.
const TIMEOUT: Duration = Duration::from_secs(6);

/// Connects the peers that wait with the task that reads.
#[derive(Debug, Default)]
pub(crate) struct AgentReads {
    /// Counts the peers that have asked.
    requested: watch::Sender<u64>,
    /// What that count was when the last finished read began.
    answered: watch::Sender<u64>,
}

impl AgentReads {
    /// Waits for a read that begins after this call, if a task reads at all.
    pub(super) async fn wait(&self) {
        if self.requested.is_closed() {
            return;
        }
        self.requested.send_modify(|count| *count += 1);
        let (number, mut answered) = (*self.requested.borrow(), self.answered.subscribe());
        let _answered_or_late = timeout(TIMEOUT, answered.wait_for(|count| *count >= number)).await.is_ok();
    }

    /// Calls `read`, which returns whether it has succeeded, whenever a peer waits or the contract may have changed. While the
    /// watcher has no block, that is after each `poll_interval`.
    pub(crate) async fn serve<F: Future<Output = bool>>(
        &self,
        watcher: Watcher,
        mut changes: Changes,
        poll_interval: Duration,
        read: impl Fn() -> F,
    ) {
        let (mut requested, mut earliest) = (self.requested.subscribe(), Instant::now());
        loop {
            let count = *requested.borrow_and_update();
            let has_read = read().await;
            self.answered.send_replace(count);
            if !has_read {
                changes.retry();
            }
            let is_watching = has_read && watcher.latest_block().is_some();
            let pause = if is_watching { MIN_INTERVAL.min(poll_interval) } else { poll_interval };
            let peer_waits = async {
                sleep_until(earliest).await;
                requested.changed().await
            };
            tokio::select! {
                () = changes.wait(pause) => {}
                _ = idle(peer_waits) => earliest = Instant::now() + MIN_INTERVAL,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};

    use tokio::time::sleep;

    use super::*;

    const ROUND_TRIP: Duration = Duration::from_millis(300);

    /// Starts the reading task, whose reads take this long, and counts them.
    async fn serving(latency: Duration) -> (Arc<AgentReads>, Arc<AtomicU32>) {
        let (reads, count) = (Arc::<AgentReads>::default(), Arc::<AtomicU32>::default());
        let (served, counted) = (reads.clone(), count.clone());
        tokio::spawn(async move {
            let read = || async {
                counted.fetch_add(1, Ordering::Relaxed);
                sleep(latency).await;
                true
            };
            served.serve(Watcher::default(), Changes::default(), Duration::from_secs(120), read).await;
        });
        sleep(Duration::from_millis(100)).await;
        (reads, count)
    }

    async fn waited(reads: &AgentReads) -> Duration {
        let start = Instant::now();
        reads.wait().await;
        start.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn a_peer_waits_for_a_read_that_began_after_it_came() {
        let (reads, count) = serving(ROUND_TRIP).await;
        assert_eq!(waited(&reads).await, Duration::from_millis(200) + ROUND_TRIP);
        sleep(Duration::from_secs(60)).await;
        assert_eq!(count.load(Ordering::Relaxed), 2);
        assert_eq!(waited(&reads).await, ROUND_TRIP);
    }

    #[tokio::test(start_paused = true)]
    async fn a_flood_of_peers_causes_few_reads_and_each_peer_gets_one() {
        let (reads, count) = serving(ROUND_TRIP).await;
        let mut peers = Vec::new();
        for _ in 0..6000 {
            let reads = reads.clone();
            peers.push(tokio::spawn(async move { waited(&reads).await }));
            sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(count.load(Ordering::Relaxed), 16);
        for peer in peers {
            assert!(peer.await.is_ok_and(|waited| waited <= Duration::from_millis(4300)));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_peer_goes_on_when_the_chain_is_silent_or_has_no_monitors() {
        let (reads, _) = serving(Duration::from_secs(3600)).await;
        assert_eq!(waited(&reads).await, Duration::from_secs(6));
        assert_eq!(waited(&AgentReads::default()).await, Duration::ZERO);
    }
}
