//! Tries a node's ports from outside, for `nym-node doctor`.
//!
//! It is no port scanner: it goes to those addresses and ports only that a bonded identity has announced, where the whole
//! network goes anyway, and it sends nothing but the opening of a WebSocket at a `wss` port. Announcements with private addresses are never accepted.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared, join_all};
use nym_api_requests::directory::{CheckedPort, PortPurpose};
use nym_io::net::TcpStream;
use nym_node_requests::Announcement;
use nym_topology::TlsPort;
use nyxd_client::mixnet::contract::types::NodeId;
use parking_lot::Mutex;

use super::check_wss;

/// For a connection.
const PATIENCE: Duration = Duration::from_secs(3);
/// Between two checks of one node. Whoever asks meanwhile gets the same answer.
const REST: Duration = Duration::from_secs(30);

type Check = Shared<BoxFuture<'static, Vec<CheckedPort>>>;

/// The latest check of each node, with its time.
#[derive(Debug, Default)]
pub(super) struct PortChecks(Mutex<HashMap<NodeId, (Instant, Check)>>);

impl PortChecks {
    pub(super) fn check(&self, node_id: NodeId, announced: Announcement, now: Instant) -> Check {
        let mut checks = self.0.lock();
        checks.retain(|_, (began, _)| now < *began + REST);
        checks.entry(node_id).or_insert_with(|| (now, try_all(announced).boxed().shared())).1.clone()
    }
}

async fn try_all(Announcement { host, mix_port, websockets, roles, .. }: Announcement) -> Vec<CheckedPort> {
    let mut attempts = Vec::new();
    for &ip in &host.ip_address {
        attempts.push(try_port(PortPurpose::Packets, SocketAddr::new(ip, mix_port)));
        if roles.gateway_enabled {
            attempts.push(try_port(PortPurpose::Clients, SocketAddr::new(ip, websockets.ws_port)));
        }
    }
    let (own, port) = (&host.ip_address[..], websockets.wss_port.filter(|_| roles.gateway_enabled));
    // A name is called once, and stands for the first address.
    let name = host.hostname.as_deref();
    let wss = own.iter().take(if name.is_some() { 1 } else { own.len() }).filter_map(|&ip| {
        let tls = TlsPort::new(name, &[ip], port)?;
        Some(async move {
            let failure = check_wss(tls.first_host(), tls.port, own).await.err();
            // Nodes of 0.4.0 know no further purpose.
            CheckedPort { purpose: PortPurpose::Clients, address: SocketAddr::new(ip, tls.port), failure }
        })
    });
    let (mut checked, wss) = tokio::join!(join_all(attempts), join_all(Vec::from_iter(wss)));
    checked.extend(wss);
    checked
}

async fn try_port(purpose: PortPurpose, address: SocketAddr) -> CheckedPort {
    let failure = match tokio::time::timeout(PATIENCE, TcpStream::connect(address)).await {
        Ok(connected) => connected.err().map(|error| error.kind().to_string()),
        Err(_) => Some(format!("no answer within {} s", PATIENCE.as_secs())),
    };
    CheckedPort { purpose, address, failure }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::super::asking::tests::description;
    use super::*;

    #[tokio::test]
    async fn a_node_is_tried_once_in_a_while_however_often_it_asks() {
        let port = tokio::net::TcpSocket::new_v4().unwrap();
        port.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let (address, mut host) = (port.local_addr().unwrap(), description([1; 32], [2; 32], Default::default()).host);
        host.ip_address = vec![address.ip()];
        let websockets = nym_node_requests::Websockets { ws_port: 1, wss_port: None };
        let announced = Announcement {
            host,
            mix_port: address.port(),
            websockets,
            roles: Default::default(),
            signed_at: 0,
            exits: Default::default(),
            vpn: None,
        };
        let (checks, start) = (PortChecks::default(), Instant::now());
        let closed = checks.check(1, announced.clone(), start).await;
        assert!(matches!(closed[..], [CheckedPort { failure: Some(_), .. }]));
        let _open = port.listen(8).unwrap();
        assert_eq!(checks.check(1, announced.clone(), start + REST / 2).await, closed);
        assert_eq!(checks.check(1, announced.clone(), start + REST).await[0].failure, None);

        let mut gateway = announced;
        gateway.websockets = nym_node_requests::Websockets { ws_port: address.port(), wss_port: Some(address.port()) };
        gateway.roles.gateway_enabled = true;
        let wss = checks.check(2, gateway, start).await.remove(2);
        assert!(wss.failure.is_some_and(|failure| failure.contains("wss")));
    }
}
