//! UDP ASSOCIATE (RFC 1928, 7).

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use nym_sdk::mixnet::socks5::handshake::{Socks, address_bytes, associated, read_address};
use tokio::io::AsyncReadExt;
use tokio::net::{TcpStream, UdpSocket};

use super::{Sockets, Tunnel, failure, resolve};

/// Two reserved bytes, and that the datagram is no fragment.
const WHOLE: &[u8] = &[0; 3];
/// More than the longest name and a packet together, so that what was cut is refused by the tunnel.
const BUFFER: usize = 2048;
const MOST_TARGETS: usize = 256;
/// Bytes after an application's last datagram that count as used. More is passed on, but an exit can make it up.
const MOST_ANSWERED: usize = 64 << 10;

/// Passes datagrams on for as long as the application keeps this connection, and the tunnel stands.
pub(super) async fn serve(mut control: TcpStream, tunnel: Tunnel) -> io::Result<()> {
    let sockets = match tunnel.sockets().await {
        Ok(open) => open,
        Err(error) => return Socks::Five.answer(&mut control, Some(failure(&error))).await,
    };
    let (near, far) =
        (UdpSocket::bind((control.local_addr()?.ip().to_canonical(), 0)).await?, sockets.stack.udp_socket(0)?);
    let application = control.peer_addr()?.ip().to_canonical();
    associated(&mut control, near.local_addr()?).await?;
    let (expected, used) = (AtomicUsize::new(0), &sockets.used);
    let sent = |length| {
        used.add(length);
        expected.store(MOST_ANSWERED, Relaxed);
    };
    let received = |length| {
        if expected.fetch_update(Relaxed, Relaxed, |left| left.checked_sub(length)).is_ok() {
            used.add(length);
        }
    };
    tokio::select! {
        _ = control.read_u8() => Ok(()),
        ended = outwards(&near, application, &far, &sockets, sent) => ended,
        ended = inwards(&far, &near, received) => ended,
    }
}

async fn outwards(
    near: &UdpSocket,
    application: IpAddr,
    far: &nym_wireguard::UdpSocket,
    sockets: &Sockets,
    count: impl Fn(usize),
) -> io::Result<()> {
    let (mut buffer, mut targets) = (vec![0; BUFFER], HashMap::<String, SocketAddr>::new());
    let mut owner = None;
    loop {
        let (length, sender) = near.recv_from(&mut buffer).await?;
        // The port belongs to the first sender from the application's machine.
        if owner.is_none() && sender.ip() == application {
            near.connect(*owner.insert(sender)).await?;
        }
        let Some(mut data) = buffer[..length].strip_prefix(WHOLE).filter(|_| owner == Some(sender)) else { continue };
        let Ok(Some(target)) = read_address(&mut data).await else { continue };
        if !targets.contains_key(&target) {
            let Ok(&[address, ..]) = resolve(sockets, &target).await.as_deref() else { continue };
            if targets.len() == MOST_TARGETS {
                targets.clear();
            }
            targets.insert(target.clone(), address);
        }
        if sockets.check(targets[&target]).is_ok() {
            count(length);
            let _lost = far.send_to(data, targets[&target]).await;
        }
    }
}

async fn inwards(far: &nym_wireguard::UdpSocket, near: &UdpSocket, count: impl Fn(usize)) -> io::Result<()> {
    let mut buffer = vec![0; BUFFER];
    loop {
        let (length, sender) = far.recv_from(&mut buffer).await?;
        count(length);
        let _lost = near.send(&[WHOLE, &address_bytes(sender), &buffer[..length]].concat()).await;
    }
}
