//! Carries the messages of a session between a client and a router.

use std::time::Duration;

use bytes::Bytes;
use nym_ip_packet_requests::IpPair;
use nym_ip_packet_requests::codec::Bundler;
use nym_ip_packet_requests::session::{End, Event, Outgoing, Patience, Session};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};

use crate::mixnet::{ExitChoice, InputMessage, Mark, MixnetClient, MixnetMessageSender, Recipient, TransmissionLane};
use crate::{ClientCoreError, Error, Result};

const LANE: TransmissionLane = TransmissionLane::General;
/// Messages in the client's queue. Packets wait before it, where they can still share a bundle.
const MOST_QUEUED: usize = 2;
const FAREWELL: Duration = Duration::from_secs(3);
/// Of what the session says. Packets are sent once: whoever needs them sends them again.
const RETRANSMISSIONS: u32 = 2;

pub(super) struct Carrier {
    pub(super) client: MixnetClient,
    exits: ExitChoice,
    router: Recipient,
    /// When the router was first asked since it was last heard.
    unanswered: Option<Mark>,
    session: Session,
    bundler: Bundler,
    patience: Patience,
    start: Instant,
}

impl Carrier {
    pub(super) fn new(client: MixnetClient, exits: ExitChoice, router: Recipient, patience: Patience) -> Self {
        let session = Session::new(rand::random(), patience, Duration::ZERO);
        let unanswered = Some(exits.line.mark());
        Self {
            client,
            exits,
            router,
            unanswered,
            session,
            bundler: Bundler::default(),
            patience,
            start: Instant::now(),
        }
    }

    pub(super) async fn connect(&mut self) -> Result<(IpPair, Option<u16>)> {
        loop {
            match self.next_event().await? {
                Event::Connected { ips, mtu } => return Ok((ips, mtu)),
                event => self.handle(event).await?,
            }
        }
    }

    /// Until the tunnel fails or nobody reads any more. Returns as [`Self::finish`].
    pub(super) async fn run(
        mut self,
        mut unsent: mpsc::Receiver<Vec<u8>>,
        unread: mpsc::Sender<Bytes>,
        failed: oneshot::Sender<Error>,
    ) -> (MixnetClient, ExitChoice, Option<Recipient>) {
        let result = self.carry(&mut unsent, &unread).await;
        unsent.close();
        if result.is_ok() {
            // If the farewell is lost, the router forgets a silent client by itself.
            let _ = timeout(FAREWELL, self.leave(&mut unsent)).await;
        }
        let parts = self.finish(result.as_ref().err());
        if let Err(error) = result {
            drop(failed.send(error));
        }
        parts
    }

    /// What the next tunnel is made with, and the router if that must not change.
    pub(super) fn finish(mut self, failure: Option<&Error>) -> (MixnetClient, ExitChoice, Option<Recipient>) {
        let is_kept = match failure {
            Some(Error::IPRConnectResponseTimeout | Error::ClientCoreError(ClientCoreError::IprSilent)) => {
                let mark = self.unanswered.unwrap_or_else(|| self.exits.line.mark());
                self.exits.judge_silence(self.router, mark)
            }
            // The gateway takes no packets.
            Some(Error::ClientCoreError(ClientCoreError::Deadline { .. })) => true,
            _ => {
                self.exits.pass_over(self.router);
                false
            }
        };
        (self.client, self.exits, is_kept.then_some(self.router))
    }

    async fn carry(&mut self, unsent: &mut mpsc::Receiver<Vec<u8>>, unread: &mpsc::Sender<Bytes>) -> Result<()> {
        let queue = self.client.shared_lane_queue_lengths();
        loop {
            let is_busy = self.bundler.is_holding();
            let next_packet = async {
                queue.wait_below(LANE, MOST_QUEUED).await;
                if is_busy { Some(None) } else { unsent.recv().await.map(Some) }
            };
            tokio::select! {
                event = self.next_event() => match event? {
                    Event::Packets(packets) => packets.into_iter().for_each(|packet| drop(unread.try_send(packet))),
                    event => self.handle(event).await?,
                },
                Some(first) = next_packet => {
                    self.send_bundle(first, unsent).await?;
                }
                () = unread.closed() => return Ok(()),
            }
        }
    }

    async fn leave(&mut self, unsent: &mut mpsc::Receiver<Vec<u8>>) -> Result<()> {
        while self.send_bundle(None, unsent).await? {}
        let farewell = self.session.disconnect(self.start.elapsed());
        self.send(farewell, RETRANSMISSIONS).await?;
        while !matches!(self.next_event().await?, Event::Ended(_)) {}
        Ok(())
    }

    /// Nothing is lost if this is dropped before it returns.
    async fn next_event(&mut self) -> Result<Event> {
        loop {
            let now = self.start.elapsed();
            if let Some(event) = self.session.poll(now) {
                return Ok(event);
            }
            let deadline = self.session.next_deadline().ok_or(Error::IprStreamClientNotConnected)?;
            if let Ok(message) = timeout(deadline.saturating_sub(now), self.client.next_answer_of(self.router)).await {
                self.session.receive(&message.ok_or(Error::IPRClientStreamClosed)?, self.start.elapsed());
                self.unanswered = None;
            }
        }
    }

    async fn handle(&mut self, event: Event) -> Result<()> {
        match event {
            Event::Send(outgoing) => {
                match self.unanswered {
                    Some(_) => self.exits.line.request_loop(),
                    None => self.unanswered = Some(self.exits.line.mark()),
                }
                return self.send(outgoing, RETRANSMISSIONS).await;
            }
            Event::Notice(notice) => tracing::warn!("the packet router dropped a packet: {notice}"),
            Event::Connected { .. } | Event::Packets(_) => {}
            Event::Ended(End::NoAnswer) => return Err(Error::IPRConnectResponseTimeout),
            Event::Ended(End::Denied(reason)) => return Err(Error::ConnectDenied(reason)),
            Event::Ended(End::Silent) => return Err(ClientCoreError::IprSilent.into()),
            Event::Ended(end @ (End::Dismissed(_) | End::Closed)) => {
                tracing::warn!("{end}");
                return Err(Error::IprTunnelDisconnected);
            }
        }
        Ok(())
    }

    /// Whether there was one.
    async fn send_bundle(&mut self, mut first: Option<Vec<u8>>, unsent: &mut mpsc::Receiver<Vec<u8>>) -> Result<bool> {
        let Some(bundle) = self.bundler.bundle(|| first.take().or_else(|| unsent.try_recv().ok())) else {
            return Ok(false);
        };
        let outgoing = self.session.data(bundle, self.start.elapsed());
        self.send(outgoing, 0).await.map(|()| true)
    }

    async fn send(&self, Outgoing { message, reply_blocks }: Outgoing, retransmissions: u32) -> Result<()> {
        let message = InputMessage::new_anonymous(self.router, message, reply_blocks, LANE, None);
        let (stage, limit) = ("waiting for the gateway to accept a tunnel's packets", self.patience.silence);
        let sending = self.client.send(message.with_max_retransmissions(retransmissions));
        timeout(limit, sending).await.unwrap_or(Err(ClientCoreError::Deadline { stage, limit }.into()))
    }
}
