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

/// One line of a policy.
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
            (address.is_ipv6() || matches!(rule.action, Action::Accept | Action::Reject))
                && rule.network().is_none_or(|network| network.contains(&address))
                && port.map_or(rule.accepts() || ports == ALL_PORTS, |port| (ports.start..=ports.end).contains(&port))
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

    fn read(line: &str) -> Result<Self, &'static str> {
        let ["ExitPolicy", action, pattern] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err("it is not `ExitPolicy`, an action and a pattern");
        };
        let actions = [Action::Accept, Action::Reject, Action::Accept6, Action::Reject6];
        let action = actions.into_iter().find(|known| known.name() == action).ok_or("the action is not known")?;
        let (addresses, ports) = pattern.rsplit_once(':').ok_or("it has no ports")?;
        let ports = Ports::read(ports).ok_or("ports are `*`, or ascend from 1 to 65535")?;
        Ok(Self { action, pattern: Pattern { ip_pattern: addresses.to_owned().try_into()?, ports } })
    }
}

impl FromStr for ExitPolicy {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let lines = text.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
        let lines = lines.zip(1..).filter(|(text, _)| !text.is_empty());
        let rules = lines.map(|(text, line)| Rule::read(text).map_err(|reason| Error::Policy { line, reason }));
        Ok(Self { rules: rules.collect::<Result<_, _>>()? })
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
        (1..=end).contains(&start).then_some(Self { start, end })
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
