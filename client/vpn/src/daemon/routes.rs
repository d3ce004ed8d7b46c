//! Policy routing (`docs/protocol/dvpn.md` §6.1): all that lacks the daemon's mark goes to the device, unless the main table has a
//! more specific route than its default. The firewall decides whether such a route may be used.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::PathBuf;
use std::{fs, io};

use nix::errno::Errno;
use nym_files::{failed, wipe, write_private};
use nym_io::disk::blocking;
use nym_program::Exit;
use rtnetlink::packet_route::AddressFamily;
use rtnetlink::packet_route::route::{RouteMessage, RouteProtocol, RouteScope, RouteType};
use rtnetlink::packet_route::rule::{RuleAction, RuleAttribute, RuleFlags, RuleMessage};
use rtnetlink::{Handle, RouteMessageBuilder};

use super::device::Device;
use super::firewall::LAN;
use super::{MARK, OWN, PEER};
use crate::{Error, Home, Result};

const MAIN_TABLE: u32 = 254;
/// Of the unreachable routes. The device's routes have 0 and 1024, and so come first.
const UNREACHABLE_METRIC: u32 = 65_535;
/// Makes the reverse path filter look at marks.
const VALID_MARK: &str = "/proc/sys/net/ipv4/conf/all/src_valid_mark";

pub(super) struct Routes {
    netlink: Handle,
    /// Exists while [`VALID_MARK`] is on because of this daemon.
    changed: PathBuf,
}

impl Routes {
    pub(super) fn new(home: &Home) -> Result<Self> {
        let (connection, netlink, _) = rtnetlink::new_connection()?;
        tokio::spawn(connection);
        Ok(Self { netlink, changed: home.path("src_valid_mark.changed") })
    }

    /// Adds what is missing.
    pub(super) async fn add(&self, device: &Device, allows_lan: bool) -> Result<()> {
        if fs::read(VALID_MARK).is_ok_and(|value| value.starts_with(b"0")) {
            let changed = self.changed.clone();
            blocking(move || write_private(&changed, b"")).await?;
            // A container may have it read-only, and needs it only with a strict filter.
            if let Err(error) = fs::write(VALID_MARK, "1") {
                tracing::debug!(%error, "cannot set src_valid_mark");
            }
        }
        let index = device.bring_up()?;
        let [unreachable4, unreachable6] = unreachable_routes();
        let to_resolver = RouteMessageBuilder::<Ipv4Addr>::new().destination_prefix(PEER.0, 32).output_interface(index);
        let ipv4 =
            RouteMessageBuilder::<Ipv4Addr>::new().output_interface(index).table_id(MARK).scope(RouteScope::Link);
        self.add_family(
            index,
            OWN.0.into(),
            vec![to_resolver.scope(RouteScope::Link).build(), ipv4.build(), unreachable4],
        )
        .await?;
        let ipv6 = RouteMessageBuilder::<Ipv6Addr>::new().output_interface(index).table_id(MARK).build();
        // It may be switched off. The firewall holds IPv6 in any case.
        if let Err(error) = self.add_family(index, OWN.1.into(), vec![ipv6, unreachable6]).await {
            tracing::debug!(%error, "the device has no IPv6");
        }
        if allows_lan { self.add_rules(lan_rules()).await } else { self.remove_rules(lan_rules()).await }
    }

    /// Addresses and the other routes go with the device.
    pub(super) async fn remove(&self) -> Result<()> {
        // Twice, because the rules of an earlier release stand beside these after an upgrade.
        let own = [AddressFamily::Inet, AddressFamily::Inet6].repeat(2).into_iter().flat_map(rules);
        self.remove_rules(own.chain(lan_rules())).await?;
        self.remove_unreachable().await?;
        if self.changed.exists() {
            if fs::read(VALID_MARK).is_ok_and(|value| value.starts_with(b"1")) {
                fs::write(VALID_MARK, "0").map_err(failed("write", VALID_MARK.as_ref()))?;
            }
            let changed = self.changed.clone();
            blocking(move || wipe(&changed)).await?;
        }
        Ok(())
    }

    /// Without the device, only the firewall then holds traffic back.
    pub(super) async fn remove_unreachable(&self) -> Result<()> {
        for route in unreachable_routes() {
            let absent = [Errno::ESRCH, Errno::ENOENT, Errno::EAFNOSUPPORT, Errno::EOPNOTSUPP];
            check(self.netlink.route().del(route).execute().await, &absent, "remove a route")?;
        }
        Ok(())
    }

    async fn add_family(&self, index: u32, own: IpAddr, routes: Vec<RouteMessage>) -> Result<()> {
        let (family, prefix) = if own.is_ipv4() { (AddressFamily::Inet, 32) } else { (AddressFamily::Inet6, 128) };
        let there = [Errno::EEXIST];
        check(self.netlink.address().add(index, own, prefix).execute().await, &there, "give the device an address")?;
        for route in routes {
            check(self.netlink.route().add(route).execute().await, &there, "add a route")?;
        }
        self.add_rules(rules(family)).await
    }

    async fn remove_rules(&self, rules: impl IntoIterator<Item = RuleMessage>) -> Result<()> {
        for rule in rules {
            let absent = [Errno::ENOENT, Errno::EAFNOSUPPORT, Errno::EOPNOTSUPP];
            check(self.netlink.rule().del(rule).execute().await, &absent, "remove a routing rule")?;
        }
        Ok(())
    }

    async fn add_rules(&self, rules: impl IntoIterator<Item = RuleMessage>) -> Result<()> {
        for mut rule in rules {
            // systemd-networkd removes all other rules that it has not made.
            rule.attributes.push(RuleAttribute::Protocol(RouteProtocol::Kernel));
            let mut request = self.netlink.rule().add();
            *request.message_mut() = rule;
            check(request.execute().await, &[Errno::EEXIST, Errno::EAFNOSUPPORT], "add a routing rule")?;
        }
        Ok(())
    }
}

/// Default routes for IPv4 and IPv6 that outlast the device. They hold traffic back after a crash, even if the firewall is flushed.
fn unreachable_routes() -> [RouteMessage; 2] {
    let ipv4 = RouteMessageBuilder::<Ipv4Addr>::new().table_id(MARK).priority(UNREACHABLE_METRIC).build();
    let ipv6 = RouteMessageBuilder::<Ipv6Addr>::new().table_id(MARK).priority(UNREACHABLE_METRIC).build();
    [ipv4, ipv6].map(|mut route| {
        route.header.kind = RouteType::Unreachable;
        // systemd-networkd removes all other routes that it has not made.
        route.header.protocol = RouteProtocol::Kernel;
        route
    })
}

fn rules(family: AddressFamily) -> Vec<RuleMessage> {
    use RuleAttribute::{FwMark, FwMask, Priority, Source, SuppressPrefixLen, Table};
    let specific = (RuleFlags::empty(), vec![Priority(MARK), Table(MAIN_TABLE), SuppressPrefixLen(0)]);
    let unmarked = (RuleFlags::Invert, vec![Priority(MARK + 1), Table(MARK), FwMark(MARK)]);
    let mut rules = Vec::from([specific, unmarked].map(|(flags, attributes)| rule(family, flags, attributes)));
    // The `fib` lookup of nftables can ignore the first rule's suppression in IPv6, and strict reverse path filters then drop replies.
    if family == AddressFamily::Inet6 {
        let own = vec![Priority(MARK - 1), Table(MARK), Source(OWN.1.into()), FwMark(0), FwMask(u32::MAX)];
        rules.push(rule(family, RuleFlags::empty(), own));
        rules[2].header.src_len = 128;
    }
    rules
}

/// Private networks behind a router need the main table's default route.
fn lan_rules() -> impl Iterator<Item = RuleMessage> {
    LAN.into_iter().flat_map(|(_, networks, _)| networks.split(' ')).filter_map(|network| {
        use RuleAttribute::{Destination, Priority, Table};
        let (address, prefix) = network.split_once('/')?;
        let address: IpAddr = address.parse().ok()?;
        let family = if address.is_ipv4() { AddressFamily::Inet } else { AddressFamily::Inet6 };
        let mut rule =
            rule(family, RuleFlags::empty(), vec![Priority(MARK - 1), Table(MAIN_TABLE), Destination(address)]);
        rule.header.dst_len = prefix.parse().ok()?;
        Some(rule)
    })
}

fn rule(family: AddressFamily, flags: RuleFlags, attributes: Vec<RuleAttribute>) -> RuleMessage {
    let mut rule = RuleMessage::default();
    (rule.header.family, rule.header.action, rule.header.flags) = (family, RuleAction::ToTable, flags);
    rule.attributes = attributes;
    rule
}

fn check(done: Result<(), rtnetlink::Error>, harmless: &[Errno], action: &str) -> Result<()> {
    let error = match done {
        Ok(()) => return Ok(()),
        Err(rtnetlink::Error::NetlinkError(error)) => error.to_io(),
        Err(error) => io::Error::other(error),
    };
    if error.raw_os_error().is_some_and(|code| harmless.contains(&Errno::from_raw(code))) {
        return Ok(());
    }
    Err(Error::because(Exit::Other, format_args!("cannot {action}: {error}")))
}
