//! A connection from its request to its end.

use std::time::Duration;

use async_trait::async_trait;
use nym_sdk::mixnet::socks5::relay::{DOWNLOAD_WINDOW, PACKET_BYTES, Peer, relay};
use nym_service_providers_common::socks5::{Failure, Segment, Socks5ResponseContent, Versions};
use tokio::sync::MutexGuard;
use tokio::time::sleep;

use super::dialling::Dialler;
use super::table::{Place, Turns};
use crate::link::FEW_RETRANSMISSIONS;
use crate::{Counters, Lane, Refusal};

/// Packets of a message with data. Nothing of it can be read before the slowest has come.
const PACKETS: usize = 8;
/// Around data in an answer, padding included.
const HEADER_BYTES: usize = 24;
/// For each packet to a return address, which nobody has proved to be the client's own: 400 kB a second.
const NAMED_PACE: Duration = Duration::from_millis(4);

/// How a client is told about a connection.
pub(super) struct Connection {
    pub(super) number: u64,
    pub(super) versions: Versions,
    /// The requester's, if the connection is an extended one.
    pub(super) run: Option<u64>,
    /// Answers go to a return address.
    pub(super) is_named: bool,
    pub(super) lane: Lane,
    pub(super) counters: Counters,
}

/// One that has a server, and takes turns with the others of its client.
struct Open<'a> {
    connection: &'a Connection,
    turns: &'a Turns,
}

impl Connection {
    pub(super) async fn serve(&self, dialler: &Dialler, target: String, Place { inbound, turns }: Place) {
        let dialled = tokio::select! {
            dialled = dialler.dial(target, turns.lookups.clone()) => dialled,
            failure = inbound.refused() => Err(failure),
        };
        let (socket, destination) = match dialled {
            Ok(dialled) => dialled,
            Err(failure) => return self.refuse(failure).await,
        };
        self.counters.add("connections_opened", 1);
        if let Some(run) = self.run
            && !self.tell(Socks5ResponseContent::Confirmed { number: self.number, run }, None).await
        {
            return self.counters.drop("unanswerable");
        }
        let open = Open { connection: self, turns: &turns };
        let mut relaying = relay(socket, &inbound, &open, self.run.map(|_| DOWNLOAD_WINDOW));
        let relayed = tokio::select! {
            relayed = &mut relaying => relayed,
            () = dialler.policy.closes(destination) => {
                inbound.fail(Failure::Forbidden);
                relaying.await
            }
        };
        let Err(failure) = relayed else { return };
        match failure {
            // Counted where it was decided.
            Failure::Overloaded => {}
            Failure::Forbidden => self.counters.drop(Refusal::Rules.name()),
            Failure::Silent => self.counters.drop("silent_client"),
            Failure::Lost => self.counters.drop("lost_message"),
            _ => self.counters.drop("reset"),
        }
        self.explain(failure).await;
    }

    /// Tells the client that there is no connection.
    pub(super) async fn refuse(&self, failure: Failure) {
        self.explain(failure).await;
        let last = match self.run {
            Some(_) => Segment::Reset { sequence: 0, failure },
            // Published clients only log errors, and would leave their application waiting.
            None => Segment::Data { sequence: 0, is_last: true, data: Vec::new() },
        };
        self.tell(Socks5ResponseContent::Segment(self.number, last), FEW_RETRANSMISSIONS).await;
    }

    /// A reset has its reason in it.
    async fn explain(&self, failure: Failure) {
        if self.run.is_none() {
            let error = Socks5ResponseContent::ConnectionError(self.number, failure.to_string());
            self.tell(error, FEW_RETRANSMISSIONS).await;
        }
    }

    async fn tell(&self, content: Socks5ResponseContent, retransmissions: Option<u32>) -> bool {
        self.lane.send(self.versions.response(content), retransmissions).await
    }
}

#[async_trait]
impl Peer for Open<'_> {
    async fn turn<'a>(&'a self) -> (MutexGuard<'a, ()>, usize) {
        let turn = self.turns.sending.lock().await;
        let lane = &self.connection.lane;
        let limit = self.turns.flight.lock().limit(lane.unacknowledged());
        lane.below(limit).await;
        (turn, lane.room().await.min(PACKETS) * PACKET_BYTES - HEADER_BYTES)
    }

    async fn send(&self, segment: Segment) -> Result<(), Failure> {
        let connection = self.connection;
        if let Segment::Data { data, .. } = &segment
            && !data.is_empty()
        {
            let packets = (data.len() + HEADER_BYTES).div_ceil(PACKET_BYTES);
            self.turns.flight.lock().add(packets);
            connection.counters.add("bytes_to_clients", data.len());
            if connection.is_named {
                sleep(NAMED_PACE * u32::try_from(packets).expect("a turn has few")).await;
            }
        }
        let is_sent = connection.tell(Socks5ResponseContent::Segment(connection.number, segment), None).await;
        is_sent.then_some(()).ok_or(Failure::Silent)
    }
}
