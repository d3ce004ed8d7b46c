//! The quorum's verification keys and signers. They are stored, so a gateway that starts without the chain still takes tickets.

use std::sync::Arc;
use std::time::{Duration, Instant};

use cosmwasm_std::Timestamp;
use nym_api_requests::{KeyGeneration, KeyGenerationError};
use nym_io::clock;
use nym_network::NymNetworkDetails;
use nyxd_client::dkg::Dkg;
use nyxd_client::{QueryClient, Watcher, parse_address};
use tokio::sync::{Mutex, Notify, watch};
use tokio::time::sleep;

use crate::gateway::store::Store;

/// Between two checks of the chain's list of keys.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(30);
/// Between two full reads while the list of generations stays the same: a signer may have a new address.
const REREAD_INTERVAL: Duration = Duration::from_secs(600);
/// The shortest time between two refreshes that payments or the relay ask for.
const REQUEST_INTERVAL: Duration = Duration::from_secs(1);

/// That in service first.
type Generations = Arc<Vec<KeyGeneration>>;
/// The epoch and end of each generation.
type Listing = Vec<(u64, Option<Timestamp>)>;

pub(crate) struct Keys {
    dkg: Dkg,
    store: Store,
    accepted: watch::Sender<Generations>,
    /// The last full read. Locked during a refresh.
    read: Mutex<Option<(Instant, Listing)>>,
    requested: Notify,
    /// When the last refresh of [`Self::follow`] began, and whether it failed.
    followed: watch::Sender<(Instant, bool)>,
}

impl Keys {
    /// Starts with the `known` keys or, if there are none, with the stored ones.
    pub(super) async fn new(dkg: Dkg, store: Store, mut known: Vec<KeyGeneration>) -> Self {
        if known.is_empty() {
            known = store.keys().await;
        } else {
            store.set_keys(&known).await;
        }
        let (accepted, followed) = (watch::Sender::new(Arc::new(known)), watch::Sender::new((clock::now(), false)));
        Self { dkg, store, accepted, read: Mutex::default(), requested: Notify::new(), followed }
    }

    /// For the relay of a gateway that takes no tickets, with the arguments for [`Self::follow`]. `None` on a network without a quorum.
    pub(crate) async fn for_relay(
        network: &NymNetworkDetails,
        store: Store,
    ) -> Option<(Arc<Self>, (Watcher, Duration))> {
        let contract = network.contracts.coconut_dkg_contract_address.as_deref()?;
        let chain = QueryClient::from_network(&network.clone().into()).ok()?;
        let contract = parse_address(contract, chain.prefix()).ok()?;
        let watcher = crate::network::watcher(&chain, POLL_INTERVAL);
        let keys = Arc::new(Self::new(Dkg::new(chain, contract), store, Vec::new()).await);
        Some((keys, (watcher, POLL_INTERVAL)))
    }

    pub(super) fn accepted(&self) -> Generations {
        self.accepted.borrow().clone()
    }

    pub(super) fn in_service(&self) -> Option<KeyGeneration> {
        self.accepted().iter().find(|generation| generation.usable_until.is_none()).cloned()
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<Generations> {
        self.accepted.subscribe()
    }

    /// Whether there are none and the chain cannot be asked.
    pub(super) fn are_unavailable(&self) -> bool {
        self.accepted.borrow().is_empty() && self.followed.borrow().1
    }

    pub(crate) async fn follow(&self, watcher: &Watcher, interval: Duration) {
        let mut changes = watcher.changes([self.dkg.address()]);
        loop {
            let began = clock::now();
            let refreshed = self.refresh().await;
            let (_, had_failed) = self.followed.send_replace((began, refreshed.is_err()));
            if refreshed.is_err() {
                changes.retry();
            }
            for end in self.accepted().iter().filter_map(|generation| generation.usable_until) {
                changes.wake_at(end.unsigned_abs());
            }
            if let (Err(error), false) = (refreshed, had_failed) {
                tracing::warn!(%error, "cannot fetch the quorum's verification keys");
            }
            sleep(REQUEST_INTERVAL).await;
            if !self.are_unavailable() {
                tokio::select! {
                    () = changes.wait(interval) => {}
                    () = self.requested.notified() => {}
                }
            }
        }
    }

    /// Returns after a refresh that began after the call. Concurrent callers share it.
    pub(super) async fn request_refresh(&self) {
        let (asked, mut followed) = (clock::now(), self.followed.subscribe());
        self.requested.notify_one();
        drop(followed.wait_for(|(began, _)| *began >= asked).await);
    }

    /// Costs one query if nothing has changed.
    pub(super) async fn refresh(&self) -> Result<(), KeyGenerationError> {
        let mut read = self.read.lock().await;
        let (in_service, outgoing) = self.dkg.accepted_keys().await?;
        let listing: Listing =
            in_service.iter().chain(&outgoing).map(|keys| (keys.epoch_id, keys.usable_until)).collect();
        if read.as_ref().is_some_and(|(at, known)| *known == listing && clock::elapsed(*at) < REREAD_INTERVAL) {
            return Ok(());
        }
        let generations = KeyGeneration::accepted(&self.dkg).await?;
        // The second query may have reached a node that lags.
        if generations.first().map(|first| first.epoch_id) == listing.first().map(|(epoch, _)| *epoch) {
            *read = Some((clock::now(), listing));
        }
        if generations != *self.accepted() {
            self.store.set_keys(&generations).await;
            self.accepted.send_replace(Arc::new(generations));
        }
        Ok(())
    }
}
