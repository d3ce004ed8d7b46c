//! An answer that is worked out once for all who ask within some time.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;

use crate::error::ApiResult;
use crate::tasks;
use crate::workers::Busy;

/// For how long a failure is repeated instead of trying again.
const FAILURE_VALIDITY: Duration = Duration::from_secs(2);

/// An outcome, and until when it counts.
type Reading<T> = Shared<BoxFuture<'static, (ApiResult<Arc<T>>, Instant)>>;

pub(super) struct Cached<T> {
    validity: Duration,
    latest: Mutex<Option<Reading<T>>>,
}

impl<T: Send + Sync + 'static> Cached<T> {
    pub(super) fn new(validity: Duration) -> Self {
        Self { validity, latest: Mutex::default() }
    }

    /// The latest outcome, or the one that is on its way; else that of `read`.
    pub(super) async fn get<F>(&self, read: impl FnOnce() -> F) -> ApiResult<Arc<T>>
    where
        F: Future<Output = ApiResult<T>> + Send + 'static,
    {
        let reading = {
            let mut latest = self.latest.lock();
            latest.take_if(|reading| reading.clone().now_or_never().is_some_and(|(_, until)| until <= Instant::now()));
            latest.get_or_insert_with(|| self.begin(read().boxed())).clone()
        };
        reading.await.0
    }

    /// In a task of its own: whoever hangs up neither ends the reading nor has it begun again.
    fn begin(&self, read: BoxFuture<'static, ApiResult<T>>) -> Reading<T> {
        let validity = self.validity;
        let task = tasks::run(Box::pin(async move {
            let outcome = read.await;
            let until = Instant::now() + if outcome.is_ok() { validity } else { FAILURE_VALIDITY };
            (outcome.map(Arc::new), until)
        }));
        async move { task.await.unwrap_or_else(|_| (Err(Busy.into()), Instant::now())) }.boxed().shared()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_reading_serves_all_until_it_is_old() {
        let lasting = Cached::new(Duration::from_secs(3600));
        assert!(lasting.get(async || Ok(1)).now_or_never().is_none(), "the first who asks hangs up");
        assert_eq!(lasting.get(async || Ok(2)).await, Ok(Arc::new(1)));
        assert_eq!(lasting.get(async || Ok(3)).await, Ok(Arc::new(1)));

        let fleeting = Cached::new(Duration::ZERO);
        assert_eq!(fleeting.get(async || Ok(1)).await, Ok(Arc::new(1)));
        assert_eq!(fleeting.get(async || Ok(2)).await, Ok(Arc::new(2)));
    }
}
