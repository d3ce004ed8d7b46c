//! `boringtun` alone: a thread that seals full packets and sends them over loopback, without TCP, meters or a server.

use std::net::{Ipv4Addr, UdpSocket};

use anyhow::{Result, bail};
use boringtun::noise::{Tunn, TunnResult};
use cpu_time::ThreadTime;
use nym_wireguard::port::{Inbox, Outbox, Port};
use nym_wireguard::{INNER_MTU, StaticSecret};

/// Bytes of a packet that are not the headers of IP and TCP.
const PAYLOAD: u64 = INNER_MTU as u64 - 40;

/// How messages get to the kernel.
#[derive(Clone, Copy)]
pub enum Sending {
    /// With a system call each, as in the library's own program.
    OneByOne,
    /// Many with one, as at our gateways. The difference to an exit is then all that this does besides.
    Joined,
}

/// Sends the packets that a download of so many bytes has.
pub async fn megabytes_per_core(sending: Sending, bytes: u64) -> Result<f64> {
    let receiver = Port::bind((Ipv4Addr::LOCALHOST, 0).into())?;
    let to = receiver.address()?;
    let sender = tokio::task::spawn_blocking(move || {
        let (plain, port) = (UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?, Port::towards(to)?);
        let (mut tunnel, mut room, mut outbox, began) = (session()?, [0; 2048], Outbox::default(), ThreadTime::now());
        for _ in 0..bytes / PAYLOAD {
            let message = message(tunnel.encapsulate(&[0; INNER_MTU as usize], &mut room))?;
            match sending {
                Sending::OneByOne => drop(plain.send_to(message, to)?),
                Sending::Joined => outbox.push(&port, to.into(), message),
            }
        }
        anyhow::ensure!(outbox.flush() == 0, "the system has refused datagrams");
        #[allow(clippy::cast_precision_loss, reason = "far below 2^52")]
        Ok(bytes as f64 / 1e6 / began.elapsed().as_secs_f64())
    });
    let mut inbox = Inbox::default();
    tokio::pin!(sender);
    loop {
        tokio::select! {
            rate = &mut sender => return rate?,
            () = receiver.readable() => receiver.receive(&mut inbox).for_each(drop),
        }
    }
}

/// One end of a tunnel after its handshake.
fn session() -> Result<Tunn> {
    let secrets = [(); 2].map(|()| StaticSecret::from(rand::random::<[u8; 32]>()));
    let [mut ours, mut theirs] =
        [0, 1].map(|end| Tunn::new(secrets[end].clone(), (&secrets[1 - end]).into(), None, None, 0, None));
    let [first, second] = &mut [[0; 256]; 2];
    let initiation = message(ours.format_handshake_initiation(first, true))?;
    let response = message(theirs.decapsulate(None, initiation, second))?;
    message(ours.decapsulate(None, response, first))?;
    Ok(ours)
}

fn message(result: TunnResult<'_>) -> Result<&[u8]> {
    match result {
        TunnResult::WriteToNetwork(message) => Ok(message),
        other => bail!("boringtun makes no message: {other:?}"),
    }
}
