//! Counters and gauges for Prometheus, served at `/metrics`.

use prometheus::{
    Encoder, Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry,
    TextEncoder,
};

/// All of them; clones share the values. Every service of a process has its own registry.
#[derive(Clone, Debug)]
pub struct Metrics {
    registry: Registry,
    /// Epoch of the keys in service; −1 before the first.
    pub epoch: IntGauge,
    /// Of the rewarder.
    pub epochs: EpochMetrics,
    /// Ticketbooks signed, by type.
    pub issued: IntCounterVec,
    /// Answers that were repeated to the same request.
    pub repeated_signatures: IntCounter,
    /// Requests under blacklisted keys.
    pub blacklisted_requests: IntCounter,
    /// Attempts to broadcast buyers' transactions, and transactions that found no room, by outcome.
    pub(crate) held_transactions: IntCounterVec,
    /// Tickets, by what was said of them.
    pub tickets: IntCounterVec,
    /// Tickets verified together.
    pub batch_size: Histogram,
    /// Users found to have spent a ticket twice.
    pub double_spenders: IntCounter,
    /// Proposals made, by kind.
    pub proposals: IntCounterVec,
    /// Votes on others' proposals.
    pub votes: IntCounterVec,
    /// Batches of tickets that a vote was promised for.
    pub redemptions: IntCounter,
    /// Wrong parts of shared signatures that other signers gave.
    pub bad_parts: IntCounter,
    /// Wrong segments of other signers' shards.
    pub bad_shards: IntCounter,
    /// Pages of earlier deposits that are not completely known: those deposits are refused meanwhile.
    pub memory_pages_missing: IntGauge,
    /// Nodes that the chain knows.
    pub bonded_nodes: IntGauge,
    /// Those of them that are listed, since they say where they are.
    pub described_nodes: IntGauge,
    /// 1 while it serves descriptions that are approved for this epoch.
    pub(crate) descriptions_approved: IntGauge,
    /// Nodes that have signed other keys than the approved ones.
    pub(crate) conflicting_nodes: IntGauge,
    /// Seconds since the chain confirmed the list of nodes.
    pub(crate) topology_age: IntGauge,
    /// Of monitor and scoreboard.
    pub scores: Scores,
    /// Of the validator rewarder.
    pub validator_rewards: ValidatorRewards,
    /// Seconds per request, by route and status.
    pub requests: HistogramVec,
    /// Open connections.
    pub connections: IntGauge,
    /// Connections refused because their address had its share.
    pub refused_connections: IntCounter,
    /// Answers in which the two nodes of the chain differ.
    pub node_disagreements: IntCounter,
    /// Deposits for which this signer and another have signed different requests.
    pub(crate) conflicting_deposits: IntCounter,
    pub(crate) impaired: IntGaugeVec,
    pub(crate) members_without_share: IntGauge,
    pub(crate) share_backed_up: IntGauge,
    pub(crate) waiting_payouts: IntGauge,
    pub(crate) history: crate::history::Gauges,
    pub(crate) hops: crate::directory::hops::Gauges,
    pub(crate) governance: crate::governance::Gauges,
    pub(crate) solvency: crate::solvency::Gauges,
    pub(crate) availability: crate::availability::Gauges,
    /// Ticketbooks that the monitor has bought, and attempts that gave none.
    pub(crate) monitor_purchases: IntCounter,
    pub(crate) monitor_purchase_failures: IntCounter,
    /// What is looked at once in a while.
    pub vitals: Vitals,
}

/// What is measured, and by whom.
#[derive(Clone, Debug)]
pub struct Scores {
    /// Nodes that have a score.
    pub nodes: IntGauge,
    /// Monitors whose reports count.
    pub voters: IntGauge,
    /// Monitors that something is held against, by kind.
    pub findings: IntGaugeVec,
    /// 1 if this process measures.
    pub monitor_enabled: IntGauge,
    /// Its reports that are not void.
    pub reports: IntCounter,
    /// Its loops.
    pub loops_sent: IntCounter,
    /// Those that came back.
    pub loops_returned: IntCounter,
}

impl Scores {
    fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(format!("nym_api_{name}"), help));
        let counter = |name: &str, help: &str| register(registry, IntCounter::new(format!("nym_api_{name}"), help));
        let findings = Opts::new("nym_api_monitors_named", "monitors with recorded misconduct");
        Self {
            nodes: gauge("nodes_scored", "nodes that have a score"),
            voters: gauge("monitors_voting", "monitors whose reports count"),
            findings: register(registry, IntGaugeVec::new(findings, &["kind"])),
            monitor_enabled: gauge("monitor_enabled", "1 if this process measures nodes"),
            reports: counter("monitor_reports_total", "reports signed that are not void"),
            loops_sent: counter("monitor_loops_sent_total", "loops sent through the mixnet"),
            loops_returned: counter("monitor_loops_returned_total", "loops that came back"),
        }
    }
}

/// What an operator should hear of before it stops the signer.
#[derive(Clone, Debug)]
pub struct Vitals {
    /// Balance of the account in base units.
    pub balance: IntGauge,
    /// What it should hold.
    pub minimum_balance: IntGauge,
    /// Seconds since this signer heard of a new block.
    pub silence: IntGauge,
    /// 1 while a failed key generation waits for its next attempt.
    pub failed_ceremony: IntGauge,
    /// Seconds by which a key generation has overrun its phase, waiting for somebody to go on.
    pub overdue_ceremony: IntGauge,
    /// Votes that are decided and not on the chain yet.
    pub waiting_votes: IntGauge,
    /// Double spenders and deposits that the quorum has not decided on.
    pub waiting_accusations: IntGauge,
    /// Bytes of the database, its log included.
    pub database: IntGauge,
    /// Bytes that are free where it lies.
    pub free_disk: IntGauge,
}

impl Vitals {
    fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(format!("nym_api_{name}"), help));
        Self {
            balance: gauge("account_balance", "account balance, in base units"),
            minimum_balance: gauge("account_balance_minimum", "configured minimum balance, in base units"),
            silence: gauge("seconds_since_new_block", "seconds since this signer saw a new block"),
            failed_ceremony: gauge(
                "key_generation_failed",
                "1 while a failed key generation waits for its next attempt",
            ),
            overdue_ceremony: gauge("key_generation_overdue_seconds", "seconds past the deadline of the DKG phase"),
            waiting_votes: gauge("votes_waiting", "votes decided but not yet cast on the chain"),
            waiting_accusations: gauge(
                "accusations_waiting",
                "double spends and forfeited deposits awaiting the quorum's decision",
            ),
            database: gauge("database_bytes", "size of the database, including its write-ahead log"),
            free_disk: gauge("disk_free_bytes", "free space on the database's file system"),
        }
    }
}

/// What validators and signers are paid.
#[derive(Clone, Debug)]
pub struct ValidatorRewards {
    /// Base units.
    pub paid: IntCounter,
    /// Payments that are owed.
    pub unpaid: IntGauge,
    /// Attempts that failed.
    pub failures: IntCounter,
}

impl ValidatorRewards {
    fn new(registry: &Registry) -> Self {
        let opts = |name: &str, help: &str| Opts::new(format!("nym_api_validator_rewards_{name}"), help);
        Self {
            paid: register(registry, IntCounter::with_opts(opts("paid_total", "base units paid"))),
            unpaid: register(registry, IntGauge::with_opts(opts("unpaid", "payments that are owed"))),
            failures: register(registry, IntCounter::with_opts(opts("failures_total", "attempts that failed"))),
        }
    }
}

/// How the mixnet's epochs are turned.
#[derive(Clone, Debug)]
pub struct EpochMetrics {
    /// The current epoch, counted since the network began.
    pub current: IntGauge,
    /// Seconds since it should have ended.
    pub overdue: IntGauge,
    /// Epochs that ended without approvals and are not paid yet.
    pub unpaid: IntGauge,
    /// Gas of this member's transitions.
    pub gas: IntCounter,
    /// Its attempts that failed.
    pub failures: IntCounter,
    /// Of the last 24 epochs, those that it could not audit.
    pub unaudited: IntGauge,
    /// What it found in the others, by rewarder and verdict.
    pub findings: IntGaugeVec,
}

impl EpochMetrics {
    fn new(registry: &Registry) -> Self {
        let opts = |name: &str, help: &str| Opts::new(format!("nym_api_epoch_{name}"), help);
        let gauge = |name, help| register(registry, IntGauge::with_opts(opts(name, help)));
        let counter = |name, help| register(registry, IntCounter::with_opts(opts(name, help)));
        let findings = opts("findings", "findings from verifying the last 24 epochs");
        Self {
            current: gauge("current", "the mixnet's epoch, counted since the network began"),
            overdue: gauge("overdue_seconds", "seconds since the current epoch should have ended"),
            unpaid: gauge("unpaid", "epochs that ended without enough approvals and are not paid yet"),
            gas: counter("gas_total", "gas used by this rewarder to advance epochs"),
            failures: counter("failures_total", "failed attempts of this rewarder to advance an epoch"),
            unaudited: gauge("audits_missing", "epochs among the last 24 that are not verified"),
            findings: register(registry, IntGaugeVec::new(findings, &["rewarder", "verdict"])),
        }
    }
}

impl Metrics {
    /// All at zero.
    pub fn new() -> Self {
        let registry = Registry::new();
        let counter = |name: &str, help: &str| register(&registry, IntCounter::new(format!("nym_api_{name}"), help));
        let counters = |name: &str, help: &str, label: &str| {
            register(&registry, IntCounterVec::new(Opts::new(format!("nym_api_{name}"), help), &[label]))
        };
        Self {
            epoch: register(
                &registry,
                IntGauge::new("nym_api_keys_in_service_epoch", "epoch of the keys in service, -1 before the first"),
            ),
            epochs: EpochMetrics::new(&registry),
            issued: counters("ticketbooks_issued_total", "ticketbooks signed", "type"),
            repeated_signatures: counter("signatures_repeated_total", "answers repeated to the same request"),
            blacklisted_requests: counter("blacklisted_requests_total", "requests under blacklisted keys"),
            held_transactions: counters("held_transactions_total", "what came of buyers' transactions", "outcome"),
            tickets: counters("tickets_total", "tickets presented", "outcome"),
            batch_size: register(
                &registry,
                Histogram::with_opts(
                    HistogramOpts::new("nym_api_verification_batch_size", "tickets verified together")
                        .buckets(vec![1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0]),
                ),
            ),
            double_spenders: counter("double_spenders_total", "users found to have spent a ticket twice"),
            proposals: counters("proposals_total", "proposals made", "kind"),
            votes: counters("votes_total", "votes on proposals", "vote"),
            redemptions: counter("redemptions_total", "batches of tickets that a vote was promised for"),
            bad_parts: counter("bad_signature_parts_total", "invalid partial signatures from other signers"),
            bad_shards: counter("bad_shard_segments_total", "invalid segments of other signers' spent-ticket shards"),
            memory_pages_missing: register(
                &registry,
                IntGauge::new(
                    "nym_api_memory_pages_missing",
                    "pages of earlier deposits that are not fully synchronised",
                ),
            ),
            bonded_nodes: register(&registry, IntGauge::new("nym_api_nodes_bonded", "nodes bonded on the chain")),
            descriptions_approved: register(
                &registry,
                IntGauge::new(
                    "nym_api_descriptions_approved",
                    "1 while this API serves node descriptions that are approved for the epoch",
                ),
            ),
            conflicting_nodes: register(
                &registry,
                IntGauge::new("nym_api_nodes_conflicting", "nodes that have signed other keys than the approved ones"),
            ),
            described_nodes: register(
                &registry,
                IntGauge::new("nym_api_nodes_described", "bonded nodes that are listed"),
            ),
            topology_age: register(
                &registry,
                IntGauge::new("nym_api_topology_age_seconds", "seconds since the chain confirmed the list of nodes"),
            ),
            scores: Scores::new(&registry),
            validator_rewards: ValidatorRewards::new(&registry),
            requests: register(
                &registry,
                HistogramVec::new(
                    HistogramOpts::new("nym_api_request_seconds", "time per request"),
                    &["route", "status"],
                ),
            ),
            connections: register(&registry, IntGauge::new("nym_api_connections", "open connections")),
            refused_connections: counter("connections_refused_total", "refusals due to per-address limits"),
            node_disagreements: counter("node_disagreements_total", "responses in which the two RPC nodes differ"),
            conflicting_deposits: counter(
                "conflicting_deposits_total",
                "deposits for which another signer has signed another request",
            ),
            impaired: crate::health::Health::gauges(&registry),
            members_without_share: register(
                &registry,
                IntGauge::new(
                    "nym_api_quorum_members_without_share",
                    "voting members that the key in service has no share for",
                ),
            ),
            share_backed_up: register(
                &registry,
                IntGauge::new("nym_api_share_backed_up", "1 if the share backup has every key share of this signer"),
            ),
            waiting_payouts: register(
                &registry,
                IntGauge::new("nym_api_payouts_waiting", "payouts that have passed and are not executed"),
            ),
            history: crate::history::Gauges::new(&registry),
            hops: crate::directory::hops::Gauges::new(&registry),
            governance: crate::governance::Gauges::new(&registry),
            solvency: crate::solvency::Gauges::new(&registry),
            availability: crate::availability::Gauges::new(&registry),
            monitor_purchases: counter("monitor_purchases_total", "ticketbooks that the monitor has bought"),
            monitor_purchase_failures: counter(
                "monitor_purchase_failures_total",
                "times that the monitor needed a ticketbook and got none",
            ),
            vitals: Vitals::new(&registry),
            registry,
        }
    }

    /// The text that Prometheus reads.
    pub fn render(&self) -> String {
        let mut text = Vec::new();
        if let Err(error) = TextEncoder::new().encode(&self.registry.gather(), &mut text) {
            tracing::warn!(%error, "the metrics cannot be written");
        }
        String::from_utf8(text).unwrap_or_default()
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

pub(crate) fn register<C: prometheus::core::Collector + Clone + 'static>(
    registry: &Registry,
    collector: prometheus::Result<C>,
) -> C {
    let collector = collector.expect("names and labels are constants that Prometheus accepts");
    registry.register(Box::new(collector.clone())).expect("every name is registered once");
    collector
}
