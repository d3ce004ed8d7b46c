//! The monitor: measures every bonded node in every epoch, and signs a report (`docs/protocol/scores.md`).
//!
//! A round has two parts that run side by side: [`direct`] tests of each node at a moment that nobody knows, and [`loops`] among
//! the network's packets all the time. The monitor only calls out: it needs no open port.

mod budget;
mod direct;
mod loops;
mod probes;
mod purchases;
mod services;

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use futures::future::join_all;
use nym_epochs::scores::{Confidence, MonitorId, Report, ReportBody, ReportError, Traffic, is_void};
use nym_files::FileError;
use nym_io::supervisor;
use nym_net::Route;
use nym_network::Network;
use nym_sdk::mixnet::probe::Tickets;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::types::ConfigScoreParams;
use nyxd_client::{ClientError, Ledger};
use parking_lot::Mutex;
use probes::Probes;
use purchases::Purchases;
pub use purchases::check_purchases;
use tokio::time::{Instant, sleep};

use crate::config::{Config, MonitorDebug, MonitorPurchases};
use crate::context::Context;
use crate::directory::{Directory, Snapshot};
use crate::metrics::{self, Metrics};
use crate::scores::{Scoreboard, StressTests};
use crate::service::Roles;

/// Measures nodes.
pub(crate) struct Monitor {
    identity: MonitorId,
    context: Arc<Context>,
    directory: Arc<Directory>,
    scores: Arc<Scoreboard>,
    stress: Option<Arc<StressTests>>,
    metrics: metrics::Scores,
    settings: MonitorDebug,
    /// The clients of tests, and those of loops, which have bandwidth.
    listeners: Probes,
    senders: Probes,
    purchases: Option<Arc<Purchases>>,
    /// Its secret and pre-shared key at every VPN gateway, so that it takes one place there.
    wireguard_keys: [[u8; 32]; 2],
    /// How long the tests of the last round took.
    tests_took: Mutex<Duration>,
}

/// The measurements of one epoch, while they are made.
struct Round<'m> {
    monitor: &'m Monitor,
    snapshot: &'m Snapshot,
    rotation: u32,
    params: ConfigScoreParams,
    /// The monitor's own reports of the window, the oldest first.
    earlier: Vec<Arc<Report>>,
}

#[derive(Debug, thiserror::Error)]
enum RoundError {
    #[error(transparent)]
    Chain(#[from] ClientError),
    #[error(transparent)]
    Disk(#[from] FileError),
    #[error("the report is invalid: {0}")]
    Report(#[from] ReportError),
}

impl Monitor {
    pub(crate) fn new(
        roles: &Roles,
        metrics: &Metrics,
        config: &Config,
        purchases: MonitorPurchases,
        network: &Network,
    ) -> Self {
        let tickets =
            purchases.ticketbooks(config).map(|store| Tickets::new(store, network.details.clone(), Route::direct()));
        Self {
            identity: MonitorId(roles.context.identity.verifying_key().to_bytes()),
            context: roles.context.clone(),
            directory: roles.directory.clone(),
            scores: roles.scores.clone(),
            stress: config.network_monitor.use_stress_testing_data.then(|| roles.stress.clone()),
            metrics: metrics.scores.clone(),
            settings: config.network_monitor.debug.clone(),
            wireguard_keys: rand::random(),
            tests_took: Mutex::default(),
            listeners: Probes::new(None),
            senders: Probes::new(tickets),
            purchases: Purchases::new(roles, metrics, config, purchases).map(Arc::new),
        }
    }

    /// Checks every `interval` whether an epoch lacks its report. It returns only in a network without a mixnet contract.
    pub(crate) async fn run(self, interval: Duration) {
        let Ok(mixnet) = self.directory.mixnet() else { return };
        self.metrics.monitor_enabled.set(1);
        loop {
            supervisor::sleep(interval).await;
            let Ok(snapshot) = self.directory.snapshot() else { continue };
            let is_due = !self.has_reported(snapshot.registry().interval.current_epoch_absolute_id());
            if !is_due || !self.scores.listed_monitors().contains(self.identity) {
                continue;
            }
            // The tests are spread over the epoch, and each has its own timeout.
            let pause = match supervisor::idle(self.round(mixnet, &snapshot)).await {
                Ok(()) => self.settings.rest,
                Err(error) => {
                    tracing::warn!(%error, "cannot produce a report for a measurement round");
                    self.settings.retry_pause
                }
            };
            drop(snapshot);
            supervisor::sleep(pause).await;
        }
    }

    /// What buys its tickets, if it may buy any.
    pub(crate) fn purchases(&self) -> Option<impl Future<Output = ()> + use<>> {
        Some(self.purchases.clone()?.run(self.settings.retry_pause))
    }

    async fn round(&self, mixnet: &Mixnet<Arc<dyn Ledger>>, snapshot: &Snapshot) -> Result<(), RoundError> {
        let registry = snapshot.registry();
        let begun_in = registry.interval.current_epoch_absolute_id();
        // After a restore the others have reports that this monitor must not sign again.
        self.scores.exchange().await;
        let first_block = mixnet.ledger().latest_block().await?.height;
        let round = Round {
            monitor: self,
            snapshot,
            rotation: registry.key_rotation.rotation_id(begun_in),
            params: mixnet.state_params().await?.config_score_params,
            earlier: self
                .scores
                .listed_reports(begun_in)
                .into_iter()
                .filter(|report| report.monitor == self.identity)
                .collect(),
        };
        [&self.listeners, &self.senders].into_iter().for_each(|probes| probes.retain(registry));
        // The report shall reach the others before the epoch is paid.
        let left = u64::try_from(registry.interval.epoch_end_unix() - self.context.now().await).unwrap_or(0);
        let span = Duration::from_secs(left).min(self.settings.longest_round).mul_f64(0.97);
        let tests = async {
            let needed = (4 * self.settings.retry_pause).max(self.tests_took.lock().mul_f64(1.25));
            sleep(span.saturating_sub(needed).mul_f64(rand::random())).await;
            // After the pause, because nodes follow a new version within minutes.
            let releases: Vec<_> =
                mixnet.node_version_history().map_ok(|entry| entry.version_information).try_collect().await?;
            let (began, mut nodes) = (Instant::now(), round.test_all(&releases).await);
            round.test_services(&mut nodes).await;
            *self.tests_took.lock() = began.elapsed();
            Ok::<_, RoundError>(nodes)
        };
        let (mut nodes, loops) = tokio::try_join!(tests, async { Ok(round.send_loops(span).await) })?;

        let now = mixnet.current_interval().await?.interval.current_epoch_absolute_id();
        // Epochs that catch up are shorter than a round.
        let epoch = begun_in.max(now.saturating_sub(1));
        if registry.key_rotation.rotation_id(now) != round.rotation || self.has_reported(epoch) {
            tracing::info!(
                epoch,
                "discarding a measurement round: the packet keys have rotated, or the epoch already has a report"
            );
            return Ok(());
        }
        let (traffic, confidence) = (Traffic::attribute(&loops), Confidence::of(&loops));
        for node in &mut nodes {
            node.traffic = traffic.get(&node.node).copied();
            let external = self.stress.as_ref().and_then(|stress| stress.of(node.node));
            node.stress = node.stress.into_iter().chain(external).min();
        }
        let has_role = |node_id| registry.rewarded_set.role(node_id).assigned().is_some();
        let previous = self.scores.last_of(self.identity).map(|last| last.hash);
        let void = is_void(&nodes, &round.earlier, has_role) && !self.line_works(mixnet, first_block).await;
        if void {
            tracing::warn!(
                epoch,
                "most nodes and members are unreachable, so this report is void: check this machine's connection"
            );
        }
        let (mixnet, monitor) = (mixnet.address().to_string(), self.identity);
        let body = ReportBody { mixnet, epoch, monitor, previous, void, confidence, nodes };
        self.scores.keep(Arc::new(Report::sign(body, &self.context.identity)?)).await?;
        self.metrics.reports.inc_by((!void).into());
        self.metrics.loops_sent.inc_by(confidence.loops.1.into());
        self.metrics.loops_returned.inc_by(confidence.loops.0.into());
        Ok(())
    }

    /// Whether blocks have arrived since `first_block`, and most members answer, this one included.
    async fn line_works(&self, mixnet: &Mixnet<Arc<dyn Ledger>>, first_block: u64) -> bool {
        let Some(generation) = self.context.generations.in_service() else { return false };
        let signers = &generation.public.signers;
        let answers = signers.iter().map(async |signer| {
            self.context.is_this(signer) || self.context.peer(&signer.api).signer_status().await.is_ok()
        });
        let answering = join_all(answers).await.into_iter().filter(|answers| *answers).count();
        2 * answering > signers.len()
            && mixnet.ledger().latest_block().await.is_ok_and(|block| block.height > first_block)
    }

    fn has_reported(&self, epoch: u32) -> bool {
        self.scores.last_of(self.identity).is_some_and(|last| last.epoch >= epoch)
    }
}
