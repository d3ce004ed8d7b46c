//! The tunnel as applications find it, whichever kind it is.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use nym_netstack::{Stack, TcpStream};
use nym_wireguard::METADATA;

use crate::names::Names;

#[derive(Clone)]
pub(crate) enum Way {
    /// Worth waiting for.
    Coming,
    Open(Sockets),
    Closed,
}

/// A tunnel that stands.
#[derive(Clone)]
pub(crate) struct Sockets {
    pub(crate) stack: Stack,
    pub(crate) names: Arc<Names>,
    /// The key of the offsets that hide the kernel's TCP clocks.
    #[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "only the daemon reads it"))]
    pub(crate) mask: nym_netstack::Mask,
    pub(crate) used: Used,
}

/// Bytes that applications have sent and received. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Used(Arc<AtomicU64>);

impl Sockets {
    /// At the metadata service a web page could recognise the client by its balance.
    pub(crate) fn check(&self, destination: SocketAddr) -> io::Result<()> {
        let address = destination.ip().to_canonical();
        let reason = if SocketAddr::new(address, destination.port()) == METADATA {
            "applications cannot connect to the gateway's metadata endpoint"
        } else if address.is_ipv6() && !self.names.allows_ipv6() {
            "IPv6 is off: see `nym-vpnc tunnel get`"
        } else {
            return Ok(());
        };
        Err(io::Error::new(ErrorKind::PermissionDenied, reason))
    }

    pub(crate) async fn tcp_connect(&self, destination: SocketAddr) -> io::Result<TcpStream> {
        self.check(destination)?;
        self.stack.tcp_connect(destination).await
    }
}

impl Used {
    pub(crate) fn bytes(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    pub(crate) fn add(&self, bytes: usize) {
        self.0.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}
