//! What the node says of itself.

use std::net::IpAddr;
use std::sync::Arc;

use ed25519_dalek::SigningKey;
use nym_exits::{Exit, Service, open_ports};
use nym_node_requests::{
    AnnouncedPorts, Announcement, AuxiliaryDetails, BuildInformation, Exits, HostInformation, HostKeys,
    NodeDescription, NoiseKey, Roles, Signed, SignedHostInformation, SphinxPublicKey, Vpn, Websockets,
};
use nym_packets::{NoiseVersion, PublicKey};
use nym_sdk::mixnet::Recipient;
use nym_topology::{PortStatement, Ports};
use parking_lot::Mutex;

use crate::ExitAddresses;
use crate::config::{Config, Shown};
use crate::keys::ServiceKeys;
use crate::packet_keys::{PacketKey, PacketKeys};

/// The oldest release of upstream's node that this one is compatible with. See [`release_to_announce`](crate::release_to_announce).
pub const COMPATIBLE_RELEASE: &str = "1.31.0";

/// The bodies of the routes that do not change.
#[derive(Clone, Debug)]
pub(crate) struct Description {
    pub(crate) host: Host,
    pub(crate) build: BuildInformation,
    pub(crate) roles: Roles,
    pub(crate) details: AuxiliaryDetails,
    pub(crate) account: Option<String>,
    pub(crate) websockets: Websockets,
    pub(crate) enforces_zk_nyms: bool,
    pub(crate) words: NodeDescription,
    pub(crate) shown: Shown,
    pub(crate) network_requester: Option<(Recipient, Exit)>,
    pub(crate) ip_packet_router: Option<(Recipient, Exit)>,
    /// Of a gateway. As upstream, it is announced also while the VPN is off.
    pub(crate) authenticator: Option<Recipient>,
    pub(crate) vpn: Option<crate::vpn::Told>,
    last_ports: Arc<Mutex<Option<Signed<PortStatement>>>>,
}

/// What has to be signed anew when the packet keys change.
#[derive(Clone, Debug)]
pub(crate) struct Host {
    ip_address: Vec<IpAddr>,
    hostname: Option<String>,
    identity: SigningKey,
    link_key: Option<NoiseKey>,
    packet_keys: Arc<PacketKeys>,
    mix_port: u16,
    websockets: Websockets,
    roles: Roles,
    exits: Exits,
    vpn: Option<Vpn>,
    /// The last one: its time is when something changed.
    announced: Arc<Mutex<Option<Signed<Announcement>>>>,
}

impl Host {
    /// Where the node is and which keys it has now.
    pub(crate) fn information(&self) -> SignedHostInformation {
        Signed::new(self.now(), &self.identity)
    }

    /// The same with ports and roles.
    pub(crate) fn announcement(&self) -> Signed<Announcement> {
        let mut last = self.announced.lock();
        let Self { mix_port, websockets, roles, .. } = *self;
        let signed_at = last.as_ref().map_or(0, |last| last.data.signed_at);
        let announcement = Announcement {
            host: self.now(),
            mix_port,
            websockets,
            roles,
            signed_at,
            exits: self.exits.clone(),
            vpn: self.vpn.clone(),
        };
        if let Some(last) = last.as_ref().filter(|last| last.data == announcement) {
            return last.clone();
        }
        let signed_at = crate::unix_time();
        last.insert(Signed::new(Announcement { signed_at, ..announcement }, &self.identity)).clone()
    }

    fn now(&self) -> HostInformation {
        let keys = self.packet_keys.all();
        let public = |key: &Arc<PacketKey>| SphinxPublicKey {
            rotation_id: key.rotation,
            public_key: key.secret.public_key().to_bytes(),
        };
        let current = keys.first().map(public).expect("a node that answers has a key");
        let next = keys.iter().find(|key| Some(key.rotation) == current.rotation_id.checked_add(1));
        HostInformation {
            ip_address: self.ip_address.clone(),
            hostname: self.hostname.clone(),
            keys: HostKeys {
                ed25519_identity: self.identity.verifying_key().to_bytes(),
                x25519_sphinx: current.public_key,
                primary_x25519_sphinx_key: current,
                pre_announced_x25519_sphinx_key: next.map(public),
                x25519_versioned_noise: self.link_key,
            },
        }
    }
}

impl Description {
    /// `mix_port` and `ws_port` are those that the node listens on.
    pub(crate) fn new(
        config: &Config,
        keys: &ServiceKeys,
        link_key: PublicKey,
        packet_keys: Arc<PacketKeys>,
        (mix_port, ws_port, verloc_port): (u16, u16, Option<u16>),
        vpn: Option<crate::vpn::Told>,
    ) -> Self {
        let (ip_address, hostname) = (config.public_ips.clone(), config.hostname.clone());
        let link_key = config.encrypts_links.then_some(NoiseKey {
            supported_version: NoiseVersion::default().to_byte(),
            x25519_pubkey: link_key.to_bytes(),
        });
        let about = &config.about;
        let mix_port = about.mix_port.unwrap_or(mix_port);
        let announce_ports = AnnouncedPorts { verloc_port, mix_port: Some(mix_port) };
        let websockets = Websockets { ws_port: about.ws_port.unwrap_or(ws_port), wss_port: about.wss_port };
        let (mixnode_enabled, gateway_enabled) = (config.mode.mixes(), config.mode.has_clients());
        let (addresses, mut network_requester, mut ip_packet_router) = (ExitAddresses::with(keys), None, None);
        for exit in &config.exits {
            match exit.service {
                Service::NetworkRequester(_) => network_requester = Some((addresses.network_requester, exit.clone())),
                Service::IpPacketRouter(_) => ip_packet_router = Some((addresses.ip_packet_router, exit.clone())),
            }
        }
        let exits = Exits {
            network_requester: network_requester.as_ref().map(|(address, _)| address.to_string()),
            ip_packet_router: ip_packet_router.as_ref().map(|(address, _)| address.to_string()),
            location: about.location.clone().filter(|_| !config.exits.is_empty()),
        };
        let (network_requester_enabled, ip_packet_router_enabled) =
            (network_requester.is_some(), ip_packet_router.is_some());
        let roles = Roles { mixnode_enabled, gateway_enabled, network_requester_enabled, ip_packet_router_enabled };
        let announced = Arc::default();
        Self {
            host: Host {
                ip_address,
                hostname,
                identity: keys.identity.clone(),
                link_key,
                packet_keys,
                mix_port,
                websockets,
                roles,
                exits,
                vpn: vpn.as_ref().map(|vpn| vpn.announced.clone()),
                announced,
            },
            build: build_information(),
            account: None,
            roles,
            details: AuxiliaryDetails {
                location: about.location.clone(),
                announce_ports,
                accepted_operator_terms_and_conditions: about.accepted_terms,
            },
            websockets,
            enforces_zk_nyms: config.tickets.as_ref().is_some_and(|tickets| tickets.enforce_zk_nyms),
            words: about.words.clone(),
            shown: about.shown,
            network_requester,
            ip_packet_router,
            authenticator: gateway_enabled.then_some(addresses.authenticator),
            vpn,
            last_ports: Arc::default(),
        }
    }

    /// What the policies of its exits allow at this moment.
    pub(crate) fn exit_ports(&self) -> Option<Signed<PortStatement>> {
        let vpn = self.vpn.as_ref().and_then(|vpn| vpn.policy.as_ref());
        let ports = Ports::new(open_ports(self.exits().map(|exit| &exit.policy).chain(vpn))?);
        let mut last = self.last_ports.lock();
        *last = Some(PortStatement::renewed(last.take(), ports, &self.host.identity, crate::unix_time()));
        last.clone()
    }

    pub(crate) fn exits(&self) -> impl Iterator<Item = &Exit> {
        self.network_requester.iter().chain(&self.ip_packet_router).map(|(_, exit)| exit)
    }
}

/// The build's own circumstances are not recorded: equal sources give equal programs.
fn build_information() -> BuildInformation {
    BuildInformation {
        commit_sha: nym_program::COMMIT.to_owned(),
        ..BuildInformation::new(env!("CARGO_PKG_NAME"), COMPATIBLE_RELEASE)
    }
}
