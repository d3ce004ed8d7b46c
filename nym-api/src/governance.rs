//! Follows the pending proposals of the quorum and of the validators, for the metrics and the feed (`docs/protocol/nym-api.md` §2.12).
//!
//! Most changes of the multisig are payouts. While nothing is pending, one query therefore decides whether the list is read again.

mod feed;
mod listing;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use nym_governance::{Governance, PendingProposal};
use nym_network::Network;
use nyxd_client::multisig::Multisig;
use nyxd_client::{AccountId, Changes, ClientError, QueryClient, Watcher};
use parking_lot::Mutex;
use prometheus::{IntGauge, IntGaugeVec, Opts, Registry};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use self::listing::Listing;
use crate::context::{Context, PEER_TIMEOUT};
use crate::metrics::register;

/// An empty list is read again after this time, even if nothing has announced a proposal.
const MAX_AGE: Duration = Duration::from_secs(600);

/// The Atom document, from the first read on. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Feed(Arc<Mutex<Option<Bytes>>>);

#[derive(Clone, Debug)]
pub(crate) struct Gauges {
    pending: IntGaugeVec,
    complete: IntGauge,
}

/// The task that keeps both current.
pub(crate) struct Follower {
    governance: Governance,
    multisig: Multisig,
    changes: Changes,
    /// Tells this network's feed from those of others. It is the same on all of its servers.
    scope: String,
    network_name: String,
}

impl Feed {
    pub(crate) fn get(&self) -> Option<Bytes> {
        self.0.lock().clone()
    }
}

impl Gauges {
    pub(crate) fn new(registry: &Registry) -> Self {
        let pending =
            Opts::new("nym_api_pending_proposal", "1 for each governance proposal that is open or has passed");
        let complete = IntGauge::new("nym_api_pending_proposals_complete", "1 if all pending proposals could be read");
        Self {
            pending: register(registry, IntGaugeVec::new(pending, &["proposal", "voters", "state", "reaches_stakes"])),
            complete: register(registry, complete),
        }
    }

    /// No scrape misses a proposal that is in both lists, which would end its alert.
    fn update(&self, before: &Listing, after: &Listing) {
        let [before_labels, after_labels] = [before, after]
            .map(|listing| BTreeSet::from_iter(listing.entries.iter().map(|entry| labels(&entry.proposal))));
        for labels in &after_labels {
            self.pending.with_label_values(labels).set(1);
        }
        for labels in before_labels.difference(&after_labels) {
            self.pending.remove_label_values(labels).expect("the last update has set this series");
        }
        self.complete.set(after.gaps.is_empty().into());
    }
}

impl Follower {
    pub(crate) fn new(
        chain: QueryClient,
        network: &Network,
        multisig: &AccountId,
        watcher: &Watcher,
    ) -> Result<Self, ClientError> {
        let (chain, network_name) = (watcher.attach(chain), network.details.network_name.clone());
        Ok(Self {
            governance: Governance::new(chain.clone(), network)?,
            multisig: Multisig::new(chain, multisig.clone()),
            changes: watcher.changes([multisig]),
            scope: format!("{}-{multisig}", network.chain_id.as_ref().unwrap_or(&network_name)),
            network_name,
        })
    }

    /// Reads at most once in a `pause`, except when `chain_votes`, the number of the validators' proposals, changes.
    pub(crate) async fn run(
        mut self,
        context: Arc<Context>,
        gauges: Gauges,
        feed: Feed,
        mut chain_votes: watch::Receiver<usize>,
        pause: Duration,
    ) {
        let mut listing = Listing::default();
        loop {
            // Before the list, so that a proposal between the two causes another read.
            let last = self.last_proposal().await;
            let pending = self.governance.pending().await;
            let next = listing.next(pending, context.now().await.unsigned_abs());
            gauges.update(&listing, &next);
            log(&listing, &next);
            *feed.0.lock() = Some(feed::write(&next, &self.scope, &self.network_name).into());
            listing = next;

            if !listing.gaps.is_empty() {
                self.changes.retry();
            }
            listing.deadline().into_iter().for_each(|deadline| self.changes.wake_at(deadline));
            // Another RPC node may have counted a proposal that this one does not have yet.
            let is_empty = listing.entries.is_empty() && listing.gaps.is_empty() && *chain_votes.borrow() == 0;
            tokio::select! {
                () = self.wait(pause, last.filter(|_| is_empty)) => {}
                Ok(()) = chain_votes.changed() => {}
            }
        }
    }

    /// The multisig's latest governance proposal, or 0. `None` if the node does not say.
    async fn last_proposal(&self) -> Option<u64> {
        Some(timeout(PEER_TIMEOUT, self.multisig.last_governance_proposal()).await.ok()?.ok()?.unwrap_or(0))
    }

    /// Waits until the list may have changed. `settled` is the latest proposal, if nothing is pending up to that.
    async fn wait(&mut self, pause: Duration, settled: Option<u64>) {
        let start = Instant::now();
        loop {
            self.changes.wait(pause).await;
            if settled.is_none() || start.elapsed() >= MAX_AGE || self.last_proposal().await != settled {
                return;
            }
        }
    }
}

fn labels(proposal: &PendingProposal) -> [String; 4] {
    let PendingProposal { name, voters, state, reaches_stakes, .. } = proposal;
    [name.clone(), voters.to_string(), state.to_string(), reaches_stakes.to_string()]
}

fn log(before: &Listing, after: &Listing) {
    for entry in after.entries.iter().filter(|entry| before.find(&entry.proposal).is_none()) {
        tracing::warn!(details = entry.proposal.command(), "{}", entry.proposal.summary());
    }
    if before.gaps.is_empty() && !after.gaps.is_empty() {
        tracing::warn!(reason = after.gaps.join("; "), "the list of pending proposals is incomplete");
    }
}
