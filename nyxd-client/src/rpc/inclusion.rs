//! Notifies waiters when their transaction is included in a block, with one websocket subscription per connection. What
//! came of a transaction is always asked for, so a lost or late notification costs time, never truth.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use futures::{SinkExt, StreamExt};
use nym_io::backoff::Backoff;
use nym_io::http::tls;
use serde::Deserialize;
use sha2::{Digest, Sha256};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{Connector, client_async_tls_with_config};
use url::Url;

use crate::transport::{dial, redacted};

/// The subscription is dropped when nobody has waited for this long.
const IDLE: Duration = Duration::from_secs(10);
/// Longest pause between attempts to connect.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

type Key = [u8; 32];

pub(super) struct Inclusions {
    url: Option<Url>,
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
    pub(super) fn new(url: Option<Url>, connect_timeout: Duration) -> Self {
        Self { url, connect_timeout, state: Mutex::default() }
    }

    /// Starts to wait for a transaction. Called before its broadcast, so that its inclusion is not missed.
    pub(super) fn wait_for(self: &Arc<Self>, key: Key) -> Waiter {
        let notification = Arc::new(Notify::new());
        let mut state = self.state();
        state.waiting.insert(key, notification.clone());
        if let Some(url) = self.url.clone().filter(|_| !state.running) {
            state.running = true;
            tokio::spawn(listen(self.clone(), url));
        }
        Waiter { inclusions: self.clone(), key, notification }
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

async fn listen(inclusions: Arc<Inclusions>, url: Url) {
    let mut backoff = Backoff::new(Duration::from_millis(200), LONGEST_PAUSE);
    loop {
        match subscribed(&inclusions, &url).await {
            Ok(()) => return,
            Err(reason) => {
                tracing::debug!(url = redacted(&url), reason, "no subscription to transactions, blocks are polled")
            }
        }
        inclusions.state().connected = false;
        tokio::time::sleep(backoff.fail()).await;
        if inclusions.stop_if_idle() {
            return;
        }
    }
}

/// Asks for every transaction that gets into a block.
const SUBSCRIPTION: &str = r#"{"jsonrpc":"2.0","id":1,"method":"subscribe","params":{"query":"tm.event='Tx'"}}"#;

/// What the node says: first whether it subscribes, then a transaction each time.
#[derive(Deserialize)]
struct Notification {
    error: Option<tendermint_rpc::response_error::ResponseError>,
    result: Option<Event>,
}

#[derive(Deserialize)]
struct Event {
    data: Option<EventData>,
}

#[derive(Deserialize)]
struct EventData {
    value: EventValue,
}

#[derive(Deserialize)]
struct EventValue {
    #[serde(rename = "TxResult")]
    tx_result: IncludedTx,
}

#[derive(Deserialize)]
struct IncludedTx {
    tx: String,
}

impl Notification {
    /// The hash of the transaction that it tells of.
    fn transaction(self) -> Option<Key> {
        let tx = BASE64.decode(self.result?.data?.value.tx_result.tx).ok()?;
        Some(Sha256::digest(tx).into())
    }
}

/// Listens until nobody waits any more; an error says why nothing can be heard.
async fn subscribed(inclusions: &Inclusions, url: &Url) -> Result<(), String> {
    let limit = inclusions.connect_timeout;
    let connect = async {
        let connector = Connector::Rustls(Arc::new(tls()));
        client_async_tls_with_config(url.as_str(), dial(url).await?, None, Some(connector)).await
    };
    let connected = timeout(limit, connect).await.map_err(|_| "the node does not respond")?;
    let (mut node, _) = connected.map_err(|error| error.to_string())?;
    node.send(Message::text(SUBSCRIPTION)).await.map_err(|error| error.to_string())?;
    let mut needed_at = Instant::now();
    loop {
        let is_subscribed = inclusions.state().connected;
        let message = timeout(if is_subscribed { IDLE } else { limit }, node.next()).await;
        // Other people's transactions must not keep the subscription alive: a node has places for only 100.
        if !inclusions.state().waiting.is_empty() {
            needed_at = Instant::now();
        } else if needed_at.elapsed() >= IDLE && inclusions.stop_if_idle() {
            // Closing tells the node; if that fails, the connection is gone already.
            let _closed = node.close(None).await;
            return Ok(());
        }
        let message = match message {
            Ok(message) => message,
            Err(_) if is_subscribed => continue,
            Err(_) => return Err("the node did not confirm the subscription".into()),
        };
        let message = message.ok_or("the subscription ended")?.map_err(|error| error.to_string())?;
        let Message::Text(text) = message else { continue };
        let notification: Notification = serde_json::from_str(&text).map_err(|error| error.to_string())?;
        if let Some(error) = notification.error {
            return Err(error.to_string());
        }
        let mut state = inclusions.state();
        state.connected = true;
        if let Some(waiting) = notification.transaction().and_then(|key| state.waiting.get(&key)) {
            waiting.notify_one();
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
