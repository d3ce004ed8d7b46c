//! Clients that are connected before they are needed (`docs/protocol/clients-and-exit.md` 2.7).

#![allow(clippy::unused_async, reason = "programs await every method")]

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::mixnet::{MixnetClient, MixnetClientBuilder, NodeIdentity};

/// Clients that connect at the same time.
const AT_ONCE: usize = 8;
/// After a client has failed to connect, and between looks for clients that have ended.
const PAUSE: Duration = Duration::from_secs(2);
/// After failures in a row. Each attempt may register a new client, and gateways take only so many of one address.
const LONGEST_REST: Duration = Duration::from_secs(300);

/// A reserve of ephemeral clients, each with an address of its own. Clones share it.
///
/// All use the user's entry, which can tell that they belong together. A client in reserve sends cover traffic as any other does, so its gateway does not see when it is taken.
#[derive(Clone)]
pub struct ClientPool(Arc<Shared>);

struct Shared {
    reserve: usize,
    builder: MixnetClientBuilder,
    /// The oldest first; `None` once the pool is disconnected.
    ready: Mutex<Option<VecDeque<MixnetClient>>>,
    changed: Notify,
    /// Held by the call that fills the pool: two would make more than the reserve.
    filling: tokio::sync::Mutex<()>,
}

impl ClientPool {
    /// A pool of so many clients of the environment's network. It is empty until [`Self::start`] runs.
    pub fn new(reserve: usize) -> Self {
        Self::with_builder(reserve, MixnetClientBuilder::new_ephemeral())
    }

    /// The same with the network and the settings of a builder. The published SDK does not have this.
    pub fn with_builder(reserve: usize, builder: MixnetClientBuilder) -> Self {
        let (builder, ready) = (builder.for_many(), Mutex::new(Some(VecDeque::new())));
        Self(Arc::new(Shared { reserve, builder, ready, changed: Notify::new(), filling: Default::default() }))
    }

    /// Keeps the pool full until [`Self::disconnect_pool`]: run it in a task. Failures to connect are logged and tried again.
    ///
    /// # Errors
    /// As [`MixnetClientBuilder::build`]: no network is named.
    pub async fn start(&self) -> anyhow::Result<()> {
        self.fill(self.0.builder.clone()).await
    }

    /// The same with all clients at one gateway.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub async fn start_with_specified_gateway(&self, gateway: NodeIdentity) -> anyhow::Result<()> {
        self.fill(self.0.builder.clone().request_gateway(gateway.to_base58_string())).await
    }

    /// Takes a client out of the pool for good, if one is ready. It never waits.
    pub async fn get_mixnet_client(&self) -> Option<MixnetClient> {
        let client = self.with_ready(VecDeque::pop_front)??;
        self.0.changed.notify_one();
        Some(client)
    }

    /// How many clients are ready.
    pub async fn get_client_count(&self) -> usize {
        self.with_ready(|ready| ready.len()).unwrap_or(0)
    }

    /// How many should be.
    pub async fn get_pool_reserve(&self) -> usize {
        self.0.reserve
    }

    /// Ends the pool with the clients that are ready or connecting. Those that were taken go on.
    pub async fn disconnect_pool(&self) {
        let ready = self.0.ready.lock().take().unwrap_or_default();
        self.0.changed.notify_one();
        join_all(ready.into_iter().map(MixnetClient::disconnect)).await;
    }

    async fn fill(&self, builder: MixnetClientBuilder) -> anyhow::Result<()> {
        let _filling = self.0.filling.lock().await;
        let (mut connecting, mut rest) = (JoinSet::new(), PAUSE);
        while let Some(ready) = self.with_ready(|ready| ready.len()) {
            for _ in connecting.len()..self.0.reserve.saturating_sub(ready).min(AT_ONCE) {
                let client = builder.clone().build()?;
                connecting.spawn(async move {
                    let connected = client.connect_to_mixnet().await;
                    if let Err(error) = &connected {
                        tracing::warn!(%error, "a pooled client failed to connect");
                        sleep(rest).await;
                    }
                    connected.ok()
                });
            }
            tokio::select! {
                Some(client) = connecting.join_next() => {
                    let client = client?;
                    rest = if client.is_some() { PAUSE } else { (2 * rest).min(LONGEST_REST) };
                    self.with_ready(|ready| ready.extend(client));
                }
                () = self.0.changed.notified() => {}
                () = sleep(PAUSE) => {}
            }
        }
        Ok(())
    }

    /// Works on the clients that still run, unless the pool is disconnected.
    fn with_ready<T>(&self, work: impl FnOnce(&mut VecDeque<MixnetClient>) -> T) -> Option<T> {
        self.0.ready.lock().as_mut().map(|ready| {
            ready.retain(MixnetClient::is_running);
            work(ready)
        })
    }
}

impl fmt::Debug for ClientPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ready = self.with_ready(|ready| Vec::from_iter(ready.iter().map(|client| *client.nym_address())));
        f.debug_struct("ClientPool").field("reserve", &self.0.reserve).field("ready", &ready).finish()
    }
}
