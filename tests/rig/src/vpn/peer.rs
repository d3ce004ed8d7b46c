//! A peer of one gateway, with a connection for each question and no memory.

use std::io;
use std::net::{IpAddr, SocketAddr};

use nym_ecash::CredentialSpendingData;
use nym_node_requests::{Announcement, Signed, Vpn};
use nym_vpn_requests::lp::{Client, PublicKeys, Role};
use nym_vpn_requests::{Claim, Error, Registered, metadata};
use nym_wireguard::{Entry, Hop, Path, Settings, StaticSecret};
use tokio::net::{TcpSocket, TcpStream};

use crate::directory::ask;

/// What a gateway says of itself.
#[derive(Clone, Debug)]
pub struct Gateway {
    /// What tickets have to name.
    pub identity: [u8; 32],
    /// Where it takes registrations.
    pub control: SocketAddr,
    /// Ports and keys.
    pub vpn: Vpn,
}

/// Keys for a gateway.
#[derive(Clone)]
pub struct Peer {
    /// Whose peer it is.
    pub gateway: Gateway,
    /// What that is to it.
    pub role: Role,
    /// Its key.
    pub secret: StaticSecret,
    /// The preshared one.
    pub psk: [u8; 32],
}

impl Gateway {
    /// Asks the node at an HTTP address.
    pub async fn at(http: SocketAddr) -> Self {
        let said = ask::<Signed<Announcement>>(http, "announcement").await.data;
        let vpn = said.vpn.unwrap();
        Self { identity: said.host.keys.ed25519_identity, control: SocketAddr::new(http.ip(), vpn.control_port), vpn }
    }

    /// For the handshake of registration.
    pub fn keys(&self) -> PublicKeys {
        PublicKeys { x25519: self.vpn.lp_key, kem_digest: self.vpn.kem_digest }
    }

    /// A connection to its control port from another loopback address: its limits are for each.
    pub async fn call_from(&self, source: IpAddr) -> io::Result<TcpStream> {
        let socket = TcpSocket::new_v4()?;
        socket.bind((source, 0).into())?;
        socket.connect(self.control).await
    }

    /// Somebody new who takes it for an entry.
    pub fn entry_peer(&self) -> Peer {
        Peer {
            gateway: self.clone(),
            role: Role::Entry,
            secret: rand::random::<[u8; 32]>().into(),
            psk: rand::random(),
        }
    }

    /// The same for an exit.
    pub fn exit_peer(&self) -> Peer {
        Peer { role: Role::Exit, ..self.entry_peer() }
    }
}

impl Peer {
    /// Shakes hands with its gateway.
    pub async fn connect(&self) -> Result<Client<TcpStream>, Error> {
        Client::connect(TcpStream::connect(self.gateway.control).await?, &self.gateway.keys(), self.role, &self.secret)
            .await
    }

    /// Registers without a ticket; `None` if it needs one.
    pub async fn register(&self) -> Result<Option<Registered>, Error> {
        self.connect().await?.begin(self.psk).await
    }

    /// The same from another loopback address.
    pub async fn register_from(&self, source: IpAddr) -> Result<Option<Registered>, Error> {
        let stream = self.gateway.call_from(source).await?;
        Client::connect(stream, &self.gateway.keys(), self.role, &self.secret).await?.begin(self.psk).await
    }

    /// Registers with a ticket, also if it needs none.
    pub async fn pay(&self, ticket: &CredentialSpendingData) -> Result<Registered, Error> {
        let mut client = self.connect().await?;
        client.begin(self.psk).await?;
        client.finish(Claim { ticket: Box::new(ticket.clone()), kind: ticket.payment.ticket_type().unwrap() }).await
    }

    /// Its side of the tunnel.
    pub fn hop(&self, Registered { gateway, port, addresses }: Registered) -> Hop {
        let (secret, endpoint) = (self.secret.clone(), SocketAddr::new(self.gateway.control.ip(), port));
        Hop { secret, gateway, psk: Some(self.psk), endpoint, ipv4: addresses.ipv4, ipv6: addresses.ipv6 }
    }

    /// Its balance rounded up to millions of bytes: asking costs the handshakes of an inner tunnel, 208 bytes each.
    pub async fn megabytes(&self) -> u64 {
        self.balance().await.div_ceil(1_000_000)
    }

    /// Bytes that it has left, asked through a tunnel that leads no further.
    pub async fn balance(&self) -> u64 {
        let hop = self.hop(self.register().await.unwrap().expect("it is registered"));
        let nowhere = Hop { endpoint: ([192, 0, 2, 1], 9).into(), ..hop.clone() };
        let path = Path::start(hop, nowhere, Settings::default()).unwrap();
        metadata::available(path.metadata::<Entry>().connect().await.unwrap()).await.unwrap()
    }
}
