//! The client's side of a gateway's WebSocket, one request at a time.

use std::net::SocketAddr;

use ed25519_dalek::{SigningKey, VerifyingKey};
use futures::{SinkExt, StreamExt};
use nym_io::net::TcpStream;
use nym_node_requests::{ClientMessage, ClientRegistration, GatewayMessage, HandshakePayload, PROTOCOL};
use nym_packets::SessionKey;
use rand::rngs::OsRng;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};

/// What a client knows of a gateway.
#[derive(Clone, Copy, Debug)]
pub struct Endpoint {
    /// Its WebSocket.
    pub address: SocketAddr,
    /// The key that payments name.
    pub identity: VerifyingKey,
}

/// An open WebSocket.
pub struct Connection(WebSocketStream<TcpStream>);

impl Endpoint {
    /// Opens a connection that is not authenticated yet.
    pub async fn connect(&self) -> Connection {
        let stream = TcpStream::connect(self.address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        Connection(client_async(format!("ws://{}/", self.address), stream).await.unwrap().0)
    }

    /// Registers a client. The connection is authenticated afterwards.
    pub async fn register(&self, client: &SigningKey) -> (Connection, SessionKey) {
        let mut connection = self.connect().await;
        let (registration, hello) = ClientRegistration::begin(client, self.identity, &mut OsRng);
        let say = |data| ClientMessage::HandshakePayload(HandshakePayload { protocol_version: PROTOCOL, data });
        let answer = match connection.ask(&say(hello)).await {
            GatewayMessage::HandshakePayload(answer) => answer,
            other => panic!("the gateway refused the handshake: {other:?}"),
        };
        let (key, proof) = registration.finish(&answer.data, &mut OsRng).unwrap();
        let mut answer = connection.ask(&say(proof)).await;
        while !matches!(answer, GatewayMessage::Register { .. }) {
            answer = connection.receive().await;
        }
        (connection, key)
    }
}

impl Connection {
    /// Sends a request and returns the answer.
    pub async fn ask(&mut self, request: &ClientMessage) -> GatewayMessage {
        self.0.send(Message::Text(request.to_json().into())).await.unwrap();
        self.receive().await
    }

    /// Sends a payment and returns the answer.
    pub async fn pay(&mut self, key: &SessionKey, payment: &[u8]) -> GatewayMessage {
        let (iv, enc_credential) = key.encrypt(payment, &mut OsRng);
        self.ask(&ClientMessage::EcashCredential { enc_credential, iv: iv.to_vec() }).await
    }

    /// Sends a payment that must give bandwidth.
    pub async fn buy_bandwidth(&mut self, key: &SessionKey, payment: &[u8]) {
        let answer = self.pay(key, payment).await;
        assert!(matches!(answer, GatewayMessage::Bandwidth { .. }), "the gateway refused a valid ticket: {answer:?}");
    }

    async fn receive(&mut self) -> GatewayMessage {
        loop {
            if let Message::Text(text) = self.0.next().await.expect("the gateway answers").unwrap() {
                return GatewayMessage::from_json(&text).unwrap();
            }
        }
    }
}
