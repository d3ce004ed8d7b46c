//! A client's TCP connection, continued by a socket. Each side sees an orderly end only if the other one has made one.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use futures::FutureExt;
use futures::future::FusedFuture;
use nym_netstack::Stack;
use nym_netstack::packet::Packet;
use socket2::SockRef;
use tokio::io::{AsyncBufRead, AsyncWrite, AsyncWriteExt, BufReader, copy_buf};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::Outside;
use super::places::Place;

/// Bytes that the kernel keeps for each direction. Left alone it would keep megabytes for a client that does not read.
const KERNEL_BUFFER: u32 = 1 << 16;
/// Bytes of one system call.
const CHUNK: usize = 4 << 10;
const WIDE_CHUNK: usize = 36 << 10;
/// For a server to take what was acknowledged in its name before the client went away: a full window at 400 bytes a second.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(900);
/// For a client to take what a server has said before its reset.
const GRACE: Duration = Duration::from_secs(10);

/// The client's opening is answered only when the server has answered ours.
pub(super) async fn serve(
    opening: Vec<u8>,
    stack: Stack,
    outside: Outside,
    place: Place,
    mut unwanted: oneshot::Receiver<()>,
) {
    let Ok(opening) = Packet::parse_authentic(&opening) else { return };
    let is_wide = outside.is_wide && place.is_large;
    let buffer = if place.is_large { KERNEL_BUFFER } else { KERNEL_BUFFER / 4 };
    let accept = if place.is_large { Stack::tcp_accept } else { Stack::tcp_accept_small };
    let server = tokio::select! {
        server = timeout(outside.limits.connect_timeout, dial(opening.destination, is_wide, buffer)) => server.ok().and_then(Result::ok),
        () = place.lost() => None,
        _ = &mut unwanted => return,
    };
    let both = server.and_then(|server| Some((accept(&stack, &opening, outside.now()).ok()?, server)));
    let Some((mut client, server)) = both else {
        outside.counters.drop("unreachable");
        stack.refuse(&opening);
        return;
    };
    tokio::select! {
        () = relay(&mut client, server, if is_wide { WIDE_CHUNK } else { CHUNK }) => {}
        () = place.lost() => {}
    }
    client.reset(outside.now());
}

async fn dial(server: SocketAddr, is_wide: bool, buffer: u32) -> io::Result<TcpStream> {
    let socket = if server.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    if is_wide {
        // The kernel widens its windows as far as bytes really flow.
        #[cfg(target_os = "linux")]
        SockRef::from(&socket).set_tcp_notsent_lowat(2 * KERNEL_BUFFER)?;
    } else {
        socket.set_recv_buffer_size(buffer)?;
        socket.set_send_buffer_size(buffer)?;
    }
    socket.set_nodelay(true)?;
    socket.set_keepalive(true)?;
    // Dropping it resets the connection, until the client has ended its direction.
    SockRef::from(&socket).set_linger(Some(Duration::ZERO))?;
    socket.connect(server).await
}

async fn relay(client: &mut nym_netstack::TcpStream, mut server: TcpStream, chunk: usize) {
    let mut gone = pin!(client.failed());
    let complete = {
        let ((from_client, mut to_client), (from_server, mut to_server)) =
            (tokio::io::split(&mut *client), server.split());
        let up = async {
            pour(&mut BufReader::with_capacity(chunk, from_client), &mut to_server).await?;
            SockRef::from(to_server.as_ref()).set_linger(None)
        };
        let (mut up, mut from_server) = (pin!(up.fuse()), BufReader::with_capacity(chunk, from_server));
        let down = pour(&mut from_server, &mut to_client);
        let complete = tokio::select! {
            result = futures::future::try_join(&mut up, down) => result.is_ok(),
            () = &mut gone => false,
        };
        match (gone.now_or_never().is_some(), up.is_terminated()) {
            (true, false) => _ = timeout(DELIVERY_TIMEOUT, up).await,
            // A write has met the server's reset, and its answer may still be unread.
            (false, true) if !complete => _ = timeout(GRACE, copy_buf(&mut from_server, &mut to_client)).await,
            _ => {}
        }
        complete
    };
    if complete {
        client.closed().await;
    } else {
        // What a server says before it resets is often the reason.
        let _ = timeout(GRACE, client.acknowledged()).await;
    }
}

async fn pour(from: &mut (impl AsyncBufRead + Unpin), to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    copy_buf(from, to).await?;
    to.shutdown().await
}
