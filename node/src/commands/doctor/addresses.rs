//! Whether the addresses that the node announces are this machine's, and whether its host name leads there.

use std::net::{IpAddr, UdpSocket};
use std::time::Duration;

use nym_exits::policy::source_addresses;
use nym_program::{Check, Verdict};
use nym_server::health::observe;
use nym_topology::TlsPort;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::{Checks, Node};
use crate::commands::run::is_public;

const DNS_TIMEOUT: Duration = Duration::from_secs(10);

/// What the settings and the machine say.
#[derive(Debug)]
struct Facts {
    announced: Vec<IpAddr>,
    /// Those of them that no interface has, as is usual behind a NAT router.
    absent: Vec<IpAddr>,
    /// The public addresses that this machine sends from.
    detected: Vec<IpAddr>,
    /// What the host name resolves to.
    resolved: Vec<IpAddr>,
    is_testnet: bool,
}

pub(super) async fn check(node: &Node, checks: &mut Checks) {
    checks.add(Facts::of(node).await.judge());
}

pub(super) async fn check_hostname(node: &Node, checks: &mut Checks) {
    let name = node.settings.host.hostname.as_deref().unwrap_or_default();
    match resolve(node).await {
        Ok(_) => checks.add(Facts::of(node).await.judge_hostname(name)),
        Err(reason) => checks.bad("hostname", format!("{name} has no address: {reason}")),
    }
}

/// Connects to the announced `wss` port wherever clients do.
pub(super) async fn check_wss(node: &Node, checks: &mut Checks) {
    let (addresses, port) = (Facts::of(node).await.announced, node.settings.gateway_tasks.announce_wss_port);
    let hosts = |name| TlsPort::new(name, &addresses, Some(port)).map(|tls| tls.hosts().to_vec()).unwrap_or_default();
    let called = hosts(node.settings.host.hostname.as_deref());
    for host in &called {
        checks.add(observe::wss(&host.to_string(), port).await.judge());
    }
    if node.is_on_upstream().await != Some(true) {
        return;
    }
    for host in hosts(None).iter().filter(|host| !called.contains(host)) {
        if observe::wss(&host.to_string(), port).await.judge().result != Verdict::Good {
            let detail = format!(
                "upstream's clients try wss://{host}:{port} first, which fails: add that address to the certificate"
            );
            checks.doubtful("wss", detail);
        }
    }
}

/// Whether the node seems to announce an address that the machine has lost.
pub(super) async fn has_moved(node: &Node) -> bool {
    Facts::of(node).await.replaced().is_some()
}

/// The addresses of the host name, if there is one.
async fn resolve(node: &Node) -> &Result<Vec<IpAddr>, String> {
    let look_up = async || {
        let Some(name) = &node.settings.host.hostname else { return Ok(Vec::new()) };
        let found =
            timeout(DNS_TIMEOUT, lookup_host((name.as_str(), 0))).await.map_err(|_| "the DNS lookup timed out")?;
        Ok(found.map_err(|error| error.to_string())?.map(|address| address.ip().to_canonical()).collect())
    };
    node.resolved.get_or_init(look_up).await
}

impl Facts {
    async fn of(node: &Node) -> Self {
        let detected: Vec<IpAddr> = source_addresses().filter(|ip| is_public(*ip)).collect();
        let given = &node.settings.host.public_ips;
        let announced = if given.is_empty() { detected.clone() } else { given.clone() };
        let absent = announced.iter().copied().filter(|ip| UdpSocket::bind((*ip, 0)).is_err()).collect();
        let resolved = resolve(node).await.clone().unwrap_or_default();
        Self { announced, absent, detected, resolved, is_testnet: node.settings.debug.testnet }
    }

    /// An announced address that the machine lacks, and the public one of that family which it has instead.
    fn replaced(&self) -> Option<(IpAddr, IpAddr)> {
        self.absent.iter().find_map(|old| {
            let is_new = |ip: &&IpAddr| ip.is_ipv4() == old.is_ipv4() && !self.announced.contains(ip);
            self.detected.iter().find(is_new).map(|new| (*old, *new))
        })
    }

    fn judge(&self) -> Check {
        let list = self.announced.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let private = self.announced.iter().find(|ip| !is_public(**ip));
        let (result, detail) = match (private, self.replaced()) {
            _ if self.announced.is_empty() => (Verdict::Bad, "no public IP address: set host.public_ips".to_owned()),
            (Some(_), _) if self.is_testnet => (Verdict::Good, format!("{list}, for a test network")),
            (Some(ip), _) => (Verdict::Bad, format!("{ip} is not a public IP address: correct host.public_ips")),
            (None, Some((old, new))) => {
                // Some providers forward a second public address to a machine, so only the DNS record makes it certain.
                let is_certain = self.resolved.contains(&new) && !self.resolved.contains(&old);
                let detail = format!(
                    "the node announces {old}, but this machine has {new}: correct host.public_ips, and restart"
                );
                (if is_certain { Verdict::Bad } else { Verdict::Doubtful }, detail)
            }
            (None, None) if self.announced.iter().all(IpAddr::is_ipv6) => {
                (Verdict::Doubtful, format!("{list}: most nodes cannot reach IPv6, so add an IPv4 address"))
            }
            (None, None) => (Verdict::Good, list),
        };
        Check::new("addresses", result, detail)
    }

    fn judge_hostname(&self, name: &str) -> Check {
        let Self { resolved, announced, detected, .. } = self;
        if resolved.iter().any(|ip| announced.contains(ip) || self.replaced().is_some() && detected.contains(ip)) {
            return Check::new("hostname", Verdict::Good, format_args!("{name} resolves to this node"));
        }
        let detail =
            format!("{name} resolves to {resolved:?}, but this node is at {announced:?}: correct the DNS record");
        Check::new("hostname", Verdict::Bad, detail)
    }
}

#[cfg(test)]
mod tests {
    use Verdict::{Bad, Doubtful, Good};

    use super::*;

    #[test]
    fn a_lost_address_is_blamed_and_not_the_dns_record() {
        let ips =
            |list: &str| list.split_whitespace().map(|ip| ip.parse().expect("an address")).collect::<Vec<IpAddr>>();
        let (old, new, ipv6) = ("203.0.113.7", "203.0.113.8", "2001:db8::1");
        for (lists, results, words) in [
            ([old, "", old, old], [Good, Good], old),
            ([old, old, "", old], [Good, Good], old),
            ([old, old, new, new], [Bad, Good], "this machine has 203.0.113.8"),
            ([old, old, new, old], [Doubtful, Good], "correct host.public_ips"),
            ([old, "", old, new], [Good, Bad], old),
            ([ipv6, "", ipv6, ipv6], [Doubtful, Good], "add an IPv4 address"),
            (["10.0.0.1", "", "", ""], [Bad, Bad], "not a public IP address"),
        ] {
            let [announced, absent, detected, resolved] = lists.map(ips);
            let facts = Facts { announced, absent, detected, resolved, is_testnet: false };
            let check = facts.judge();
            assert_eq!([check.result, facts.judge_hostname("node.example").result], results, "{facts:?}");
            assert!(check.detail.contains(words), "{check:?}");
        }
    }
}
