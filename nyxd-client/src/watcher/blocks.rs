//! Learning of new blocks: by subscription, and by polling for as long as there is none.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use nym_io::backoff::Backoff;
use serde::Deserialize;
use tendermint::Time;
use tendermint::block::Height;
use tendermint_rpc::client::Client as _;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use url::Url;

use super::changes::View;
use super::{Listeners, lock};
use crate::rpc::Subscription;
use crate::{Block, Config, QueryClient, redacted};

const FIRST_RETRY: Duration = Duration::from_millis(200);
const MAX_RETRY: Duration = Duration::from_secs(60);
/// A subscription that is silent for this many poll intervals, within the limits below, is checked by a poll.
const SILENT_INTERVALS: u32 = 5;
const MIN_SILENCE: Duration = Duration::from_secs(3);
const MAX_SILENCE: Duration = Duration::from_secs(15);
/// A poll that finds more new blocks than this does not read their events.
const MAX_POLLED_BLOCKS: u64 = 10;

struct Follower {
    chain: QueryClient,
    listeners: Arc<Listeners>,
    view: watch::Sender<View>,
}

/// The parts of the event `NewBlock` that are read.
#[derive(Deserialize)]
struct NewBlock {
    block: BlockBody,
    /// CometBFT sends it from 0.38 on.
    result_finalize_block: Option<Results>,
}

#[derive(Deserialize)]
struct BlockBody {
    header: Header,
    data: Data,
}

#[derive(Deserialize)]
struct Header {
    height: Height,
    time: Time,
}

#[derive(Deserialize)]
struct Data {
    txs: Option<Vec<String>>,
}

/// Those of a block, or of one of its transactions.
#[derive(Deserialize)]
struct Results {
    events: Option<Vec<Event>>,
    tx_results: Option<Vec<Results>>,
}

#[derive(Deserialize)]
struct Event {
    attributes: Option<Vec<Attribute>>,
}

#[derive(Deserialize)]
struct Attribute {
    value: Option<String>,
}

/// Keeps `view` up to date, with one request at a time. It never ends.
pub(super) fn follow(
    chain: QueryClient,
    listeners: Arc<Listeners>,
    view: watch::Sender<View>,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let (follower, mut backoff) = (Follower { chain, listeners, view }, Backoff::new(FIRST_RETRY, MAX_RETRY));
        loop {
            let (endpoint, subscription) = tokio::select! {
                opened = follower.subscribe(&mut backoff) => opened,
                never = follower.keep_polling() => match never {},
            };
            let Err(reason) = follower.listen(&endpoint, subscription, &mut backoff).await;
            follower.listeners.reset(false);
            tracing::debug!(node = redacted(&endpoint), reason, "the subscription to blocks ended; polling");
        }
    })
}

impl Follower {
    /// Returns a subscription at the endpoint that the pool uses, as soon as that gives one.
    async fn subscribe(&self, backoff: &mut Backoff) -> (Url, Subscription) {
        let config = self.chain.config();
        loop {
            sleep(backoff.fail()).await;
            let endpoint = self.chain.rpc().url().clone();
            let url = match &config.websocket_url {
                Some(_) if endpoint != config.rpc_url => Config::new(endpoint.clone()).websocket_url,
                url => url.clone(),
            };
            let Some(url) = url else { continue };
            match Subscription::open(&url, "NewBlock", config.request_timeout, self.chain.route()).await {
                Ok(subscription) => return (endpoint, subscription),
                Err(reason) => tracing::debug!(url = redacted(&url), reason, "cannot subscribe to blocks; polling"),
            }
        }
    }

    async fn listen(
        &self,
        endpoint: &Url,
        mut subscription: Subscription,
        backoff: &mut Backoff,
    ) -> Result<Infallible, String> {
        // For the blocks since the last poll.
        self.poll().await;
        self.listeners.reset(true);
        while self.chain.rpc().url() == endpoint {
            let silence = (self.poll_interval() * SILENT_INTERVALS).clamp(MIN_SILENCE, MAX_SILENCE);
            match timeout(silence, subscription.next::<NewBlock>()).await {
                Ok(event) => {
                    self.announce(event?);
                    backoff.reset();
                }
                Err(_) if self.poll().await => return Err("it has missed a block, or the node is silent".into()),
                Err(_) => {}
            }
        }
        Err("the pool has moved to another endpoint".into())
    }

    fn announce(&self, NewBlock { block: BlockBody { header, data }, result_finalize_block }: NewBlock) {
        let time = u64::try_from(header.time.unix_timestamp()).unwrap_or(0);
        let transactions = data.txs.unwrap_or_default();
        let named = match &result_finalize_block {
            Some(results) => {
                let events = results.tx_results.iter().flatten().chain([results]).flat_map(|part| &part.events);
                let attributes = events.flatten().flat_map(|event| &event.attributes).flatten();
                Some(self.watched(attributes.filter_map(|attribute| attribute.value.as_deref())))
            }
            None => transactions.is_empty().then(BTreeSet::new),
        };
        // First, so that the tasks that wake find no earlier answer.
        self.listeners.reset(true);
        self.listeners.inclusions.report(&transactions);
        self.view.send_modify(|view| view.apply(Block { height: header.height.value(), time }, 1, named));
    }

    async fn keep_polling(&self) -> Infallible {
        loop {
            self.poll().await;
            sleep(self.poll_interval()).await;
        }
    }

    /// Returns false if the node has answered with the block that is known.
    async fn poll(&self) -> bool {
        let known = self.view.borrow().block();
        match self.chain.latest_block().await {
            Ok(block) if Some(block) == known => return false,
            Ok(block) => {
                let count = known.map_or(0, |known| block.height.saturating_sub(known.height));
                let named = self.named_in(block.height, count).await;
                self.view.send_modify(|view| view.apply(block, count, named));
            }
            // The tasks then fail too, and report it in their own terms.
            Err(_) => self.view.send_modify(View::invalidate),
        }
        true
    }

    /// The watched addresses in the events of `count` blocks up to `last`. `None` if they are not all known.
    async fn named_in(&self, last: u64, count: u64) -> Option<BTreeSet<String>> {
        let mut named = (1..=MAX_POLLED_BLOCKS).contains(&count).then(BTreeSet::new)?;
        for height in last - count + 1..=last {
            let request = self.chain.rpc().block_results(Height::try_from(height).ok()?);
            let results = self.chain.within("block_results", request).await.ok()?;
            let events = results.txs_results.iter().flatten().flat_map(|result| &result.events);
            let attributes = events.chain(&results.finalize_block_events).flat_map(|event| &event.attributes);
            named.extend(self.watched(attributes.filter_map(|attribute| attribute.value_str().ok())));
        }
        Some(named)
    }

    fn watched<'a>(&self, values: impl Iterator<Item = &'a str>) -> BTreeSet<String> {
        let addresses = lock(&self.listeners.addresses);
        values.filter_map(|value| addresses.get(value).cloned()).collect()
    }

    fn poll_interval(&self) -> Duration {
        *lock(&self.listeners.poll_interval)
    }
}
