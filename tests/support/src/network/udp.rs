//! UDP sockets. Each datagram has a delay of its own, and is lost by chance or in a partition.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::task::AtomicWaker;
use nym_io::runtime::SimulatedUdpSocket;
use parking_lot::Mutex;
use tokio::time::sleep;

use super::{Network, bound_at};

#[derive(Debug, Default)]
pub(super) struct Inbox {
    datagrams: Mutex<VecDeque<(SocketAddr, Vec<u8>)>>,
    reader: AtomicWaker,
}

#[derive(Debug)]
pub(super) struct UdpSocket {
    pub(super) network: Arc<Network>,
    pub(super) address: SocketAddr,
    pub(super) inbox: Arc<Inbox>,
}

impl SimulatedUdpSocket for UdpSocket {
    fn send_to(&self, datagram: &[u8], target: SocketAddr) {
        let (network, datagram, mut sender) = (self.network.clone(), datagram.to_vec(), self.address);
        if sender.ip().is_unspecified() {
            sender.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        let (is_lost, delay) = network.next_packet();
        if is_lost || [sender, target].iter().any(|end| network.partition_end(end.port()).is_some()) {
            return;
        }
        tokio::spawn(async move {
            sleep(delay).await;
            if let Some(inbox) = bound_at(&network.state.lock().udp_sockets, target).and_then(|inbox| inbox.upgrade()) {
                inbox.datagrams.lock().push_back((sender, datagram));
                inbox.reader.wake();
            }
        });
    }

    fn poll_readable(&self, context: &mut Context<'_>) -> Poll<()> {
        self.inbox.reader.register(context.waker());
        if self.inbox.datagrams.lock().is_empty() { Poll::Pending } else { Poll::Ready(()) }
    }

    fn try_receive(&self) -> Option<(SocketAddr, Vec<u8>)> {
        self.inbox.datagrams.lock().pop_front()
    }

    fn local_addr(&self) -> SocketAddr {
        self.address
    }
}
