//! Where an exit connects to (3.3, 3.4).
//!
//! What is not of the public internet stays closed under `accept *:*`. Only a rule of the operator's own that names such a
//! network, or a part of one, opens it: `ExitPolicy accept 127.0.0.0/8:*`.

pub(crate) mod summary;

use std::net::{IpAddr, UdpSocket};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, SystemTime};

use ipnet::IpNet;
use nym_files::Kind;
use nym_net::Route;
pub use nym_service_providers_common::exit_policy::ExitPolicy;
use parking_lot::RwLock;
use url::Url;

/// Between two readings of a policy from elsewhere,
const REFRESH: Duration = Duration::from_secs(3600);
/// and after one that has failed. So long may one take.
const RETRY: Duration = Duration::from_secs(30);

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
    rules: Arc<RwLock<(ExitPolicy, SystemTime)>>,
    upstream: Option<Url>,
    allows_local: bool,
    own: Vec<IpNet>,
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
        let rules = Arc::new(RwLock::new((rules, nym_io::clock::system_time())));
        Self { rules, upstream: None, allows_local: false, own: Vec::new() }
    }

    /// With somebody else's rules, which open nothing local. Everything is closed until [`Self::follow`] has read them.
    pub fn from_upstream(url: Url) -> Self {
        Self { upstream: Some(url), ..Self::new(ExitPolicy::default()) }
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
        let opens = |network| self.upstream.is_none() && self.is_local(network);
        let rules = self.rules.read();
        let mut matching = rules.0.matching(address, port);
        match matching.find(|rule| !is_guarded || !rule.accepts() || rule.network().is_some_and(opens)) {
            Some(rule) if rule.accepts() => Ok(()),
            _ if is_guarded => Err(Refusal::Local),
            _ => Err(Refusal::Rules),
        }
    }

    /// Whether clients may learn that a name has this address. The operator's own network is not theirs to explore.
    pub fn may_reveal(&self, address: IpAddr) -> bool {
        let opens = |network: IpNet| self.upstream.is_none() && self.is_local(network) && network.contains(&address);
        self.allows_local
            || !self.is_local(address.into())
            || self.rules.read().0.rules.iter().any(|rule| rule.accepts() && rule.network().is_some_and(opens))
    }

    /// The rules, and when they were read.
    pub fn rules(&self) -> (ExitPolicy, SystemTime) {
        self.rules.read().clone()
    }

    /// Where the rules come from, as everybody may know it; empty for the operator's own.
    pub fn upstream(&self) -> String {
        self.upstream.as_ref().map(|url| url.origin().ascii_serialization() + url.path()).unwrap_or_default()
    }

    /// Keeps rules from elsewhere up to date. Never returns.
    pub async fn follow(self) {
        let Some(url) = &self.upstream else { return std::future::pending().await };
        loop {
            let pause = match fetch(url).await {
                Ok(rules) => {
                    *self.rules.write() = (rules, nym_io::clock::system_time());
                    REFRESH
                }
                Err(error) => {
                    let rules = self.rules.read().0.rules.len();
                    tracing::warn!(from = self.upstream(), %error, "cannot fetch the exit policy; keeping the current {rules} rules");
                    RETRY
                }
            };
            tokio::time::sleep(pause).await;
        }
    }

    fn is_local(&self, network: IpNet) -> bool {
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

async fn fetch(url: &Url) -> Result<ExitPolicy, Box<dyn std::error::Error + Send + Sync>> {
    let client = Route::direct().http().timeout(RETRY).build()?;
    let response = nym_io::http::send(client.get(url.clone())).await?.error_for_status()?;
    let text = nym_io::http::read_body(response, Kind::ExitPolicy.limit()).await?;
    Ok(Kind::ExitPolicy.text_from(text.as_slice())?.parse()?)
}
