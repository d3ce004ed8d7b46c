//! `tunnel.toml`: the settings that [`crate::Settings`] cannot take without breaking the programs that name all its fields.

use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::time::Duration;

use nym_net::fronting::Policy;
use nym_sdk::DebugConfig;
use serde::{Deserialize, Serialize};
use url::Url;

pub(crate) const MTUS: RangeInclusive<i64> = 576..=1340;
/// In milliseconds. With longer delays, pings would not return before the exit counts as silent.
pub(crate) const PACKET_DELAYS: RangeInclusive<i64> = 0..=200;
pub(crate) const SENDING_DELAYS: RangeInclusive<i64> = 1..=200;
pub(crate) const COVER_DELAYS: RangeInclusive<i64> = 0..=10_000;
const MOST_SERVERS: usize = 8;
const ENCRYPTED_DNS: [&str; 2] = ["https://9.9.9.9/dns-query", "https://1.1.1.1/dns-query"];

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    pub(crate) mtu: u16,
    pub(crate) two_hop: bool,
    pub(crate) ipv6: bool,
    pub(crate) circumvention_transports: bool,
    pub(crate) fronting: Policy,
    /// Whether the chain, the nym-apis and credential proxies are contacted without a gateway.
    pub(crate) direct_requests: bool,
    pub(crate) residential_exit: bool,
    /// Empty for any.
    pub(crate) exit_region: String,
    /// Whether a hop below its stake floor is refused instead of reported.
    pub(crate) require_stake_floors: bool,
    /// The identities of the gateways that the last `gateway set` has required although they had the other role, or empty.
    pub(crate) accepted_entry: String,
    pub(crate) accepted_exit: String,
    pub(crate) allow_lan: bool,
    pub(crate) ad_block: bool,
    pub(crate) custom_dns: bool,
    pub(crate) dns_servers: Vec<IpAddr>,
    /// DNS over HTTPS, for the names of the chain and the nym-apis while the system's resolver is blocked.
    pub(crate) encrypted_dns: Vec<Url>,
    /// The URL of a credential proxy that ticketbooks are ordered from. Empty to pay from the wallet.
    pub(crate) credential_proxy: String,
    pub(crate) mixnet: Timing,
}

/// Of mixnet mode, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Timing {
    /// 0 sends no loops.
    pub(crate) loop_cover_stream_average_delay: u16,
    pub(crate) average_packet_delay: u16,
    pub(crate) message_sending_delay: u16,
    pub(crate) disable_real_traffic_poisson_rate: bool,
}

/// The options whose change takes a new tunnel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Route {
    /// `None` for two hops of WireGuard.
    pub(crate) mixnet: Option<Timing>,
    pub(crate) uses_bridge: bool,
    pub(crate) is_residential: bool,
    pub(crate) region: String,
    pub(crate) requires_floors: bool,
    /// The entry and the exit that may have had the other role.
    pub(crate) accepted: [String; 2],
}

impl Default for Options {
    fn default() -> Self {
        Self {
            mtu: nym_wireguard::INNER_MTU,
            two_hop: true,
            ipv6: true,
            circumvention_transports: false,
            fronting: Policy::default(),
            direct_requests: false,
            residential_exit: false,
            exit_region: String::new(),
            require_stake_floors: false,
            accepted_entry: String::new(),
            accepted_exit: String::new(),
            allow_lan: false,
            ad_block: false,
            custom_dns: false,
            dns_servers: Vec::new(),
            encrypted_dns: ENCRYPTED_DNS.iter().filter_map(|url| url.parse().ok()).collect(),
            credential_proxy: String::new(),
            mixnet: Timing::default(),
        }
    }
}

impl Default for Timing {
    fn default() -> Self {
        let DebugConfig { traffic, cover_traffic, .. } = DebugConfig::default();
        let milliseconds = |time: Duration| time.as_millis().try_into().unwrap_or(u16::MAX);
        Self {
            loop_cover_stream_average_delay: milliseconds(cover_traffic.loop_cover_traffic_average_delay),
            average_packet_delay: milliseconds(traffic.average_packet_delay),
            message_sending_delay: milliseconds(traffic.message_sending_average_delay),
            disable_real_traffic_poisson_rate: traffic.disable_main_poisson_packet_distribution,
        }
    }
}

impl Options {
    pub(crate) fn route(&self) -> Route {
        Route {
            mixnet: (!self.two_hop).then_some(self.mixnet),
            uses_bridge: self.two_hop && self.circumvention_transports,
            is_residential: self.residential_exit,
            region: self.exit_region.clone(),
            requires_floors: self.require_stake_floors,
            accepted: [self.accepted_entry.clone(), self.accepted_exit.clone()],
        }
    }

    /// A user who demands fronts has chosen them instead of gateways.
    pub(crate) fn goes_direct(&self) -> bool {
        self.direct_requests || self.fronting == Policy::Always
    }

    /// The DNS servers that replace the default ones.
    pub(crate) fn custom_servers(&self) -> &[IpAddr] {
        if self.custom_dns { &self.dns_servers } else { &[] }
    }

    /// Says what is wrong.
    pub(crate) fn check(&self) -> Result<(), String> {
        let Timing { loop_cover_stream_average_delay, average_packet_delay, message_sending_delay, .. } = self.mixnet;
        for (name, value, range) in [
            ("mtu", self.mtu, MTUS),
            ("loop_cover_stream_average_delay", loop_cover_stream_average_delay, COVER_DELAYS),
            ("average_packet_delay", average_packet_delay, PACKET_DELAYS),
            ("message_sending_delay", message_sending_delay, SENDING_DELAYS),
        ] {
            if !range.contains(&value.into()) {
                return Err(format!("{name} must be from {} to {}", range.start(), range.end()));
            }
        }
        if self.dns_servers.len().max(self.encrypted_dns.len()) > MOST_SERVERS {
            return Err(format!("give at most {MOST_SERVERS} DNS servers"));
        }
        if !self.credential_proxy.is_empty() {
            nym_ticketbooks::CredentialProxy::check_url(&self.credential_proxy).map_err(|error| error.to_string())?;
        }
        if self.custom_dns && self.dns_servers.is_empty() {
            return Err("custom DNS needs a server: store one with `nym-vpnc dns set`".to_owned());
        }
        if let Some(server) = self.dns_servers.iter().find(|server| !can_be_server(**server)) {
            return Err(format!("{server} cannot be a DNS server for the tunnel"));
        }
        match self.encrypted_dns.iter().find(|url| url.scheme() != "https" || url.domain().is_some()) {
            Some(url) => Err(format!("{url} in encrypted_dns must begin with https:// and an IP address")),
            None => Ok(()),
        }
    }
}

impl Timing {
    pub(crate) fn config(self) -> DebugConfig {
        let (mut config, time) =
            (DebugConfig::default(), |milliseconds: u16| Duration::from_millis(milliseconds.into()));
        config.traffic.average_packet_delay = time(self.average_packet_delay);
        config.traffic.message_sending_average_delay = time(self.message_sending_delay);
        config.traffic.disable_main_poisson_packet_distribution = self.disable_real_traffic_poisson_rate;
        match self.loop_cover_stream_average_delay {
            0 => config.cover_traffic.disable_loop_cover_traffic_stream = true,
            delay => config.cover_traffic.loop_cover_traffic_average_delay = time(delay),
        }
        config
    }

    /// Packets that leave in a second while applications send nothing.
    pub(crate) fn idle_rate(self) -> f64 {
        let sending = if self.disable_real_traffic_poisson_rate { 0 } else { self.message_sending_delay };
        let delays = [sending, self.loop_cover_stream_average_delay].into_iter().filter(|delay| *delay > 0);
        delays.map(|delay| 1000.0 / f64::from(delay)).sum()
    }
}

/// systemd-resolved's stubs would pass the question back.
fn can_be_server(address: IpAddr) -> bool {
    let is_stub = matches!(address, IpAddr::V4(address) if matches!(address.octets(), [127, 0, 0, 53 | 54]));
    !(is_stub || address.is_unspecified() || address.is_multicast() || address != address.to_canonical())
}
