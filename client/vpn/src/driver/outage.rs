//! Keeping connections from one tunnel to the next (`docs/protocol/dvpn.md` §1.7).

use std::io::ErrorKind;
use std::net::Ipv4Addr;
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
/// Each of them is lost as an exit for a while, but a single one might be down.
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
        while began.elapsed() < MAX_OUTAGE {
            let next = Instant::now() + PROBE_TIMEOUT;
            if responds(&pair[0], by_bridge).await {
                // Only with a witness, or an entry could keep its client by failing in this way.
                if has_been_offline {
                    self.machine.borrow_mut().end_outage(self.began.elapsed());
                }
                return;
            } else if is_online {
                return;
            } else if Instant::now() >= next_witness {
                next_witness = Instant::now() + WITNESS_INTERVAL;
                if let Some(witness) = self.next_witness(directory, wanted, pair).await {
                    is_online = responds(&witness, by_bridge).await;
                }
                has_been_offline |= !is_online;
            }
            sleep_until(next).await;
        }
    }

    /// An entry that could replace that of this pair. It is recorded beforehand, because it can see a probe without responding.
    async fn next_witness(&self, directory: &Directory, wanted: &Wanted, pair: &[Listed; 2]) -> Option<Listed> {
        let mut others = directory.last_list();
        others.retain(|other| pair.iter().all(|used| used.gateway.key != other.gateway.key));
        let was_probed = |other: &Listed| {
            let identity = other.gateway.identity();
            self.witnesses.borrow().contains(&identity)
                && self.sessions.borrow().roles.has(Kind::Entry, &identity, nyxd_client::machine_time())
                && wanted.choice.entry.is_met_by(&other.gateway)
                && other.serves(Kind::Entry, &wanted.route)
        };
        if others.iter().filter(|other| was_probed(other)).count() >= MAX_WITNESSES {
            others.retain(was_probed);
        }
        let witness = self.any_entry(&others, wanted).await?;
        self.witnesses.borrow_mut().insert(witness.gateway.identity());
        self.record_role(Kind::Entry, &witness.gateway);
        Some(witness)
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

/// A refusal is a response too.
pub(super) async fn responds_by_tcp(entry: &Gateway) -> bool {
    let connected = timeout(PROBE_TIMEOUT, TcpStream::connect(entry.at(Kind::Entry, entry.vpn.control_port))).await;
    connected.is_ok_and(|connected| connected.err().is_none_or(|error| error.kind() == ErrorKind::ConnectionRefused))
}
