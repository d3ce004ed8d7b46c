//! The task that moves packets between sockets and the router.

use std::time::Duration;

use nym_ip_packet_requests::IpPair;
use nym_ip_packet_requests::session::USUAL_MTU;
use nym_netstack::{Settings, Stack};
use nym_sdk::ipr_wrapper::IpMixStream;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout};

/// For what was written before the tunnel was shut.
const FLUSHING: Duration = Duration::from_secs(5);

/// The sockets at one router.
#[derive(Debug)]
pub(crate) struct Attached {
    pub(crate) stack: Stack,
    pub(crate) ips: IpPair,
}

impl Attached {
    pub(crate) fn to(stream: &IpMixStream, mtu: Option<u16>) -> Self {
        let (ips, mtu) = (*stream.allocated_ips(), mtu.or(stream.negotiated_mtu()).unwrap_or(USUAL_MTU));
        Self {
            stack: Stack::new(
                ips.ipv4,
                ips.ipv6,
                Settings { mtu, confirms: true, ..Settings::default() },
                rand::random(),
            ),
            ips,
        }
    }
}

/// Until it is told to stop, nobody can tell it any more, or no router is left.
pub(crate) async fn run(
    mut stream: IpMixStream,
    mtu: Option<u16>,
    attached: watch::Sender<Attached>,
    mut stop: mpsc::Receiver<()>,
) {
    let start = Instant::now();
    loop {
        let stack = attached.borrow().stack.clone();
        tokio::select! {
            Err(error) = carry(&mut stream, &stack, start, |_| false) => stack.close(&error.to_string()),
            _ = stop.recv() => {
                let _ = timeout(FLUSHING, carry(&mut stream, &stack, start, Stack::is_flushed)).await;
                stack.close("the tunnel was shut down or dropped");
                return stream.disconnect().await;
            }
        }
        let next = tokio::select! {
            next = stream.reconnect() => next,
            _ = stop.recv() => return,
        };
        let Ok(next) = next else { return };
        stream = next;
        attached.send_replace(Attached::to(&stream, mtu));
    }
}

async fn carry(
    stream: &mut IpMixStream,
    stack: &Stack,
    start: Instant,
    is_done: fn(&Stack) -> bool,
) -> nym_sdk::Result<()> {
    let outgoing = stream.packet_sender();
    loop {
        let now = start.elapsed();
        let all_sent = loop {
            let Ok(room) = outgoing.try_reserve() else { break false };
            let Some(packet) = stack.transmit(now) else { break true };
            room.send(packet);
        };
        if all_sent && is_done(stack) {
            return Ok(());
        }
        let pause = stack.next_deadline(now).map_or(Duration::MAX, |deadline| deadline.saturating_sub(now));
        tokio::select! {
            packets = stream.handle_incoming() => packets?.iter().for_each(|packet| stack.receive(packet, start.elapsed())),
            Ok(_) = outgoing.reserve(), if !all_sent => {}
            () = stack.changed(), if all_sent => {}
            () = sleep(pause), if all_sent => {}
        }
    }
}
