//! A node's packet path against a stand-in for upstream's agent. As its specification says, the stand-in sends packets of an
//! ack's size over Noise, all with one header.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use nym_api_requests::directory::NoiseKey;
use nym_io::net::{TcpListener, TcpStream};
use nym_node_links::{LinkKey, answer, dial};
use nym_packets::{
    Destination, Frame, FrameVersion, HeaderPlan, Hop, Identity, KeyRotation, PacketSize, ReplyBlock, SecretKey,
    SessionKey, Version,
};
use rand::rngs::OsRng;
use test_support::until;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;

use super::{Agent, UpstreamRules};
use crate::data_plane::DataPlane;
use crate::gateway::clients::Clients;
use crate::mixing::egress::Egress;
use crate::mixing::ingress::Ingress;
use crate::mixing::loops::Loops;
use crate::mixing::next_hops::NextHops;
use crate::packet_keys::PacketKeys;
use crate::router::Router;
use crate::{Counters, DropReason, Mode};

/// The packets of one liveness test.
const PACKETS: u8 = 50;

/// A node on upstream's contracts that lists one other node and the stand-in.
struct Rig {
    next_hops: Arc<NextHops>,
    clients: Arc<Clients>,
    counters: Arc<Counters>,
    hop: Hop,
    link: LinkKey,
    other_node: TcpListener,
    agent: TcpListener,
    agent_key: SecretKey,
    _is_stopping: watch::Sender<bool>,
}

impl Rig {
    async fn start() -> Self {
        let (port, other_node, agent) = (listener().await, listener().await, listener().await);
        let (key, agent_key) = (SecretKey::generate(&mut OsRng), SecretKey::generate(&mut OsRng));
        let packet_keys = Arc::new(PacketKeys::default());
        packet_keys.keep(1, 1..=1, &mut OsRng).unwrap();
        let sphinx_key = packet_keys.all()[0].secret.public_key();
        let hop = Hop { address: port.local_addr().unwrap().into(), key: sphinx_key.into(), delay: Duration::ZERO };
        let link = LinkKey::announced(1, key.public_key().to_bytes());

        let next_hops = Arc::new(NextHops::new(false));
        let (clients, counters) = (Arc::<Clients>::default(), Arc::<Counters>::default());
        let router = Router {
            mode: Mode::Auto,
            next_hops: next_hops.clone(),
            clients: clients.clone(),
            loops: Loops::new([9; 32], counters.clone()),
            counters: counters.clone(),
        };
        let egress = Egress::new(Some(key.clone()), next_hops.clone(), counters.clone());
        let data_plane = Arc::new(DataPlane::new(packet_keys, router, egress, None).unwrap());
        let (_is_stopping, stopping) = watch::channel(false);
        tokio::spawn(data_plane.clone().work());
        tokio::spawn(Ingress::new(key, next_hops.clone(), data_plane, stopping).listen(port));

        next_hops.replace([other_node.local_addr().unwrap()].into_iter());
        next_hops.upstream.set_upstream(true);
        let rig = Self { next_hops, clients, counters, hop, link, other_node, agent, agent_key, _is_stopping };
        rig.list_agent(rig.agent.local_addr().unwrap(), identity(1));
        rig
    }

    fn list_agent(&self, address: SocketAddr, identity: Identity) {
        let noise_key = NoiseKey { supported_version: 1, x25519_pubkey: self.agent_key.public_key().to_bytes() };
        self.next_hops.replace_agents(&[(address, noise_key)]);
        self.next_hops.upstream.replace_agents(&[Agent { address, noise_key, identity: Some(identity.to_bytes()) }]);
    }

    /// Sends numbered packets with one header, through the node to `next` or else to `client`. Returns how many of them the
    /// node has dropped as replays.
    async fn repeat(&self, caller: &SecretKey, next: Option<&TcpListener>, client: Identity) -> u64 {
        let at = |next: &TcpListener| Hop { address: next.local_addr().unwrap().into(), ..self.hop.clone() };
        let route: Vec<_> = std::iter::once(self.hop.clone()).chain(next.map(at)).collect();
        let plan = HeaderPlan { route: &route, destination: Destination::from(client), version: Version::default() };
        let header = ReplyBlock::new(&plan, &mut OsRng).unwrap();
        let (replayed, processed) = (self.counters.dropped(DropReason::Replayed), self.processed());

        let mut stream = TcpStream::connect(self.hop.address.socket_addr()).await.unwrap();
        let mut sealer = dial(&mut stream, caller, &self.link).await.unwrap();
        for number in 0..PACKETS {
            let packet = header.clone().into_packet(&[number; 16], PacketSize::Ack).unwrap().packet;
            let frame = Frame { rotation: KeyRotation::Odd, packet: &packet };
            let mut sealed = Vec::new();
            sealer.seal(&frame.to_bytes(FrameVersion::default()).unwrap(), &mut sealed).unwrap();
            stream.write_all(&sealed).await.unwrap();
        }
        until(|| self.processed() == processed + u64::from(PACKETS)).await;
        self.counters.dropped(DropReason::Replayed) - replayed
    }

    fn processed(&self) -> u64 {
        let Counters { forward_received, final_received, .. } = &*self.counters;
        let passed = [forward_received, final_received].map(|count| count.load(std::sync::atomic::Ordering::Relaxed));
        passed[0] + passed[1] + self.counters.dropped(DropReason::Replayed)
    }
}

async fn listener() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").await.unwrap()
}

fn identity(seed: u8) -> Identity {
    Identity::from_bytes(ed25519_dalek::SigningKey::from_bytes(&[seed; 32]).verifying_key().to_bytes()).unwrap()
}

#[tokio::test]
async fn an_agent_gets_back_every_packet_of_one_header() {
    let rig = Rig::start().await;
    assert_eq!(rig.repeat(&rig.agent_key, Some(&rig.agent), identity(1)).await, 0);

    let (mut stream, _) = rig.agent.accept().await.unwrap();
    let (mut opener, _) = answer(&mut stream, &rig.agent_key).await.unwrap();
    let (mut sealed, mut opened, mut returned) = (Vec::new(), Vec::new(), std::collections::HashSet::new());
    while returned.len() < usize::from(PACKETS) {
        assert_ne!(stream.read_buf(&mut sealed).await.unwrap(), 0);
        let read = opener.open(&sealed, &mut opened).unwrap();
        sealed.drain(..read);
        while let Ok(Some((frame, rest))) = Frame::split_from(&opened) {
            assert!(returned.insert(frame.packet.to_vec()), "one duplicate would make the score 0");
            opened = rest.to_vec();
        }
    }
}

#[tokio::test]
async fn any_other_repeated_header_is_dropped() {
    let (rig, all_but_one) = (Rig::start().await, u64::from(PACKETS - 1));
    let stranger = SecretKey::generate(&mut OsRng);
    assert_eq!(rig.repeat(&stranger, Some(&rig.agent), identity(1)).await, all_but_one, "from a stranger");
    assert_eq!(rig.repeat(&rig.agent_key, Some(&rig.other_node), identity(1)).await, all_but_one, "to a node");

    rig.next_hops.upstream.set_upstream(false);
    assert_eq!(rig.repeat(&rig.agent_key, Some(&rig.agent), identity(1)).await, all_but_one, "on our contracts");

    rig.next_hops.upstream.set_upstream(true);
    rig.list_agent(rig.other_node.local_addr().unwrap(), identity(1));
    let replayed = rig.repeat(&rig.agent_key, Some(&rig.other_node), identity(1)).await;
    assert_eq!(replayed, all_but_one, "to a node that the contract calls an agent");
}

#[tokio::test]
async fn repeated_headers_reach_an_agents_session_and_no_user() {
    let (rig, key) = (Rig::start().await, SessionKey::from_bytes([1; 32]));
    let session = rig.clients.attach_agent(identity(1), &key, 0).unwrap();
    assert_eq!(rig.repeat(&rig.agent_key, None, identity(1)).await, 0);
    let expected: Vec<_> = (0..PACKETS).map(|number| vec![number; 16]).collect();
    assert_eq!(rig.clients.take(identity(1), &session).unwrap().0, expected);

    // The contract has no proof that an identity is the agent's own.
    assert!(rig.clients.register(identity(2), key, 0));
    rig.list_agent(rig.agent.local_addr().unwrap(), identity(2));
    assert_eq!(rig.repeat(&rig.agent_key, None, identity(2)).await, u64::from(PACKETS - 1));
}

#[tokio::test]
async fn cover_packets_to_the_null_address_count_as_no_loss() {
    let rig = Rig::start().await;
    for (client, lost) in [(Identity::from_bytes([0; 32]).unwrap(), 0), (identity(3), 1)] {
        rig.repeat(&rig.agent_key, None, client).await;
        until(|| rig.counters.dropped(DropReason::UnknownClient) >= lost).await;
        assert_eq!(rig.counters.dropped(DropReason::UnknownClient), lost);
    }
}

#[test]
fn clients_get_upstreams_rules_only_on_its_contracts() {
    let rules = UpstreamRules::default();
    let relaxed = || [rules.takes_unproved_tickets(false), rules.relays_to(false), rules.is_open_to_entry_peers(true)];
    assert_eq!((relaxed(), rules.relays_to(true)), ([false; 3], true));
    rules.set_upstream(true);
    assert_eq!(relaxed(), [true; 3]);
    assert!(!rules.takes_unproved_tickets(true) && !rules.is_open_to_entry_peers(false));
}
