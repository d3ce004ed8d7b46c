//! Datagrams.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::task::{Context, Poll};

use crate::packet::datagram;
use crate::stack::{Stack, Waiting, reachable};

/// Datagrams that wait for a socket's reader; further ones are dropped.
const MOST_UNREAD: usize = 256;

/// A port at both addresses of a stack.
#[derive(Debug)]
pub struct UdpSocket {
    stack: Stack,
    port: u16,
}

#[derive(Default)]
pub(crate) struct Port {
    unread: VecDeque<(SocketAddr, Vec<u8>)>,
    pub(crate) readers: Waiting,
}

impl Stack {
    /// A socket on this port, or on a random one for 0.
    ///
    /// # Errors
    /// The port is in use, or the stack is closed.
    pub fn udp_socket(&self, port: u16) -> io::Result<UdpSocket> {
        let state = &mut *self.0.lock();
        state.check_open()?;
        let port = if port == 0 { state.free_port(|state, port| state.ports.contains_key(&port))? } else { port };
        if state.ports.contains_key(&port) {
            return Err(io::Error::new(ErrorKind::AddrInUse, format!("port {port} is in use: choose another")));
        }
        state.ports.insert(port, Port::default());
        Ok(UdpSocket { stack: self.clone(), port })
    }
}

impl UdpSocket {
    /// Sends a datagram as soon as the tunnel has room. One that does not fit into a packet is an error.
    pub async fn send_to(&self, data: &[u8], peer: SocketAddr) -> io::Result<usize> {
        poll_fn(|context| self.poll_send_to(context, data, peer)).await
    }

    /// The length and the sender of the next datagram. One that is too long for the buffer is dropped, with an error. It fails
    /// once the tunnel is gone.
    pub async fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        let received = poll_fn(|context| self.poll_recv_from(context, buffer)).await;
        // A loop that overlooks errors would else never give its thread back.
        let mut may_return = received.is_ok();
        poll_fn(|context| {
            if std::mem::replace(&mut may_return, true) {
                return Poll::Ready(());
            }
            context.waker().wake_by_ref();
            Poll::Pending
        })
        .await;
        received
    }

    /// [`Self::send_to`] for those who write futures.
    pub fn poll_send_to(&self, context: &Context<'_>, data: &[u8], peer: SocketAddr) -> Poll<io::Result<usize>> {
        let (state, peer) = (&mut *self.stack.0.lock(), reachable(peer)?);
        state.check_open()?;
        let mtu = usize::from(state.settings.mtu);
        let packet = datagram((state.address_for(peer.ip()), self.port).into(), peer, data);
        let packet = packet.filter(|packet| packet.len() <= mtu).ok_or_else(|| {
            io::Error::new(ErrorKind::InvalidInput, format!("a datagram and its headers must fit into {mtu} bytes"))
        })?;
        if state.queue(packet) { Poll::Ready(Ok(data.len())) } else { state.senders.wait(context) }
    }

    /// [`Self::recv_from`] for those who write futures.
    pub fn poll_recv_from(&self, context: &Context<'_>, buffer: &mut [u8]) -> Poll<io::Result<(usize, SocketAddr)>> {
        let state = &mut *self.stack.0.lock();
        let open = state.check_open();
        let port = state.ports.entry(self.port).or_default();
        let Some((sender, data)) = port.unread.pop_front() else {
            open?;
            return port.readers.wait(context);
        };
        let too_long = || {
            io::Error::new(
                ErrorKind::InvalidData,
                format!("dropped a datagram of {} bytes: use a larger buffer", data.len()),
            )
        };
        buffer.get_mut(..data.len()).ok_or_else(too_long)?.copy_from_slice(&data);
        Poll::Ready(Ok((data.len(), sender)))
    }

    /// The port, at the stack's IPv4 address. It never fails.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok((self.stack.0.lock().address_for(Ipv4Addr::UNSPECIFIED.into()), self.port).into())
    }
}

impl Drop for UdpSocket {
    fn drop(&mut self) {
        self.stack.0.lock().ports.remove(&self.port);
    }
}

impl Port {
    pub(crate) fn receive(&mut self, sender: SocketAddr, data: &[u8]) {
        if self.unread.len() < MOST_UNREAD {
            self.unread.push_back((sender, data.to_vec()));
            self.readers.wake();
        }
    }
}
