//! The source ports by which a server tells relayed connections from the gateway's own (`docs/protocol/limits.md` §2.3). A client
//! chooses every byte in its tunnel, but not the port.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::RangeInclusive;

use nym_io::net::TcpStream;
use rand::Rng as _;

/// Above those that Linux gives to other connections by default. The files in `deploy/nginx` have the same range.
const PORTS: RangeInclusive<u16> = 61000..=65535;
/// Ports that are tried for one connection.
const MAX_ATTEMPTS: usize = 32;
const SYSTEM_RANGE: &str = "/proc/sys/net/ipv4/ip_local_port_range";

/// Connects from one of the relay's ports. It never takes another port, or a flood could push the relay out of its range.
pub(super) async fn connect(server: SocketAddr) -> io::Result<TcpStream> {
    let any: IpAddr = if server.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    for _ in 0..MAX_ATTEMPTS {
        let connected = TcpStream::connect_with(server, |socket| {
            // Connections to different servers share a port, and closed ones do not block it.
            socket.set_reuseaddr(true)?;
            socket.bind((any, rand::thread_rng().gen_range(PORTS)).into())
        });
        match connected.await {
            Err(error) if matches!(error.kind(), ErrorKind::AddrInUse | ErrorKind::AddrNotAvailable) => {}
            result => return result,
        }
    }
    Err(ErrorKind::AddrInUse.into())
}

/// Warns if the system may give the relay's ports to the gateway's own connections.
pub(super) fn check_system_range() {
    if std::fs::read_to_string(SYSTEM_RANGE).is_ok_and(|range| overlaps(&range)) {
        tracing::warn!(
            "a flood through the relay can delay this gateway's tickets: set the sysctl \
             net.ipv4.ip_local_port_range to end below {}",
            PORTS.start()
        );
    }
}

fn overlaps(system_range: &str) -> bool {
    system_range.split_whitespace().any(|port| port.parse().is_ok_and(|port: u16| PORTS.contains(&port)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_widened_system_range_overlaps() {
        assert_eq!(["32768\t60999\n", "1024\t61000\n", "1024\t65535\n"].map(overlaps), [false, true, true]);
    }
}
