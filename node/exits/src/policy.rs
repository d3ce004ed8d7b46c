//! Where an exit connects to (3.3, 3.4).
//!
//! What is not of the public internet stays closed under `accept *:*`. Only a rule of the operator's own that names such a
//! network, or a part of one, opens it: `ExitPolicy accept 127.0.0.0/8:*`.

pub(crate) mod summary;

use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::ops::RangeInclusive;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, SystemTime};

use ipnet::IpNet;
use nym_files::Kind;
use nym_net::Route;
pub use nym_service_providers_common::exit_policy::ExitPolicy;
use nym_service_providers_common::exit_policy::Rule;
use tokio::sync::watch;
use url::Url;

/// Between two readings of a policy from elsewhere,
const REFRESH: Duration = Duration::from_secs(3600);
/// and after one that has failed. So long may one take.
const RETRY: Duration = Duration::from_secs(30);
/// What an exit that follows the chain rejects unless its operator says otherwise: spam gets a server's address blocked.
const MAIL_RELAY: RangeInclusive<u16> = 25..=25;

/// IANA's special-purpose addresses, multicast, and the one at which Azure tells a machine its secrets. Of IPv6 only 2000::/3 is
/// public, which leaves out mapped and NAT64 addresses; Teredo and 6to4 lie within it, and stand for IPv4 addresses of any
/// kind as well.
static LOCAL: LazyLock<Vec<IpNet>> = LazyLock::new(|| {
    let networks = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 \
        192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 168.63.129.16/32 \
        ::/3 4000::/2 8000::/1 2001::/23 2001:db8::/32 2002::/16 3fff::/20";
    networks.split(' ').map(|network| network.parse().expect("these are networks")).collect()
});

/// Decides about destinations. Clones share the rules.
#[derive(Clone, Debug)]
pub struct Policy {
    in_force: watch::Sender<InForce>,
    upstream: Option<Url>,
    follows_chain: bool,
    /// The ports that the operator has chosen to reject, whatever the rules say.
    rejected: Option<Arc<[RangeInclusive<u16>]>>,
    allows_local: bool,
    allows_loopback: bool,
    own: Vec<IpNet>,
}

#[derive(Debug)]
struct InForce {
    rules: ExitPolicy,
    read_at: SystemTime,
    /// The contract that the rules are from, if any.
    contract: Option<String>,
}

impl InForce {
    fn new(rules: ExitPolicy, contract: Option<String>) -> Self {
        Self { rules, read_at: nym_io::clock::system_time(), contract }
    }
}

/// Why a destination is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// It is not of the public internet, and no rule opens it.
    Local,
    /// A rule rejects it, or none accepts it.
    Rules,
}

impl Policy {
    /// With the operator's own rules.
    pub fn new(rules: ExitPolicy) -> Self {
        Self {
            in_force: watch::Sender::new(InForce::new(rules, None)),
            upstream: None,
            follows_chain: false,
            rejected: None,
            allows_local: false,
            allows_loopback: false,
            own: Vec::new(),
        }
    }

    /// With somebody else's rules, which open nothing local. Everything is closed until [`Self::follow`] has read them.
    pub fn from_upstream(url: Url) -> Self {
        Self { upstream: Some(url), ..Self::new(ExitPolicy::default()) }
    }

    /// With the network's rules: the ports of [`Self::take_ports`], and until there are any, the rules at the network's URL.
    pub fn of_network(url: Option<Url>) -> Self {
        Self { upstream: url, follows_chain: true, ..Self::new(ExitPolicy::default()) }
    }

    /// Rejects these ports before any rule. Without this, only the chain's list is narrowed, by port 25.
    #[must_use]
    pub fn rejecting(self, ports: &[RangeInclusive<u16>]) -> Self {
        let policy = Self { rejected: Some(ports.into()), ..self };
        if policy.is_own() {
            policy.in_force.send_modify(|in_force| in_force.rules = policy.narrowed(&in_force.rules, &[]));
        }
        policy
    }

    /// Whether loopback addresses are treated like public ones, as a test network on one machine needs it.
    #[must_use]
    pub fn allowing_loopback(self, allows_loopback: bool) -> Self {
        Self { allows_loopback, ..self }
    }

    /// Whether local addresses are treated like all others.
    #[must_use]
    pub fn allowing_local(self, allows_local: bool) -> Self {
        Self { allows_local, ..self }
    }

    /// Takes the machine's public addresses for local ones: its firewall does not stand between it and itself. They are
    /// these and its [`source_addresses`], which any server learns; of IPv6 the whole /64, in which a machine has several.
    #[must_use]
    pub fn on_machine(self, addresses: &[IpAddr]) -> Self {
        let network = |address: IpAddr| match address.to_canonical() {
            address @ IpAddr::V4(_) => address.into(),
            address => IpNet::new_assert(address, 64).trunc(),
        };
        Self { own: addresses.iter().copied().chain(source_addresses()).map(network).collect(), ..self }
    }

    /// Whether a destination is open; the port is `None` for protocols without.
    ///
    /// # Errors
    /// Why it is not.
    pub fn check(&self, address: IpAddr, port: Option<u16>) -> Result<(), Refusal> {
        if address.to_canonical() != address {
            // Where mapped addresses are open, they are no way around the rules for IPv4.
            self.check(address.to_canonical(), port)?;
        }
        let is_guarded = !self.allows_local && self.is_local(address.into());
        let opens = |network| self.is_own() && self.is_local(network);
        let in_force = self.in_force.borrow();
        let mut matching = in_force.rules.matching(address, port);
        match matching.find(|rule| !is_guarded || !rule.accepts() || rule.network().is_some_and(opens)) {
            Some(rule) if rule.accepts() => Ok(()),
            _ if is_guarded => Err(Refusal::Local),
            _ => Err(Refusal::Rules),
        }
    }

    /// Whether clients may learn that a name has this address. The operator's own network is not theirs to explore.
    pub fn may_reveal(&self, address: IpAddr) -> bool {
        let opens = |network: IpNet| self.is_own() && self.is_local(network) && network.contains(&address);
        self.allows_local
            || !self.is_local(address.into())
            || self.in_force.borrow().rules.rules.iter().any(|rule| rule.accepts() && rule.network().is_some_and(opens))
    }

    /// The rules, and when they were read.
    pub fn rules(&self) -> (ExitPolicy, SystemTime) {
        let in_force = self.in_force.borrow();
        (in_force.rules.clone(), in_force.read_at)
    }

    /// Where the rules come from, as everybody may know it: a contract or a URL. Empty for the operator's own.
    pub fn upstream(&self) -> String {
        let url = || self.upstream.as_ref().map(|url| url.origin().ascii_serialization() + url.path());
        self.in_force.borrow().contract.clone().or_else(url).unwrap_or_default()
    }

    /// Whether it waits for [`Self::take_ports`].
    pub fn follows_chain(&self) -> bool {
        self.follows_chain
    }

    /// Whether it has a URL to fetch rules from.
    pub fn has_url(&self) -> bool {
        self.upstream.is_some()
    }

    /// Replaces the rules by the list of a contract. The URL no longer counts afterwards.
    pub fn take_ports(&self, contract: &str, ports: &[RangeInclusive<u16>]) {
        let rules = port_rules("accept", ports).chain(port_rules("reject", &[1..=u16::MAX])).collect();
        let rules = self.narrowed(&ExitPolicy { rules }, &[MAIL_RELAY]);
        self.in_force.send_replace(InForce::new(rules, Some(contract.to_owned())));
    }

    /// Returns once this destination is closed.
    pub(crate) async fn closes(&self, destination: SocketAddr) {
        let mut changes = self.in_force.subscribe();
        while self.check(destination.ip(), Some(destination.port())).is_ok() {
            changes.changed().await.expect("the sender is borrowed");
        }
    }

    /// Keeps rules from elsewhere up to date. Never returns.
    pub async fn follow(self) {
        let Some(url) = &self.upstream else { return std::future::pending().await };
        while self.in_force.borrow().contract.is_none() {
            let pause = match fetch(url).await {
                Ok(rules) => {
                    let fetched = InForce::new(self.narrowed(&rules, &[]), None);
                    self.in_force.send_modify(|in_force| {
                        // The chain's list may have come meanwhile.
                        if in_force.contract.is_none() {
                            *in_force = fetched;
                        }
                    });
                    REFRESH
                }
                Err(error) => {
                    let rules = self.in_force.borrow().rules.rules.len();
                    tracing::warn!(from = self.upstream(), %error, "cannot fetch the exit policy; keeping the current {rules} rules");
                    RETRY
                }
            };
            tokio::time::sleep(pause).await;
        }
        std::future::pending().await
    }

    fn is_own(&self) -> bool {
        self.upstream.is_none() && !self.follows_chain
    }

    /// The rules after the rejection of the operator's ports, or else of those `by_default`.
    fn narrowed(&self, rules: &ExitPolicy, by_default: &[RangeInclusive<u16>]) -> ExitPolicy {
        let rejections = port_rules("reject", self.rejected.as_deref().unwrap_or(by_default));
        ExitPolicy { rules: rejections.chain(rules.rules.iter().copied()).collect() }
    }

    fn is_local(&self, network: IpNet) -> bool {
        if self.allows_loopback && network.addr().is_loopback() {
            return false;
        }
        LOCAL.iter().chain(&self.own).any(|local| local.contains(&network))
    }
}

impl Refusal {
    /// As a reason for [`Counters::drop`](crate::Counters::drop).
    pub fn name(self) -> &'static str {
        match self {
            Self::Local => "local_destination",
            Self::Rules => "exit_policy",
        }
    }
}

/// The addresses that this machine has towards the internet, of each family that has a route. Nothing is sent.
pub fn source_addresses() -> impl Iterator<Item = IpAddr> {
    [("0.0.0.0:0", "192.0.2.1:9"), ("[::]:0", "[2001:db8::1]:9")].into_iter().filter_map(|(any, far)| {
        let socket = UdpSocket::bind(any).ok()?;
        socket.connect(far).and_then(|()| socket.local_addr()).map(|address| address.ip()).ok()
    })
}

/// A rule for each range, about all addresses. An empty range has none.
fn port_rules<'a>(action: &'a str, ports: &'a [RangeInclusive<u16>]) -> impl Iterator<Item = Rule> + 'a {
    let lines = ports.iter().map(move |range| format!("ExitPolicy {action} *:{}-{}", range.start(), range.end()));
    lines.flat_map(|line| line.parse::<ExitPolicy>().unwrap_or_default().rules)
}

async fn fetch(url: &Url) -> Result<ExitPolicy, Box<dyn std::error::Error + Send + Sync>> {
    let client = Route::direct().http().timeout(RETRY).build()?;
    let response = nym_io::http::send(client.get(url.clone())).await?.error_for_status()?;
    let text = nym_io::http::read_body(response, Kind::ExitPolicy.limit()).await?;
    Ok(Kind::ExitPolicy.text_from(text.as_slice())?.parse()?)
}
