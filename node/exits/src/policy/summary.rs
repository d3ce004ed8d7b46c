//! The ports that an exit states (`docs/protocol/hops.md` §5).

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

use super::{ExitPolicy, Policy};

/// The ports that all these policies open on the IPv4 internet, in ascending ranges. Rules for single networks are ignored.
///
/// `None` without a policy, and while one has yet to be fetched: a server could replay that moment's statement for days.
pub fn open_ports<'a>(policies: impl IntoIterator<Item = &'a Policy>) -> Option<Vec<RangeInclusive<u16>>> {
    let policies: Vec<ExitPolicy> = policies.into_iter().map(general_rules).collect::<Option<_>>()?;
    policies.first()?;
    let is_open = |port: u16| {
        let accepts = |policy: &ExitPolicy| {
            policy.matching(Ipv4Addr::UNSPECIFIED.into(), Some(port)).next().is_some_and(|rule| rule.accepts())
        };
        policies.iter().all(accepts)
    };
    // The answer can change only where the ports of a rule begin or end.
    let ports = policies.iter().flat_map(|policy| &policy.rules).map(|rule| rule.ports());
    let boundaries: BTreeSet<u16> = ports.flat_map(|ports| [*ports.start(), ports.end().saturating_add(1)]).collect();
    let mut ranges = Vec::new();
    let mut open_from = None;
    for port in boundaries {
        if is_open(port) {
            open_from.get_or_insert(port);
        } else if let Some(start) = open_from.take() {
            ranges.push(start..=port - 1);
        }
    }
    ranges.extend(open_from.map(|start| start..=u16::MAX));
    Some(ranges)
}

/// The rules in force that are about all addresses of a family.
fn general_rules(policy: &Policy) -> Option<ExitPolicy> {
    let (mut rules, _) = policy.rules();
    if !policy.is_own() && rules.rules.is_empty() {
        return None;
    }
    rules.rules.retain(|rule| rule.network().is_none_or(|network| network.prefix_len() == 0));
    Some(rules)
}
