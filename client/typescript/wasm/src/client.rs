//! The engine, and what a gateway wants to see of the client's keys.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use nym_client_core::engine::{Engine, Received, Sphinx};
use nym_client_core::topology::{self, HopKind, Topology};
use nym_client_core::{
    AnonymousSenderTag, ClientKeys, DebugConfig, InputMessage, NodeIdentity, Pool, Stakes, TransmissionLane, ed25519,
    encryption_at, identity_at, x25519,
};
use nym_node_requests::{
    Authentication, ClientMessage, ClientRegistration, HandshakePayload, PROTOCOL, SignedDescription,
};
use nym_packets::{AckKey, ForwardForm, SecretKey, SessionKey};
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::stakes::{self, ReadStakes};
use crate::trace::{Traced, Traces};
use crate::{Answer, Result, milliseconds, parse, value};

pub const LANE: TransmissionLane = TransmissionLane::General;
/// Parts of messages in the engine, about 26 MB, with which it takes no more.
const MOST_PARTS: usize = 1 << 14;
const NOT_CONNECTED: &str = "the client is not connected yet";

pub struct Client {
    keys: ClientKeys,
    config: DebugConfig,
    rng: ChaCha20Rng,
    started: Instant,
    traces: Traces,
    registration: Option<ClientRegistration>,
    session_key: Option<SessionKey>,
    /// Of the latest network.
    stakes: Stakes,
    /// Until the engine has it.
    topology: Option<Topology>,
    engine: Option<Engine<Traced>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Call {
    /// What a node has signed, or nothing.
    Verify {
        identity: String,
        said: Value,
    },
    /// The keys for the next gateway: the secret ones in the bytes, or those that are derived from them.
    Keys {
        derived_for: Option<NodeIdentity>,
    },
    /// The stake of each layer.
    Network {
        nodes: Vec<Node>,
        stakes: ReadStakes,
        rotation: u32,
        epoch_seconds: u32,
    },
    /// The first message of a registration.
    Hello {
        gateway: NodeIdentity,
    },
    /// The client's second one; the bytes are the session key.
    Prove {
        answer: Vec<u8>,
    },
    Authenticate {
        key: [u8; 32],
        time: u64,
    },
    /// The client's address.
    Start {
        gateway: NodeIdentity,
    },
    Send {
        recipient: String,
        reply_blocks: u16,
    },
    Reply {
        sender_tag: String,
    },
    /// The frame that is due, or no bytes.
    Packet {},
    /// The message that a frame completes.
    Deliver {},
    Status {},
    /// Whether all that was sent has arrived, or was given up.
    IsDone {},
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    identity: String,
    layer: Option<u8>,
    address: SocketAddr,
    packet_key: String,
    performance: u8,
    websockets: Vec<String>,
}

impl Client {
    pub fn new(config: DebugConfig, trace: bool) -> Self {
        let mut rng = ChaCha20Rng::from_entropy();
        Self {
            keys: ClientKeys::generate_new(&mut rng),
            config,
            rng,
            started: Instant::now(),
            traces: Traces::new(trace),
            registration: None,
            session_key: None,
            stakes: Stakes::default(),
            topology: None,
            engine: None,
        }
    }

    pub fn answer(&mut self, call: Call, bytes: &[u8]) -> Answer {
        let (now, identity) = (self.now(), self.keys.identity_keypair());
        let identity = identity.private_key().signing_key();
        match call {
            Call::Verify { identity, said } => {
                let both = SignedDescription::deserialize(said).ok().zip(identity.parse::<NodeIdentity>().ok());
                value(both.and_then(|(said, identity)| said.verified(&identity.to_bytes())))
            }
            Call::Keys { derived_for } => {
                self.keys = keys(bytes, derived_for)?;
                value(())
            }
            Call::Network { nodes, stakes, rotation, epoch_seconds } => {
                self.set_network(&nodes, stakes.into(), rotation, Duration::from_secs(epoch_seconds.into()))
            }
            Call::Hello { gateway } => {
                let (registration, hello) = ClientRegistration::begin(identity, gateway.verifying_key(), &mut self.rng);
                self.registration = Some(registration);
                value(handshake(hello))
            }
            Call::Prove { answer } => {
                let (key, proof) = self.registration.take().ok_or(NOT_CONNECTED)?.finish(&answer, &mut self.rng)?;
                Ok((json!(handshake(proof)), self.session_key.insert(key).as_bytes().to_vec()))
            }
            Call::Authenticate { key, time } => {
                let key = self.session_key.insert(SessionKey::from_bytes(key));
                value(ClientMessage::AuthenticateV2(Box::new(Authentication::new(identity, key, time, &mut self.rng))))
            }
            Call::Start { gateway } => self.start(gateway),
            Call::Send { recipient, reply_blocks } => {
                let recipient = parse("the recipient", &recipient)?;
                self.send(InputMessage::new_anonymous(recipient, bytes.to_vec(), reply_blocks.into(), LANE, None))
            }
            Call::Reply { sender_tag } => {
                let tag = AnonymousSenderTag::try_from_base58_string(sender_tag)?;
                self.send(InputMessage::new_reply(tag, bytes.to_vec(), LANE, None))
            }
            Call::Packet {} => {
                let Some(packet) = self.engine()?.next_packet(now) else { return value(()) };
                let key = self.session_key.as_ref().ok_or(NOT_CONNECTED)?;
                Ok((Value::Null, key.seal_request(&packet, ForwardForm::V2, &mut self.rng)))
            }
            // Anybody can have nonsense delivered.
            Call::Deliver {} => self.deliver(bytes).or_else(|_| value(())),
            Call::IsDone {} => value(self.engine()?.is_done()),
            Call::Status {} => {
                let (traces, engine) = (self.traces.take(), self.engine()?);
                let wait = engine.deadline().map(|deadline| milliseconds(deadline.saturating_sub(now)));
                value(json!({ "waitMs": wait, "traces": traces }))
            }
        }
    }

    pub fn now(&self) -> Duration {
        self.started.elapsed()
    }

    pub fn stake_of(&self, identity: &[u8; 32]) -> Option<u64> {
        self.stakes.of(identity)
    }

    /// The choice among gateways, each with its identity and its performance.
    pub fn pool<T>(&self, hop: HopKind, gateways: impl Iterator<Item = (T, [u8; 32], u8)>) -> Pool<T> {
        self.stakes.pool(hop, gateways, self.config.topology.minimum_gateway_performance)
    }

    pub fn engine(&mut self) -> Result<&mut Engine<Traced>> {
        Ok(self.engine.as_mut().ok_or(NOT_CONNECTED)?)
    }

    pub fn send(&mut self, message: InputMessage) -> Answer {
        let (now, engine) = (self.now(), self.engine()?);
        if engine.unacknowledged() >= MOST_PARTS {
            return Err("the send queue is full: try again later".into());
        }
        engine.send(message, now)?;
        value(())
    }

    fn set_network(&mut self, nodes: &[Node], stakes: Stakes, rotation: u32, epoch: Duration) -> Answer {
        let nodes: Vec<_> = nodes.iter().filter_map(Node::usable).collect();
        let minimum = self.config.topology.minimum_mixnode_performance;
        let topology = Topology::by_stake(&nodes, &stakes, rotation, epoch, minimum)?;
        let layers: Vec<Value> = topology.layer_stakes().map(stakes::report).collect();
        match &mut self.engine {
            Some(engine) => engine.set_topology(topology, self.started.elapsed())?,
            None => self.topology = Some(topology),
        }
        self.stakes = stakes;
        value(layers)
    }

    fn start(&mut self, gateway: NodeIdentity) -> Answer {
        let sphinx = Sphinx::new(self.keys.clone(), gateway);
        let (address, format) = (sphinx.address(), Traced { sphinx, traces: self.traces.clone() });
        let topology = self.topology.take().ok_or(NOT_CONNECTED)?;
        let engine =
            Engine::with_format(format, address, topology, self.config, ChaCha20Rng::from_entropy(), self.now())?;
        value(self.engine.insert(engine).address().to_string())
    }

    fn deliver(&mut self, frame: &[u8]) -> Answer {
        let (now, delivered) = (self.now(), self.session_key.as_ref().ok_or(NOT_CONNECTED)?.open_push(frame)?);
        let Some(Received { message, answered_by }) = self.engine()?.receive_with_origin(&delivered, now)? else {
            return value(());
        };
        let tag = message.sender_tag.map(AnonymousSenderTag::to_base58_string);
        Ok((json!({ "senderTag": tag, "answeredBy": answered_by.map(|who| who.to_string()) }), message.message))
    }
}

impl Node {
    fn usable(&self) -> Option<topology::Node<u8>> {
        Some(topology::Node {
            identity: self.identity.parse::<NodeIdentity>().ok()?.to_bytes(),
            layer: self.layer,
            takes_clients: !self.websockets.is_empty(),
            address: self.address.into(),
            packet_key: self.packet_key.parse::<x25519::PublicKey>().ok()?.to_bytes(),
            performance: self.performance,
        })
    }
}

fn keys(secret: &[u8], derived_for: Option<NodeIdentity>) -> Result<ClientKeys> {
    let ([identity, encryption], ack) = secret.as_chunks() else { return Err("the keys are malformed".into()) };
    let identity = ed25519::KeyPair::from_private(identity);
    let encryption = x25519::KeyPair::from_private(SecretKey::from_bytes(*encryption));
    let ack = AckKey::from_bytes(ack.try_into()?);
    Ok(match derived_for {
        Some(gateway) => ClientKeys::new(identity_at(&identity, gateway), encryption_at(&encryption, gateway), ack),
        None => ClientKeys::new(identity, encryption, ack),
    })
}

fn handshake(data: Vec<u8>) -> ClientMessage {
    ClientMessage::HandshakePayload(HandshakePayload { protocol_version: PROTOCOL, data })
}
