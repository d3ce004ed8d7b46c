//! Which interfaces lead to other machines, and which only to containers and virtual machines.

use std::collections::BTreeSet;

use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use rtnetlink::packet_route::link::{InfoKind, LinkAttribute, LinkInfo, LinkMessage};
use rtnetlink::{Handle, MulticastGroup};

use super::DEVICE;
use crate::Result;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Links {
    pub(super) uplinks: BTreeSet<String>,
    /// Bridges without a default route that have ports, and only veth and TAP devices as ports.
    pub(super) local_bridges: BTreeSet<String>,
}

pub(super) struct Watcher {
    netlink: Handle,
    events: BoxStream<'static, ()>,
}

impl Watcher {
    pub(super) fn new() -> Result<Self> {
        let (connection, netlink, events) = rtnetlink::new_multicast_connection(&[MulticastGroup::Link])?;
        tokio::spawn(connection);
        Ok(Self { netlink, events: events.map(drop).chain(futures::stream::pending()).boxed() })
    }

    /// Returns when an interface has changed.
    pub(super) async fn changed(&mut self) {
        self.events.next().await;
        while self.events.next().now_or_never().is_some() {}
    }

    /// After an error, no bridge counts as local.
    pub(super) async fn read(&self) -> Links {
        let all: Vec<LinkMessage> = self.netlink.link().get().execute().try_collect().await.unwrap_or_default();
        let is_local = |bridge: &&LinkMessage| {
            let member = LinkAttribute::Controller(bridge.header.index);
            let mut ports = all.iter().filter(|port| port.attributes.contains(&member)).peekable();
            is_kind(bridge, InfoKind::Bridge)
                && ports.peek().is_some()
                && ports.all(|port| is_kind(port, InfoKind::Veth) || is_kind(port, InfoKind::Tun))
        };
        let uplinks = uplinks();
        let names = all.iter().filter(is_local).flat_map(|bridge| &bridge.attributes).filter_map(|found| match found {
            // nftables takes a final asterisk for a wildcard.
            LinkAttribute::IfName(name) if !uplinks.contains(name) && !name.contains(['*', '@']) => Some(name.clone()),
            _ => None,
        });
        Links { local_bridges: names.collect(), uplinks }
    }
}

fn is_kind(link: &LinkMessage, kind: InfoKind) -> bool {
    let kind = LinkInfo::Kind(kind);
    link.attributes.iter().any(|found| matches!(found, LinkAttribute::LinkInfo(infos) if infos.contains(&kind)))
}

/// The interfaces that have a default route.
fn uplinks() -> BTreeSet<String> {
    // The columns of the name, and of the mask or the prefix's length.
    let tables = [("/proc/net/route", 0, 7), ("/proc/net/ipv6_route", 9, 1)];
    let mut names = BTreeSet::new();
    for (file, name, mask) in tables {
        for line in std::fs::read_to_string(file).unwrap_or_default().lines() {
            let columns: Vec<_> = line.split_whitespace().collect();
            let is_default = columns.get(mask).is_some_and(|mask| mask.bytes().all(|digit| digit == b'0'));
            let name = columns.get(name).filter(|name| is_default && !["lo", DEVICE].contains(name));
            names.extend(name.map(ToString::to_string));
        }
    }
    names
}
