//! The wire in front of a gateway, which a test cuts at an exact place.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use nym_node::Config;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::watch;

use crate::vpnc::person::soon;

/// Datagrams with a payment, an MTU probe or its echo are longer; questions and handshakes are not.
const LONG: usize = 1000;
/// A payment fills at least this many long datagrams.
const PAYMENT_DATAGRAMS: usize = 3;
/// One with an answer of HTTP is longer; acknowledgements are not.
const SHORT: usize = 190;
const OPENER_OF_VERSION_2: usize = 95;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Cut {
    #[default]
    Nowhere,
    /// Connections for registration are closed.
    Port,
    /// Those that begin in version 2 of the Lewes protocol are, as by an older gateway.
    Version2,
    /// This message of a registration does not arrive; the client's are the odd ones.
    Message(u32),
    /// No datagram does.
    Datagrams,
    /// A payment inside the tunnel arrives, and its answer does not.
    Receipt,
    /// Long datagrams do not reach the client.
    Downloads,
}

#[derive(Default)]
struct Wire {
    cut: Cut,
    has_cut: bool,
    long_datagrams: usize,
    connections: usize,
    openers: Vec<usize>,
}

#[derive(Clone, Default)]
pub struct Tap(watch::Sender<Wire>);

impl Tap {
    /// The gateway announces this one's ports, as it would a router's.
    pub async fn before(config: &mut Config) -> Self {
        let (tap, vpn) = (Self::default(), config.vpn.as_mut().unwrap());
        let any = (vpn.control_address.ip(), 0);
        let (listener, socket) = (TcpListener::bind(any).await.unwrap(), UdpSocket::bind(any).await.unwrap());
        vpn.control_port = Some(listener.local_addr().unwrap().port());
        vpn.tunnel_port = Some(socket.local_addr().unwrap().port());
        tokio::spawn(tap.clone().connections(listener, vpn.control_address));
        tokio::spawn(tap.clone().datagrams(Arc::new(socket), vpn.tunnel_address));
        tap
    }

    pub fn cut(&self, cut: Cut) {
        self.0.send_replace(Wire { cut, ..Wire::default() });
    }

    /// Returns when something has not arrived.
    pub async fn has_cut(&self) {
        soon(self.0.subscribe().wait_for(|wire| wire.has_cut)).await.unwrap();
    }

    /// Since the last [`Self::cut`].
    pub fn connections_seen(&self) -> usize {
        self.0.borrow().connections
    }

    /// The sizes of the connections' first messages since the last [`Self::cut`]. A probe has none.
    pub fn openers_seen(&self) -> Vec<usize> {
        self.0.borrow().openers.clone()
    }

    fn loses(&self, is_lost: impl FnOnce(&mut Wire) -> bool) -> bool {
        self.0.send_if_modified(|wire| {
            let is_lost = is_lost(wire);
            wire.has_cut |= is_lost;
            is_lost
        })
    }

    async fn connections(self, listener: TcpListener, gateway: SocketAddr) {
        while let Ok((client, _)) = listener.accept().await {
            self.0.send_modify(|wire| wire.connections += 1);
            if !self.loses(|wire| wire.cut == Cut::Port) {
                tokio::spawn(self.clone().messages(client, gateway));
            }
        }
    }

    async fn messages(self, mut client: TcpStream, gateway: SocketAddr) -> io::Result<()> {
        let (mut gateway, mut number) = (TcpStream::connect(gateway).await?, 0);
        let (mut question, mut answer) = (vec![0; 8192], vec![0; 8192]);
        loop {
            let (bytes, receiver, parity) = tokio::select! {
                length = client.read(&mut question) => (&question[..length?], &mut gateway, 1),
                length = gateway.read(&mut answer) => (&answer[..length?], &mut client, 0),
            };
            number += u32::from(number % 2 != parity);
            if number == 1 && !bytes.is_empty() {
                self.0.send_modify(|wire| wire.openers.push(bytes.len()));
            }
            let opens_version_2 = number == 1 && bytes.len() == OPENER_OF_VERSION_2;
            if bytes.is_empty() || self.loses(|wire| wire.cut == Cut::Version2 && opens_version_2) {
                return Ok(());
            }
            if self.loses(|wire| wire.cut == Cut::Message(number)) {
                self.0.subscribe().wait_for(|wire| !wire.has_cut).await.unwrap();
                return Ok(());
            }
            receiver.write_all(bytes).await?;
        }
    }

    async fn datagrams(self, near: Arc<UdpSocket>, gateway: SocketAddr) -> io::Result<()> {
        let (mut buffer, mut sockets) = (vec![0; 2048], HashMap::<_, Arc<UdpSocket>>::new());
        loop {
            let (length, client) = near.recv_from(&mut buffer).await?;
            let far = match sockets.get(&client) {
                Some(far) => far.clone(),
                None => {
                    let far = Arc::new(UdpSocket::bind((gateway.ip(), 0)).await?);
                    tokio::spawn(self.clone().answers(far.clone(), near.clone(), client));
                    sockets.entry(client).or_insert(far).clone()
                }
            };
            self.0.send_modify(|wire| wire.long_datagrams += usize::from(length > LONG));
            if !self.loses(|wire| wire.cut == Cut::Datagrams) {
                far.send_to(&buffer[..length], gateway).await?;
            }
        }
    }

    async fn answers(self, far: Arc<UdpSocket>, near: Arc<UdpSocket>, client: SocketAddr) -> io::Result<()> {
        let mut buffer = vec![0; 2048];
        loop {
            let (length, _) = far.recv_from(&mut buffer).await?;
            let is_lost = |wire: &mut Wire| match wire.cut {
                Cut::Receipt => wire.long_datagrams >= PAYMENT_DATAGRAMS && length > SHORT && length <= LONG,
                cut => cut == Cut::Downloads && length > LONG,
            };
            if !self.loses(is_lost) {
                near.send_to(&buffer[..length], client).await?;
            }
        }
    }
}
