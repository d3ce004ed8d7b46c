//! A client of the gateway's protocol, as small as it can be: no cover traffic, no retransmission.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ed25519_dalek::{SigningKey, VerifyingKey};
use futures::{SinkExt, StreamExt};
use nym_api_requests::directory::{NodeRole, SkimmedNode};
use nym_node_requests::{
    Authentication, ClientMessage, ClientRegistration, EncryptedRequest, GatewayMessage, HandshakePayload, PROTOCOL,
    REGISTERED, Sealed,
};
use nym_packets::{
    AckKey, Acknowledged, Destination, ForwardForm, ForwardRequest, FragmentId, Fragments, HeaderPlan, Hop, Identity,
    KeyRotation, Message, Opened, OutgoingPacket, PacketSize, PublicKey, Reassembler, ReplyBlock, SecretKey,
    SessionKey, Version, open, seal,
};
use rand::rngs::OsRng;
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

const SIZE: PacketSize = PacketSize::Regular;
/// That of the directory's epoch.
const ROTATION: KeyRotation = KeyRotation::Odd;

/// A client that has registered.
pub struct Client {
    identity: SigningKey,
    encryption: SecretKey,
    ack_key: AckKey,
    session_key: SessionKey,
    pub route: Vec<Hop>,
    pub gateway: SocketAddr,
    reassembler: Reassembler,
    /// Gateways refuse a second authentication of the same second.
    last_authentication: u64,
}

/// A client that is there.
pub struct Connection {
    socket: Socket,
    pub client: Client,
}

/// What a gateway delivers.
#[derive(Debug, PartialEq, Eq)]
pub enum Delivery {
    Ack(FragmentId),
    Message(Vec<u8>),
}

/// A websocket to a gateway.
pub struct Socket(WebSocketStream<TcpStream>);

impl Client {
    /// Registers with the first gateway and drops the connection, as published clients do.
    pub async fn register(nodes: &[SkimmedNode]) -> Self {
        Self::register_from(Ipv4Addr::LOCALHOST, nodes).await.unwrap()
    }

    /// The same from an address of this machine, or the gateway's reason for refusing.
    pub async fn register_from(own: Ipv4Addr, nodes: &[SkimmedNode]) -> Result<Self, String> {
        Self::register_for(own, None, nodes).await
    }

    /// The same with an `X-Forwarded-For` header.
    pub async fn register_for(own: Ipv4Addr, forwarded: Option<String>, nodes: &[SkimmedNode]) -> Result<Self, String> {
        let rng = &mut OsRng;
        let (gateway, address) = gateway(nodes);
        let mut socket = Socket::connect_for(own, forwarded, address).await;

        let identity = SigningKey::from_bytes(SecretKey::generate(rng).as_bytes());
        let gateway_identity = VerifyingKey::from_bytes(&gateway.ed25519_identity_pubkey).unwrap();
        let (registration, hello) = ClientRegistration::begin(&identity, gateway_identity, rng);
        let answer = socket.handshake(hello).await?;
        let (session_key, proof) = registration.finish(&answer, rng).unwrap();
        assert_eq!(socket.handshake(proof).await?, REGISTERED);
        assert!(matches!(socket.control().await, GatewayMessage::Register { status: true, .. }));
        Ok(Self {
            identity,
            encryption: SecretKey::generate(rng),
            ack_key: AckKey::generate(rng),
            session_key,
            route: route(nodes),
            gateway: address,
            reassembler: Reassembler::default(),
            last_authentication: 0,
        })
    }

    /// Its address in base58 and its session key in hex, as upstream's gateways store them.
    pub fn registration(&self) -> (String, String) {
        (bs58::encode(self.identity.verifying_key()).into_string(), hex::encode(self.session_key.as_bytes()))
    }

    /// Takes note of nodes that listen elsewhere than before.
    pub fn refresh(&mut self, nodes: &[SkimmedNode]) {
        (self.route, self.gateway) = (route(nodes), gateway(nodes).1);
    }

    /// Authenticates and claims bandwidth.
    pub async fn connect(mut self) -> Connection {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        self.last_authentication = now.max(self.last_authentication + 1);
        let (socket, answer) = self.authenticate(self.last_authentication).await;
        assert!(matches!(answer, GatewayMessage::Authenticate { status: true, .. }), "{answer:?}");
        let mut connection = Connection { socket, client: self };
        connection.socket.say(&ClientMessage::ClaimFreeTestnetBandwidth).await;
        connection
    }

    /// Authenticates as if it was `now`, in seconds since the start of 1970.
    pub async fn authenticate(&self, now: u64) -> (Socket, GatewayMessage) {
        let request = Authentication::new(&self.identity, &self.session_key, now, &mut OsRng);
        let mut socket = Socket::connect(Ipv4Addr::LOCALHOST, self.gateway).await;
        socket.say(&ClientMessage::AuthenticateV2(Box::new(request))).await;
        let answer = socket.control().await;
        (socket, answer)
    }

    /// Has the gateway delete it, from an address of this machine.
    pub async fn forget_from(self, own: Ipv4Addr) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let mut socket = Socket::connect(own, self.gateway).await;
        let request = Authentication::new(&self.identity, &self.session_key, now + 1, &mut OsRng);
        socket.say(&ClientMessage::AuthenticateV2(Box::new(request))).await;
        assert!(matches!(socket.control().await, GatewayMessage::Authenticate { status: true, .. }));
        let request = EncryptedRequest::ForgetMe { client: true, stats: false };
        socket.say(&ClientMessage::EncryptedRequest(Sealed::new(&request, &self.session_key, &mut OsRng))).await;
        assert!(matches!(socket.control().await, GatewayMessage::EncryptedResponse(_)));
    }

    /// A message to the client itself: one packet, and what its ack will say.
    pub fn packet(&self, text: &[u8]) -> (FragmentId, OutgoingPacket) {
        self.packet_for(self, text)
    }

    /// The same to another client.
    pub fn packet_for(&self, recipient: &Self, text: &[u8]) -> (FragmentId, OutgoingPacket) {
        let rng = &mut OsRng;
        let message = Message::Plain(text.to_vec()).to_bytes();
        let fragment = Fragments::new(&message, SIZE, rng).unwrap().next().unwrap();
        let mut plaintext = self.ack_key.seal(Acknowledged::Fragment(fragment.id), &self.plan(), rng).unwrap();
        plaintext.extend(seal(&fragment.bytes, &recipient.encryption.public_key(), rng));
        (fragment.id, ReplyBlock::new(&recipient.plan(), rng).unwrap().into_packet(&plaintext, SIZE).unwrap())
    }

    /// The way to this client.
    pub fn plan(&self) -> HeaderPlan<'_> {
        let own = Identity::from_bytes(self.identity.verifying_key().to_bytes()).unwrap();
        HeaderPlan { route: &self.route, destination: Destination::from(own), version: Version::default() }
    }
}

impl Connection {
    /// Sends a message to itself and returns what its ack will say.
    pub async fn send(&mut self, text: &[u8]) -> FragmentId {
        let (id, packet) = self.client.packet(text);
        self.forward(packet).await;
        id
    }

    /// Has a packet sent to its first hop.
    pub async fn forward(&mut self, packet: OutgoingPacket) {
        let request = ForwardRequest { rotation: ROTATION, packet };
        let frame = self.client.session_key.seal_request(&request, ForwardForm::V2, &mut OsRng);
        self.send_raw(frame).await;
    }

    /// Sends a binary frame.
    pub async fn send_raw(&mut self, frame: Vec<u8>) {
        self.socket.0.send(Frame::Binary(frame.into())).await.unwrap();
    }

    /// The next message or ack.
    pub async fn receive(&mut self) -> Delivery {
        loop {
            let Frame::Binary(frame) = self.socket.frame().await else { continue };
            let delivered = self.client.session_key.open_push(&frame).unwrap();
            if let Ok(Acknowledged::Fragment(id)) = self.client.ack_key.open(&delivered) {
                return Delivery::Ack(id);
            }
            let Opened::Fragment(fragment) = open(&delivered, &self.client.encryption, |_| None).unwrap() else {
                panic!("nobody sends cover")
            };
            // What was not confirmed on an earlier connection comes again.
            let Some(message) = self.client.reassembler.insert(&fragment, Duration::ZERO).unwrap() else { continue };
            let Message::Plain(text) = Message::from_bytes(&message).unwrap() else { panic!("a plain message") };
            return Delivery::Message(text);
        }
    }

    /// The next message, without its ack, which may come before or after.
    pub async fn receive_message(&mut self) -> Vec<u8> {
        loop {
            if let Delivery::Message(text) = self.receive().await {
                return text;
            }
        }
    }

    /// Confirms all that has come, and returns how many messages and acks that were, duplicates among them.
    pub async fn settle(&mut self) -> usize {
        let mut pushed = 0;
        // The gateway answers in order, so after a further round it has the pongs of the one before.
        for _ in 0..3 {
            self.socket.0.send(Frame::Ping(Vec::new().into())).await.unwrap();
            loop {
                match self.socket.frame().await {
                    Frame::Pong(_) => break,
                    frame => pushed += usize::from(frame.is_binary()),
                }
            }
        }
        pushed
    }

    /// Drops the connection as it is.
    pub fn disconnect(self) -> Client {
        self.client
    }

    /// Returns once the gateway has closed.
    pub async fn closed(self) {
        self.socket.closed().await;
    }
}

impl Socket {
    pub async fn connect(own: Ipv4Addr, gateway: SocketAddr) -> Self {
        Self::connect_for(own, None, gateway).await
    }

    async fn connect_for(own: Ipv4Addr, forwarded: Option<String>, gateway: SocketAddr) -> Self {
        let mut request = format!("ws://{gateway}/").into_client_request().unwrap();
        if let Some(forwarded) = forwarded {
            request.headers_mut().insert("x-forwarded-for", forwarded.parse().unwrap());
        }
        let socket = TcpSocket::new_v4().unwrap();
        if own != Ipv4Addr::LOCALHOST {
            socket.bind((own, 0).into()).unwrap();
        }
        let stream = socket.connect(gateway).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let config = WebSocketConfig::default().read_buffer_size(4096);
        Self(client_async_with_config(request, stream, Some(config)).await.unwrap().0)
    }

    /// Returns once the gateway has closed.
    pub async fn closed(mut self) {
        while let Some(Ok(_)) = self.0.next().await {}
    }

    async fn say(&mut self, message: &ClientMessage) {
        self.0.send(Frame::Text(message.to_json().into())).await.unwrap();
    }

    async fn frame(&mut self) -> Frame {
        self.0.next().await.expect("the gateway stays").unwrap()
    }

    async fn control(&mut self) -> GatewayMessage {
        loop {
            if let Frame::Text(text) = self.frame().await {
                return GatewayMessage::from_json(&text).unwrap();
            }
        }
    }

    async fn handshake(&mut self, data: Vec<u8>) -> Result<Vec<u8>, String> {
        self.say(&ClientMessage::HandshakePayload(HandshakePayload { protocol_version: PROTOCOL, data })).await;
        match self.control().await {
            GatewayMessage::HandshakePayload(payload) => Ok(payload.data),
            GatewayMessage::HandshakeError { message } | GatewayMessage::Error { message } => Err(message),
            other => panic!("{other:?}"),
        }
    }
}

fn gateway(nodes: &[SkimmedNode]) -> (&SkimmedNode, SocketAddr) {
    let gateway = first(nodes, NodeRole::EntryGateway);
    (gateway, SocketAddr::new(gateway.ip_addresses[0], gateway.entry.as_ref().unwrap().ws_port))
}

/// The first node of each layer, then the gateway.
fn route(nodes: &[SkimmedNode]) -> Vec<Hop> {
    let layers = (1..=3).map(|layer| NodeRole::Mixnode { layer });
    layers.chain([NodeRole::EntryGateway]).map(|role| hop(first(nodes, role))).collect()
}

fn first(nodes: &[SkimmedNode], role: NodeRole) -> &SkimmedNode {
    nodes.iter().find(|node| node.role == role).unwrap()
}

fn hop(node: &SkimmedNode) -> Hop {
    Hop {
        address: SocketAddr::new(node.ip_addresses[0], node.mix_port).into(),
        key: PublicKey::from_bytes(node.x25519_sphinx_pubkey).into(),
        delay: Duration::from_millis(2),
    }
}
