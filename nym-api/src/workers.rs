//! Processor-bound work off the threads that serve sockets, with a bound on how much of it waits.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;

use crate::tasks;

/// Jobs that may wait per worker; beyond it callers are told to come back.
const WAITING_PER_WORKER: usize = 256;

/// More work waits than can be done in reasonable time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the server is busy: try again in a few seconds")]
pub struct Busy;

/// A bounded number of threads. Clones share it.
#[derive(Clone, Debug)]
pub struct Workers {
    permits: Arc<Semaphore>,
    waiting: Arc<AtomicUsize>,
    limit: usize,
}

/// What the HTTP limits have granted to a request. Handlers find it among the request's extensions.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    /// Where its work is computed.
    pub(crate) workers: Workers,
    /// Whether the operator has named its address.
    pub(crate) has_priority: bool,
    /// Whether it has sent the operator's token.
    pub(crate) has_token: bool,
}

/// A worker that is held until it is dropped.
#[derive(Debug)]
pub struct Worker(#[allow(dead_code, reason = "held for its drop")] OwnedSemaphorePermit);

impl Workers {
    /// `count` threads; zero is the number of processors.
    pub fn new(count: usize) -> Self {
        let count =
            if count == 0 { std::thread::available_parallelism().map_or(1, std::num::NonZero::get) } else { count };
        Self {
            permits: Arc::new(Semaphore::new(count)),
            waiting: Arc::new(AtomicUsize::new(0)),
            limit: count * WAITING_PER_WORKER,
        }
    }

    /// As many other threads, with a queue of their own.
    pub(crate) fn separate(&self) -> Self {
        Self::new(self.limit / WAITING_PER_WORKER)
    }

    /// Waits for a free worker. Whoever has begun to wait must go on, or drop the future.
    ///
    /// # Errors
    /// [`Busy`] if too many wait already.
    pub(crate) async fn acquire(&self) -> Result<Worker, Busy> {
        let place = Waiting::enter(&self.waiting, self.limit)?;
        let permit = self.permits.clone().acquire_owned().await.map_err(|_| Busy)?;
        drop(place);
        Ok(Worker(permit))
    }

    /// Computes on a worker.
    ///
    /// # Errors
    /// [`Busy`] if too many wait already, or the computation panicked (which is logged).
    pub async fn run<T: Send + 'static>(&self, job: impl FnOnce() -> T + Send + 'static) -> Result<T, Busy> {
        self.run_erased(tasks::erase(job)).await.map(tasks::downcast)
    }

    async fn run_erased(&self, job: tasks::Job) -> Result<tasks::Output, Busy> {
        if let Ok(permit) = self.permits.clone().try_acquire_owned() {
            return Worker(permit).run(job).await;
        }
        // A worker goes to the first who waits, polled or not. A caller that puts this future aside and computes something else
        // would wait for itself for ever, so the waiting has a task of its own, which ends when the caller gives up.
        let (workers, mut task) = (self.clone(), JoinSet::new());
        task.spawn(async move { workers.acquire().await?.run(job).await });
        task.join_next().await.and_then(Result::ok).unwrap_or(Err(Busy))
    }
}

impl Worker {
    /// Computes on this worker and frees it.
    ///
    /// # Errors
    /// [`Busy`] if the computation panicked (which is logged).
    pub async fn run<T: Send + 'static>(self, job: impl FnOnce() -> T + Send + 'static) -> Result<T, Busy> {
        let done = tasks::blocking(move || {
            let value = job();
            drop(self);
            value
        });
        done.await.map_err(|error| {
            tracing::error!(%error, "a computation failed");
            Busy
        })
    }
}

/// A place in the queue, left when it is dropped, also by a caller that gave up.
struct Waiting<'a>(&'a AtomicUsize);

impl<'a> Waiting<'a> {
    fn enter(waiting: &'a AtomicUsize, limit: usize) -> Result<Self, Busy> {
        let place = Self(waiting);
        if waiting.fetch_add(1, Ordering::Relaxed) >= limit { Err(Busy) } else { Ok(place) }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[tokio::test]
    async fn a_job_that_its_caller_has_put_aside_keeps_no_worker() {
        let workers = Workers::new(1);
        let held = workers.acquire().await.unwrap();
        let mut aside = std::pin::pin!(workers.run(|| 1));
        assert!(futures::poll!(&mut aside).is_pending());
        drop(held);
        let next = tokio::time::timeout(std::time::Duration::from_secs(60), workers.run(|| 2)).await;
        assert_eq!((next, aside.await), (Ok(Ok(2)), Ok(1)));
    }

    #[tokio::test]
    async fn the_queue_is_bounded_and_recovers() {
        let workers = Workers::new(1);
        let held = workers.acquire().await.unwrap();
        let waiters: Vec<_> = (0..WAITING_PER_WORKER)
            .map(|_| {
                let workers = workers.clone();
                tokio::spawn(async move { workers.run(|| 1).await })
            })
            .collect();
        while workers.waiting.load(Ordering::Relaxed) < WAITING_PER_WORKER {
            tokio::task::yield_now().await;
        }
        assert_eq!(workers.run(|| 2).await, Err(Busy));
        drop(held);
        for waiter in waiters {
            assert_eq!(waiter.await.unwrap(), Ok(1));
        }
        assert_eq!(workers.run(|| 2).await, Ok(2));
        assert_eq!(workers.waiting.load(Ordering::Relaxed), 0);
    }
}
