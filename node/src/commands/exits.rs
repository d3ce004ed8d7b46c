//! What an operator says about exits, and each of them on its own: `nym-node network-requester`, `nym-node ip-packet-router`.

use std::net::IpAddr;
use std::path::PathBuf;

use anyhow::{Context, anyhow, bail};
use clap::{Args, ValueEnum};
use futures::future::OptionFuture;
use nym_exits::flows::Limits;
use nym_exits::policy::ExitPolicy;
use nym_exits::{Device, Exit, Policy, ROUTER_DEVICE, Service, VPN_DEVICE, packet_router, requester};
use nym_files::empty_is_none;
use nym_files::settings::SettingsError;
use nym_network::{KnownNetwork, Network};
use nym_node::PolicyFollower;
use nym_program::{Format, end_of_stdin, stop_signal};
use nym_sdk::mixnet::{MixnetClientBuilder, StoragePaths};
use nym_topology::{Ports, Sources};
use serde::{Deserialize, Serialize};
use serde_json::json;
use socket2::{Domain, Protocol, Socket, Type};
use url::Url;

use super::Instance;
use super::arguments::set;
use super::settings::Settings;

/// `[service_providers]` of a node's configuration. Of the three sources of a policy the first that is set counts,
/// and without any the network's.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Providers {
    /// Those that run; none means both with `modes.exit`.
    pub(super) exits: Vec<Kind>,
    pub(super) exit_policy_file: PathBuf,
    open_proxy: bool,
    #[serde(with = "empty_is_none")]
    upstream_exit_policy_url: Option<Url>,
    /// Empty for the default, which is port 25 on the chain's list.
    reject_ports: String,
    /// For a test network on one machine: the policy treats loopback addresses like public ones.
    allow_loopback: bool,
    network_requester: Requester,
    pub(super) ip_packet_router: Router,
    limits: FlowLimits,
    #[serde(skip)]
    network: NetworkPolicy,
}

/// Where the network has its exit policy.
#[derive(Clone, Debug, Default, PartialEq)]
struct NetworkPolicy {
    url: Option<Url>,
    /// Whether its contracts can have a list of ports.
    may_be_on_chain: bool,
}

/// For the packet router and the VPN in user space. Each has these to itself, and 0 stands for the default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct FlowLimits {
    max_connections: u32,
    max_connections_per_client: u32,
    max_udp_flows: u32,
    max_udp_flows_per_client: u32,
    max_new_flows_per_second: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Requester {
    anonymous_only: bool,
    allow_local_ips: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Router {
    #[serde(with = "empty_is_none")]
    pub(super) tun: Option<String>,
    allow_local_ips: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    /// Opens TCP connections for SOCKS clients
    NetworkRequester,
    /// Routes IP packets
    IpPacketRouter,
}

#[derive(Debug, Args)]
pub(super) struct ExitArguments {
    /// Exit policy file, with lines like `ExitPolicy accept *:443`. Private networks need an explicit rule
    #[arg(long, env = "NYMNODE_EXIT_POLICY", value_name = "FILE")]
    exit_policy: Option<PathBuf>,
    /// Allow exits to connect to any public address and port
    #[arg(long, env = "NYMNODE_OPEN_PROXY", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    open_proxy: Option<bool>,
    /// URL of the exit policy, fetched hourly [default: the ports on the chain, or else EXIT_POLICY from the env file]
    #[arg(long, env = "NYMNODE_UPSTREAM_EXIT_POLICY_URL", value_name = "URL")]
    upstream_exit_policy_url: Option<Url>,
    /// The same under the name that upstream's variable has
    #[arg(long, env = "NYMNODE_UPSTREAM_EXIT_POLICY", hide = true, value_name = "URL")]
    upstream_exit_policy: Option<Url>,
    /// Ports that the exits refuse whatever the policy says, like 22,25,6881-6889, or `none` [default: 25, if the policy is the chain's]
    #[arg(long, env = "NYMNODE_REJECT_PORTS", value_name = "PORTS")]
    reject_ports: Option<Ports>,
    /// Let the network requester reach this machine and private networks
    #[arg(long, env = "NYMNODE_NR_ALLOW_LOCAL_IPS", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    nr_allow_local_ips: Option<bool>,
    /// Let the IP packet router reach this machine and private networks
    #[arg(long, env = "NYMNODE_IPR_ALLOW_LOCAL_IPS", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    ipr_allow_local_ips: Option<bool>,
    /// Make the network requester reject clients that reveal their address, which upstream clients do by default
    #[arg(long, env = "NYMNODE_NR_ANONYMOUS_ONLY", value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    nr_anonymous_only: Option<bool>,
    /// Existing TUN device for the IP packet router [default: a userspace network stack, which needs no privileges]
    #[arg(long, env = "NYMNODE_EXIT_TUN", value_name = "DEVICE")]
    exit_tun: Option<String>,
}

/// An exit as a client of any gateway.
#[derive(Debug, Args)]
pub(super) struct Alone {
    #[command(flatten)]
    instance: Instance,
    #[command(flatten)]
    arguments: ExitArguments,
    /// Gateway to connect to; it is part of the exit's address [default: the previous one, or any]
    #[arg(long, value_name = "IDENTITY")]
    gateway: Option<String>,
    /// Pay the gateway with the tickets in credentials_database.db of the exit's folder
    #[arg(long)]
    enabled_credentials_mode: bool,
    /// Additional public IP addresses of this machine, which the exit blocks like private ones
    #[arg(long, env = "NYMNODE_PUBLIC_IPS", value_delimiter = ',', value_name = "IP,…")]
    public_ips: Vec<IpAddr>,
    /// Exit when standard input is closed
    #[arg(long)]
    until_stdin_ends: bool,
}

impl Alone {
    pub(super) async fn run(self, kind: Kind, network: Option<Network>, output: Format) -> anyhow::Result<()> {
        let network = network.map_or_else(Network::from_process_env, Ok)?;
        let mut providers = Providers::default();
        self.arguments.apply(&mut providers)?;
        providers.complete(&network);
        let mut exit = providers.exit(kind, &self.public_ips)?;
        limit_sockets(&mut exit);

        let folder = self.instance.data()?.join(exit.service.name());
        let chain = Sources::of(&network.details)?.chain;
        let mut builder = MixnetClientBuilder::new_with_default_storage(StoragePaths::new_from_dir(&folder)?)
            .await?
            .network_details(network.details.into())
            .debug_config(Exit::client_config())
            .with_entries(Default::default())
            .credentials_mode(self.enabled_credentials_mode);
        if let Some(gateway) = self.gateway {
            builder = builder.request_gateway(gateway);
        }
        let pause = Exit::client_config().topology.topology_refresh_rate;
        let policy = PolicyFollower::begin(vec![exit.policy.clone()], chain.as_ref(), Some(&folder), pause).await?;
        let client = builder.build()?.connect_to_mixnet().await?;
        let (stop, address, counters) = (stop_signal()?, client.nym_address().to_string(), exit.counters.clone());
        output.print(
            format!("the exit's folder is {}\nits address is {address}", folder.display()),
            &json!({ "address": address, "folder": folder.to_string_lossy() }),
        );
        tokio::select! {
            () = stop => {}
            () = end_of_stdin(), if self.until_stdin_ends => {}
            Some(()) = OptionFuture::from(policy.map(PolicyFollower::follow)) => {}
            served = exit.serve(client) => {
                served.context("the exit has failed")?;
                bail!("lost the connection to the gateway: restart the exit, or choose another gateway with --gateway");
            }
        }
        let counted = counters.all();
        tracing::info!(totals = ?counted.totals, dropped = ?counted.dropped, "stopping");
        Ok(())
    }
}

impl ExitArguments {
    pub(super) fn apply(self, providers: &mut Providers) -> std::io::Result<()> {
        // A policy that is given replaces one that was stored, of whichever kind.
        let url = self.upstream_exit_policy_url.or(self.upstream_exit_policy);
        if self.open_proxy == Some(true) || url.is_some() {
            (providers.exit_policy_file, providers.open_proxy) = Default::default();
        }
        set(&mut providers.exit_policy_file, self.exit_policy.map(std::path::absolute).transpose()?);
        set(&mut providers.open_proxy, self.open_proxy);
        set(&mut providers.upstream_exit_policy_url, url.map(Some));
        let text = |ports: Ports| if ports.is_empty() { "none".to_owned() } else { ports.into() };
        set(&mut providers.reject_ports, self.reject_ports.map(text));
        set(&mut providers.network_requester.allow_local_ips, self.nr_allow_local_ips);
        set(&mut providers.network_requester.anonymous_only, self.nr_anonymous_only);
        set(&mut providers.ip_packet_router.allow_local_ips, self.ipr_allow_local_ips);
        set(&mut providers.ip_packet_router.tun, self.exit_tun.map(|name| Some(name).filter(|name| !name.is_empty())));
        Ok(())
    }
}

impl Providers {
    pub(super) fn complete(&mut self, network: &Network) {
        let is_upstreams = network.details.network_name.parse::<KnownNetwork>().is_ok();
        let may_be_on_chain = network.details.contracts.network_monitors_contract_address.is_some() && !is_upstreams;
        self.network = NetworkPolicy { url: network.exit_policy.clone(), may_be_on_chain };
    }

    /// The configured URL, if it is the network's.
    pub(super) fn copied_url(&self, network: &Network) -> Option<Url> {
        self.upstream_exit_policy_url.clone().filter(|url| network.exit_policy.as_ref() == Some(url))
    }

    /// Takes the configured URL for the network's if it once was.
    pub(super) fn disown(&mut self, copied: Option<&Url>) {
        let copy = self.upstream_exit_policy_url.take_if(|url| Some(&*url) == copied);
        self.network.url = self.network.url.take().or(copy);
    }

    /// Those that run in a node; `by_role` is whether its mode is that of an exit.
    pub(super) fn exits(&self, by_role: bool, own: &[IpAddr]) -> anyhow::Result<Vec<Exit>> {
        Kind::value_variants()
            .iter()
            .filter(|kind| self.runs(**kind, by_role))
            .map(|kind| self.exit(*kind, own))
            .collect()
    }

    pub(super) fn runs(&self, kind: Kind, by_role: bool) -> bool {
        self.exits.contains(&kind) || by_role && self.exits.is_empty()
    }

    fn exit(&self, kind: Kind, own: &[IpAddr]) -> anyhow::Result<Exit> {
        let (service, allows_local) = match kind {
            Kind::NetworkRequester => {
                let Requester { anonymous_only, allow_local_ips } = self.network_requester;
                (
                    Service::NetworkRequester(requester::Settings { anonymous_only, ..Default::default() }),
                    allow_local_ips,
                )
            }
            Kind::IpPacketRouter => {
                let Router { tun, allow_local_ips } = self.ip_packet_router.clone();
                (
                    Service::IpPacketRouter(packet_router::Settings {
                        tun,
                        limits: self.limits(),
                        ..Default::default()
                    }),
                    allow_local_ips,
                )
            }
        };
        if allows_local {
            tracing::warn!("anybody can reach this machine and its private networks through the {}", service.name());
        }
        let policy = self.policy(service.name())?;
        Ok(Exit::new(service, policy.allowing_local(allows_local).on_machine(own)))
    }

    pub(super) fn limits(&self) -> Limits {
        let (given, mut limits) = (&self.limits, Limits::default());
        for (limit, given) in [
            (&mut limits.most_connections, given.max_connections),
            (&mut limits.most_connections_per_client, given.max_connections_per_client),
            (&mut limits.most_datagram_flows, given.max_udp_flows),
            (&mut limits.most_datagram_flows_per_client, given.max_udp_flows_per_client),
        ] {
            set(limit, (given > 0).then_some(given as usize));
        }
        set(&mut limits.new_flows_per_second, Some(given.max_new_flows_per_second).filter(|rate| *rate > 0));
        limits
    }

    /// The one policy of all exits, for that of this name.
    pub(super) fn policy(&self, name: &str) -> anyhow::Result<Policy> {
        if self.allow_loopback {
            tracing::warn!("anybody can reach this machine's loopback addresses through the {name}");
        }
        let policy = self.chosen_policy(name)?.allowing_loopback(self.allow_loopback);
        if self.reject_ports.is_empty() {
            return Ok(policy);
        }
        let invalid = |reason| anyhow!("service_providers.reject_ports is invalid: {reason}");
        Ok(policy.rejecting(self.reject_ports.parse::<Ports>().map_err(invalid)?.ranges()))
    }

    fn chosen_policy(&self, name: &str) -> anyhow::Result<Policy> {
        let path = &self.exit_policy_file;
        if !path.as_os_str().is_empty() {
            let text = nym_files::Kind::ExitPolicy.read_text(path).map_err(nym_files::failed("read", path))?;
            let rules = text.parse::<ExitPolicy>();
            let rules =
                rules.map_err(|error| SettingsError::Syntax { path: path.clone(), reason: error.to_string() })?;
            tracing::info!("the {name} uses the exit policy from {}", path.display());
            if self.open_proxy {
                tracing::warn!("--open-proxy is ignored when a policy file is set: remove one of them");
            }
            warn_of_mistakes(&rules);
            return Ok(Policy::new(rules));
        }
        let NetworkPolicy { url: of_network, may_be_on_chain } = &self.network;
        let url = self.upstream_exit_policy_url.as_ref().or(of_network.as_ref());
        match url {
            _ if self.open_proxy => {
                tracing::info!("the {name} is an open proxy: its exit policy accepts everything");
                Ok(Policy::new(ExitPolicy::open()))
            }
            // Earlier releases copied the network's URL into the configuration, so that one is not the operator's own.
            _ if *may_be_on_chain && url == of_network.as_ref() => {
                let fallback = if url.is_some() { ", and EXIT_POLICY while the chain has none" } else { "" };
                tracing::info!("the {name} uses the exit policy on the chain{fallback}");
                Ok(Policy::of_network(url.cloned()))
            }
            Some(url) => {
                let policy = Policy::from_upstream(url.clone());
                tracing::info!("the {name} uses the exit policy from {}", policy.upstream());
                Ok(policy)
            }
            None => bail!(super::Missing::ExitPolicy),
        }
    }
}

/// A quarter of what the process may open, for each exit and for the VPN: the rest is for the node's links and clients.
pub(super) fn share_of_files() -> Option<usize> {
    nym_server::open_files::limit().map(|files| files / 4)
}

/// Whether this process can use one of the devices of `nym-node-forwarding`. Another node on the machine may have it.
pub(super) fn has_device(name: &str) -> bool {
    if device_packets(name).is_none() {
        return false;
    }
    let opened = Device::open(name);
    match &opened {
        Ok(_) => tracing::info!("forwarding packets through the kernel, by the device {name}"),
        Err(error) => {
            tracing::warn!("forwarding packets in user space, because {name} is not usable: {}", error.kind())
        }
    }
    opened.is_ok()
}

/// Packets from clients and to clients, if the device exists.
pub(super) fn device_packets(name: &str) -> Option<(u64, u64)> {
    let devices = std::fs::read_to_string("/proc/net/dev").ok()?;
    let counts = devices.lines().find_map(|line| line.trim_start().strip_prefix(name)?.strip_prefix(':'))?;
    let count = |column: usize| counts.split_whitespace().nth(column)?.parse().ok();
    count(1).zip(count(9))
}

/// Gives a packet router that is about to serve the package's device if that `is_allowed`, unless it has another one.
pub(super) fn choose_device(exit: &mut Exit, is_allowed: bool) {
    let Service::IpPacketRouter(packet_router::Settings { tun, .. }) = &mut exit.service else { return };
    if !is_allowed {
        tun.take_if(|name| name == ROUTER_DEVICE);
    } else if tun.is_none() && has_device(ROUTER_DEVICE) {
        *tun = Some(ROUTER_DEVICE.to_owned());
    }
}

/// Why clients' pings get no answer, if an exit forwards in user space and this user may not open a ping socket.
pub(super) fn ping_obstacle(settings: &Settings) -> Option<&'static str> {
    let providers = &settings.service_providers;
    let router_device = providers.ip_packet_router.tun.as_deref().unwrap_or(ROUTER_DEVICE);
    let has_router = providers.runs(Kind::IpPacketRouter, settings.modes.exit);
    let exits = [(has_router, router_device), (settings.is_vpn_exit(), VPN_DEVICE)];
    let is_in_user_space = exits.into_iter().any(|(runs, device)| runs && device_packets(device).is_none());
    (is_in_user_space && Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::ICMPV4)).is_err()).then_some(
        "this exit cannot forward pings: add the node's group to the sysctl net.ipv4.ping_group_range, also if it runs as \
         root, or forward through the kernel",
    )
}

/// Fits an exit that is about to serve into this process's limit on open files.
pub(super) fn limit_sockets(exit: &mut Exit) {
    let uses_sockets = !matches!(&exit.service, Service::IpPacketRouter(settings) if settings.tun.is_some());
    let files = share_of_files().filter(|_| uses_sockets);
    if files.is_some_and(|files| exit.service.keep_within(files)) {
        tracing::warn!(
            files,
            "the open file limit restricts the {} to fewer connections: raise it with `ulimit -n 262144`",
            exit.service.name()
        );
    }
}

fn warn_of_mistakes(policy: &ExitPolicy) {
    for rule in policy.rules.iter().filter(|rule| rule.mixes_families()) {
        let effect = if rule.accepts() { "accepts nothing" } else { "rejects it" };
        tracing::warn!("`{rule}` is an IPv6 rule with an IPv4 address, and {effect}: remove the 6");
    }
    let mut rest = policy.rules.iter().skip_while(|rule| !rule.matches_everything());
    if let (Some(all), Some(next)) = (rest.next(), rest.next()) {
        // `accept *:*` leaves local addresses to later rules.
        let scope = if all.accepts() { " on public addresses" } else { "" };
        tracing::warn!("the rules from `{next}` on have no effect{scope}: put them before `{all}`");
    }
    let decisive = policy.rules.iter().find(|rule| rule.accepts() || rule.matches_everything());
    if decisive.is_none_or(|rule| !rule.accepts()) {
        tracing::warn!("the exit policy accepts nothing: start it with a rule like `ExitPolicy accept *:443`");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_exit_without_a_policy_of_its_own_follows_the_chain() {
        const URL: &str = "http://127.0.0.1:1/network";
        let source = |text: &str, name: &str, url: Option<&str>| {
            let mut network = Network::local(URL, URL).expect("it is a URL");
            network.details.network_name = name.to_owned();
            network.details.contracts.network_monitors_contract_address = Some("n1list".to_owned());
            network.exit_policy = url.and_then(|url| url.parse().ok());
            let mut providers: Providers = toml::from_str(text).expect("it is valid");
            providers.complete(&network);
            providers.policy("exit").ok().map(|policy| (policy.follows_chain(), policy.upstream()))
        };
        let own = "http://127.0.0.1:1/own";
        let [copied, chosen] = [URL, own].map(|url| format!("upstream_exit_policy_url = '{url}'"));
        for (text, name, url, expected) in [
            ("", "ours", None, Some((true, ""))),
            ("", "ours", Some(URL), Some((true, URL))),
            (&copied, "ours", Some(URL), Some((true, URL))),
            (&copied, "ours", None, Some((false, URL))),
            (&chosen, "ours", Some(URL), Some((false, own))),
            ("open_proxy = true", "ours", None, Some((false, ""))),
            ("reject_ports = 'mail'", "ours", None, None),
            ("", "mainnet", Some(URL), Some((false, URL))),
            ("", "mainnet", None, None),
        ] {
            let expected = expected.map(|(follows, url)| (follows, url.to_owned()));
            assert_eq!(source(text, name, url), expected, "{text} {name} {url:?}");
        }
    }

    #[test]
    fn a_limit_that_is_set_replaces_its_default() {
        let text = "[limits]\nmax_connections = 0\nmax_connections_per_client = 7\nmax_new_flows_per_second = 9";
        let limits = toml::from_str::<Providers>(text).expect("it is valid").limits();
        let found = (limits.most_connections, limits.most_connections_per_client, limits.new_flows_per_second);
        assert_eq!(found, (16_384, 7, 9));
    }
}
