//! From `host:port` to a socket. A name is resolved once, and only the addresses that were checked are connected to.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_io::net::TcpStream;
use nym_service_providers_common::socks5::Failure;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::Settings;
use crate::{Counters, Policy, Refusal};

const LONGEST_NAME: usize = 254;
/// Addresses of each family that are tried.
const MOST_ADDRESSES: usize = 2;
/// Until the next address is tried as well (RFC 8305).
const HEAD_START: Duration = Duration::from_millis(250);
/// For each direction in the system, which would otherwise keep megabytes of a fast server.
const SOCKET_BUFFER: u32 = 128 << 10;

/// A socket, and where it leads.
type Dialled = (TcpStream, SocketAddr);

pub(super) struct Dialler {
    pub(super) policy: Policy,
    pub(super) settings: Settings,
    pub(super) counters: Counters,
}

impl Dialler {
    /// `lookups` are those that the client may have at a time.
    pub(super) async fn dial(&self, target: String, lookups: Arc<Semaphore>) -> Result<Dialled, Failure> {
        let dialled = timeout(self.settings.connect_timeout, self.try_dial(&target, lookups)).await;
        dialled.unwrap_or(Err((Failure::TimedOut, "server_silent"))).map_err(|(failure, reason)| {
            self.counters.drop(reason);
            failure
        })
    }

    async fn try_dial(&self, target: &str, lookups: Arc<Semaphore>) -> Result<Dialled, (Failure, &'static str)> {
        let (host, port) = split(target).ok_or((Failure::Unreachable, "malformed"))?;
        let mut addresses = match host.parse() {
            Ok(address) => vec![address],
            Err(_) => self.settings.resolver.resolve_in_turn(host, lookups).await,
        };
        let named = *addresses.first().ok_or((Failure::Unreachable, "unknown_name"))?;
        addresses.retain(|address| self.policy.check(*address, Some(port)).is_ok());
        let first = *addresses.first().ok_or_else(|| {
            (Failure::Forbidden, self.policy.check(named, Some(port)).err().unwrap_or(Refusal::Rules).name())
        })?;
        let (best, others): (Vec<IpAddr>, _) = addresses.iter().partition(|next| next.is_ipv4() == first.is_ipv4());
        let in_turns: Vec<_> =
            (0..MOST_ADDRESSES).flat_map(|rank| [best.get(rank), others.get(rank)]).flatten().copied().collect();
        connect_any(&in_turns, port).await.map_err(|error| match error.kind() {
            ErrorKind::ConnectionRefused => (Failure::Refused, "server_refuses"),
            ErrorKind::ConnectionReset => (Failure::Reset, "reset"),
            _ => (Failure::Unreachable, "server_unreachable"),
        })
    }
}

fn split(target: &str) -> Option<(&str, u16)> {
    let (host, port) = target.rsplit_once(':')?;
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    (1..=LONGEST_NAME).contains(&host.len()).then_some((host, port.parse().ok()?))
}

async fn connect_any(addresses: &[IpAddr], port: u16) -> io::Result<Dialled> {
    let (mut untried, mut attempts) = (addresses.iter(), FuturesUnordered::new());
    let mut failure = io::Error::from(ErrorKind::HostUnreachable);
    loop {
        attempts.extend(untried.next().map(|address| connect(SocketAddr::new(*address, port))));
        match timeout(HEAD_START, attempts.next()).await {
            Ok(Some(Ok(socket))) => return Ok(socket),
            // A refusal says more than that this machine lacks one of the families.
            Ok(Some(Err(error))) if failure.kind() != ErrorKind::ConnectionRefused => failure = error,
            Ok(None) => return Err(failure),
            Ok(Some(Err(_))) | Err(_) => {}
        }
    }
}

async fn connect(address: SocketAddr) -> io::Result<Dialled> {
    let socket = TcpStream::connect_with(address, |socket| {
        socket.set_recv_buffer_size(SOCKET_BUFFER)?;
        socket.set_send_buffer_size(SOCKET_BUFFER)
    });
    Ok((socket.await?, address))
}
