//! An ack leaves only when its message is safe: confirmed by its client, or on disk (3.10).
//!
//! Clients that are there confirm within a round trip, so most messages, and cover traffic with them, never reach the disk.

use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_io::clock;
use nym_io::supervisor::idle;
use tokio::sync::mpsc;
use tokio::time::sleep_until;

use super::clients::{Clients, MessageId};
use super::store::{Item, Store};
use crate::DropReason;
use crate::data_plane::DataPlane;
use crate::mixing::egress::Outgoing;

/// How long a client has to confirm a message before it is written: longer than a round trip to the other side of the earth.
const GRACE: Duration = Duration::from_millis(400);
/// Messages that arrive within this time share one flush.
const GROUP: Duration = Duration::from_millis(25);
/// From a message's arrival to its ack, unless the disk takes longer. It is the same for all: a sender knows every other delay
/// of its ack, and would learn whether the recipient exists, is there, and how far away it is.
const HOLD: Duration = Duration::from_millis(500);

/// A packet whose way has ended at this gateway.
#[derive(Debug)]
pub struct Arrival {
    /// When it came.
    pub at: Instant,
    /// Its message, unless it was for nobody.
    pub message: Option<MessageId>,
    /// What tells its sender.
    pub ack: Option<Outgoing>,
}

/// Makes messages safe and sends their acks, for ever.
pub(crate) async fn release(
    mut arrivals: mpsc::Receiver<Arrival>,
    clients: Arc<Clients>,
    store: Store,
    data_plane: Arc<DataPlane>,
) {
    let waiting = |arrival: &Arrival| arrival.message.filter(|id| clients.is_waiting(*id));
    let mut next = idle(arrivals.recv()).await;
    while let Some(first) = &next {
        sleep_until((first.at + GRACE + GROUP).into()).await;
        let (now, mut group) = (clock::now(), Vec::new());
        while let Some(arrival) = next.take_if(|arrival| arrival.at + GRACE <= now) {
            group.push(arrival);
            next = arrivals.try_recv().ok();
        }
        let count = group.len();
        let items: Vec<_> = group.iter().filter_map(waiting).map(Item::Message).collect();
        if !items.is_empty() && !store.write(items).await {
            group.retain(|arrival| waiting(arrival).is_none());
            data_plane.counters().drop_packets(DropReason::NotStored, count - group.len());
        }
        data_plane.release_acks(
            group.into_iter().filter_map(|arrival| Some((arrival.at + HOLD, arrival.ack?))).collect(),
            count,
        );
        if next.is_none() {
            next = idle(arrivals.recv()).await;
        }
    }
}
