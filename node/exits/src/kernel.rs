//! Packets through the kernel, for the packet router and the VPN (`docs/protocol/dvpn.md` §1.6). Root makes the device and gives it
//! to the node's user, so the node needs no privilege.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

use nym_ip_packet_requests::IpPair;
use nym_netstack::packet::Packet;
use nym_netstack::{End, Mask, Stack, alike, clamp_mss, fit, parse_routed};
use parking_lot::Mutex;
use system::Interface;
use tokio::task::yield_now;

use crate::flows::{Dropped, Flows, MTU};
use crate::{Counters, Refusal};

/// The device that `deploy/systemd/nym-node-forwarding` makes for the packet router.
pub const ROUTER_DEVICE: &str = "nymexit0";
/// The one for the VPN.
pub const VPN_DEVICE: &str = "nymexit1";
/// Packets that are queued before the clients' queues, which hold 64, are emptied.
const BATCH: usize = 47;
/// Servers are told of no smaller MTU, because they apply it to all clients of this exit. IPv6 has a higher minimum of its own.
const MIN_REPORTED_MTU: u16 = 1104;

/// The methods of [`Outside`](crate::flows::Outside) for forwarding through the kernel.
pub trait ThroughKernel: Sized {
    /// Sends all packets to the device of this name, if one is given. The caller then runs [`Self::distribute`].
    ///
    /// # Errors
    /// As [`Device::open`].
    fn through(self, device: Option<&str>) -> io::Result<Self>;

    /// Hands the device's packets to their clients. It ends only if the device fails.
    fn distribute(self) -> impl Future<Output = io::Result<()>> + Send;

    /// The flows of a client whose connections should outlast them. The mask hides its TCP clocks from servers.
    fn masked_flows(&self, client: IpPair, mask: Mask) -> Flows;
}

/// A TUN device. The last 16 bits of a client's IPv4 address are its number in the device's networks.
pub struct Device {
    interface: Interface,
    /// The device's own addresses have the number 1.
    networks: IpPair,
    /// Of their stacks only the queues and the MTU are used.
    clients: Mutex<HashMap<u16, (IpPair, Stack, Mask)>>,
}

impl Device {
    /// Opens an existing device in the current runtime.
    ///
    /// # Errors
    /// It is missing, in use, or another user's.
    pub fn open(name: &str) -> io::Result<Self> {
        // Hosting providers often use the clients' own networks, 10.0/16 and 10.1/16.
        let networks = match name {
            ROUTER_DEVICE => IpPair::new([198, 18, 0, 0].into(), [0xfd6e, 0x796d, 0x18, 0, 0, 0, 0, 0].into()),
            VPN_DEVICE => IpPair::new([198, 19, 0, 0].into(), [0xfd6e, 0x796d, 0x19, 0, 0, 0, 0, 0].into()),
            _ => IpPair::new([10, 0, 0, 0].into(), [0xfc00, 0, 0, 0, 0, 0, 0, 0].into()),
        };
        let (ipv4, ipv6) = addresses(networks, 1);
        // For root the kernel would make up a device without addresses, which swallows every packet.
        let interface = UdpSocket::bind((ipv4, 0)).and_then(|_| Interface::open(name)).map_err(|error| {
            let advice = format!(
                "the TUN device {name} cannot be used ({error}): do without one, or make it with `ip tuntap add {name} mode tun \
                 user USER; ip address add {ipv4}/16 dev {name}; ip address add {ipv6}/112 dev {name}; ip link set {name} up`"
            );
            io::Error::new(error.kind(), advice)
        })?;
        Ok(Self { interface, networks, clients: Mutex::default() })
    }

    pub(crate) fn attach(&self, client: IpPair, stack: &Stack, mask: Mask) {
        self.clients.lock().insert(number(client.ipv4.into()), (client, stack.clone(), mask));
    }

    pub(crate) fn detach(&self, client: Ipv4Addr) {
        self.clients.lock().remove(&number(client.into()));
    }

    pub(crate) fn send(&self, packet: &Packet<'_>, client: Ipv4Addr, mtu: u16, mask: &Mask) -> Result<(), Dropped> {
        let to = packet.destination.ip();
        // No policy opens clients to each other.
        if self.client_at(to).is_some() {
            return Err(Dropped::Closed(packet.destination, Refusal::Local));
        }
        let mut bytes = packet.bytes.to_vec();
        clamp_mss(packet, &mut bytes, mtu);
        mask.translate(&mut bytes, End::Source, alike(addresses(self.networks, number(client.into())), to));
        self.interface.send(&bytes).map(drop).map_err(|_| Dropped::Unsendable)
    }

    /// Hands every packet to its client, until the device fails.
    pub(crate) async fn distribute(&self, counters: &Counters) -> io::Result<()> {
        let mut buffer = vec![0; MTU.into()];
        loop {
            let mut queued = 0;
            while queued < BATCH {
                let len = self.interface.receive(&mut buffer).await?;
                let delivered = self.deliver(buffer.get(..len).unwrap_or_default());
                queued += delivered.inspect_err(|reason| counters.drop(reason)).unwrap_or(1);
            }
            yield_now().await;
        }
    }

    /// Returns into how many packets it was split.
    fn deliver(&self, bytes: &[u8]) -> Result<usize, &'static str> {
        let packet = parse_routed(bytes).map_err(|error| Dropped::from(error).name())?;
        let (to, clients) = (packet.destination.ip(), self.clients.lock());
        let (client, stack, mask) =
            self.client_at(to).and_then(|number| clients.get(&number)).ok_or("no_such_client")?;
        let (mtu, min_reported) = (stack.mtu(), if to.is_ipv4() { MIN_REPORTED_MTU } else { 1280 });
        let report = || {
            if mtu >= min_reported {
                let _lost = packet.too_big(to, mtu).map(|error| self.interface.send(&error));
            }
        };
        let queue = |mut part: Vec<u8>| {
            mask.translate(&mut part, End::Destination, alike((client.ipv4, client.ipv6), to));
            stack.try_send_packet(part).then_some(1).ok_or("slow_client")
        };
        match fit(&packet, mtu, report).map(queue).sum() {
            Ok(0) => Err(Dropped::TooLong.name()),
            queued => queued,
        }
    }

    fn client_at(&self, address: IpAddr) -> Option<u16> {
        Some(number(address))
            .filter(|number| *number > 1 && alike(addresses(self.networks, *number), address) == address)
    }
}

fn addresses(IpPair { ipv4, ipv6 }: IpPair, number: u16) -> (Ipv4Addr, Ipv6Addr) {
    (ipv4 | Ipv4Addr::from_bits(number.into()), ipv6 | Ipv6Addr::from_bits(number.into()))
}

fn number(address: IpAddr) -> u16 {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().segments()[7],
        IpAddr::V6(address) => address.segments()[7],
    }
}

#[cfg(target_os = "linux")]
mod system {
    use std::io;

    use tokio::io::Interest;
    use tokio::io::unix::AsyncFd;
    use tun_rs::{DeviceBuilder, SyncDevice};

    pub(super) struct Interface(AsyncFd<SyncDevice>);

    impl Interface {
        pub(super) fn open(name: &str) -> io::Result<Self> {
            let interface = DeviceBuilder::new().name(name).inherit_enable_state().build_sync()?;
            interface.set_nonblocking(true)?;
            #[allow(deprecated, reason = "its successor is unsafe for descriptors that can change; this one is owned")]
            AsyncFd::new(interface).map(Self)
        }

        pub(super) fn send(&self, packet: &[u8]) -> io::Result<usize> {
            self.0.get_ref().send(packet)
        }

        pub(super) async fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
            self.0.async_io(Interest::READABLE | Interest::ERROR, |interface| interface.recv(buffer)).await
        }
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use std::io;

    pub(super) enum Interface {}

    impl Interface {
        pub(super) fn open(_: &str) -> io::Result<Self> {
            Err(io::Error::new(io::ErrorKind::Unsupported, "that needs Linux"))
        }

        pub(super) fn send(&self, _: &[u8]) -> io::Result<usize> {
            match *self {}
        }

        pub(super) async fn receive(&self, _: &mut [u8]) -> io::Result<usize> {
            match *self {}
        }
    }
}
