//! Clients in the exit's own process, without Sphinx: for tests and measurements.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use futures::StreamExt;
use nym_sdk::mixnet::{AnonymousSenderTag, InputMessage, ReconstructedMessage, TransmissionLane};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};

use super::{Answers, Backlog, Carrier, Link};

/// Bytes of a message in a packet (`docs/protocol/data-plane.md` 4.2).
const PACKET: usize = 1604;

/// The clients' side of a [`Link::direct`]. The exit ends when this and all its clients are dropped.
#[derive(Clone)]
pub struct Direct {
    requests: mpsc::Sender<ReconstructedMessage>,
    queues: Arc<Queues>,
    answers: Answers,
}

/// An anonymous client. What it has not received waits in its lane, as if it gave no reply blocks.
pub struct DirectClient {
    direct: Direct,
    tag: AnonymousSenderTag,
    queue: watch::Sender<Queue>,
}

#[derive(Default)]
struct Queues {
    lanes: Mutex<HashMap<TransmissionLane, watch::Sender<Queue>>>,
    packets: AtomicUsize,
    /// Of those, the ones for named addresses: nobody is there to acknowledge them.
    on_their_way: AtomicUsize,
}

#[derive(Default)]
struct Queue {
    answers: VecDeque<Vec<u8>>,
    packets: usize,
}

impl Link {
    /// A link whose clients are in this process.
    pub fn direct() -> (Self, Direct) {
        let (requests, mut received) = mpsc::channel(64);
        let queues = Arc::<Queues>::default();
        let answers = Answers::new(queues.clone());
        let received = futures::stream::poll_fn(move |context| received.poll_recv(context));
        (Self { requests: received.boxed(), answers: answers.clone() }, Direct { requests, queues, answers })
    }
}

impl Direct {
    /// A new client.
    pub fn client(&self) -> DirectClient {
        let tag = AnonymousSenderTag::from_bytes(rand::random());
        let queue = self.queues.of(self.answers.to(super::Client::Anonymous(tag)).lane);
        DirectClient { direct: self.clone(), tag, queue }
    }

    /// The packets that would carry all answers which are not received yet.
    pub fn backlog(&self) -> usize {
        self.queues.packets.load(Ordering::Relaxed)
    }
}

impl DirectClient {
    /// Hands the exit a message. If the exit has ended it is lost, as in the mixnet.
    pub async fn send(&self, message: Vec<u8>) {
        let _ = self.direct.requests.send(ReconstructedMessage { message, sender_tag: Some(self.tag) }).await;
    }

    /// The next answer. None is lost if this is dropped before it returns.
    pub async fn receive(&self) -> Vec<u8> {
        loop {
            drop(self.queue.subscribe().wait_for(|queue| !queue.answers.is_empty()).await);
            let mut next = None;
            self.queue.send_modify(|queue| {
                next = queue.answers.pop_front();
                let packets = next.as_ref().map_or(0, |answer| answer.len().div_ceil(PACKET));
                queue.packets -= packets;
                self.direct.queues.packets.fetch_sub(packets, Ordering::Relaxed);
            });
            if let Some(answer) = next {
                return answer;
            }
        }
    }
}

impl Queues {
    fn of(&self, lane: TransmissionLane) -> watch::Sender<Queue> {
        self.lanes.lock().entry(lane).or_default().clone()
    }
}

#[async_trait]
impl Carrier for Queues {
    async fn send(&self, message: InputMessage) -> bool {
        let is_named = matches!(message, InputMessage::Regular { .. });
        let (InputMessage::Reply { data, lane, .. } | InputMessage::Regular { data, lane, .. }) = message else {
            return false;
        };
        let packets = data.len().div_ceil(PACKET);
        self.packets.fetch_add(packets, Ordering::Relaxed);
        self.on_their_way.fetch_add(if is_named { packets } else { 0 }, Ordering::Relaxed);
        self.of(lane).send_modify(|queue| {
            queue.packets += packets;
            queue.answers.push_back(data);
        });
        true
    }

    fn backlog(&self, lane: TransmissionLane) -> Backlog {
        let waiting = self.of(lane).borrow().packets;
        let [in_all, on_their_way] = [&self.packets, &self.on_their_way].map(|count| count.load(Ordering::Relaxed));
        Backlog { waiting, unacknowledged: waiting, in_all, on_their_way }
    }

    async fn below(&self, lane: TransmissionLane, waiting: usize, unacknowledged: usize) {
        drop(self.of(lane).subscribe().wait_for(|queue| queue.packets < waiting.min(unacknowledged)).await);
    }
}
