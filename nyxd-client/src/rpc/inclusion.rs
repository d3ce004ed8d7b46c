//! Notifies waiters when their transaction is included in a block, with one websocket subscription per connection. What
//! came of a transaction is always asked for, so a lost or late notification costs time, never truth.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use nym_io::backoff::Backoff;
use nym_net::{Route, redacted};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use url::Url;

use super::subscription::Subscription;

/// The subscription is dropped when nobody has waited for this long.
const IDLE: Duration = Duration::from_secs(10);
/// Longest pause between attempts to connect.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

type Key = [u8; 32];

pub(crate) struct Inclusions {
    /// Where it subscribes by itself. A watcher has its own subscription, and reports the transactions of each block.
    source: Option<(Url, Route)>,
    connect_timeout: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    waiting: HashMap<Key, Arc<Notify>>,
    /// Whether the task runs that listens.
    running: bool,
    /// Whether it hears something.
    connected: bool,
}

/// Somebody who waits for a transaction; dropping it ends the waiting.
pub(super) struct Waiter {
    inclusions: Arc<Inclusions>,
    key: Key,
    notification: Arc<Notify>,
}

impl Inclusions {
    pub(crate) fn new(source: Option<(Url, Route)>, connect_timeout: Duration) -> Self {
        Self { source, connect_timeout, state: Mutex::default() }
    }

    /// Starts to wait for a transaction. Called before its broadcast, so that its inclusion is not missed.
    pub(super) fn wait_for(self: &Arc<Self>, key: Key) -> Waiter {
        let notification = Arc::new(Notify::new());
        let mut state = self.state();
        state.waiting.insert(key, notification.clone());
        if let Some((url, route)) = self.source.clone().filter(|_| !state.running) {
            state.running = true;
            tokio::spawn(listen(self.clone(), url, route));
        }
        Waiter { inclusions: self.clone(), key, notification }
    }

    /// Wakes those who wait for one of these transactions, which are in base64.
    pub(crate) fn report(&self, transactions: &[String]) {
        if self.state().waiting.is_empty() {
            return;
        }
        for bytes in transactions.iter().filter_map(|transaction| BASE64.decode(transaction).ok()) {
            let key: Key = Sha256::digest(bytes).into();
            self.state().waiting.get(&key).inspect(|waiting| waiting.notify_one());
        }
    }

    pub(crate) fn set_connected(&self, connected: bool) {
        self.state().connected = connected;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }

    /// Whether the listener may stop: then nobody waits, and the next one starts it again.
    fn stop_if_idle(&self) -> bool {
        let mut state = self.state();
        let idle = state.waiting.is_empty();
        if idle {
            state.running = false;
            state.connected = false;
        }
        idle
    }
}

impl Waiter {
    /// Resolves when the transaction is reported to be in a block.
    pub(super) async fn included(&self) {
        self.notification.notified().await;
    }

    /// Whether inclusions are reported at present.
    pub(super) fn is_listening(&self) -> bool {
        self.inclusions.state().connected
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        self.inclusions.state().waiting.remove(&self.key);
    }
}

async fn listen(inclusions: Arc<Inclusions>, url: Url, route: Route) {
    let mut backoff = Backoff::new(Duration::from_millis(200), LONGEST_PAUSE);
    loop {
        match subscribed(&inclusions, &url, &route, &mut backoff).await {
            Ok(()) => return,
            Err(reason) => {
                tracing::debug!(url = redacted(&url), reason, "no subscription to transactions, blocks are polled")
            }
        }
        inclusions.set_connected(false);
        tokio::time::sleep(backoff.fail()).await;
        if inclusions.stop_if_idle() {
            return;
        }
    }
}

/// The part of the event `Tx` that is read.
#[derive(Deserialize)]
struct TxEvent {
    #[serde(rename = "TxResult")]
    tx_result: IncludedTx,
}

#[derive(Deserialize)]
struct IncludedTx {
    tx: String,
}

/// Listens until nobody waits any more; an error says why nothing can be heard.
async fn subscribed(inclusions: &Inclusions, url: &Url, route: &Route, backoff: &mut Backoff) -> Result<(), String> {
    let mut subscription = Subscription::open(url, "Tx", inclusions.connect_timeout, route).await?;
    inclusions.set_connected(true);
    let mut needed_at = Instant::now();
    loop {
        let event = timeout(IDLE, subscription.next::<TxEvent>()).await;
        // Other people's transactions must not keep the subscription alive: a node has places for only 100.
        if !inclusions.state().waiting.is_empty() {
            needed_at = Instant::now();
        } else if needed_at.elapsed() >= IDLE && inclusions.stop_if_idle() {
            subscription.close().await;
            return Ok(());
        }
        if let Ok(event) = event {
            inclusions.report(&[event?.tx_result.tx]);
            backoff.reset();
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use std::time::Duration;

    use nyxlet::Nyxlet;
    use nyxlet::chain::Mining;
    use nyxlet::mnemonic::PUBLIC_MNEMONIC;
    use sha2::{Digest, Sha256};

    use crate::{AccountKey, Config, Gas, QueryClient, SigningClient, bank_send};

    /// Far more than it takes: only a notification that never comes takes this long.
    const NEVER: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn a_waiter_is_notified_when_its_transaction_is_included() {
        let mining = Mining::Manual;
        let chain = Nyxlet::start(nyxlet::Config { mining, ..nyxlet::Config::default() }).unwrap();
        let queries = QueryClient::connect(Config::new(chain.rpc_url().parse().unwrap())).unwrap();
        let inclusions = queries.inclusions().clone();
        let signer = AccountKey::from_mnemonic(PUBLIC_MNEMONIC, 0, "n").unwrap();
        let client = SigningClient::new(queries, signer);
        let message = bank_send(client.address(), client.address(), &[cosmwasm_std::coin(1, "unym")]);
        let pending = client.submit(vec![message], "", Gas::Limit(200_000)).await.unwrap();

        let (waiter, other) = (&pending.tracker.waiter, inclusions.wait_for(Sha256::digest(b"another").into()));
        let listening = async {
            while !waiter.is_listening() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(NEVER, listening).await.unwrap();
        chain.chain().mine(1, None).await.unwrap();
        tokio::time::timeout(NEVER, waiter.included()).await.expect("the block is reported");
        assert!(futures::FutureExt::now_or_never(other.included()).is_none(), "nobody else is woken");
        pending.included().await.unwrap();
    }
}
