//! Tests of single nodes: description, clock, ports, and packets that the monitor hands to the node's own mix port.
//!
//! A gateway has to deliver them to the monitor's client there, so no other node takes part. A mixnode forwards to nodes only, so
//! its packets are received at a *witness*: a gateway that has just delivered all of its own. A witness could drop a victim's
//! packets; so every try has another one, the best try counts, and a witness that has served a node well is asked first next time.

use std::time::Duration;

use futures::{StreamExt as _, stream};
use nym_api_requests::directory::NodeRole;
use nym_epochs::scores::{Configuration, Count, Fault, Hundredths, Measurement};
use nym_node_links::dial;
use nym_packets::{Frame, FrameVersion, KeyRotation, NoiseVersion, OutgoingPacket, SecretKey};
use nym_sdk::mixnet::probe::{Session, Waypoint};
use nym_topology::AskingError;
use nyxd_client::machine_time;
use nyxd_client::mixnet::contract::types::{HistoricalNymNodeVersion, NymNodeBond};
use rand::rngs::OsRng;
use rand::seq::SliceRandom as _;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use super::Round;
use super::probes::{TICK, Target, await_missing};

/// Tries that have to fail before a failure counts.
pub(super) const TRIES: usize = 3;
/// Tries at most, with those that tell nothing.
const PASSES: usize = 5;
/// Nodes that are tested at the same time.
pub(super) const AT_ONCE: usize = 32;
/// For a connection to a mix port, and for writing to it.
const LINK_PATIENCE: Duration = Duration::from_secs(5);
/// For one try, whatever node and witness do to drag it out.
const TRY_PATIENCE: Duration = Duration::from_secs(60);
/// A monitor whose own timer is so late cannot tell whose fault a time-out is.
const STALL: Duration = Duration::from_millis(400);
/// Seconds by which clocks may differ without a remark.
const CLOCK_TOLERANCE: u32 = 30;

/// A node and its tries in this round.
struct Subject<'b> {
    bond: &'b NymNodeBond,
    /// It has to forward packets, not to deliver them.
    mixes: bool,
    tries: Vec<Measurement>,
    target: Option<Target>,
}

impl Round<'_> {
    /// Tests every bonded node, by ascending number.
    pub(super) async fn test_all(&self, releases: &[HistoricalNymNodeVersion]) -> Vec<Measurement> {
        let subject = |bond| Subject { bond, mixes: self.mixes(bond), tries: Vec::new(), target: None };
        let mut subjects: Vec<_> = self.snapshot.registry().bonds().map(subject).collect();
        subjects.shuffle(&mut OsRng);
        for pass in 1..=PASSES {
            for mixes in [false, true] {
                let witnesses: Vec<_> = subjects.iter().filter_map(Subject::as_witness).collect();
                let open =
                    subjects.iter_mut().filter(|subject| subject.mixes == mixes && verdict(&subject.tries).is_none());
                let tries: Vec<_> = open.map(|subject| self.try_once(subject, &witnesses, releases)).collect();
                stream::iter(tries).buffer_unordered(AT_ONCE).count().await;
            }
            if pass < PASSES && subjects.iter().any(|subject| verdict(&subject.tries).is_none()) {
                sleep(self.monitor.settings.retry_pause).await;
            }
        }
        subjects.sort_by_key(|subject| subject.bond.node_id);
        let unknown = |node| Measurement { node, fault: Some(Fault::Inconclusive), ..Measurement::default() };
        subjects.iter().map(|subject| verdict(&subject.tries).unwrap_or(unknown(subject.bond.node_id))).collect()
    }

    /// A node is tested in its role, and without one as a gateway if it says that it is one.
    fn mixes(&self, bond: &NymNodeBond) -> bool {
        match self.snapshot.registry().rewarded_set.role(bond.node_id) {
            NodeRole::Mixnode { .. } => true,
            NodeRole::EntryGateway | NodeRole::ExitGateway => false,
            NodeRole::Standby | NodeRole::Inactive => {
                !self.snapshot.description(bond.node_id).is_some_and(|said| said.roles.gateway_enabled)
            }
        }
    }

    async fn try_once(&self, subject: &mut Subject<'_>, witnesses: &[Target], releases: &[HistoricalNymNodeVersion]) {
        let mut seen = Measurement { node: subject.bond.node_id, ..Measurement::default() };
        let (result, has_stalled) =
            watched(timeout(TRY_PATIENCE, Box::pin(self.test(subject, witnesses, releases, &mut seen)))).await;
        let result = match result.unwrap_or(Ok(0)) {
            _ if self.monitor.scores.is_in_maintenance(seen.node) => Err(Fault::Maintenance),
            result if has_stalled && 2 * result.unwrap_or(0) < self.packets() => Err(Fault::Inconclusive),
            result => result,
        };
        subject.tries.push(Measurement {
            direct: result.ok().map(|back| Count(back, self.packets())),
            fault: result.err(),
            ..seen
        });
    }

    /// How many packets come back. What else there is to see goes into `seen`.
    async fn test(
        &self,
        subject: &mut Subject<'_>,
        witnesses: &[Target],
        releases: &[HistoricalNymNodeVersion],
        seen: &mut Measurement,
    ) -> Result<u16, Fault> {
        let (directory, node) = (&self.monitor.directory, &subject.bond.node);
        let said = directory.describe(node).await.map_err(|error| fault(&error))?;
        let (build, terms) = (&said.build, said.details.accepted_operator_terms_and_conditions);
        seen.configuration =
            Some(Configuration::new(&build.binary_name, &build.build_version, terms, &self.params, releases));
        seen.clock = directory.date_of(node).await.and_then(|date| clock(&date, machine_time()));
        let target = *subject.target.insert(Target::new(seen.node, &said, self.snapshot, self.rotation)?);
        let address = target.waypoint.0.ip();
        if said.answered_from != Some(address) && directory.borrows(self.snapshot, node, address).await {
            return Err(Fault::Address);
        }

        let (gateway, route, unreachable) = if subject.mixes {
            let witness = self.witness(subject, witnesses).ok_or(Fault::Inconclusive)?;
            seen.via = Some(witness.node_id);
            (witness, vec![target.waypoint, witness.waypoint], Fault::Inconclusive)
        } else {
            (target, vec![target.waypoint], Fault::ClientPort)
        };
        let mut probe = self.monitor.listeners.take(&gateway);
        let session = probe.listen(gateway.websocket).await.map_err(|_| unreachable)?;
        let back = self.pass_packets(session, &target, &route).await;
        self.monitor.listeners.put_back(&gateway, probe);
        back
    }

    fn witness(&self, subject: &Subject<'_>, witnesses: &[Target]) -> Option<Target> {
        let earlier = self.earlier.iter().rev().filter_map(|report| report.measurement(subject.bond.node_id));
        let proven = earlier.filter(|seen| is_flawless(seen)).find_map(|seen| seen.via);
        let rank = |witness: &Target| {
            let via = Some(witness.node_id);
            (subject.tries.iter().any(|seen| seen.via == via), via != proven, rand::random::<u32>())
        };
        witnesses.iter().copied().min_by_key(rank)
    }

    /// Calls a node as other nodes do, and counts what arrives at the end of the route.
    async fn pass_packets(&self, mut session: Session<'_>, target: &Target, route: &[Waypoint]) -> Result<u16, Fault> {
        let mut packets = Vec::new();
        for _ in 0..self.packets() {
            packets.push(session.packet(route, &route[route.len() - 1..]).map_err(|_| Fault::PacketKey)?);
            tokio::task::yield_now().await;
        }
        let _link = self.hand_over(target, packets).await?;
        await_missing(&mut session, self.monitor.settings.packet_patience).await;
        Ok(self.packets() - u16::try_from(session.missing().len()).unwrap_or(self.packets()))
    }

    /// Writes packets to a node's mix port, and returns the connection.
    pub(super) async fn hand_over(&self, target: &Target, packets: Vec<OutgoingPacket>) -> Result<TcpStream, Fault> {
        let (rotation, mut bytes) = (KeyRotation::from_id(self.rotation), Vec::new());
        for OutgoingPacket { packet, .. } in &packets {
            bytes
                .extend(Frame { rotation, packet }.to_bytes(FrameVersion::default()).map_err(|_| Fault::Inconclusive)?);
        }
        let connect = async || timeout(LINK_PATIENCE, TcpStream::connect(target.waypoint.0)).await.ok()?.ok();
        let mut link = connect().await.ok_or(Fault::MixPort)?;
        if let Some(key) = &target.link_key {
            match dial(&mut link, &SecretKey::generate(&mut OsRng), key).await {
                Ok(mut sealer) => sealer.seal(&std::mem::take(&mut bytes), &mut bytes).map_err(|_| Fault::Handshake)?,
                // Upstream's nodes speak Noise only with the addresses of nodes, and expect plain TCP from all others.
                Err(_) if key.version == NoiseVersion::V1 => link = connect().await.ok_or(Fault::MixPort)?,
                Err(_) => return Err(Fault::Handshake),
            }
        }
        let Ok(Ok(())) = timeout(LINK_PATIENCE, link.write_all(&bytes)).await else { return Err(Fault::MixPort) };
        Ok(link)
    }

    fn packets(&self) -> u16 {
        self.monitor.settings.packets_per_try.get().into()
    }
}

impl Subject<'_> {
    fn as_witness(&self) -> Option<Target> {
        self.target.filter(|_| !self.mixes && self.tries.last().is_some_and(is_flawless))
    }
}

/// The try that counts; `None` while another one is needed.
fn verdict(tries: &[Measurement]) -> Option<Measurement> {
    let last = tries.last()?;
    if is_flawless(last) || last.fault == Some(Fault::Maintenance) {
        return Some(*last);
    }
    let failed = tries.iter().filter(|seen| seen.value().is_some()).count();
    tries.iter().copied().max_by_key(Measurement::value).filter(|_| failed >= TRIES)
}

fn is_flawless(seen: &Measurement) -> bool {
    seen.value() == Some(Hundredths::ONE)
}

fn fault(error: &AskingError) -> Fault {
    match error {
        AskingError::Host(_) | AskingError::Addresses(_) => Fault::Address,
        AskingError::Silent { .. } | AskingError::Slow => Fault::HttpPort,
        AskingError::TooLong { .. } | AskingError::Unreadable { .. } => Fault::Description,
        AskingError::Forged => Fault::Identity,
    }
}

/// Seconds by which the `Date` of an answer is ahead of `now`, if it is worth saying.
fn clock(date: &str, now: i64) -> Option<i32> {
    let ahead = OffsetDateTime::parse(date, &Rfc2822).ok()?.unix_timestamp() - now;
    i32::try_from(ahead).ok().filter(|ahead| ahead.unsigned_abs() > CLOCK_TOLERANCE)
}

/// What some work gives, and whether this task was kept from running meanwhile.
async fn watched<T>(work: impl Future<Output = T>) -> (T, bool) {
    let (mut work, mut has_stalled) = (std::pin::pin!(work), false);
    loop {
        let began = Instant::now();
        let done = timeout(TICK, &mut work).await;
        has_stalled |= began.elapsed() > STALL;
        if let Ok(done) = done {
            return (done, has_stalled);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_counts_after_three_tries_that_tell_something() {
        let gives = |back| Measurement { direct: Some(Count(back, 50)), ..Measurement::default() };
        let fails = |fault| Measurement { fault: Some(fault), ..Measurement::default() };
        let [down, unknown, away] = [Fault::MixPort, Fault::Inconclusive, Fault::Maintenance].map(fails);
        assert_eq!(verdict(&[down, unknown, down, unknown]), None);
        assert_eq!(verdict(&[down, down, unknown, down]), Some(down));
        assert_eq!(verdict(&[down, gives(50)]), Some(gives(50)));
        assert_eq!(verdict(&[gives(0), gives(49), down]), Some(gives(49)));
        assert_eq!(verdict(&[down, away]), Some(away));
    }

    #[test]
    fn a_clock_that_is_a_minute_off_is_remarked() {
        assert_eq!([0, 50, 120].map(|now| clock("Thu, 01 Jan 1970 00:01:00 GMT", now)), [Some(60), None, Some(-60)]);
    }

    #[tokio::test]
    async fn a_monitor_notices_that_it_was_kept_from_running() {
        assert!(watched(async { std::thread::sleep(STALL + TICK) }).await.1);
    }
}
