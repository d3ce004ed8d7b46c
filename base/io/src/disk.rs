//! How file work leaves the async threads. One call that hangs there can stop all timers and sockets of the process.
//!
//! The work runs in the span `disk`, and `nym_files` traces each sync. So a log shows the syncs that happen elsewhere.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::runtime::is_simulated;

/// How long [`Saver::save`] keeps its caller.
const SAVE_TIMEOUT: Duration = Duration::from_secs(2);

type Job = Box<dyn FnOnce() + Send>;

/// Runs file work on another thread, and passes on its result or its panic. The work must not enter a runtime.
///
/// It goes on if the future is dropped. Where a later write must not overtake it, let the work own the lock.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let (sender, mut receiver) = oneshot::channel();
    run(Box::new(move || drop(sender.send(work())))).await;
    receiver.try_recv().expect("the work has run")
}

/// Writes one file for code that cannot await. Each write must store the whole state, because it replaces one that still waits.
/// A runtime that ends waits for it. A crash does not, so this is not for what guards money.
#[derive(Clone, Default)]
pub struct Saver(Arc<Mutex<Queue>>);

#[derive(Default)]
struct Queue {
    next: Option<Job>,
    is_served: bool,
}

impl Saver {
    /// Returns when the write has ended, or when the disk has proved slow. Writes happen in the order of the calls.
    pub fn save(&self, write: impl FnOnce() + Send + 'static) {
        let mut queue = lock(&self.0);
        queue.next = Some(Box::new(write));
        if std::mem::replace(&mut queue.is_served, true) {
            return;
        }
        drop(queue);
        if has_async_threads() {
            let (end, ended) = mpsc::channel();
            let saver = self.clone();
            tokio::task::spawn_blocking(move || {
                saver.serve();
                let _caller_has_left = end.send(());
            });
            // A runtime that is ending drops the closure.
            if ended.recv_timeout(SAVE_TIMEOUT) != Err(mpsc::RecvTimeoutError::Disconnected) {
                return;
            }
        }
        self.serve();
    }

    fn serve(&self) {
        while let Some(job) = self.take_next() {
            in_span(job);
        }
    }

    fn take_next(&self) -> Option<Job> {
        let mut queue = lock(&self.0);
        queue.is_served = queue.next.is_some();
        queue.next.take()
    }
}

impl std::fmt::Debug for Saver {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Saver").finish_non_exhaustive()
    }
}

/// It is not generic, so that tokio's machinery is compiled once.
async fn run(job: Job) {
    let waiting = Arc::new(Mutex::new(Some(job)));
    let run_once = move || {
        let job = lock(&waiting).take();
        if let Some(job) = job {
            in_span(job);
        }
    };
    if has_async_threads()
        && let Err(error) = tokio::task::spawn_blocking(run_once.clone()).await
        && let Ok(panic) = error.try_into_panic()
    {
        std::panic::resume_unwind(panic);
    }
    // A runtime that is ending starts nothing.
    run_once();
}

/// A simulation has one thread, on which the work takes no time.
fn has_async_threads() -> bool {
    !is_simulated() && Handle::try_current().is_ok()
}

fn in_span(job: Job) {
    tracing::trace_span!("disk").in_scope(job);
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn tasks_go_on_while_file_work_hangs() {
        let (release, released) = mpsc::channel();
        let mut hanging = Box::pin(blocking(move || released.recv_timeout(Duration::from_secs(60))));
        assert!(futures::poll!(&mut hanging).is_pending());
        assert!(release.send(7).is_ok());
        assert_eq!(hanging.await, Ok(7));
    }

    #[test]
    fn a_write_that_hangs_lets_its_caller_go_and_the_latest_one_is_made_before_the_runtime_ends() -> std::io::Result<()>
    {
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        let saver = Saver::default();
        let (release, released) = mpsc::channel::<()>();
        let (file, written) = mpsc::channel();
        let first = file.clone();
        runtime.block_on(async {
            saver.save(move || assert!(released.recv().is_ok() && first.send(1).is_ok()));
            for (number, file) in [(2, file.clone()), (3, file)] {
                saver.save(move || assert!(file.send(number).is_ok()));
            }
        });
        assert!(release.send(()).is_ok());
        drop(runtime);
        assert_eq!(Vec::from_iter(written.try_iter()), [1, 3]);
        Ok(())
    }
}
