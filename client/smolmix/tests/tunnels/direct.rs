//! A router whose clients hand it their messages, without Sphinx.

use std::time::{Duration, Instant};

use nym_exits::packet_router::{self, Settings};
use nym_exits::{Counters, Direct, DirectClient, Link, Policy};
use nym_ip_packet_requests::IpPair;
use nym_ip_packet_requests::codec::Bundler;
use nym_ip_packet_requests::session::{Event, Patience, Session};
use nym_netstack::Stack;
use tokio::time::sleep;

use crate::{LONG, soon};

pub const LOOPBACK: &str = "ExitPolicy accept 127.0.0.0/8:*\nExitPolicy accept [::1]:*";
pub const PATIENT: Patience = Patience { connect: LONG, silence: LONG };

pub struct Router {
    pub direct: Direct,
    pub counters: Counters,
}

pub struct Client {
    pub ips: IpPair,
    pub line: DirectClient,
    pub session: Session,
    start: Instant,
}

impl Router {
    pub fn new() -> Self {
        Self::with(LOOPBACK, Settings::default())
    }

    pub fn with(policy: &str, settings: Settings) -> Self {
        let ((link, direct), counters) = (Link::direct(), Counters::default());
        let serving = packet_router::serve(link, Policy::new(policy.parse().unwrap()), settings, counters.clone());
        tokio::spawn(async { serving.await.unwrap() });
        Self { direct, counters }
    }

    /// A client that has not asked for addresses yet.
    pub fn stranger(&self) -> Client {
        let (ips, session) = (IpPair::new(0.into(), 0.into()), Session::new(rand::random(), PATIENT, Duration::ZERO));
        Client { ips, line: self.direct.client(), session, start: Instant::now() }
    }

    pub async fn client(&self) -> Client {
        let mut client = self.stranger();
        let Event::Connected { ips, .. } = client.event().await else { panic!("no addresses") };
        Client { ips, ..client }
    }

    pub async fn sockets(&self) -> Stack {
        self.client().await.sockets(|_| {})
    }
}

impl Client {
    pub async fn event(&mut self) -> Event {
        loop {
            match self.session.poll(self.start.elapsed()) {
                Some(Event::Send(outgoing)) => self.line.send(outgoing.message).await,
                Some(event) => return event,
                None => self.session.receive(&soon(self.line.receive()).await, self.start.elapsed()),
            }
        }
    }

    /// The next packet, if it comes alone.
    pub async fn packet(&mut self) -> Vec<u8> {
        loop {
            if let Event::Packets(packets) = self.event().await {
                assert_eq!(packets.len(), 1);
                return packets[0].to_vec();
            }
        }
    }

    pub async fn send(&mut self, packets: impl IntoIterator<Item = Vec<u8>>) {
        let (mut bundler, mut packets) = (Bundler::default(), packets.into_iter());
        while let Some(bundle) = bundler.bundle(|| packets.next()) {
            self.line.send(self.session.data(bundle, self.start.elapsed()).message).await;
        }
    }

    /// Sockets whose messages pass `meddle` in both directions. When the stack is closed, the client says farewell.
    pub fn sockets(mut self, mut meddle: impl FnMut(&mut Vec<Vec<u8>>) + Send + 'static) -> Stack {
        let settings = nym_netstack::Settings { timeout: LONG, ..Default::default() };
        let stack = Stack::new(self.ips.ipv4, self.ips.ipv6, settings, rand::random());
        let (sockets, mut bundler) = (stack.clone(), Bundler::default());
        tokio::spawn(async move {
            while !stack.is_closed() {
                let (now, mut messages) = (self.start.elapsed(), Vec::new());
                while let Some(event) = self.session.poll(now) {
                    match event {
                        Event::Send(outgoing) => messages.push(outgoing.message),
                        Event::Packets(packets) => packets.iter().for_each(|packet| stack.receive(packet, now)),
                        Event::Ended(end) => return stack.close(&end.to_string()),
                        Event::Connected { .. } | Event::Notice(_) => {}
                    }
                }
                while let Some(bundle) = bundler.bundle(|| stack.transmit(now)) {
                    messages.push(self.session.data(bundle, now).message);
                }
                meddle(&mut messages);
                for message in messages.drain(..) {
                    self.line.send(message).await;
                }
                let deadline = stack.next_deadline(now).into_iter().chain(self.session.next_deadline()).min().unwrap();
                tokio::select! {
                    message = self.line.receive() => messages.push(message),
                    () = stack.changed() => {}
                    () = sleep(deadline.saturating_sub(now)) => {}
                }
                messages.extend(std::iter::from_fn(|| futures::FutureExt::now_or_never(self.line.receive())));
                meddle(&mut messages);
                messages.iter().for_each(|message| self.session.receive(message, self.start.elapsed()));
            }
            self.line.send(self.session.disconnect(self.start.elapsed()).message).await;
        });
        sockets
    }
}
