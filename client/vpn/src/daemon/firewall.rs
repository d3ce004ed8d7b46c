//! The kill switch: the nftables table `inet nym` (`docs/protocol/dvpn.md` §6.2). It is the same with and without a tunnel, because
//! applications can only ever reach the device. It outlives the daemon.

mod netlink;
mod table;

use std::collections::BTreeSet;
use std::net::IpAddr;

use nftables::batch::Batch;
use nftables::expr::{
    CT, Expression, Fib, FibFlag, FibResult, Meta, MetaKey, NamedExpression, Payload, PayloadField, Prefix, SetItem,
};
use nftables::schema::{Chain, NfListObject, Rule};
use nftables::stmt::{Mangle, Match, NAT, NATFamily, Operator, Reject, RejectType, Statement};
use nftables::types::{NfChainPolicy, NfChainType, NfFamily, NfHook};
pub(super) use table::Firewall;

use super::links::Links;
use super::{DEVICE, GROUP, MARK, OWN, PEER, REDIRECTED_DNS_PORT};
use crate::names::{default_servers, is_local};
use crate::options::Options;

/// DHCP clients run as root or as a system user, whose IDs are below this.
const FIRST_USER: u32 = 1000;
/// By version of IP: the destinations on the link, the client's port and the server's.
const DHCP: [(&str, &str, &str, &str); 2] =
    [("ip", "255.255.255.255", "68", "67"), ("ip6", "ff02::1:2 ff05::1:3 fe80::/10", "546", "547")];
/// By version of IP: local networks, and local broadcast and multicast.
pub(super) const LAN: [(&str, &str, &str); 2] = [
    ("ip", "10.0.0.0/8 172.16.0.0/12 192.168.0.0/16 169.254.0.0/16", "255.255.255.255 224.0.0.0/24 239.0.0.0/8"),
    ("ip6", "fe80::/10 fc00::/7", "ff01::/16 ff02::/16 ff03::/16 ff04::/16 ff05::/16"),
];
/// The kinds of interfaces that lead to containers and virtual machines.
const GUESTS: &str = "bridge veth tun";

type Statements = Vec<Statement<'static>>;

/// What the user's options let through.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Openings {
    pub(super) lan: bool,
    dns_servers: Vec<IpAddr>,
    pub(super) links: Links,
}

impl Openings {
    pub(super) fn of(options: &Options, links: Links) -> Self {
        let dns_servers =
            if options.custom_dns { options.dns_servers.clone() } else { default_servers(!options.two_hop) };
        Self { lan: options.allow_lan, dns_servers, links }
    }

    fn output(&self) -> Vec<Statements> {
        let mut rules = vec![vec![meta(MetaKey::Oifname, "lo"), ACCEPT]];
        rules.extend(DHCP.map(|(ip, servers, own, port)| {
            vec![field(ip, "daddr", servers), field("udp", "sport", own), field("udp", "dport", port), ACCEPT]
        }));
        // Neighbour discovery, and the multicast reports without which switches would not pass it on.
        rules.push(vec![
            field("icmpv6", "type", "133 135 136 143"),
            field("ip6", "daddr", "ff02::/16 fe80::/10"),
            ACCEPT,
        ]);
        rules.push(vec![field("icmpv6", "type", "135 136"), field("ip6", "hoplimit", "255"), ACCEPT]);
        let local = self.dns_servers.iter().filter(|server| is_local(**server));
        rules.extend(local.map(|server| vec![is_own(), address("daddr", *server), field("th", "dport", "53"), ACCEPT]));
        rules.extend(self.dns());
        // The mark of a renewal stays on its flow.
        let of_others = [user(Operator::GEQ, FIRST_USER), Statement::Drop(None)];
        rules.extend(renewals().map(|renewal| [&renewal[..], &of_others].concat()));
        rules.push(vec![is_own(), ACCEPT]);
        // Connections from before have another source, and are reset.
        rules.extend(own_addresses().map(|own| vec![meta(MetaKey::Oifname, DEVICE), address("saddr", own), ACCEPT]));
        if let Some(local) = self.local(MetaKey::Oifname) {
            rules.extend(to_lan().map(|to| vec![local.clone(), to, ACCEPT]));
            rules.push(vec![local, field("udp", "sport", "67"), field("udp", "dport", "68"), ACCEPT]);
        }
        // Guests without a bridge have to learn of the tunnel's MTU too.
        let mut errors = Vec::from_iter(among(MetaKey::Oifname, &self.links.uplinks).map(negated));
        errors.extend([
            meta(MetaKey::Oifkind, GUESTS),
            meta(MetaKey::L4proto, "1 58"),
            is(conntrack("state"), "related"),
        ]);
        rules.extend(to_lan().map(|to| [&errors[..], &[to, ACCEPT]].concat()));
        // Connections through the tunnel wait while its routes are missing.
        rules.extend(own_addresses().map(|own| vec![address("saddr", own), Statement::Drop(None)]));
        rules.extend(rejections(&[]));
        rules
    }

    /// For containers and virtual machines. Neighbours who name this machine as their router must not spend its tickets.
    fn forward(&self) -> Vec<Statements> {
        let to_device = meta(MetaKey::Oifname, DEVICE);
        let from_uplink = among(MetaKey::Iifname, &self.links.uplinks);
        let mut rules = Vec::from_iter(from_uplink.map(|from| vec![from, to_device.clone(), Statement::Drop(None)]));
        let [from, to] = [MetaKey::Iifname, MetaKey::Oifname].map(|key| among(key, &self.links.local_bridges));
        rules.extend(from.zip(to).map(|(from, to)| vec![from, to, ACCEPT]));
        let from_guest = Vec::from_iter((!self.lan).then(|| meta(MetaKey::Iifkind, GUESTS)));
        let to_tunnel = self.dns().into_iter().chain([vec![to_device, ACCEPT]]);
        rules.extend(to_tunnel.map(|rule| [from_guest.clone(), rule].concat()));
        rules.push(vec![meta(MetaKey::Iifname, DEVICE), is_answer(), ACCEPT]);
        if self.lan {
            let between =
                |(ip, lan, _): (&'static str, &str, &str)| vec![field(ip, "saddr", lan), field(ip, "daddr", lan)];
            rules.extend(LAN.map(|lan| [between(lan), vec![negated(meta(MetaKey::Iifname, DEVICE)), ACCEPT]].concat()));
        }
        rules.extend(rejections(&[]));
        rules
    }

    fn input(&self) -> Vec<Statements> {
        let mut rules = vec![
            vec![meta(MetaKey::Iifname, "lo"), ACCEPT],
            vec![meta(MetaKey::Iifname, DEVICE), is_answer(), ACCEPT],
            // An exit must not reach this machine's servers.
            vec![meta(MetaKey::Iifname, DEVICE), Statement::Drop(None)],
            vec![is_own(), is_answer(), ACCEPT],
            vec![meta(MetaKey::Nfproto, "ipv4"), field("udp", "sport", "67"), field("udp", "dport", "68"), ACCEPT],
            vec![
                field("ip6", "saddr", "fe80::/10"),
                field("udp", "sport", "547"),
                field("udp", "dport", "546"),
                ACCEPT,
            ],
            vec![field("ip6", "saddr", "fe80::/10"), field("icmpv6", "type", "130 134 137"), ACCEPT],
            vec![field("icmpv6", "type", "135 136"), field("ip6", "hoplimit", "255"), ACCEPT],
        ];
        if let Some(local) = self.local(MetaKey::Iifname) {
            rules.extend(LAN.map(|(ip, lan, _)| vec![local.clone(), field(ip, "saddr", lan), ACCEPT]));
            rules.push(vec![local, field("udp", "sport", "68"), field("udp", "dport", "67"), ACCEPT]);
        }
        rules
    }

    /// Matches the interfaces on which local traffic is allowed.
    fn local(&self, key: MetaKey) -> Option<Statement<'static>> {
        if self.lan { Some(negated(meta(key, DEVICE))) } else { among(key, &self.links.local_bridges) }
    }

    /// Port 53 leads to the daemon's resolver, and through the tunnel to the chosen servers. It stands before all that opens more.
    fn dns(&self) -> Vec<Statements> {
        let port = [meta(MetaKey::L4proto, "tcp udp"), field("th", "dport", "53")];
        let mut rules = vec![vec![meta(MetaKey::Oifname, DEVICE), address("daddr", PEER.0.into()), ACCEPT]];
        for server in self.dns_servers.iter().filter(|server| !is_local(**server)) {
            // The daemon's own packets still name the device here, though their mark has routed them past it.
            let way = [meta(MetaKey::Oifname, DEVICE), negated(is_own()), address("daddr", *server)];
            rules.push([&way[..], &port, &[ACCEPT]].concat());
        }
        rules.extend(rejections(&port));
        rules
    }
}

fn add_chains(batch: &mut Batch<'static>, table: &'static str, openings: &Openings) {
    let mark = |key| Statement::Mangle(Mangle { key, value: Expression::Number(MARK) });
    let daemon = [(MetaKey::Skuid, nix::unistd::geteuid().as_raw()), (MetaKey::Skgid, GROUP)];
    let mut of_daemon: Statements = daemon.map(|(key, id)| meta(key, &id.to_string())).into();
    of_daemon.push(mark(conntrack("mark")));
    // A renewal names the machine's address and often its host name, so it takes the same way as the daemon's packets.
    let of_system = [user(Operator::LEQ, FIRST_USER - 1), mark(conntrack("mark"))];
    let [renewal, renewal6] = renewals().map(|renewal| [&renewal[..], &of_system].concat());
    let route_past = vec![is_own(), mark(meta_key(MetaKey::Mark))];
    // Neighbours could otherwise probe the device's connections (CVE-2019-14899).
    let foreign = negated(meta(MetaKey::Iifname, &format!("lo {DEVICE}")));
    let mut arriving: Vec<_> =
        own_addresses().map(|own| vec![foreign.clone(), address("daddr", own), Statement::Drop(None)]).into();
    // Strict reverse path filters would drop the entry's answers.
    arriving.push(route_past.clone());
    // A socket that is not marked itself takes the device's address as its source. Forwarded packets need that address.
    let translated = own_addresses().into_iter().flat_map(|own| {
        let (to_device, from_device) = (meta(MetaKey::Oifname, DEVICE), address("saddr", own));
        [[negated(to_device.clone()), from_device.clone()], [to_device, negated(from_device)]]
    });
    let translated = translated.map(|conditions| [&conditions[..], &[Statement::Masquerade(None)]].concat()).collect();
    // Containers keep the DNS servers that the machine had when they started.
    let destination = Fib { result: FibResult::Type, flags: [FibFlag::Daddr].into() };
    let addr = Some(Expression::String(PEER.0.to_string().into()));
    let port = Some(Expression::Number(REDIRECTED_DNS_PORT.into()));
    let redirected = vec![
        foreign,
        meta(MetaKey::Nfproto, "ipv4"),
        meta(MetaKey::L4proto, "tcp udp"),
        field("th", "dport", "53"),
        negated(address("daddr", PEER.0.into())),
        is(Expression::Named(NamedExpression::Fib(destination)), "unicast"),
        Statement::DNAT(Some(NAT { addr, family: Some(NATFamily::IP), port, flags: None })),
    ];

    use NfChainType::{Filter, Route};
    let (open, closed, family) = (NfChainPolicy::Accept, NfChainPolicy::Drop, NfFamily::INet);
    for (name, kind, hook, priority, policy, rules) in [
        ("bypass", Route, NfHook::Output, -150, open, vec![of_daemon, renewal, renewal6, route_past]),
        ("prerouting", Filter, NfHook::Prerouting, -199, open, arriving),
        ("redirection", NfChainType::NAT, NfHook::Prerouting, -99, open, vec![redirected]),
        ("postrouting", NfChainType::NAT, NfHook::Postrouting, 99, open, translated),
        ("output", Filter, NfHook::Output, 0, closed, openings.output()),
        ("forward", Filter, NfHook::Forward, 0, closed, openings.forward()),
        ("input", Filter, NfHook::Input, 0, closed, openings.input()),
    ] {
        let (hook, prio, policy) = (Some(hook), Some(priority), Some(policy));
        let chain = Chain { family, table: table.into(), name: name.into(), hook, prio, policy, ..Chain::default() };
        batch.add(NfListObject::Chain(Chain { _type: Some(kind), ..chain }));
        for rule in rules {
            let rule = Rule { family, table: table.into(), chain: name.into(), expr: rule.into(), ..Rule::default() };
            batch.add(NfListObject::Rule(rule));
        }
    }
}

const ACCEPT: Statement<'static> = Statement::Accept(None);

/// Matches any of these interfaces. `None` if there are none.
fn among(key: MetaKey, names: &BTreeSet<String>) -> Option<Statement<'static>> {
    let set = names.iter().map(|name| SetItem::Element(Expression::String(name.clone().into()))).collect();
    let (left, right) = (meta_key(key), Expression::Named(NamedExpression::Set(set)));
    (!names.is_empty()).then_some(Statement::Match(Match { left, right, op: Operator::EQ }))
}

fn own_addresses() -> [IpAddr; 2] {
    [OWN.0.into(), OWN.1.into()]
}

/// Unicast DHCP from a client, by version of IP.
fn renewals() -> [Statements; 2] {
    DHCP.map(|(ip, on_link, own, port)| {
        vec![negated(field(ip, "daddr", on_link)), field("udp", "sport", own), field("udp", "dport", port)]
    })
}

fn user(op: Operator, id: u32) -> Statement<'static> {
    Statement::Match(Match { left: meta_key(MetaKey::Skuid), right: Expression::Number(id), op })
}

fn to_lan() -> impl Iterator<Item = Statement<'static>> {
    LAN.into_iter().map(|(ip, lan, multicast)| field(ip, "daddr", &format!("{lan} {multicast}")))
}

/// So that programs fail at once.
fn rejections(conditions: &[Statement<'static>]) -> [Statements; 2] {
    let reset = Statement::Reject(Some(Reject { _type: Some(RejectType::TCPReset), expr: None }));
    [[conditions, &[meta(MetaKey::L4proto, "tcp"), reset]].concat(), [conditions, &[Statement::Reject(None)]].concat()]
}

/// Of a connection that the daemon has made.
fn is_own() -> Statement<'static> {
    is(conntrack("mark"), &MARK.to_string())
}

fn is_answer() -> Statement<'static> {
    is(conntrack("state"), "established related")
}

fn address(name: &'static str, address: IpAddr) -> Statement<'static> {
    field(if address.is_ipv4() { "ip" } else { "ip6" }, name, &address.to_string())
}

fn field(protocol: &'static str, name: &'static str, values: &str) -> Statement<'static> {
    let field = Payload::PayloadField(PayloadField { protocol: protocol.into(), field: name.into() });
    is(Expression::Named(NamedExpression::Payload(field)), values)
}

fn meta(key: MetaKey, values: &str) -> Statement<'static> {
    is(meta_key(key), values)
}

fn meta_key(key: MetaKey) -> Expression<'static> {
    Expression::Named(NamedExpression::Meta(Meta { key }))
}

fn conntrack(key: &'static str) -> Expression<'static> {
    Expression::Named(NamedExpression::CT(CT { key: key.into(), family: None, dir: None }))
}

/// Matches any of these numbers, networks or words.
fn is(left: Expression<'static>, values: &str) -> Statement<'static> {
    let word = |text: &str| Expression::String(text.to_owned().into());
    let value = |text: &str| match text.split_once('/').and_then(|(network, len)| Some((network, len.parse().ok()?))) {
        Some((network, len)) => {
            Expression::Named(NamedExpression::Prefix(Prefix { addr: Box::new(word(network)), len }))
        }
        None => text.parse().map_or_else(|_| word(text), Expression::Number),
    };
    let set = || NamedExpression::Set(values.split(' ').map(|text| SetItem::Element(value(text))).collect());
    let right = if values.contains(' ') { Expression::Named(set()) } else { value(values) };
    Statement::Match(Match { left, right, op: Operator::EQ })
}

fn negated(statement: Statement<'static>) -> Statement<'static> {
    match statement {
        Statement::Match(matching) => Statement::Match(Match { op: Operator::NEQ, ..matching }),
        other => other,
    }
}
