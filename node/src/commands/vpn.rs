//! What an operator says about the VPN.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::Args;
use nym_files::empty_is_none;
use nym_node::{NodeError, Vpn};
use nym_node_requests::BridgeParameters;
use serde::{Deserialize, Serialize};

use super::arguments::set;
use super::settings::{Settings, everywhere, port};

/// Bytes of an operator's name, which is in every list.
const LONGEST_NAME: usize = 64;
/// `ports` in `deploy/systemd/nym-node-forwarding`.
const NAT_PORTS: RangeInclusive<u16> = 10_240..=32_767;

/// `[wireguard]` of a node's configuration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Wireguard {
    pub(super) enabled: bool,
    pub(super) bind_address: SocketAddr,
    pub(super) announced_tunnel_port: u16,
    pub(super) free: bool,
    pub(super) always_exit: bool,
    #[serde(with = "empty_is_none")]
    operator: Option<String>,
    residential: bool,
    #[serde(with = "empty_is_none")]
    region: Option<String>,
}

/// `[bridge]`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Bridge {
    enabled: bool,
    bind_address: SocketAddr,
    announced_port: u16,
    #[serde(with = "empty_is_none")]
    host: Option<String>,
    pub(super) client_params_file: PathBuf,
}

/// `[lp]`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Lp {
    pub(super) control_bind_address: SocketAddr,
    pub(super) announce_control_port: u16,
}

#[derive(Debug, Args)]
pub(super) struct VpnArguments {
    /// Serve as a VPN entry, and with --mode exit-gateway as a VPN exit; needs no privileges
    #[arg(long, env = "NYMNODE_WG_ENABLED", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    wireguard_enabled: Option<bool>,
    /// UDP listen address for WireGuard [default: [::]:51822]
    #[arg(long, env = "NYMNODE_WG_BIND_ADDRESS", value_name = "IP:PORT")]
    wireguard_bind_address: Option<SocketAddr>,
    /// WireGuard port to announce, if NAT changes it
    #[arg(long, env = "NYMNODE_WG_ANNOUNCED_PORT", value_name = "PORT")]
    wireguard_tunnel_announced_port: Option<u16>,
    /// Serve VPN clients free of charge, without tickets
    #[arg(long, env = "NYMNODE_WG_FREE", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    wireguard_free: Option<bool>,
    /// The same under upstream's name
    #[arg(long, env = "NYMNODE_LP_USE_MOCK_ECASH", hide = true, num_args = 0..=1, default_missing_value = "true")]
    lp_use_mock_ecash: Option<bool>,
    /// Be a VPN exit in any gateway mode, and on upstream's contracts also for peers with an entry ticket; needs an exit policy
    #[arg(long, env = "NYMNODE_WG_ALWAYS_EXIT", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    wireguard_always_exit: Option<bool>,
    /// TCP listen address for VPN registration [default: [::]:41264]
    #[arg(long, env = "NYMNODE_LP_CONTROL_BIND_ADDRESS", value_name = "IP:PORT")]
    lp_control_bind_address: Option<SocketAddr>,
    /// VPN registration port to announce, if NAT changes it
    #[arg(long, env = "NYMNODE_LP_CONTROL_ANNOUNCE_PORT", value_name = "PORT")]
    lp_control_announce_port: Option<u16>,
    /// Operator name; use the same on all your gateways so that VPN clients do not pick two of them
    #[arg(long, env = "NYMNODE_OPERATOR", value_name = "NAME")]
    operator: Option<String>,
    /// Declare that the public address belongs to a consumer's internet connection
    #[arg(long, env = "NYMNODE_RESIDENTIAL", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    residential: Option<bool>,
    /// State or province to announce to VPN clients
    #[arg(long, env = "NYMNODE_REGION", value_name = "NAME")]
    region: Option<String>,
    /// Also take VPN clients by QUIC, for networks that block WireGuard
    #[arg(long, env = "NYMNODE_BRIDGE_ENABLED", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    bridge_enabled: Option<bool>,
    /// UDP listen address for QUIC [default: [::]:4443]
    #[arg(long, env = "NYMNODE_BRIDGE_BIND_ADDRESS", value_name = "IP:PORT")]
    bridge_bind_address: Option<SocketAddr>,
}

impl Default for Bridge {
    fn default() -> Self {
        let (bind_address, client_params_file) = (everywhere(4443), PathBuf::new());
        Self { enabled: false, bind_address, announced_port: 0, host: None, client_params_file }
    }
}

impl Default for Wireguard {
    fn default() -> Self {
        Self {
            enabled: false,
            bind_address: everywhere(51822),
            announced_tunnel_port: 0,
            free: false,
            always_exit: false,
            operator: None,
            residential: false,
            region: None,
        }
    }
}

impl Default for Lp {
    fn default() -> Self {
        Self { control_bind_address: everywhere(41264), announce_control_port: 0 }
    }
}

impl VpnArguments {
    pub(super) fn apply(self, wireguard: &mut Wireguard, lp: &mut Lp, bridge: &mut Bridge) {
        set(&mut wireguard.residential, self.residential);
        set(&mut wireguard.region, self.region.map(|name| Some(name).filter(|name| !name.is_empty())));
        set(&mut bridge.enabled, self.bridge_enabled);
        set(&mut bridge.bind_address, self.bridge_bind_address);
        set(&mut wireguard.enabled, self.wireguard_enabled);
        set(&mut wireguard.bind_address, self.wireguard_bind_address);
        set(&mut wireguard.announced_tunnel_port, self.wireguard_tunnel_announced_port);
        set(&mut wireguard.free, self.wireguard_free.or(self.lp_use_mock_ecash));
        set(&mut wireguard.always_exit, self.wireguard_always_exit);
        set(&mut wireguard.operator, self.operator.map(|name| Some(name).filter(|name| !name.is_empty())));
        set(&mut lp.control_bind_address, self.lp_control_bind_address);
        set(&mut lp.announce_control_port, self.lp_control_announce_port);
    }
}

impl Settings {
    pub(super) fn is_vpn_exit(&self) -> bool {
        self.wireguard.enabled && (self.modes.exit || self.wireguard.always_exit)
    }

    /// What its VPN offers beyond WireGuard. The other fields have their defaults.
    pub(super) fn vpn_options(&self) -> anyhow::Result<Vpn> {
        let Self { wireguard, bridge, review, .. } = self;
        ensure!(
            wireguard.region.as_ref().is_none_or(|name| name.len() <= LONGEST_NAME),
            "--region must be at most {LONGEST_NAME} bytes long"
        );
        if let Some(host) = &bridge.host {
            nym_files::check_host(host).context("bridge.host is not a host name")?;
        }
        let file = Some(&bridge.client_params_file).filter(|file| !file.as_os_str().is_empty());
        ensure!(file.is_none() || !bridge.enabled, "set either bridge.enabled or bridge.client_params_file, not both");
        let external_bridge = match (file, &review.bridge_file) {
            (Some(file), _) => Some(read_bridges(file)?),
            // Upstream's program starts without it, too.
            (None, Some(file)) => read_bridges(file).inspect_err(|error| tracing::warn!("{error:#}")).ok(),
            (None, None) => None,
        };
        Ok(Vpn {
            external_bridge,
            bridge_address: bridge.enabled.then_some(bridge.bind_address),
            bridge_port: port(bridge.announced_port),
            bridge_host: bridge.host.clone(),
            region: wireguard.region.clone(),
            is_residential: wireguard.residential,
            is_always_exit: wireguard.always_exit,
            limits: self.service_providers.limits(),
            ..Vpn::local()
        })
    }

    /// What the node is told of its VPN.
    pub(super) fn vpn(&self) -> anyhow::Result<Option<Vpn>> {
        let Self { wireguard, lp, modes, debug, .. } = self;
        if !wireguard.enabled {
            return Ok(None);
        }
        ensure!(modes.entry, NodeError::VpnWithoutGateway);
        ensure!(debug.testnet || debug.vpn_ticket_bytes == 0, "debug.vpn_ticket_bytes is for test networks: remove it");
        let operator = wireguard.operator.clone();
        ensure!(
            operator.as_ref().is_none_or(|name| name.len() <= LONGEST_NAME),
            "--operator must be at most {LONGEST_NAME} bytes long"
        );
        let options = self.vpn_options()?;
        if wireguard.free {
            tracing::warn!("the VPN is free: it serves any client without tickets");
        }
        let policy = self.is_vpn_exit().then(|| self.service_providers.policy("VPN")).transpose()?;
        Ok(Some(Vpn {
            tunnel_address: wireguard.bind_address,
            tunnel_port: port(wireguard.announced_tunnel_port),
            control_address: lp.control_bind_address,
            control_port: port(lp.announce_control_port),
            policy: policy.map(|policy| policy.on_machine(&self.host.public_ips)),
            is_free: wireguard.free,
            operator,
            most_sockets: super::exits::share_of_files(),
            ticket_bytes: Some(debug.vpn_ticket_bytes).filter(|bytes| *bytes > 0),
            ..options
        }))
    }

    /// Why the devices of `nym-node-forwarding` must not be used, if they exist. A client whose flow got one of the node's UDP ports
    /// could receive another client's packets.
    pub(super) fn nat_conflict(&self, options: &Vpn) -> Option<String> {
        let forwards = self.is_vpn_exit() || self.service_providers.runs(super::exits::Kind::IpPacketRouter, false);
        super::exits::device_packets(nym_exits::VPN_DEVICE).filter(|_| forwards && self.wireguard.enabled)?;
        let port = port_in_nat_range(self.wireguard.bind_address, options)?;
        Some(format!(
            "packets are forwarded in user space, because the kernel's NAT also assigns this node's UDP port {port}: \
             choose one below {} or above {}",
            NAT_PORTS.start(),
            NAT_PORTS.end()
        ))
    }
}

fn port_in_nat_range(tunnel: SocketAddr, options: &Vpn) -> Option<u16> {
    let external = options.external_bridge.iter().filter_map(BridgeParameters::quic).flat_map(|quic| quic.addresses);
    let own = [tunnel].into_iter().chain(options.bridge_address).chain(external);
    own.map(|address| address.port()).find(|port| NAT_PORTS.contains(port))
}

fn read_bridges(file: &Path) -> anyhow::Result<BridgeParameters> {
    let read = || anyhow::Ok(serde_json::from_str(&nym_files::Kind::Settings.read_text(file)?)?);
    read().with_context(|| format!("cannot use the bridge parameters in {}", file.display()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use serde_json::json;

    use super::*;

    #[test]
    fn the_forwarding_script_has_the_same_nat_ports() {
        let expected = format!("ports={}-{}", NAT_PORTS.start(), NAT_PORTS.end());
        assert!(include_str!("../../../deploy/systemd/nym-node-forwarding").lines().any(|line| line == expected));
    }

    #[test]
    fn an_entry_gateway_is_an_exit_only_by_its_operators_setting() {
        let mut settings = Settings::default();
        (settings.modes.entry, settings.wireguard.enabled) = (true, true);
        settings.service_providers = toml::from_str("open_proxy = true").unwrap();
        for always_exit in [false, true] {
            settings.wireguard.always_exit = always_exit;
            let vpn = settings.vpn().unwrap().unwrap();
            assert_eq!((vpn.policy.is_some(), vpn.is_always_exit), (always_exit, always_exit));
        }
    }

    #[test]
    fn a_bridge_port_in_the_nat_range_is_a_conflict() {
        for (number, conflicts) in [(10_239, false), (10_240, true), (32_767, true), (32_768, false)] {
            let args = json!({ "addresses": [everywhere(number)], "id_pubkey": format!("{}=", "A".repeat(43)) });
            let file = json!({ "version": "0", "transports": [{ "transport_type": "quic_plain", "args": args }] });
            let built_in = Vpn { bridge_address: Some(everywhere(number)), ..Vpn::local() };
            let external = Vpn { external_bridge: Some(serde_json::from_value(file).unwrap()), ..Vpn::local() };
            for options in [built_in, external] {
                assert_eq!(port_in_nat_range(everywhere(51_822), &options), conflicts.then_some(number));
            }
        }
    }
}
