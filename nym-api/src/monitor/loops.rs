//! Loops in traffic: clients of the monitor send packets to themselves through the active set, at random moments of the round.
//!
//! A mixnode cannot tell them from other packets, so it gains nothing by serving tests only. A gateway sees its clients' addresses,
//! and may know the monitor's.

use std::time::Duration;

use futures::future::join_all;
use nym_epochs::scores::Loop;
use nym_packets::KeyRotation;
use nym_sdk::mixnet::probe::{Probe, Session};
use nym_sdk::{BandwidthControllerError, GatewayClientError};
use rand::Rng as _;
use rand::rngs::OsRng;
use rand::seq::SliceRandom as _;
use tokio::time::{Instant, timeout_at};

use super::Round;
use super::probes::{Target, await_missing};

/// Gateways at which loops start in one round. Each may cost a ticket a week.
const GATEWAYS: usize = 16;
/// By which a loop may miss its moment.
const LONGEST_LAG: Duration = Duration::from_secs(30);

/// Nodes, with where each was when the round began if it said so.
type Nodes = Vec<(u32, Option<Target>)>;
/// The mixnodes of each layer; none is empty.
type Layers = [Nodes; 3];

impl Round<'_> {
    /// Sends loops for `span`, and tells what became of them. There are none while a layer is empty.
    pub(super) async fn send_loops(&self, span: Duration) -> Vec<Loop> {
        let (end, set) = (Instant::now() + span, &self.snapshot.registry().rewarded_set);
        let layers =
            [self.targets(&set.layer1).await, self.targets(&set.layer2).await, self.targets(&set.layer3).await];
        let gateways = self.targets(&[&set.entry_gateways[..], &set.exit_gateways].concat()).await;
        let mut gateways: Vec<_> = gateways.into_iter().filter_map(|(_, target)| target).collect();
        gateways.shuffle(&mut OsRng);
        gateways.truncate(GATEWAYS);
        if gateways.is_empty() || layers.iter().any(Vec::is_empty) {
            return Vec::new();
        }
        let widest = layers.iter().map(Vec::len).fold(gateways.len(), usize::max);
        let each = (widest * usize::from(self.monitor.settings.loops_per_node)).div_ceil(gateways.len());
        let clients =
            gateways.iter().map(|gateway| self.loops_from(gateway, &layers, each.min(Probe::MOST_PACKETS), end));
        join_all(clients).await.concat()
    }

    /// Nodes as the directory lists them. Only those without a key for this rotation are asked now.
    async fn targets(&self, node_ids: &[u32]) -> Nodes {
        let targets = join_all(node_ids.iter().map(|node_id| self.target(*node_id))).await;
        node_ids.iter().copied().zip(targets).collect()
    }

    async fn target(&self, node_id: u32) -> Option<Target> {
        if let Some(listed) = self.listed(node_id) {
            return Some(listed);
        }
        let node = &self.snapshot.registry().node(node_id)?.bond_information.node;
        Target::new(node_id, &self.monitor.directory.describe(node).await.ok()?, self.snapshot, self.rotation).ok()
    }

    async fn loops_from(&self, gateway: &Target, layers: &Layers, count: usize, end: Instant) -> Vec<Loop> {
        let mut probe = self.monitor.senders.take(gateway);
        let mut entered = probe.enter(gateway.websocket).await;
        let lacks_tickets = matches!(
            entered,
            Err(GatewayClientError::BandwidthControllerError(BandwidthControllerError::NoCredentialsAvailable))
        );
        if lacks_tickets
            && let Some(purchases) = &self.monitor.purchases
            && purchases.request(end).await
        {
            drop(entered);
            entered = probe.enter(gateway.websocket).await;
        }
        let loops = match entered {
            Ok(session) => self.circulate(session, gateway, layers, moments(count, end)).await,
            Err(error) => {
                tracing::debug!(gateway.node_id, %error, "cannot send loop packets through a gateway");
                Vec::new()
            }
        };
        self.monitor.senders.put_back(gateway, probe);
        loops
    }

    async fn circulate(
        &self,
        mut session: Session<'_>,
        gateway: &Target,
        layers: &Layers,
        moments: Vec<Instant>,
    ) -> Vec<Loop> {
        let draw = || {
            let [first, second, third] = layers.each_ref().map(|layer| layer[OsRng.gen_range(0..layer.len())]);
            [first, second, third, (gateway.node_id, Some(*gateway))]
        };
        let way = |route: [(u32, Option<Target>); 4]| -> Option<Vec<_>> {
            route.into_iter().map(|(node_id, at_first)| Some(self.listed(node_id).or(at_first)?.waypoint)).collect()
        };
        let (mut loops, mut unsendable) = (Vec::new(), Vec::new());
        'sending: for moment in moments {
            while let Ok(is_open) = timeout_at(moment, session.receive()).await {
                if !is_open {
                    break 'sending;
                }
            }
            // A gateway that reads slowly must not hold up the report.
            if moment.elapsed() > LONGEST_LAG {
                break;
            }
            let route = draw();
            if route.iter().any(|(node_id, _)| self.monitor.scores.is_in_maintenance(*node_id)) {
                continue;
            }
            let packet =
                way(route).and_then(|there| session.packet(&there, way(draw()).as_ref().unwrap_or(&there)).ok());
            let route = route.map(|(node_id, _)| node_id);
            let Some(packet) = packet else {
                // Lost, or a node could stay out of all loops by what it says of itself.
                unsendable.push(Loop { route, returned: false });
                continue;
            };
            loops.push(Loop { route, returned: true });
            if !session.send(packet, KeyRotation::from_id(self.rotation)).await {
                break;
            }
        }
        await_missing(&mut session, self.monitor.settings.packet_patience).await;
        session.missing().for_each(|number| loops[number].returned = false);
        [loops, unsendable].concat()
    }

    /// A node where clients would find it now: it may have moved during the round.
    fn listed(&self, node_id: u32) -> Option<Target> {
        let listed = self.monitor.directory.snapshot().ok()?;
        Target::new(node_id, listed.description(node_id)?, &listed, self.rotation).ok()
    }
}

/// So many moments from now to `end`, each drawn by itself: a Poisson process, as that of clients is.
fn moments(count: usize, end: Instant) -> Vec<Instant> {
    let now = Instant::now();
    let mut moments: Vec<_> = (0..count).map(|_| now + (end - now).mul_f64(rand::random())).collect();
    moments.sort();
    moments
}
