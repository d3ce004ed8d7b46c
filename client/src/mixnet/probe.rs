//! A client that sends single packets to itself over routes that its caller chooses, and repeats none: what monitors measure with.
//!
//! The packets are those of any client, made by the same code, with the same delays and an ack.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::{SinkExt, StreamExt};
use nym_credential_storage::{Purse, ReadyStorage};
use nym_net::Route;
use nym_network::NymNetworkDetails;
use nym_packets::{
    ForwardForm, ForwardRequest, FragmentId, Fragments, Hop, KeyRotation, Message, OutgoingPacket, PacketSize,
    PublicKey, Reassembler, SetId, SphinxKey,
};
use nym_service_providers_common::interface::{Response, ResponseContent};
use nym_service_providers_common::socks5::{
    Connect, Segment, Socks5Request, Socks5RequestContent, Socks5ResponseContent, Versions,
};
use nym_topology::TlsPort;
use rand::rngs::OsRng;
use rand::{RngCore, SeedableRng};
use rand_chacha::ChaCha20Rng;
use tokio::time::{Instant, timeout};
use tokio_tungstenite::tungstenite::Message as Frame;

use super::bandwidth::top_up;
use super::directory::Gateway;
use super::engine::{Arrived, Content, PacketFormat, Sphinx, exponential};
use super::gateway::{Access, Account, Connection};
use super::wallet::GatewayWallet;
use super::{ClientKeys, NodeIdentity, Recipient};
use crate::{DebugConfig, GatewayClientError, Result};

/// For each step with the gateway.
const PATIENCE: Duration = Duration::from_secs(10);
/// Bytes with which [`Probe::MOST_PACKETS`] can be sent.
const BANDWIDTH: i64 = 8_000_000;
/// Frames that are read without yielding, so that a gateway that floods cannot keep the caller from its deadline. Yielding
/// after each one would let the late packets of an earlier session use up that deadline on a busy runtime.
const MAX_FRAMES_PER_YIELD: u32 = 64;
/// Bytes that are read at once. Tokio lets a task read 128 times in a row, so this limits how long a gateway that floods with empty
/// frames keeps other work of the task waiting.
const READ_BUFFER: usize = 8 << 10;

/// A node on a route: where it takes packets, and its packet key.
pub type Waypoint = (SocketAddr, [u8; 32]);

/// A client of one gateway. Keep it between measurements: gateways limit registrations, and bandwidth stays with it.
#[derive(Debug)]
pub struct Probe {
    account: Account,
    format: Sphinx,
    wallet: Option<Arc<GatewayWallet>>,
    payments: Allowance,
}

/// When a probe last paid. An honest gateway needs about a ticket a week; one that keeps asking would empty the monitor's account.
#[derive(Debug, Default)]
struct Allowance([Option<Instant>; 2]);

impl Allowance {
    fn is_left(&self, now: Instant) -> bool {
        self.0[0].is_none_or(|older| now.duration_since(older) >= Duration::from_secs(86_400))
    }

    fn note(&mut self, now: Instant) {
        self.0 = [self.0[1], Some(now)];
    }
}

/// What probes pay with where gateways give nothing for free. Clones share the store.
#[derive(Clone, Debug)]
pub struct Tickets(Purse, NymNetworkDetails, Route);

/// A probe that is connected.
pub struct Session<'p> {
    format: &'p Sphinx,
    connection: Connection,
    /// The numbers of packets that are not back, by their content, which nobody else can guess.
    awaited: HashMap<Vec<u8>, usize>,
    made: usize,
    frames_since_yield: u32,
    /// Making a key ready costs as much as using it.
    keys: HashMap<[u8; 32], SphinxKey>,
}

impl Tickets {
    /// The ticketbooks in a client's store. What they lack is fetched by `route`.
    pub fn new(store: PathBuf, network: NymNetworkDetails, route: Route) -> Self {
        Self(Purse::new(ReadyStorage::in_file(store)), network, route)
    }
}

impl Probe {
    /// What a session may send through its gateway.
    pub const MOST_PACKETS: usize = 2000;

    /// A client with new keys.
    pub fn new(gateway: NodeIdentity, tickets: Option<Tickets>) -> Self {
        let keys = ClientKeys::generate_new(&mut OsRng);
        let (identity, format) = (keys.identity_keypair(), Sphinx::new(keys, gateway));
        let gateway = Gateway::named(gateway);
        let access = Access { read_buffer: Some(READ_BUFFER), ..Access::new(PATIENCE) };
        let account = Account::new(identity, gateway, None, access);
        let wallet = tickets.map(|Tickets(store, network, route)| {
            Arc::new(GatewayWallet::new(store, &account, network, &route).for_probe())
        });
        Self { account, format, wallet, payments: Allowance::default() }
    }

    /// From now on the gateway is reached by `wss://` only, at this host and port.
    pub fn force_tls(&mut self, host: String, port: u16) {
        (self.account.gateway.tls, self.account.access.force_tls) = (TlsPort::new(Some(&host), &[], Some(port)), true);
    }

    /// Connects to the gateway's websocket in order to receive, which costs nothing.
    ///
    /// # Errors
    /// Those of registration and authentication.
    pub async fn listen(&mut self, websocket: SocketAddr) -> Result<Session<'_>, GatewayClientError> {
        self.account.gateway.addresses = vec![websocket];
        let mut connection = self.account.connect().await?;
        if let Some(request) = connection.delivery_request() {
            // A broken connection shows when the session reads.
            let _ = timeout(PATIENCE, connection.socket.send(request)).await;
        }
        Ok(Session::new(&self.format, connection))
    }

    /// The same with bandwidth for sending: for nothing if the gateway gives it, or else for a ticket, at most twice a day.
    ///
    /// # Errors
    /// As [`Self::listen`], and when there is no bandwidth to be had.
    pub async fn enter(&mut self, websocket: SocketAddr) -> Result<Session<'_>, GatewayClientError> {
        self.account.gateway.addresses = vec![websocket];
        let connection = self.account.connect().await?;
        let connection = match top_up(&self.account, connection, None, true).await {
            Err(GatewayClientError::GatewayError(_))
                if self.wallet.is_some() && self.payments.is_left(Instant::now()) =>
            {
                let connection = self.account.connect().await?;
                let connection = top_up(&self.account, connection, self.wallet.as_ref(), true).await?;
                self.payments.note(Instant::now());
                connection
            }
            entered => entered?,
        };
        if connection.bandwidth < BANDWIDTH {
            return Err(GatewayClientError::GatewayError("it grants too little bandwidth".to_owned()));
        }
        Ok(Session::new(&self.format, connection))
    }
}

impl<'p> Session<'p> {
    fn new(format: &'p Sphinx, connection: Connection) -> Self {
        Self { format, connection, awaited: HashMap::new(), made: 0, frames_since_yield: 0, keys: HashMap::new() }
    }

    /// The next packet; they are numbered from 0. Both routes end at the probe's gateway.
    ///
    /// # Errors
    /// Routes that no packet can take.
    pub fn packet(&mut self, route: &[Waypoint], ack_route: &[Waypoint]) -> Result<OutgoingPacket> {
        let (mut part, own) = (vec![0; PacketSize::Regular.fragment_len()?], self.format.address());
        OsRng.fill_bytes(&mut part);
        let content = Content::Part(FragmentId { set: SetId::random(&mut OsRng), index: 1 }, &part);
        let packet = self.packet_to(&own, content, route, ack_route)?;
        self.awaited.insert(part, self.made);
        self.made += 1;
        Ok(packet)
    }

    /// The packets that make a network requester in the probe's gateway, at `gateway`, send `data` to `target` (`host:port`).
    ///
    /// # Errors
    /// Routes that no packet can take.
    pub fn exit_request(
        &mut self,
        exit: &Recipient,
        gateway: Waypoint,
        target: &str,
        data: &[u8],
    ) -> Result<Vec<OutgoingPacket>> {
        let (connection, return_address) = (OsRng.next_u64(), Some(Box::new(self.format.address())));
        let requests = [
            Socks5RequestContent::Connect(Connect {
                connection,
                target: target.to_owned(),
                return_address,
                is_extended: false,
            }),
            Socks5RequestContent::Segment(
                connection,
                Segment::Data { sequence: 0, is_last: false, data: data.to_vec() },
            ),
        ];
        let mut packets = Vec::new();
        for request in requests {
            let message = Message::Plain(Versions::CURRENT.request(request)).to_bytes();
            for fragment in Fragments::new(&message, PacketSize::Regular, &mut OsRng)? {
                packets.push(self.packet_to(
                    &(*exit).into(),
                    Content::Part(fragment.id, &fragment.bytes),
                    &[gateway],
                    &[gateway],
                )?);
            }
        }
        Ok(packets)
    }

    /// Waits for the answer to [`Self::exit_request`], and says whether it has data from the target. It may be cancelled.
    pub async fn exit_answers(&mut self) -> bool {
        let mut parts = Reassembler::default();
        while let Some(part) = self.next_part().await {
            if let Ok(Some(message)) = parts.insert(&part, Duration::ZERO)
                && let Ok(Message::Plain(message)) = Message::from_bytes(&message)
                && let Ok(Response { content: ResponseContent::ProviderData(response), .. }) =
                    Response::<Socks5Request>::try_from_bytes(&message)
            {
                match response.content {
                    Socks5ResponseContent::Segment(_, Segment::Data { data, .. }) if !data.is_empty() => return true,
                    Socks5ResponseContent::ConnectionError(..) => return false,
                    _ => {}
                }
            }
        }
        false
    }

    /// `None` if the connection is over. It may be cancelled.
    async fn next_part(&mut self) -> Option<Vec<u8>> {
        loop {
            if self.frames_since_yield == MAX_FRAMES_PER_YIELD {
                self.frames_since_yield = 0;
                tokio::task::yield_now().await;
            }
            let frame = self.connection.socket.next().await?.ok()?;
            self.frames_since_yield += 1;
            if let Some(part) = self.part_in(frame) {
                return Some(part);
            }
        }
    }

    fn part_in(&self, frame: Frame) -> Option<Vec<u8>> {
        let Frame::Binary(frame) = frame else { return None };
        let delivered = self.connection.key.open_push(&frame).ok()?;
        if let Ok(Some(Arrived::Part(part))) = self.format.open(&delivered, |_| None) { Some(part) } else { None }
    }

    fn packet_to(
        &mut self,
        recipient: &nym_packets::Recipient,
        content: Content<'_>,
        route: &[Waypoint],
        ack_route: &[Waypoint],
    ) -> Result<OutgoingPacket> {
        let (rng, average) = (&mut ChaCha20Rng::from_entropy(), DebugConfig::default().traffic.average_packet_delay);
        let mut hop = |&(address, key): &Waypoint| Hop {
            address: address.into(),
            key: self.keys.entry(key).or_insert_with(|| PublicKey::from_bytes(key).into()).clone(),
            delay: exponential(average, rng),
        };
        let [route, ack_route] = [route, ack_route].map(|route| route.iter().map(&mut hop).collect::<Vec<_>>());
        Ok(self.format.packet(content, &ack_route, &route, recipient, rng)?)
    }

    /// Hands a packet to the gateway. False if the connection is over.
    pub async fn send(&mut self, packet: OutgoingPacket, rotation: KeyRotation) -> bool {
        let frame = self.connection.key.seal_request(&ForwardRequest { rotation, packet }, ForwardForm::V2, &mut OsRng);
        matches!(timeout(PATIENCE, self.connection.socket.send(Frame::Binary(frame.into()))).await, Ok(Ok(())))
    }

    /// Waits until one more packet is back unchanged. False if the connection is over. It may be cancelled.
    pub async fn receive(&mut self) -> bool {
        while let Some(part) = self.next_part().await {
            if self.awaited.remove(&part).is_some() {
                return true;
            }
        }
        false
    }

    /// The numbers of the packets that are not back.
    pub fn missing(&self) -> impl ExactSizeIterator<Item = usize> {
        self.awaited.values().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_is_paid_at_most_twice_a_day() {
        let (mut payments, start) = (Allowance::default(), Instant::now());
        let paid = (0..49).filter(|hour| {
            let now = start + Duration::from_secs(hour * 3600);
            payments.is_left(now).then(|| payments.note(now)).is_some()
        });
        assert_eq!(paid.collect::<Vec<_>>(), [0, 1, 24, 25, 48]);
    }
}
