//! Tests of what gateways offer beyond the mixnet: the exit, WireGuard and `wss` (`docs/protocol/scores.md` §2).
//!
//! Each can fail for the monitor's own reasons, such as its firewall or a target that the exit policy forbids. So a service's
//! failures count only in a round in which at least half of its nodes pass.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
use nym_api_requests::directory::NodeRole;
use nym_epochs::scores::{Hundredths, Measurement};
use nym_node_requests::{SignedDescription, Vpn};
use nym_sdk::mixnet::Recipient;
use nym_topology::TlsPort;
use nym_vpn_requests::Error as Registration;
use nym_vpn_requests::lp::{Client, PublicKeys, Role};
use nym_wireguard::tunnel::{Opened, Scratch, Tunnel};
use nym_wireguard::{OUTER_MTU, StaticSecret};
use rand::seq::IteratorRandom as _;
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;

use super::Round;
use super::direct::{AT_ONCE, TRIES};
use super::probes::Target;
use crate::directory::check_wss;

/// An exit's answer passes three mixnodes, and may have to be sent again: it gets so many times the patience for a packet.
const PATIENCE: u32 = 5;

impl Round<'_> {
    /// Sets `stress` to 0 for the working nodes whose exit, WireGuard or `wss` port serves nobody.
    pub(super) async fn test_services(&self, nodes: &mut [Measurement]) {
        let working = nodes.iter().filter(|seen| seen.value().is_some_and(|value| value > Hundredths::ZERO));
        let described = working.filter_map(|seen| {
            let said = self.snapshot.description(seen.node)?;
            Some((Target::new(seen.node, said, self.snapshot, self.rotation).ok()?, said))
        });
        let (mut exits, mut tunnels, mut wss) = (Vec::new(), Vec::new(), Vec::new());
        for (target, said) in described {
            if self.snapshot.registry().rewarded_set.role(target.node_id) == NodeRole::ExitGateway {
                let address = said.network_requester.as_ref().and_then(|exit| exit.address.parse().ok());
                exits.push(self.tried(target.node_id, move || Box::pin(self.exit_serves(target, address))));
            }
            if let SignedDescription::Whole(signed) = &said.said
                && let Some(vpn) = &signed.data.vpn
            {
                tunnels.push(self.tried(target.node_id, move || Box::pin(self.wireguard_serves(target, vpn))));
            }
            let port = said.websockets.wss_port.filter(|_| said.roles.gateway_enabled);
            if let Some(tls) = TlsPort::new(said.host.hostname.as_deref(), &said.host.ip_address, port) {
                // Only the first host counts, because this machine may lack IPv6.
                wss.push(self.tried(target.node_id, move || {
                    let tls = tls.clone();
                    Box::pin(async move { check_wss(tls.first_host(), tls.port, &said.host.ip_address).await.ok() })
                }));
            }
        }
        for (service, tests) in [("exit", exits), ("WireGuard", tunnels), ("wss", wss)] {
            let results: BTreeMap<u32, bool> = stream::iter(tests).buffer_unordered(AT_ONCE).collect().await;
            if !blame(nodes, &results) {
                tracing::warn!(service, "most nodes fail this test, so it is ignored: check this machine's firewall");
            }
        }
    }

    fn tried<'a>(
        &'a self,
        node_id: u32,
        test: impl Fn() -> BoxFuture<'a, Option<()>> + Send + 'a,
    ) -> BoxFuture<'a, (u32, bool)> {
        Box::pin(async move {
            for _ in 0..TRIES {
                if let Ok(Some(())) = timeout(PATIENCE * self.monitor.settings.packet_patience, test()).await {
                    return (node_id, true);
                }
            }
            (node_id, false)
        })
    }

    /// The exit has to fetch something from a member of the quorum.
    async fn exit_serves(&self, target: Target, exit: Option<Recipient>) -> Option<()> {
        let generation = self.monitor.context.generations.in_service()?;
        let api = &generation.public.signers.iter().choose(&mut rand::rngs::OsRng)?.api;
        let destination = format!("{}:{}", api.host_str()?, api.port_or_known_default()?);
        let mut probe = self.monitor.listeners.take(&target);
        let mut session = probe.listen(target.websocket).await.ok()?;
        let packets = session.exit_request(&exit?, target.waypoint, &destination, b"HEAD / HTTP/1.0\r\n\r\n").ok()?;
        let _link = self.hand_over(&target, packets).await.ok()?;
        let has_answered = session.exit_answers().await;
        drop(session);
        self.monitor.listeners.put_back(&target, probe);
        has_answered.then_some(())
    }

    /// The gateway has to take a registration and, unless it asks for a ticket, to complete a WireGuard handshake.
    async fn wireguard_serves(&self, target: Target, vpn: &Vpn) -> Option<()> {
        let ([secret, psk], ip) = (self.monitor.wireguard_keys, target.waypoint.0.ip());
        let (secret, keys) =
            (StaticSecret::from(secret), PublicKeys { x25519: vpn.lp_key, kem_digest: vpn.kem_digest });
        let control = TcpStream::connect((ip, vpn.control_port)).await.ok()?;
        match Client::connect(control, &keys, Role::Entry, &secret).await.ok()?.begin(psk).await {
            Ok(Some(_)) => {}
            // A full gateway serves others.
            Ok(None) | Err(Registration::Refused(_)) => return Some(()),
            Err(_) => return None,
        }
        let unspecified = if ip.is_ipv4() { SocketAddr::from(([0; 4], 0)) } else { SocketAddr::from(([0_u8; 16], 0)) };
        let (socket, mut scratch, mut answer) =
            (UdpSocket::bind(unspecified).await.ok()?, Scratch::default(), [0; 256]);
        let mut tunnel = Tunnel::new(&secret, vpn.wireguard_key.into(), Some(psk), rand::random(), OUTER_MTU);
        socket.connect((ip, vpn.tunnel_port)).await.ok()?;
        socket.send(tunnel.initiate(true, &mut scratch)?).await.ok()?;
        let length = socket.recv(&mut answer).await.ok()?;
        // A gateway under load answers with a cookie.
        matches!(tunnel.open(&answer[..length], &mut scratch), Ok(Opened::Answer(_) | Opened::Cookie)).then_some(())
    }
}

/// Returns whether the results count.
fn blame(nodes: &mut [Measurement], results: &BTreeMap<u32, bool>) -> bool {
    let counts = 2 * results.values().filter(|passed| **passed).count() >= results.len();
    let failed = nodes.iter_mut().filter(|seen| counts && results.get(&seen.node) == Some(&false));
    failed.for_each(|seen| seen.stress = Some(Hundredths::ZERO));
    counts
}

#[cfg(test)]
mod tests {
    use nym_epochs::scores::Count;

    use super::*;

    #[test]
    fn a_service_that_fails_costs_a_fifth_unless_most_do() {
        let values = |passed: [bool; 3]| {
            let mut nodes =
                [1, 2, 3].map(|node| Measurement { node, direct: Some(Count(50, 50)), ..Measurement::default() });
            blame(&mut nodes, &(1..).zip(passed).collect());
            nodes.map(|seen| seen.value().map(Hundredths::get))
        };
        assert_eq!(values([true, false, true]), [100, 80, 100].map(Some));
        assert_eq!(values([true, false, false]), [100; 3].map(Some));
    }
}
