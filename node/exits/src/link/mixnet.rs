//! Clients at the other side of the mixnet.

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};
use nym_sdk::mixnet::{
    InputMessage, LaneQueueLengths, MixnetClient, MixnetClientSender, MixnetMessageSender, TransmissionLane,
};

use super::{Answers, Backlog, Carrier, Link};

/// There is nobody to answer before the client is connected.
#[derive(Default)]
struct Mixnet(OnceLock<MixnetClientSender>);

impl Link {
    /// A link through a client, once that is connected. It ends with the client, or if there is none.
    pub fn through(client: BoxFuture<'static, Option<MixnetClient>>) -> Self {
        let mixnet = Arc::<Mixnet>::default();
        let answers = Answers::new(mixnet.clone());
        let requests = client.into_stream().filter_map(std::future::ready).flat_map(move |client| {
            mixnet.0.get_or_init(|| client.split_sender());
            client
        });
        Self { requests: requests.boxed(), answers }
    }
}

impl Mixnet {
    fn lanes(&self) -> LaneQueueLengths {
        self.0.get().map(MixnetClientSender::shared_lane_queue_lengths).unwrap_or_default()
    }
}

#[async_trait]
impl Carrier for Mixnet {
    async fn send(&self, message: InputMessage) -> bool {
        let Some(sender) = self.0.get() else { return false };
        sender.try_send(message).await.is_ok()
    }

    fn backlog(&self, lane: TransmissionLane) -> Backlog {
        let lanes = self.lanes();
        Backlog {
            waiting: lanes.get(&lane).unwrap_or(0),
            unacknowledged: lanes.unacknowledged(&lane),
            in_all: lanes.total_unacknowledged(),
            on_their_way: lanes.total_unacknowledged().saturating_sub(lanes.total()),
        }
    }

    async fn below(&self, lane: TransmissionLane, waiting: usize, unacknowledged: usize) {
        let lanes = self.lanes();
        lanes.wait_below(lane, waiting).await;
        lanes.wait_unacknowledged_below(lane, unacknowledged).await;
    }
}
