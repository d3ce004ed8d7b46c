//! Packets through the kernel. The operator makes the device and gives it to the node's user, so the node needs no privilege.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, UdpSocket};

use nym_ip_packet_requests::IpPair;
use nym_netstack::Stack;
use nym_netstack::packet::{Packet, destination};
use parking_lot::Mutex;
use system::Interface;

use super::addresses;
use crate::flows::{Dropped, MTU};
use crate::{Counters, Refusal};

pub(super) struct Device {
    interface: Interface,
    /// Of their stacks only the queues are used.
    clients: Mutex<HashMap<IpAddr, Stack>>,
}

impl Device {
    pub(super) fn open(name: &str) -> io::Result<Self> {
        let IpPair { ipv4, ipv6 } = addresses(1);
        // For root the kernel would make up a device without addresses, which swallows every packet.
        let interface = UdpSocket::bind((ipv4, 0)).and_then(|_| Interface::open(name)).map_err(|error| {
            let advice = format!(
                "the TUN device {name} cannot be used ({error}): do without one, or make it with `ip tuntap add {name} mode tun \
                 user USER; ip address add {ipv4}/16 dev {name}; ip address add {ipv6}/112 dev {name}; ip link set {name} up`"
            );
            io::Error::new(error.kind(), advice)
        })?;
        Ok(Self { interface, clients: Mutex::default() })
    }

    pub(super) fn attach(&self, ips: IpPair, stack: &Stack) {
        self.clients.lock().extend([(ips.ipv4.into(), stack.clone()), (ips.ipv6.into(), stack.clone())]);
    }

    pub(super) fn detach(&self, ips: IpPair) {
        let mut clients = self.clients.lock();
        clients.remove(&ips.ipv4.into());
        clients.remove(&ips.ipv6.into());
    }

    pub(super) fn send(&self, packet: &Packet<'_>) -> Result<(), Dropped> {
        // No policy opens clients to each other.
        let (first, last) = (addresses(2), addresses(u16::MAX));
        let to_client = match packet.destination.ip() {
            IpAddr::V4(to) => (first.ipv4..=last.ipv4).contains(&to),
            IpAddr::V6(to) => (first.ipv6..=last.ipv6).contains(&to),
        };
        if to_client {
            return Err(Dropped::Closed(packet.destination, Refusal::Local));
        }
        self.interface.send(packet.bytes).map(drop).map_err(|_| Dropped::Unsendable)
    }

    /// Hands every packet to its client, until the device fails.
    pub(super) async fn distribute(&self, counters: &Counters) -> io::Result<()> {
        let mut buffer = vec![0; MTU.into()];
        loop {
            let len = self.interface.receive(&mut buffer).await?;
            let packet = buffer.get(..len).unwrap_or_default();
            match destination(packet).and_then(|to| self.clients.lock().get(&to).cloned()) {
                Some(stack) if stack.try_send_packet(packet.to_vec()) => {}
                Some(_) => counters.drop("slow_client"),
                None => counters.drop("no_such_client"),
            }
            tokio::task::coop::consume_budget().await;
        }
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
