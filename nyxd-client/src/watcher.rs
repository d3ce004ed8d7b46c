//! The watcher: it follows the chain's blocks for all tasks of a process (`docs/protocol/topology.md` §1.2).
//!
//! It only decides when a task reads. What the task then reads is verified as if there were no watcher.

mod blocks;
mod changes;

use std::collections::HashSet;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

pub use changes::Changes;
use changes::View;
use futures::FutureExt as _;
use nym_io::supervisor::idle;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use url::{Position, Url};

use crate::rpc::{Answers, Inclusions};
use crate::{AccountId, Block, QueryClient};

/// The watchers of this process, by their first endpoint.
static WATCHERS: Mutex<Vec<(Url, Weak<Running>)>> = Mutex::new(Vec::new());

/// Follows one chain until its last clone, and the last of its [`Changes`], is dropped. The default watches nothing, so its tasks poll.
#[derive(Clone, Default)]
pub struct Watcher(Option<Arc<Running>>);

struct Running {
    listeners: Arc<Listeners>,
    view: watch::Receiver<View>,
    task: JoinHandle<()>,
    has_failed: watch::Sender<bool>,
}

/// Those whom the watcher's task serves.
struct Listeners {
    /// The shortest that any of them has asked for.
    poll_interval: Mutex<Duration>,
    addresses: Mutex<HashSet<String>>,
    answers: Mutex<Vec<Weak<Answers>>>,
    inclusions: Arc<Inclusions>,
}

impl Watcher {
    /// The process's watcher of this client's chain, which is started if there is none. Without a subscription it polls at
    /// `poll_interval`.
    pub fn of(chain: &QueryClient, poll_interval: Duration) -> Self {
        let (url, mut watchers) = (&chain.config().rpc_url, lock(&WATCHERS));
        watchers.retain(|(_, running)| running.upgrade().is_some_and(|running| !running.task.is_finished()));
        let same = watchers.iter().find(|(known, _)| known[..Position::AfterQuery] == url[..Position::AfterQuery]);
        if let Some(running) = same.and_then(|(_, running)| running.upgrade()) {
            let mut interval = lock(&running.listeners.poll_interval);
            *interval = poll_interval.min(*interval);
            return Self(Some(running.clone()));
        }
        let listeners = Arc::new(Listeners {
            poll_interval: Mutex::new(poll_interval),
            addresses: Mutex::default(),
            answers: Mutex::default(),
            inclusions: Arc::new(Inclusions::new(None, Duration::ZERO)),
        });
        let (sender, view) = watch::channel(View::default());
        let has_failed = watch::Sender::new(false);
        let failed = has_failed.clone();
        let following = AssertUnwindSafe(blocks::follow(chain.unconfirmed(), listeners.clone(), sender));
        let task = tokio::spawn(following.catch_unwind().map(move |_| _ = failed.send_replace(true)));
        let running = Arc::new(Running { listeners, view, task, has_failed });
        watchers.push((url.clone(), Arc::downgrade(&running)));
        Self(Some(running))
    }

    /// Returns if the watcher's task ends or panics. Servers share that task, so each supervises this in its place.
    pub async fn failed(self) {
        let Some(running) = &self.0 else { return idle(std::future::pending()).await };
        let _open_while_running = idle(running.has_failed.subscribe().wait_for(|has_failed| *has_failed)).await.is_ok();
    }

    /// The schedule of a task that reads the state of these contracts and accounts.
    pub fn changes<'a>(&self, addresses: impl IntoIterator<Item = &'a AccountId>) -> Changes {
        let Some(running) = &self.0 else { return Changes::default() };
        let addresses: Vec<String> = addresses.into_iter().map(ToString::to_string).collect();
        lock(&running.listeners.addresses).extend(addresses.iter().cloned());
        Changes::new(self.clone(), running.view.clone(), addresses)
    }

    /// The latest block that the node has reported. It is not verified.
    pub fn latest_block(&self) -> Option<Block> {
        self.0.as_ref()?.view.borrow().block()
    }

    /// A client whose clones share each answer until the next block, and which opens no subscription of its own.
    pub fn attach(&self, chain: QueryClient) -> QueryClient {
        let Some(running) = &self.0 else { return chain };
        let answers = Arc::new(Answers::default());
        lock(&running.listeners.answers).push(Arc::downgrade(&answers));
        chain.with_notifications(answers, running.listeners.inclusions.clone())
    }
}

impl std::fmt::Debug for Watcher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Watcher").field("is_running", &self.0.is_some()).finish()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.task.abort();
        self.listeners.reset(false);
    }
}

impl Listeners {
    /// Ends the sharing of all answers so far.
    fn reset(&self, is_subscribed: bool) {
        self.inclusions.set_connected(is_subscribed);
        lock(&self.answers)
            .retain(|answers| answers.upgrade().inspect(|answers| answers.reset(is_subscribed)).is_some());
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no holder of this lock panics")
}
