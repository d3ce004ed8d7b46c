//! How an exit gets requests and gives answers.
//!
//! Each client has one lane for all its answers. Lanes take turns, and an exit reads from the internet only while a lane has
//! room: that bounds what a client costs, whatever its servers send, and keeps it out of the others' way.

mod direct;
mod mixnet;

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use async_trait::async_trait;
pub use direct::{Direct, DirectClient};
use futures::stream::BoxStream;
use nym_sdk::mixnet::{AnonymousSenderTag, InputMessage, Recipient, ReconstructedMessage, TransmissionLane};

/// Packets of a lane that wait, mostly for reply blocks. As many blocks are asked for: enough to keep the client busy for a
/// round trip, and less than a second's worth for what comes behind them.
const MOST_WAITING: usize = 128;
/// Packets without an ack that all lanes share. Beyond that each has one at a time.
const SHARED: usize = 8192;
/// A lane gets this part of what the others leave. Our gateways hold each ack for half a second, so a lone lane's 1,638 packets
/// carry at most 4 MB a second.
const PART: usize = 4;
/// Packets of a lane with which it takes no answer of any kind.
const MOST_UNACKNOWLEDGED: usize = 2048;
/// Packets on their way with which no named address is answered: half of those with which the SDK takes nothing for anybody.
const MOST_ON_THEIR_WAY: usize = 4 * SHARED;
/// How often the packets of answers are sent again of which anybody can have any number made.
pub(crate) const FEW_RETRANSMISSIONS: Option<u32> = Some(2);

/// An exit's side of the mixnet.
pub struct Link {
    /// What clients say. The exit ends with it.
    pub requests: BoxStream<'static, ReconstructedMessage>,
    /// The way back.
    pub answers: Answers,
}

/// Whom an exit works for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Client {
    /// Somebody who gives reply blocks.
    Anonymous(AnonymousSenderTag),
    /// Somebody who names an address.
    At(Recipient),
}

/// The way to all clients.
#[derive(Clone)]
pub struct Answers {
    carrier: Arc<dyn Carrier>,
    /// Secret, so that nobody can choose another's lane.
    numbering: RandomState,
}

/// The way to one client.
#[derive(Clone)]
pub struct Lane {
    carrier: Arc<dyn Carrier>,
    client: Client,
    lane: TransmissionLane,
}

/// What takes answers to clients.
#[async_trait]
trait Carrier: Send + Sync {
    async fn send(&self, message: InputMessage) -> bool;
    fn backlog(&self, lane: TransmissionLane) -> Backlog;
    /// Returns when a lane has had fewer packets than these.
    async fn below(&self, lane: TransmissionLane, waiting: usize, unacknowledged: usize);
}

/// In packets.
struct Backlog {
    /// Those of a lane that have not left.
    waiting: usize,
    /// The same, and those on their way.
    unacknowledged: usize,
    /// The same of all lanes.
    in_all: usize,
    /// Of those, the ones that have left.
    on_their_way: usize,
}

impl Answers {
    fn new(carrier: Arc<dyn Carrier>) -> Self {
        Self { carrier, numbering: RandomState::new() }
    }

    /// A client's lane; always the same.
    pub fn to(&self, client: Client) -> Lane {
        let lane = TransmissionLane::ConnectionId(self.numbering.hash_one(client));
        Lane { carrier: self.carrier.clone(), client, lane }
    }
}

impl Lane {
    /// Queues an answer, whose packets are sent again so often; `None` is as usual. False if the client cannot be answered, or
    /// has left far too many answers waiting.
    pub async fn send(&self, answer: Vec<u8>, retransmissions: Option<u32>) -> bool {
        let (data, lane, max_retransmissions) = (answer, self.lane, retransmissions);
        let Backlog { unacknowledged, on_their_way, .. } = self.carrier.backlog(lane);
        let message = match self.client {
            Client::Anonymous(recipient_tag) => InputMessage::Reply { recipient_tag, data, lane, max_retransmissions },
            // Addresses cost nothing, not even reply blocks, and one that acknowledges nothing holds each packet for minutes.
            Client::At(_) if on_their_way >= MOST_ON_THEIR_WAY => return false,
            Client::At(recipient) => {
                let max_retransmissions = retransmissions.or(FEW_RETRANSMISSIONS.filter(|_| on_their_way >= SHARED));
                InputMessage::Regular { recipient, data, lane, max_retransmissions }
            }
        };
        unacknowledged < MOST_UNACKNOWLEDGED && self.carrier.send(message).await
    }

    pub(crate) fn unacknowledged(&self) -> usize {
        self.carrier.backlog(self.lane).unacknowledged
    }

    pub(crate) async fn below(&self, unacknowledged: usize) {
        self.carrier.below(self.lane, unacknowledged, unacknowledged).await;
    }

    /// Whether the client keeps up with its answers.
    pub fn has_room(&self) -> bool {
        self.carrier.backlog(self.lane).room() > 0
    }

    /// Waits until it does, and returns the packets that it may be sent.
    pub async fn room(&self) -> usize {
        let share = self.carrier.backlog(self.lane).share();
        self.carrier.below(self.lane, MOST_WAITING, share).await;
        self.carrier.backlog(self.lane).room().max(1)
    }
}

impl Backlog {
    fn share(&self) -> usize {
        (SHARED.saturating_sub(self.in_all) / PART).max(1)
    }

    /// A share may be overdrawn once: messages that just fill it would become smaller and smaller.
    fn room(&self) -> usize {
        if self.waiting < MOST_WAITING && self.unacknowledged < self.share() {
            self.share().min(MOST_WAITING)
        } else {
            0
        }
    }
}
