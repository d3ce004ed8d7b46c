//! Keeping connections from one tunnel to the next (`docs/protocol/dvpn.md` §1.7).

use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use nym_io::net::TcpStream;
use nym_netstack::{Settings, Stack};
use nym_program::Exit;
use nym_wireguard::{Hop, PublicKey};
use tokio::time::{Instant, sleep_until, timeout};

use super::{Client, Wanted};
use crate::gateways::{Directory, Gateway, Listed};
use crate::proxy::MAX_CONNECTIONS;
use crate::{Error, Kind, registration};

/// An exit keeps connections for at least so long.
const MAX_OUTAGE: Duration = Duration::from_secs(600);
/// For a gateway's response, and between probes.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Between probes of other entries. The one that is under way when the link returns shows a second gateway this machine's address.
const WITNESS_INTERVAL: Duration = Duration::from_secs(30);
/// Each of them comes last as an exit for a day, but a single one might be down.
const MAX_WITNESSES: usize = 2;

/// The applications' connections under one key at one exit. They fail when this is dropped.
pub(super) struct Connections {
    stack: Stack,
    owner: (PublicKey, Ipv4Addr),
    /// When their last tunnel failed, unless another has come up since.
    pub(super) interrupted: Option<Instant>,
}

impl Client {
    /// The stack of the last tunnel if that had the same registration, and otherwise a new one.
    pub(super) fn stack_for(&self, exit: &Hop) -> Stack {
        let (mut kept, owner) = (self.connections.borrow_mut(), (PublicKey::from(&exit.secret), exit.ipv4));
        kept.take_if(|kept| kept.owner != owner);
        let kept = kept.get_or_insert_with(|| {
            // Those that the proxy has closed count until their data has arrived.
            let settings = Settings { timeout: MAX_OUTAGE, connections: 2 * MAX_CONNECTIONS, ..Settings::default() };
            let stack = Stack::new(exit.ipv4, exit.ipv6, settings, rand::random()).wide();
            // From the start, or it would reset the kernel's connections that a server resumes.
            if self.has_device {
                stack.share();
            }
            Connections { stack, owner, interrupted: None }
        });
        kept.stack.clone()
    }

    /// The proxy's connections wait for the next tunnel, unless that needs the user or has taken too long.
    pub(super) fn interrupt_connections(&self, error: &Error) {
        self.connections.borrow_mut().take_if(|kept| {
            error.exit() != Exit::Node || kept.interrupted.get_or_insert_with(Instant::now).elapsed() >= MAX_OUTAGE
        });
    }

    /// Waits after the entry of a working tunnel has fallen silent. While no other entry responds either, this machine is offline,
    /// and a change of gateways would only cost tickets and connections.
    pub(super) async fn await_link(&self, directory: &Directory, wanted: &Wanted, pair: &[Listed; 2]) {
        let (began, by_bridge) = (Instant::now(), wanted.route.uses_bridge);
        // Legacy registration is for networks that block the probed port.
        if self.settings.borrow().legacy || responds(&pair[0], by_bridge).await {
            return;
        }
        let (mut next_witness, mut is_online) = (self.began + self.machine.borrow().blameless_until(), false);
        let mut has_been_offline = false;
        let mut witnesses = self.witnesses(directory, wanted, pair).into_iter().cycle();
        while began.elapsed() < MAX_OUTAGE {
            let next = Instant::now() + PROBE_TIMEOUT;
            if responds(&pair[0], by_bridge).await {
                // Only with a witness, or an entry could keep its client by failing in this way.
                if has_been_offline {
                    self.machine.borrow_mut().end_outage(self.began.elapsed());
                }
                return;
            } else if is_online {
                return self.entries.change(|list, now| list.note_fault(&pair[0].gateway.key, now));
            } else if Instant::now() >= next_witness {
                next_witness = Instant::now() + WITNESS_INTERVAL;
                if let Some(witness) = witnesses.next() {
                    // It can see a probe without responding.
                    self.note_contact(&witness.gateway);
                    is_online = responds(&witness, by_bridge).await;
                }
                has_been_offline |= !is_online;
            }
            sleep_until(next).await;
        }
    }

    /// The next of the user's entries and spares, which would replace the entry of this pair.
    fn witnesses(
        &self,
        directory: &Directory,
        Wanted { choice, route, .. }: &Wanted,
        pair: &[Listed; 2],
    ) -> Vec<Listed> {
        let listed = directory.last_list();
        let entries = self.with_selection(choice, route, false, |selection| selection.entries(&listed));
        let is_other = |other: &&Listed| pair.iter().all(|used| used.gateway.key != other.gateway.key);
        entries.unwrap_or_default().into_iter().filter(is_other).take(MAX_WITNESSES).cloned().collect()
    }
}

impl Drop for Connections {
    fn drop(&mut self) {
        self.stack.close("the tunnel was closed");
    }
}

async fn responds(entry: &Listed, by_bridge: bool) -> bool {
    if by_bridge {
        return matches!(timeout(PROBE_TIMEOUT, registration::bridge(entry)).await, Ok(Ok(_)));
    }
    responds_by_tcp(&entry.gateway).await
}

pub(super) async fn responds_by_tcp(entry: &Gateway) -> bool {
    responds_at(entry.at(Kind::Entry, entry.vpn.control_port)).await
}

/// A refusal is a response too.
pub(super) async fn responds_at(address: SocketAddr) -> bool {
    let connected = timeout(PROBE_TIMEOUT, TcpStream::connect(address)).await;
    connected.is_ok_and(|connected| connected.err().is_none_or(|error| error.kind() == ErrorKind::ConnectionRefused))
}
