//! How many signers, RPC nodes and validators this signer sees working. An operator can scrape only their own signer, so alerts
//! about the others rest on these gauges.

use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use futures::future::join_all;
use nym_api_requests::quorum::Signer;
use nym_server::health::Cause;
use nyxd_client::{ChainProposal, Ledger, MAX_CLOCK_SKEW, QueryClient, redacted};
use prometheus::{IntGauge, Registry};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::context::{Context, PEER_TIMEOUT};
use crate::metrics::register;
use crate::peer_polls::PeerPolls;
use crate::shutdown::Shutdown;

/// Every signer asks every other, so test networks that poll the chain often must not do this as often.
const SHORTEST_PAUSE: Duration = Duration::from_secs(2);
/// An RPC node whose latest block is this many seconds older than another's does not count.
const MOST_LAG: u64 = 60;

#[derive(Clone, Debug)]
pub(crate) struct Gauges {
    signers: IntGauge,
    answering: IntGauge,
    serving: IntGauge,
    wrong_clock: IntGauge,
    threshold: IntGauge,
    rpc_nodes: IntGauge,
    rpc_nodes_answering: IntGauge,
    validators: IntGauge,
    validators_absent: IntGauge,
    chain_proposals: IntGauge,
    /// The same count for other tasks, since no contract's event announces its changes.
    pub(crate) chain_votes: watch::Sender<usize>,
}

/// What a signer's status shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Condition {
    Serving,
    /// No answer, or one from somebody else.
    Silent,
    OtherTime,
    OtherKeys,
    Impaired,
}

/// Looks until the end, and logs who is missing whenever that changes.
pub(crate) async fn watch(
    context: Arc<Context>,
    ledger: Arc<dyn Ledger>,
    nodes: Vec<QueryClient>,
    gauges: Gauges,
    every: Duration,
    shutdown: Shutdown,
) {
    let (mut logged, mut polls) = (Vec::new(), PeerPolls::new(every.max(SHORTEST_PAUSE)));
    while shutdown.sleep(every.max(SHORTEST_PAUSE)).await {
        if !polls.take(logged.is_empty().then(|| context.generations.version())) {
            continue;
        }
        let look =
            futures::future::join(gauges.look_at_signers(&context), gauges.look_at_chain(&context, &*ledger, &nodes));
        let missing = tokio::select! {
            (signers, nodes) = look => [signers, nodes].concat(),
            () = shutdown.triggered() => return,
        };
        if missing != logged {
            let ready = gauges.serving.get();
            let needed = gauges.threshold.get();
            match missing.join(", ") {
                missing if missing.is_empty() => tracing::info!("all signers and RPC nodes work again"),
                missing if ready < needed => {
                    tracing::error!(ready, needed, missing, "the quorum cannot issue ticketbooks: too few signers work")
                }
                missing => tracing::warn!(missing, "some signers or RPC nodes do not work"),
            }
            logged = missing;
        }
    }
}

impl Gauges {
    pub(crate) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(format!("nym_api_{name}"), help));
        Self {
            signers: gauge("quorum_signers", "signers of the key in service, including this one"),
            answering: gauge("quorum_signers_answering", "signers that answer at their announced address"),
            serving: gauge("quorum_signers_serving", "signers that answer and sign with the same key as this one"),
            wrong_clock: gauge(
                "quorum_signers_other_time",
                "signers whose clock differs from this one's by more than ten minutes",
            ),
            threshold: gauge("quorum_threshold", "signers needed for a ticketbook"),
            rpc_nodes: gauge("rpc_nodes", "RPC nodes in the network file and this signer's settings"),
            rpc_nodes_answering: gauge("rpc_nodes_answering", "RPC nodes that answer and keep up with the others"),
            validators: gauge("validators", "validators of the latest block's commit"),
            validators_absent: gauge("validators_absent", "validators without a vote in that commit"),
            chain_proposals: gauge("chain_proposals_open", "proposals that the validators are voting on"),
            chain_votes: watch::Sender::new(0),
        }
    }

    /// Returns those that do not sign.
    async fn look_at_signers(&self, context: &Context) -> Vec<String> {
        let Some(generation) = context.generations.in_service() else { return Vec::new() };
        let signers = &generation.public.signers;
        let answers = join_all(signers.iter().map(|signer| condition(context, signer, generation.epoch_id()))).await;
        set(&self.signers, signers.len());
        let count = |condition| answers.iter().filter(|answer| **answer == condition).count();
        set(&self.answering, signers.len() - count(Condition::Silent));
        set(&self.serving, count(Condition::Serving));
        set(&self.wrong_clock, count(Condition::OtherTime));
        set(&self.threshold, generation.public.threshold);
        let describe = |(signer, condition): (&Signer, Condition)| {
            let reason = match condition {
                Condition::Serving => return None,
                Condition::Silent => "does not answer",
                Condition::OtherTime => "has another time than this one",
                Condition::OtherKeys => "has no share of the key in service",
                Condition::Impaired => "reports that it cannot sign",
            };
            Some(format!("signer {} {reason}", signer.api))
        };
        signers.iter().zip(answers).filter_map(describe).collect()
    }

    /// Returns the nodes that are down or behind.
    async fn look_at_chain(&self, context: &Context, ledger: &dyn Ledger, nodes: &[QueryClient]) -> Vec<String> {
        let times = join_all(nodes.iter().map(block_time)).await;
        let latest = times.iter().flatten().max().copied().unwrap_or_default();
        if context.is_enabled
            && nodes.len() > 1
            && let Ok(Ok(own)) = timeout(PEER_TIMEOUT, ledger.latest_block()).await
        {
            // A block from the future counts as one of now, so that no other node can take this signer out of service.
            let newest = latest.min(context.now().await.unsigned_abs());
            context.health.set(Cause::NodeBehind, newest > own.time.saturating_add(MAX_CLOCK_SKEW));
        }
        let (mut working, mut missing) = (Vec::new(), Vec::new());
        for (node, time) in nodes.iter().zip(times) {
            match time.filter(|time| latest - time <= MOST_LAG) {
                Some(_) => working.push(node),
                None => missing.push(format!("RPC node {}", redacted(&node.config().rpc_url))),
            }
        }
        set(&self.rpc_nodes, nodes.len());
        set(&self.rpc_nodes_answering, working.len());
        if let Some(node) = working.first()
            && let Ok(Ok(latest)) = timeout(PEER_TIMEOUT, node.block(None)).await
            && let Some(commit) = latest.block.last_commit
        {
            set(&self.validators, commit.signatures.len());
            set(&self.validators_absent, commit.signatures.iter().filter(|vote| vote.is_absent()).count());
        }
        // The highest count, so that no node can hide a proposal.
        let open = join_all(working.iter().map(|node| timeout(PEER_TIMEOUT, ChainProposal::open(node)))).await;
        if let Some(count) = open.into_iter().flatten().flatten().map(|open| open.len()).max()
            && self.chain_votes.borrow().ne(&count)
        {
            set(&self.chain_proposals, count);
            self.chain_votes.send_replace(count);
        }
        missing
    }
}

async fn condition(context: &Context, signer: &Signer, epoch_id: u64) -> Condition {
    let key = signer.identity.and_then(|identity| VerifyingKey::from_bytes(&identity).ok());
    let answer = context.peer(&signer.api).signer_status().await.ok();
    let Some(status) =
        answer.filter(|status| key.is_some_and(|key| status.is_signed_by(&key))).map(|status| status.body)
    else {
        return Condition::Silent;
    };
    let (time, now) = (OffsetDateTime::parse(&status.current_time, &Rfc3339), context.now().await);
    if time.is_ok_and(|time| time.unix_timestamp().abs_diff(now) > MAX_CLOCK_SKEW) {
        Condition::OtherTime
    } else if !status.has_signing_keys || status.dkg_ecash_epoch_id != epoch_id {
        Condition::OtherKeys
    } else if status.signer_disabled {
        Condition::Impaired
    } else {
        Condition::Serving
    }
}

async fn block_time(node: &QueryClient) -> Option<u64> {
    Some(timeout(PEER_TIMEOUT, node.latest_block()).await.ok()?.ok()?.time)
}

fn set(gauge: &IntGauge, count: usize) {
    gauge.set(i64::try_from(count).unwrap_or(i64::MAX));
}
