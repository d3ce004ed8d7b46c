//! Takes the connections of applications, and gives each to an exit that allows its port.

use std::future::poll_fn;
use std::sync::Arc;
use std::time::Duration;

use nym_io::accept::Acceptor;
use nym_io::net::{TcpListener, TcpStream};
use nym_service_providers_common::socks5::Failure;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::exits::Sessions;
use super::handshake;
use super::relay::Sent;
use super::selector::PortError;
use super::session::{Connection, Manners, Session};
use crate::mixnet::inbox::Inbox;
use crate::mixnet::{ExitChoice, Recipient};

/// Connections at a time; further ones wait. Exits of ours allow twice as many, since they learn of an end later.
const MOST_CONNECTIONS: usize = 256;
/// Between looks of a full proxy for connections that it can do without.
const INSPECTION: Duration = Duration::from_secs(1);
/// Exits that one connection is tried at, if they do not answer.
const MOST_EXITS: usize = 3;
const HANDSHAKE_PATIENCE: Duration = Duration::from_secs(10);
/// For connections to tell the exit that they end.
const FAREWELL: Duration = Duration::from_secs(2);

/// What all connections share.
pub(super) struct Proxy {
    sessions: Mutex<Sessions>,
    pub(super) leaving: Notify,
}

impl Proxy {
    pub(super) fn new(manners: Manners, first: Recipient, exits: ExitChoice) -> Self {
        Self { sessions: Mutex::new(Sessions::new(manners, first, exits)), leaving: Notify::new() }
    }

    /// Until the client ends.
    pub(super) async fn run(self: Arc<Self>, listener: TcpListener, mut inbox: Inbox) {
        let (mut connections, mut acceptor) = (JoinSet::new(), Acceptor::default());
        let mut inspections = interval(INSPECTION);
        inspections.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                received = poll_fn(|context| inbox.poll_next(context)) => match received {
                    Some(received) => self.sessions().iter().for_each(|session| session.receive(&received)),
                    None => return,
                },
                () = self.leaving.notified() => break,
                (socket, _) = acceptor.next(&listener), if connections.len() < MOST_CONNECTIONS => {
                    connections.spawn(self.clone().serve(socket));
                }
                _ = inspections.tick(), if connections.len() >= MOST_CONNECTIONS => {
                    self.sessions().iter().for_each(|session| session.make_room());
                }
                Some(_) = connections.join_next() => {}
            }
        }
        self.sessions().iter().for_each(|session| session.reset_all(Failure::Reset));
        let _ = timeout(FAREWELL, async { while connections.join_next().await.is_some() {} }).await;
    }

    pub(super) fn main_exit(&self) -> Recipient {
        self.sessions.lock().main.exit
    }

    fn sessions(&self) -> Vec<Arc<Session>> {
        self.sessions.lock().all().cloned().collect()
    }

    async fn serve(self: Arc<Self>, mut socket: TcpStream) {
        let (socks, target) = match timeout(HANDSHAKE_PATIENCE, handshake::target(&mut socket)).await {
            Ok(Ok(request)) => request,
            Ok(Err(error)) => return tracing::info!(%error, "rejected an application's connection"),
            Err(_) => return,
        };
        let mut port_error = None;
        let opened = self.open(&target, &mut socket, &mut port_error).await;
        // If the application has left, the relay notices it and tells the exit.
        let _ = socks.write_answer(&mut socket, opened.as_ref().err().copied()).await;
        let carried = match opened {
            Ok((connection, sent)) => connection.carry(socket, sent).await,
            Err(failure) => Err(failure),
        };
        match (carried, port_error) {
            // Applications and servers do that all the time.
            (Ok(()) | Err(Failure::Reset), _) => {}
            (Err(Failure::Forbidden), Some(error)) => tracing::warn!("a connection has failed: {error}"),
            (Err(failure), _) => tracing::warn!("a connection has failed: {failure}"),
        }
    }

    /// A refusal is never tried at another exit: a website could otherwise walk the client to the one that accepts.
    async fn open(
        &self,
        target: &str,
        socket: &mut TcpStream,
        port_error: &mut Option<PortError>,
    ) -> Result<(Connection, Sent), Failure> {
        let (host, port) = target.rsplit_once(':').ok_or(Failure::Unreachable)?;
        let port = port.parse().map_err(|_| Failure::Unreachable)?;
        if nym_files::is_onion(host) {
            tracing::warn!("an application has asked for an onion name, which only Tor can reach");
            return Err(Failure::Unreachable);
        }
        let choose = || self.sessions.lock().for_port(port);
        let mut tried = Vec::new();
        while tried.len() < MOST_EXITS
            && let Some((session, error)) = choose().filter(|(session, _)| !tried.contains(&session.exit))
        {
            tried.push(session.exit);
            *port_error = error;
            let mut sent = Sent::default();
            let opening = async {
                let connection = session.open(target.to_owned()).await?;
                connection.confirmed(socket, &mut sent).await.map(|()| connection)
            };
            match opening.await {
                // Data that has left may have reached the server, which must not get it twice.
                Err(Failure::Silent) if sent.cost == 0 => {}
                opened => return Ok((opened?, sent)),
            }
        }
        Err(Failure::Silent)
    }
}
