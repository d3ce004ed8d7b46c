//! All lasting tasks of a nym-api, by name. One that only serves what arrives is wrapped in [`idle`], since nothing may arrive.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use nym_epochs::mixnet_of;
use nym_io::net::TcpListener;
use nym_io::supervisor::{Group, Supervisor, idle};
use nym_network::Network;
use nym_server::health::Fact;
use nyxd_client::network_monitors::NetworkMonitors;
use nyxd_client::{Changes, QuorumContracts, parse_address};
use url::Url;

use super::start::Parts;
use super::{Roles, ServiceError, ceremonies};
use crate::dkg::repair;
use crate::epochs::{ConfirmedHistory, Rewarder};
use crate::fence::CopyCheck;
use crate::http::{self, Access};
use crate::maintenance::Cleaner;
use crate::monitor::Monitor;
use crate::shutdown::Shutdown;
use crate::validator_rewarder::ValidatorRewarder;
use crate::vitals::Vitals;
use crate::{availability, governance, history, node};

/// Polls of the chain between two runs of the slow checks, such as those of the balance and the disk.
const SLOW_CHECKS_EVERY: u32 = 3;
/// How long the workers may take to end. One may hang in a request to a chain that is gone.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// The groups are stopped in this order.
#[derive(Debug)]
pub(super) struct Tasks {
    pub(super) supervisor: Supervisor,
    shutdown: Shutdown,
    /// At the shutdown, they finish the requests under way.
    ports: Group,
    /// They end at the shutdown.
    workers: Group,
    /// They serve the others, and are aborted after them.
    support: Group,
}

impl Tasks {
    /// Starts those that answer requests.
    pub(super) fn serve(
        parts: &Parts,
        listener: TcpListener,
        router: Router,
        metrics_port: Option<TcpListener>,
    ) -> Self {
        let Parts { config, options, metrics, shutdown, .. } = parts;
        let supervisor = Supervisor::default();
        let [mut ports, workers, mut support] = std::array::from_fn(|_| supervisor.group());
        let access = Access {
            proxies: config.base.reverse_proxies.clone(),
            priority: options.priority.peers(),
            metrics: metrics.clone(),
            shutdown: shutdown.clone(),
        };
        ports.spawn("HTTP port", idle(http::serve(listener, router, access.clone())));
        if let Some(listener) = metrics_port {
            ports.spawn("metrics port", idle(http::serve(listener, http::metrics_router(metrics.clone()), access)));
        }
        // The vitals report a write that hangs.
        support.spawn("database writer", idle(parts.storage.clone().writer_ended()));
        support.spawn("chain watcher", parts.chain.watcher.clone().failed());
        Self { supervisor, shutdown: shutdown.clone(), ports, workers, support }
    }

    /// Starts those that issue, verify and pay for tickets.
    pub(super) fn sign(&mut self, parts: &Parts, roles: &Roles, batching: BoxFuture<'static, ()>) {
        let Parts { config, context, storage, shutdown, .. } = parts;
        let settings = &config.ecash_signer.debug;
        let chain_rate = settings.quorum_polling_rate;
        let signers_rate = settings.spent_tickets_polling_rate;
        self.support.spawn("ticket batches", batching);
        self.workers.spawn("key follower", roles.keys.clone().run(chain_rate, shutdown.clone()));
        self.workers.spawn("aggregated signatures", roles.signatures.clone().run(chain_rate, shutdown.clone()));
        self.workers.spawn("record handover", roles.memory.clone().run(signers_rate, shutdown.clone()));
        self.workers.spawn("record comparison", roles.memory.clone().keep_comparing(signers_rate, shutdown.clone()));
        self.workers.spawn("spent tickets", roles.spent_tickets.clone().run(shutdown.clone()));
        let cleaner = Cleaner {
            context: context.clone(),
            memory: roles.memory.clone(),
            issuance: roles.issuance.clone(),
            spent_tickets: roles.spent_tickets.clone(),
            storage: storage.clone(),
            settings: settings.clone(),
        };
        self.workers.spawn("cleaner", cleaner.run(shutdown.clone()));
        if let Some(held) = roles.held.clone() {
            self.workers.spawn("held transactions", shutdown.until(idle(held.run())));
        }
        if context.is_enabled {
            self.workers.spawn("voter", roles.proposals.clone().run(chain_rate, shutdown.clone()));
        }
    }

    /// Starts the node directory, in a network that has nodes.
    pub(super) fn follow_nodes(&mut self, parts: &Parts, roles: &Roles) {
        let rate = parts.config.ecash_signer.debug.quorum_polling_rate;
        let Some(loops) = roles.directory.loops(&parts.chain.watcher, rate, &parts.shutdown) else { return };
        self.workers.spawn_together(vec![
            ("bonded nodes", loops.contract),
            ("approved descriptions", loops.approved),
            ("hop statistics", loops.hops),
            ("node descriptions", loops.descriptions),
            ("directory snapshots", loops.saving),
        ]);
    }

    /// Starts those that feed the health model and the gauges.
    pub(super) fn watch_health(&mut self, parts: &Parts, network: Option<&Network>) {
        let Parts { config, context, chain, metrics, shutdown, .. } = parts;
        let observer = context.clone();
        self.support.spawn(
            "progress check",
            self.supervisor.clone().watch_progress(move |stalled| observer.health.observe(&Fact::Tasks { stalled })),
        );
        let vitals = Vitals {
            context: context.clone(),
            chain: chain.clone(),
            storage: parts.storage.clone(),
            database: parts.database.clone(),
            metrics: metrics.clone(),
            minimum_balance: config.ecash_signer.enabled.then_some(config.ecash_signer.debug.minimum_balance),
            chain_time: config.base.chain_time,
        };
        self.workers.spawn("vitals", vitals.watch(slow_rate(parts), shutdown.clone()));
        let nodes = network.map(|network| node::connect_each(config, network)).unwrap_or_default();
        let gauges = metrics.availability.clone();
        let watching = availability::watch(
            context.clone(),
            chain.ledger().clone(),
            nodes,
            gauges,
            slow_rate(parts),
            shutdown.clone(),
        );
        self.workers.spawn("quorum availability", watching);
    }

    /// Starts those that measure and score the nodes.
    pub(super) fn score_nodes(&mut self, parts: &Parts, roles: &Roles, network: &Network) -> Result<(), ServiceError> {
        let Parts { config, chain, metrics, shutdown, .. } = parts;
        let chain_rate = config.ecash_signer.debug.quorum_polling_rate;
        let exchange_rate = config.network_monitor.debug.exchange_rate;
        self.workers.spawn_together(vec![
            (
                "report exchange",
                roles.scores.clone().keep_exchanging(exchange_rate, chain_rate, shutdown.clone()).boxed(),
            ),
            ("scores", roles.scores.clone().keep_current(chain_rate, shutdown.clone()).boxed()),
        ]);
        if config.network_monitor.enabled && roles.directory.mixnet().is_ok() {
            let monitor = Monitor::new(roles, metrics, config, parts.options.monitor_tickets, network);
            if let Some(purchases) = monitor.purchases() {
                self.workers.spawn("monitor purchases", shutdown.until(idle(purchases)));
            }
            self.workers.spawn("monitor", shutdown.until(monitor.run(chain_rate)));
        }
        if let Some(address) = &network.details.contracts.network_monitors_contract_address {
            let contract =
                NetworkMonitors::new(chain.ledger().clone(), parse_address(address, chain.ledger().prefix())?);
            let changes = chain.watcher.changes([contract.address()]);
            self.workers
                .spawn("stress tests", roles.stress.clone().run(contract, changes, exchange_rate, shutdown.clone()));
        }
        Ok(())
    }

    /// Starts the one that lists pending proposals.
    pub(super) fn follow_governance(
        &mut self,
        parts: &Parts,
        roles: &Roles,
        network: &Network,
    ) -> Result<(), ServiceError> {
        let Parts { config, context, chain, metrics, shutdown, .. } = parts;
        let multisig = chain.contracts.multisig.address();
        match governance::Follower::new(node::connect(config, network)?, network, multisig, &chain.watcher) {
            Ok(follower) => {
                let (gauges, feed) = (metrics.governance.clone(), roles.governance_feed.clone());
                let chain_votes = metrics.availability.chain_votes.subscribe();
                let following = follower.run(context.clone(), gauges, feed, chain_votes, slow_rate(parts));
                self.workers.spawn("pending proposals", shutdown.until(following));
            }
            // The other roles may not need the address that is malformed.
            Err(error) => tracing::warn!(%error, "pending proposals cannot be read: correct the network file"),
        }
        Ok(())
    }

    /// Starts those of the history role.
    pub(super) fn record_history(
        &mut self,
        parts: &Parts,
        roles: &Roles,
        network: &Network,
    ) -> Result<(), ServiceError> {
        let Parts { config, options, chain, metrics, shutdown, .. } = parts;
        let Some(store) = roles.history.clone() else { return Ok(()) };
        self.workers.spawn("yields", roles.yields.clone().refresh(store.clone(), shutdown.clone()));
        let rate = config.ecash_signer.debug.quorum_polling_rate;
        let follower = history::follower(node::connect(config, network)?, store, &options.history, rate);
        let following =
            history::follow(follower, chain.watcher.changes([]), metrics.history.clone(), rate, shutdown.clone());
        self.workers.spawn("history", following);
        Ok(())
    }

    /// Starts those that reward nodes, validators and signers.
    pub(super) fn pay_rewards(&mut self, parts: &Parts, roles: &Roles, network: &Network) -> Result<(), ServiceError> {
        let Parts { config, context, chain, metrics, shutdown, .. } = parts;
        if let Ok(mixnet) = mixnet_of(network, chain.ledger().clone()) {
            let changes = chain.watcher.changes([mixnet.address()]);
            self.workers
                .spawn("solvency", metrics.solvency.clone().watch(mixnet, changes, slow_rate(parts), shutdown.clone()));
        }
        if config.validator_rewarder.enabled {
            let rewarder = ValidatorRewarder::open(config, network, context.clone(), metrics)?;
            self.workers.spawn("validator rewarder", rewarder.run(shutdown.clone()));
        }
        if config.rewarding.enabled {
            let first = node::connect(config, network)?;
            let second = node::connect_second(config, network)?;
            let QuorumContracts { dkg, group, .. } = QuorumContracts::of(network, first.clone())?;
            let mixnet = mixnet_of(network, chain.ledger().clone())?;
            let [driving, auditing] = [(); 2].map(|()| chain.watcher.changes([mixnet.address(), group.address()]));
            let rewarder = Arc::new(Rewarder {
                mixnet,
                dkg,
                history: ConfirmedHistory { first, second },
                roles: roles.clone(),
                metrics: metrics.epochs.clone(),
                look: config.rewarding.debug.epoch_polling_rate,
            });
            self.workers.spawn_together(vec![
                ("epoch driver", shutdown.until(rewarder.clone().drive(driving)).boxed()),
                ("epoch audit", shutdown.until(rewarder.watch(auditing)).boxed()),
            ]);
        }
        Ok(())
    }

    /// Starts those of a signer that takes part in key generations at this `address`.
    pub(super) fn generate_keys(
        &mut self,
        parts: &Parts,
        roles: &Roles,
        network: &Network,
        address: Url,
        changes: Changes,
        chain_id: Option<String>,
    ) -> Result<(), ServiceError> {
        let copy_check = Arc::new(CopyCheck::new(roles.memory.clone(), address));
        self.workers.spawn("copy check", copy_check.clone().run(slow_rate(parts), parts.shutdown.clone()));
        self.workers.spawn("share repair", repair::run(roles.memory.clone(), slow_rate(parts), parts.shutdown.clone()));
        self.workers.spawn("key generation", ceremonies::task(parts, network, changes, copy_check, chain_id)?);
        Ok(())
    }

    /// Takes no new requests, lets those under way finish, and ends all tasks.
    pub(super) async fn stop(&mut self) {
        self.begin_stop();
        self.ports.join().await;
        if tokio::time::timeout(STOP_TIMEOUT, self.workers.join()).await.is_err() {
            tracing::debug!("a task did not end in time");
        }
        let aborting = futures::future::join(self.workers.abort(), self.support.abort());
        let _one_blocks_its_thread = tokio::time::timeout(STOP_TIMEOUT, aborting).await;
    }

    fn begin_stop(&self) {
        self.supervisor.begin_stop();
        self.shutdown.trigger();
    }
}

impl Drop for Tasks {
    fn drop(&mut self) {
        self.begin_stop();
        self.ports.detach();
    }
}

fn slow_rate(parts: &Parts) -> Duration {
    SLOW_CHECKS_EVERY * parts.config.ecash_signer.debug.quorum_polling_rate
}
