//! The built-in QUIC bridge (`docs/protocol/dvpn.md` §7.2). Each client gets a socket of its own towards the WireGuard port.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use nym_admission::Places;
use nym_exits::Counters;
use nym_node_requests::BridgeParameters;
use nym_wireguard::bridge::{Caller, Datagrams, Server};
use nym_wireguard::port::{Inbox, Outbox, Port};
use parking_lot::Mutex;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Instant, sleep, timeout};

use super::lp::Door;
use crate::accept::peer;
use crate::keys::ServiceKeys;
use crate::{Config, NodeError, Vpn};

/// Connections at a time, of which each address gets its fair share.
const MOST_CONNECTIONS: usize = 2048;
const HANDSHAKE_PATIENCE: Duration = Duration::from_secs(15);
/// A client that WireGuard has not answered for so long loses its place. Registering takes less, and WireGuard renews its keys
/// every two minutes.
const IDLE: Duration = Duration::from_secs(180);
/// Upstream's client needs some name.
const ANY_HOST: &str = "www.example.com";

pub(super) struct Bridge {
    server: Server,
    wireguard: SocketAddr,
    pub(super) parameters: BridgeParameters,
}

impl Bridge {
    /// `None` for a gateway without one.
    pub(super) fn open(
        config: &Config,
        vpn: &Vpn,
        secrets: &ServiceKeys,
        mut wireguard: SocketAddr,
    ) -> Result<Option<Self>, NodeError> {
        let Some(address) = vpn.bridge_address else { return Ok(None) };
        let failed = |source| NodeError::Listen { what: "the QUIC bridge", address, source };
        let server = Server::bind(address, &secrets.secret("vpn bridge")).map_err(failed)?;
        let port = vpn.bridge_port.unwrap_or(server.address().map_err(failed)?.port());
        let served = config.public_ips.iter().filter(|ip| ip.is_ipv4() || address.is_ipv6());
        let addresses = served.map(|ip| SocketAddr::new(*ip, port)).collect();
        let host = vpn.bridge_host.as_deref().or(config.hostname.as_deref()).unwrap_or(ANY_HOST);
        let parameters = BridgeParameters::new(addresses, host.to_owned(), server.public_key());
        if wireguard.ip().is_unspecified() {
            // A port at `[::]` takes IPv4 too, and `::1` may be switched off.
            wireguard.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        Ok(Some(Self { server, wireguard, parameters }))
    }

    /// Returns only if the port fails.
    pub(super) async fn serve(self, door: Arc<Door>, counters: Counters) {
        let (places, mut connections) = (Places::new(MOST_CONNECTIONS), JoinSet::new());
        // A megabyte, which is too much for each client to have.
        let inbox = Arc::<Mutex<Inbox>>::default();
        while let Some(caller) = self.server.accept().await {
            while connections.try_join_next().is_some() {}
            let Some(place) = places.take(peer(caller.address().ip().to_canonical()), 1) else {
                counters.drop("bridge_full");
                continue;
            };
            let (door, inbox, wireguard) = (door.clone(), inbox.clone(), self.wireguard);
            connections.spawn(async move {
                if let Err(error) = converse(caller, door, wireguard, &inbox).await {
                    tracing::trace!(%error, "a connection to the bridge has ended");
                }
                drop(place);
            });
        }
    }
}

async fn converse(caller: Caller, door: Arc<Door>, wireguard: SocketAddr, inbox: &Mutex<Inbox>) -> io::Result<()> {
    let address = caller.address().ip().to_canonical();
    let (datagrams, mut streams) = timeout(HANDSHAKE_PATIENCE, caller.accept()).await??;
    let registering = async {
        while let Some(stream) = streams.recv().await {
            door.clone().serve(stream, address).await;
        }
        std::future::pending().await
    };
    tokio::select! {
        ended = forward(datagrams, wireguard, inbox) => ended,
        ended = registering => ended,
    }
}

async fn forward(mut client: Datagrams, wireguard: SocketAddr, inbox: &Mutex<Inbox>) -> io::Result<()> {
    let (port, mut outbox, mut messages) = (Port::towards(wireguard)?, Outbox::default(), Vec::new());
    let (mut answered, mut alarm) = (Instant::now(), pin!(sleep(IDLE)));
    loop {
        tokio::select! {
            received = client.receive(&mut messages) => {
                received?;
                messages.drain(..).for_each(|message| outbox.push(&port, wireguard.into(), &message));
                outbox.flush();
            }
            () = port.readable() => {
                for (_, message) in port.receive(&mut inbox.lock()).filter(|(route, _)| route.remote == wireguard) {
                    client.send(message);
                }
                answered = Instant::now();
            }
            () = &mut alarm => {
                if answered.elapsed() >= IDLE {
                    return Err(io::ErrorKind::TimedOut.into());
                }
                alarm.as_mut().reset(answered + IDLE);
            }
        }
        yield_now().await;
    }
}
