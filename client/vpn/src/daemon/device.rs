//! The TUN device. It lasts from one tunnel to the next, so applications have no other way out in between.

mod dns;
mod usage;

use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::sync::Arc;

use dns::{SearchDomains, Service};
use nym_netstack::packet::{Content, Packet};
use nym_netstack::{End, alike, fit, is_opaque, outgoing, parse_routed};
use nym_program::Exit;
use nym_wireguard::INNER_MTU;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::task::coop::consume_budget;
use tun_rs::{DeviceBuilder, GROTable, IDEAL_BATCH_SIZE, SyncDevice, VIRTIO_NET_HDR_LEN};
use usage::Usage;

use super::{DEVICE, OWN, PEER, REDIRECTED_DNS_PORT};
use crate::way::Way;
use crate::{Error, Result};

/// Bytes of what the kernel hands over or takes at once, in the place of many packets.
const LONGEST_BURST: usize = VIRTIO_NET_HDR_LEN + (1 << 16);
/// Packets that are offered to be joined.
const BATCH: usize = 64;
const DHCP_PORTS: [u16; 4] = [67, 68, 546, 547];
/// NetBIOS, SSDP, WS-Discovery, NAT-PMP and PCP, mDNS, and LLMNR.
const DISCOVERY_PORTS: [u16; 7] = [137, 138, 1900, 3702, 5351, 5353, 5355];

pub(super) struct Device {
    tun: Arc<Tun>,
    search_domains: SearchDomains,
    tasks: JoinSet<io::Result<()>>,
}

struct Tun(AsyncFd<SyncDevice>);

/// Room for packets on their way to the kernel.
#[derive(Default)]
struct Writer {
    table: GROTable,
    buffers: Vec<Vec<u8>>,
}

pub(super) fn exists() -> bool {
    nix::net::if_::if_nametoindex(DEVICE).is_ok()
}

impl Device {
    pub(super) fn open(way: watch::Receiver<Way>) -> Result<Self> {
        let open = || {
            let device = DeviceBuilder::new().name(DEVICE).mtu(INNER_MTU).offload(true).build_sync()?;
            device.set_nonblocking(true)?;
            #[allow(deprecated, reason = "its successor is unsafe for descriptors that can change; this one is owned")]
            AsyncFd::new(device)
        };
        let failed =
            |error| Error::because(Exit::Other, format_args!("cannot make a device with /dev/net/tun: {error}"));
        let (tun, usage, mut tasks) =
            (Arc::new(Tun(open().map_err(failed)?)), Arc::new(Usage::default()), JoinSet::new());
        let search_domains = SearchDomains::default();
        let (service, serving) = Service::new(tun.clone(), way.clone(), search_domains.clone());
        tasks.spawn(serving);
        tasks.spawn(inwards(tun.clone(), way.clone(), usage.clone()));
        tasks.spawn(outwards(tun.clone(), way, usage, service));
        Ok(Self { tun, search_domains, tasks })
    }

    /// Keeps redirected queries below these domains from the exit, for as long as the device exists.
    pub(super) fn hide(&self, search_domains: Vec<String>) {
        self.search_domains.add(search_domains);
    }

    /// Returns the interface's index.
    pub(super) fn bring_up(&self) -> Result<u32> {
        let device = self.tun.0.get_ref();
        device.enabled(true)?;
        Ok(device.if_index()?)
    }

    /// True after somebody has deleted it.
    pub(super) fn has_failed(&mut self) -> bool {
        self.tasks.try_join_next().is_some()
    }

    /// Returns when the kernel has removed it, with its routes.
    pub(super) async fn close(mut self) {
        self.tasks.shutdown().await;
        // Tasks of those tasks end a moment later.
        while Arc::strong_count(&self.tun) > 1 {
            tokio::time::sleep(std::time::Duration::from_millis(1)).await;
        }
    }
}

impl Tun {
    /// Hands a packet of the daemon's own to the kernel.
    fn answer(&self, packet: Option<Vec<u8>>) {
        Writer::default().write(self, packet.as_slice());
    }
}

impl Writer {
    /// Segments of one connection are joined. What the kernel does not take is lost.
    fn write(&mut self, tun: &Tun, packets: &[Vec<u8>]) {
        for packets in packets.chunks(BATCH) {
            let capacity = if packets.len() > 1 { LONGEST_BURST } else { 0 };
            self.buffers.resize_with(self.buffers.len().max(packets.len()), Vec::new);
            for (buffer, packet) in self.buffers.iter_mut().zip(packets) {
                buffer.clear();
                buffer.reserve_exact(capacity);
                buffer.resize(VIRTIO_NET_HDR_LEN, 0);
                buffer.extend_from_slice(packet);
            }
            let buffers = &mut self.buffers[..packets.len()];
            if let Err(error) = tun.0.get_ref().send_multiple(&mut self.table, buffers, VIRTIO_NET_HDR_LEN) {
                tracing::trace!(%error, "the device takes no packets");
            }
        }
    }
}

/// From the tunnel to applications.
async fn inwards(tun: Arc<Tun>, mut way: watch::Receiver<Way>, usage: Arc<Usage>) -> io::Result<()> {
    let mut writer = Writer::default();
    loop {
        let current = way.borrow_and_update().clone();
        let carrying = async {
            let Way::Open(sockets) = current else { return };
            sockets.stack.share();
            let assigned = sockets.stack.addresses();
            while let Ok(mut packets) = sockets.stack.passed().await {
                packets.retain_mut(|bytes| {
                    let Ok(packet) = parse_routed(bytes) else { return false };
                    let (source, destination) = (packet.source.ip(), packet.destination.ip());
                    // An exit must not pose as this machine or as its resolver.
                    if destination != alike(assigned, destination)
                        || [OWN, PEER].iter().any(|own| source == alike(*own, source))
                    {
                        return false;
                    }
                    sockets.used.add(usage.received(&packet));
                    sockets.mask.translate(bytes, End::Destination, alike(OWN, destination));
                    true
                });
                writer.write(&tun, &packets);
                consume_budget().await;
            }
        };
        let changed = tokio::select! {
            () = carrying => way.changed().await,
            changed = way.changed() => changed,
        };
        changed.map_err(io::Error::other)?;
    }
}

/// From applications to the tunnel. While that is slower, the device is not read, and the kernel's queue fills.
async fn outwards(
    tun: Arc<Tun>,
    mut way: watch::Receiver<Way>,
    usage: Arc<Usage>,
    mut service: Service,
) -> io::Result<()> {
    let (mut burst, mut lengths) = (vec![0; LONGEST_BURST], [0; IDEAL_BATCH_SIZE]);
    let mut buffers = vec![vec![0; INNER_MTU.into()]; IDEAL_BATCH_SIZE];
    loop {
        let reading = |device: &SyncDevice| device.recv_multiple(&mut burst, &mut buffers, &mut lengths, 0);
        let count = match tun.0.async_io(Interest::READABLE | Interest::ERROR, reading).await {
            Ok(count) => count,
            // The library's own errors are about one burst.
            Err(error) if error.raw_os_error().is_none() || error.kind() == ErrorKind::Interrupted => 0,
            Err(error) => return Err(error),
        };
        let current = way.borrow_and_update().clone();
        for bytes in buffers.iter().zip(lengths).take(count).map(|(buffer, length)| &buffer[..length]) {
            // Gateways carry nothing else.
            let Some(packet) = parse_routed(bytes).ok().as_ref().and_then(outgoing) else { continue };
            let (source, router) = (packet.source.ip(), alike(PEER, packet.source.ip()));
            match &current {
                _ if source != alike(OWN, source) || is_on_link(&packet) => {}
                _ if packet.destination.ip() == PEER.0
                    && [53, REDIRECTED_DNS_PORT].contains(&packet.destination.port()) =>
                {
                    service.take(&packet)
                }
                // Applications try again by themselves.
                Way::Coming => {}
                Way::Open(sockets)
                    if packet.destination.ip() != router
                        && !is_link_local(packet.destination.ip())
                        && sockets.check(packet.destination).is_ok() =>
                {
                    let (mtu, assigned) = (sockets.stack.mtu(), alike(sockets.stack.addresses(), source));
                    sockets.used.add(usage.sent(&packet));
                    let sending = async {
                        for mut part in fit(&packet, mtu, || tun.answer(packet.too_big(router, mtu))) {
                            sockets.mask.translate(&mut part, End::Source, assigned);
                            sockets.stack.send_packet(part).await;
                        }
                    };
                    // Between two tunnels, nobody empties the stack's queue.
                    tokio::select! {
                        biased;
                        () = sending => {}
                        _ = way.changed() => break,
                    }
                }
                // Open connections wait for the next tunnel.
                Way::Closed if matches!(packet.content, Content::Tcp { opens: false, .. }) => {}
                _ if matches!(packet.content, Content::Tcp { .. }) => tun.answer(packet.reset()),
                _ => tun.answer(packet.prohibited(router)),
            }
        }
        consume_budget().await;
    }
}

/// DHCP and discovery protocols would tell the exit this machine's name or address.
fn is_on_link(packet: &Packet<'_>) -> bool {
    let (address, port) = (packet.destination.ip(), packet.destination.port());
    // Public servers use some of these ports for other things.
    let is_discovery = || {
        let [from, to] = [packet.source.port(), port].map(|port| DISCOVERY_PORTS.contains(&port));
        from && to || (from || to || is_opaque(packet)) && nym_files::is_private(address)
    };
    address.is_multicast()
        || address == std::net::Ipv4Addr::BROADCAST
        || matches!(packet.content, Content::Udp(_)) && (DHCP_PORTS.contains(&port) || is_discovery())
}

fn is_link_local(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    }
}
