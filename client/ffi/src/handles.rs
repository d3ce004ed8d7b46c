//! Numbers in the place of pointers: one that is wrong or closed is an error, and never somebody else's memory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::error::{Error, Result};

/// One count for all kinds, so that a stream's number is no client's.
static NEXT: AtomicU64 = AtomicU64::new(1);

/// The open things of one kind, each with what tells of its closing.
pub struct Handles<T>(Mutex<BTreeMap<u64, (Arc<T>, CancellationToken)>>);

impl<T> Handles<T> {
    pub const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    pub fn open(&self, thing: T) -> u64 {
        let handle = NEXT.fetch_add(1, Ordering::Relaxed);
        self.0.lock().insert(handle, (Arc::new(thing), CancellationToken::new()));
        handle
    }

    /// Works with a thing, unless it is closed meanwhile.
    pub async fn with<R, F: Future<Output = Result<R>>>(
        &self,
        handle: u64,
        work: impl FnOnce(Arc<T>) -> F,
    ) -> Result<R> {
        let (thing, closed) = self.0.lock().get(&handle).cloned().ok_or(Error::Closed)?;
        closed.run_until_cancelled(work(thing)).await.ok_or(Error::Closed)?
    }

    /// Ends all work with a thing.
    pub fn close(&self, handle: u64) -> Result<Arc<T>> {
        let (thing, closed) = self.0.lock().remove(&handle).ok_or(Error::Closed)?;
        closed.cancel();
        Ok(thing)
    }
}

/// Gives up after so many milliseconds, unless they are negative.
pub async fn within<T>(milliseconds: i64, work: impl Future<Output = Result<T>>) -> Result<T> {
    let limit = u64::try_from(milliseconds).map_or(Duration::MAX, Duration::from_millis);
    tokio::time::timeout(limit, work).await.map_err(|_| Error::Timeout)?
}
