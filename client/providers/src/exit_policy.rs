//! Rules that say where an exit connects to, as text, JSON and bytes (3.4).

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use crate::Error;

/// Rules, of which the first that matches decides. What none matches is refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExitPolicy {
    /// In their order.
    pub rules: Vec<Rule>,
}

/// One rule of a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    action: Action,
    pattern: Pattern,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Action {
    Accept,
    Reject,
    Accept6,
    Reject6,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Pattern {
    ip_pattern: Addresses,
    ports: Ports,
}

/// A network, or all addresses of both families.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
struct Addresses(Option<IpNet>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Ports {
    start: u16,
    end: u16,
}

const ALL_PORTS: Ports = Ports { start: 1, end: u16::MAX };
/// Port 0 stands for protocols without ports.
const NO_PORT: Ports = Ports { start: 0, end: 0 };

impl ExitPolicy {
    /// Accepts everything.
    pub fn open() -> Self {
        let pattern = Pattern { ip_pattern: Addresses(None), ports: ALL_PORTS };
        Self { rules: vec![Rule { action: Action::Accept, pattern }] }
    }

    /// The rules that match a destination. One without a port, as ICMP has, is not touched by the rejection of some ports.
    pub fn matching(&self, address: IpAddr, port: Option<u16>) -> impl Iterator<Item = &Rule> {
        self.rules.iter().filter(move |rule| {
            let ports = rule.pattern.ports;
            let has_family = match rule.action {
                Action::Accept | Action::Reject => true,
                Action::Accept6 => address.is_ipv6(),
                Action::Reject6 => address.is_ipv6() || rule.mixes_families(),
            };
            let has_port = match port {
                Some(port) => port != 0 && (ports.start..=ports.end).contains(&port),
                None => rule.accepts() || ports == ALL_PORTS || ports == NO_PORT,
            };
            has_family && has_port && rule.network().is_none_or(|network| network.contains(&address))
        })
    }
}

impl Rule {
    /// Whether what it matches is allowed.
    pub fn accepts(&self) -> bool {
        matches!(self.action, Action::Accept | Action::Accept6)
    }

    /// Whether it is about all addresses and all ports.
    pub fn matches_everything(&self) -> bool {
        matches!(self.action, Action::Accept | Action::Reject)
            && self.network().is_none()
            && self.pattern.ports == ALL_PORTS
    }

    /// The addresses that it is about; `None` for `*`.
    pub fn network(&self) -> Option<IpNet> {
        self.pattern.ip_pattern.0
    }

    /// The ports that it is about. For this project's programs alone.
    pub fn ports(&self) -> std::ops::RangeInclusive<u16> {
        self.pattern.ports.start..=self.pattern.ports.end
    }

    /// Whether it is an `accept6` or `reject6` of IPv4 addresses. To be safe, the first opens nothing and the second closes them.
    pub fn mixes_families(&self) -> bool {
        matches!((self.action, self.network()), (Action::Accept6 | Action::Reject6, Some(IpNet::V4(_))))
    }

    /// A line has one rule, or several with commas between them, as in Tor's files.
    fn read_line(line: &str) -> Result<Vec<Self>, &'static str> {
        let (keyword, rules) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        if !keyword.eq_ignore_ascii_case("ExitPolicy") {
            return Err("it does not start with `ExitPolicy`");
        }
        rules.trim_end_matches(',').split(',').map(Self::read).collect()
    }

    fn read(text: &str) -> Result<Self, &'static str> {
        let [action, pattern] = text.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err("every rule, also after a comma, needs one action and one pattern");
        };
        let mut actions = [Action::Accept, Action::Reject, Action::Accept6, Action::Reject6].into_iter();
        let action =
            actions.find(|known| known.name().eq_ignore_ascii_case(action)).ok_or("the action is not known")?;
        let (addresses, ports) = pattern.rsplit_once(':').ok_or("it has no ports")?;
        let ports = Ports::read(ports).ok_or("ports are `*`, one number, or an ascending range within 1-65535")?;
        Ok(Self { action, pattern: Pattern { ip_pattern: addresses.to_owned().try_into()?, ports } })
    }
}

impl FromStr for ExitPolicy {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let mut rules = Vec::new();
        for (line, text) in nym_files::lines(text) {
            let text = text.split('#').next().unwrap_or_default().trim();
            if !text.is_empty() {
                rules.extend(Rule::read_line(text).map_err(|reason| Error::Policy { line, reason })?);
            }
        }
        Ok(Self { rules })
    }
}

impl fmt::Display for ExitPolicy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.rules.iter().map(Rule::to_string).collect::<Vec<_>>().join("\n"))
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "ExitPolicy {} {}:", self.action.name(), String::from(self.pattern.ip_pattern))?;
        match self.pattern.ports {
            ALL_PORTS => formatter.write_str("*"),
            Ports { start, end } if start == end => write!(formatter, "{start}"),
            Ports { start, end } => write!(formatter, "{start}-{end}"),
        }
    }
}

impl Action {
    fn name(self) -> &'static str {
        match self {
            Self::Accept => "accept",
            Self::Reject => "reject",
            Self::Accept6 => "accept6",
            Self::Reject6 => "reject6",
        }
    }
}

impl Ports {
    fn read(text: &str) -> Option<Self> {
        if text == "*" {
            return Some(ALL_PORTS);
        }
        let (start, end) = text.split_once('-').unwrap_or((text, text));
        let (start, end) = (start.parse().ok()?, end.parse().ok()?);
        (start == end || (1..=end).contains(&start)).then_some(Self { start, end })
    }
}

impl TryFrom<String> for Addresses {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let (address, bits) = match text.as_str() {
            "*" => return Ok(Self(None)),
            "*4" => ("0.0.0.0", Some("0")),
            "*6" => ("::", Some("0")),
            text => text.split_once('/').map_or((text, None), |(address, bits)| (address, Some(bits))),
        };
        let address = address.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(address);
        let address: IpAddr = address.parse().map_err(|_| "its address is neither IPv4 nor IPv6")?;
        let network = bits.map_or(Some(address.into()), |bits| IpNet::new(address, bits.parse().ok()?).ok());
        Ok(Self(Some(network.ok_or("its prefix length is too long for the address")?)))
    }
}

impl From<Addresses> for String {
    fn from(Addresses(network): Addresses) -> Self {
        match network {
            None => "*".to_owned(),
            Some(network) if network.prefix_len() > 0 => network.to_string(),
            Some(IpNet::V4(_)) => "*4".to_owned(),
            Some(IpNet::V6(_)) => "*6".to_owned(),
        }
    }
}
