//! Registration by the Lewes protocol, and its way through an entry to an exit (`docs/protocol/clients-and-exit.md` 5.3, 5.4).

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_admission::RateLimit;
use nym_exits::tunnels::Kind;
use nym_io::clock;
use nym_io::net::{TcpListener, TcpStream};
use nym_vpn_requests::lp::{Answer, Forward, Keys, Request, Role, Server};
use nym_vpn_requests::{Error, Refusal};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;

use super::desk::Desk;
use super::registry::{Applicant, Proof};
use crate::accept::{accept, peer};

/// Connections at a time.
const MOST_CONNECTIONS: usize = 2048;
/// Requests on one. Registering with both hops takes six.
const MOST_REQUESTS: usize = 12;
/// Connections of one address at once, and milliseconds between further ones.
const RATE: (u32, u32) = (32, 1000);
/// The same for a listed gateway: all its clients come from its address, and it holds each of them to [`RATE`].
const RATE_OF_ENTRIES: (u32, u32) = (2048, 5);
const HANDSHAKE_PATIENCE: Duration = Duration::from_secs(15);
const DIAL_PATIENCE: Duration = Duration::from_secs(5);
/// For a whole connection.
const LIFETIME: Duration = Duration::from_secs(90);

pub(super) struct Door {
    desk: Arc<Desk>,
    keys: Keys,
    strangers: RateLimit,
    entries: RateLimit,
    opened: Instant,
}

struct Session<'a, S> {
    desk: &'a Desk,
    server: Server<S>,
    caller: IpAddr,
    /// Who was asked for a ticket.
    applicant: Option<Applicant>,
    exit: Option<(SocketAddr, TcpStream)>,
}

/// Registers peers for ever.
pub(super) async fn listen(listener: TcpListener, door: Arc<Door>) {
    accept(listener, MOST_CONNECTIONS, std::future::pending(), |stream, address| {
        door.clone().serve(stream, address.ip())
    })
    .await;
}

impl Door {
    pub(super) fn new(keys: Keys, desk: Arc<Desk>) -> Arc<Self> {
        let [strangers, entries] = [RATE, RATE_OF_ENTRIES].map(|(burst, interval)| RateLimit::new(burst, interval));
        Arc::new(Self { desk, keys, strangers, entries, opened: clock::now() })
    }

    pub(super) async fn serve(self: Arc<Self>, stream: impl AsyncRead + AsyncWrite + Unpin + Send, caller: IpAddr) {
        let desk = &*self.desk;
        let limit = if desk.listed.is_entry(caller) { &self.entries } else { &self.strangers };
        if limit.take(peer(caller), clock::elapsed(self.opened).as_millis().try_into().unwrap_or(u64::MAX)).is_err() {
            return desk.peers.counters.drop("lp_too_often");
        }
        let Ok(Ok(server)) = timeout(HANDSHAKE_PATIENCE, Server::accept(stream, &self.keys)).await else {
            return desk.peers.counters.drop("lp_handshake");
        };
        let session = Session { desk, server, caller, applicant: None, exit: None };
        if let Ok(Err(error)) = timeout(LIFETIME, session.converse()).await {
            tracing::trace!(%error, "a connection for registration has ended");
        }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Session<'_, S> {
    /// A refusal ends it, so that every wrong ticket costs a connection.
    async fn converse(mut self) -> Result<(), Error> {
        for _ in 0..MOST_REQUESTS {
            let request = self.server.receive().await?;
            match self.answer(request).await {
                Err(Error::Refused(refusal)) => return self.server.answer(Answer::Refused(refusal)).await,
                answered => answered?,
            }
        }
        Ok(())
    }

    async fn answer(&mut self, request: Request) -> Result<(), Error> {
        let registered = match request {
            Request::Begin { key, psk } => {
                let kind = if matches!(self.server.role(), Role::Exit) { Kind::Exit } else { Kind::Entry };
                let proof = if self.server.proves(&key) {
                    Proof::PrivateKey { psk: Some(psk), offered: None }
                } else {
                    Proof::Psk(psk)
                };
                if self.applicant.is_some_and(|applicant| applicant.key != key.to_bytes()) {
                    return Err(refusal("a connection registers one key"));
                }
                self.desk.register(*self.applicant.insert(Applicant { key: key.to_bytes(), kind, proof })).await
            }
            Request::Finish(claim) => {
                let applicant = self.applicant.ok_or_else(|| refusal("name a WireGuard key before the ticket"))?;
                self.desk.pay(applicant, &claim.ticket, peer(self.caller)).await.map(Some)
            }
            Request::Forward(forward) => return self.forward(&forward).await,
        };
        let registered = registered.map_err(|refusal| Error::Refused(refusal.into()))?;
        self.server.answer(registered.map_or(Answer::NeedsTicket, Answer::Registered)).await
    }

    /// Only an entry does, and on a connection to one exit. The protocol has no refusal for this but the end of the connection.
    async fn forward(&mut self, forward: &Forward) -> Result<(), Error> {
        if self.exit.is_none() && matches!(self.server.role(), Role::Entry) {
            self.exit = Some((forward.to, dial(self.desk, forward.to).await?));
        }
        match &mut self.exit {
            Some((address, stream)) if *address == forward.to => self.server.relay(forward, stream).await,
            _ => Err(Error::Io(ErrorKind::PermissionDenied.into())),
        }
    }
}

async fn dial(desk: &Desk, exit: SocketAddr) -> Result<TcpStream, Error> {
    if !desk.listed.is_control_port(exit).await {
        desk.peers.counters.drop("lp_unlisted");
        return Err(Error::Io(ErrorKind::PermissionDenied.into()));
    }
    let Ok(Ok(stream)) = timeout(DIAL_PATIENCE, TcpStream::connect(exit)).await else {
        desk.peers.counters.drop("lp_unreachable");
        return Err(Error::Io(ErrorKind::HostUnreachable.into()));
    };
    stream.set_nodelay(true)?;
    Ok(stream)
}

fn refusal(reason: &str) -> Error {
    Error::Refused(Refusal::Other(reason.to_owned()))
}
