//! The lasting tasks of a server. Each has a name, and the server's owner learns of the first one that ends or panics.
//!
//! A task is stalled if it has not yielded, or has not been woken, for 15 minutes. Timeouts are shorter than that, so a task that
//! retries is not stalled. A wait that may rightly last longer goes through [`idle`] or [`sleep`].

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use tokio::sync::watch;
use tokio::task::JoinSet;

const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Checks are counted instead of time, so that a suspended machine wakes without stalled tasks.
const MAX_SILENT_CHECKS: u32 = 15;

tokio::task_local! {
    static CURRENT: Arc<Task>;
}

/// Watches the tasks of one server. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Supervisor(Arc<Shared>);

/// Supervised tasks that are stopped together. Dropping it aborts them.
#[derive(Debug)]
pub struct Group {
    supervisor: Supervisor,
    running: JoinSet<()>,
}

#[derive(Debug, Default)]
struct Shared {
    tasks: Mutex<Vec<Weak<Task>>>,
    failure: watch::Sender<Option<String>>,
    is_stopping: AtomicBool,
}

#[derive(Debug, Default)]
struct Task {
    name: &'static str,
    /// Checks since it was last polled.
    silent_checks: AtomicU32,
    is_polled: AtomicBool,
    /// Its unfinished calls of [`idle`].
    idle_waits: AtomicU32,
}

/// Marks a wait of the current task that may last for any time. Outside a supervised task it has no effect.
pub async fn idle<F: Future>(wait: F) -> F::Output {
    struct Waiting(Arc<Task>);
    impl Drop for Waiting {
        fn drop(&mut self) {
            self.0.idle_waits.fetch_sub(1, Relaxed);
        }
    }
    let _waiting = CURRENT.try_with(|task| {
        task.idle_waits.fetch_add(1, Relaxed);
        Waiting(task.clone())
    });
    wait.await
}

/// Sleeps for a time that is long, or that the settings choose.
pub async fn sleep(duration: Duration) {
    idle(tokio::time::sleep(duration)).await;
}

impl Supervisor {
    /// An empty group of tasks.
    pub fn group(&self) -> Group {
        Group { supervisor: self.clone(), running: JoinSet::new() }
    }

    /// Runs several tasks inside one future, so that they take turns on one thread. Dropping the future is no failure.
    pub fn run_together<F: Future<Output = ()> + Unpin>(
        self,
        tasks: Vec<(&'static str, F)>,
    ) -> impl Future<Output = ()> {
        // Unlike `join_all`, this polls only the task that was woken, so that one task does not hide another's stall.
        let running: FuturesUnordered<_> = tasks.into_iter().map(|(name, task)| self.clone().run(name, task)).collect();
        running.collect()
    }

    /// From now on, tasks are expected to end.
    pub fn begin_stop(&self) {
        self.0.is_stopping.store(true, Relaxed);
    }

    /// Names the first task that has ended or panicked.
    pub fn failure(&self) -> Option<String> {
        self.0.failure.borrow().clone()
    }

    /// Waits for a [failure](Self::failure).
    pub async fn failed(&self) -> String {
        let mut failure = self.0.failure.subscribe();
        let seen = failure.wait_for(Option::is_some).await;
        seen.ok().and_then(|failure| failure.clone()).expect("the supervisor holds the sender")
    }

    /// Reports the names of the stalled tasks now and once a minute. It never returns.
    pub async fn watch_progress(self, observe: impl Fn(Vec<&'static str>)) {
        loop {
            let tasks: Vec<_> = self.tasks().iter().filter_map(Weak::upgrade).collect();
            let stalled: BTreeSet<_> = tasks.iter().filter(|task| task.check_stalled()).map(|task| task.name).collect();
            drop(tasks);
            observe(stalled.into_iter().collect());
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    fn run(self, name: &'static str, future: impl Future<Output = ()> + Unpin) -> impl Future<Output = ()> {
        let task = Arc::new(Task { name, ..Task::default() });
        self.tasks().push(Arc::downgrade(&task));
        tracing::debug!("the task `{name}` has started");
        self.drive(task, future)
    }

    async fn drive(self, task: Arc<Task>, mut future: impl Future<Output = ()> + Unpin) {
        let name = task.name;
        #[cfg(panic_injection)]
        let panics = std::env::var_os("NYM_PANIC_IN_TASK").is_some_and(|chosen| chosen == name);
        let polled = poll_fn(|context| {
            task.silent_checks.store(0, Relaxed);
            task.is_polled.store(true, Relaxed);
            let poll = future.poll_unpin(context);
            #[cfg(panic_injection)]
            assert!(!panics, "NYM_PANIC_IN_TASK names this task");
            task.is_polled.store(false, Relaxed);
            poll
        });
        let failure = match AssertUnwindSafe(CURRENT.scope(task.clone(), polled)).catch_unwind().await {
            Ok(()) if self.0.is_stopping.load(Relaxed) => return,
            Ok(()) => format!("the task `{name}` has ended"),
            // The panic hook has printed the message and its place.
            Err(_) => format!("the task `{name}` has panicked"),
        };
        tracing::error!("{failure}");
        self.0.failure.send_modify(|first| _ = first.get_or_insert(failure));
    }

    fn tasks(&self) -> MutexGuard<'_, Vec<Weak<Task>>> {
        self.0.tasks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Group {
    /// Starts a task that should run until the server stops.
    pub fn spawn(&mut self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(name, Box::pin(task));
    }

    /// Starts tasks that [take turns](Supervisor::run_together).
    pub fn spawn_together(&mut self, tasks: Vec<(&'static str, BoxFuture<'static, ()>)>) {
        self.running.spawn(self.supervisor.clone().run_together(tasks));
    }

    /// Waits until all tasks have ended.
    pub async fn join(&mut self) {
        while self.running.join_next().await.is_some() {}
    }

    /// Aborts the tasks, and waits until they are dropped.
    pub async fn abort(&mut self) {
        self.running.shutdown().await;
    }

    /// Lets the tasks outlive the group.
    pub fn detach(&mut self) {
        self.running.detach_all();
    }

    /// It is not generic, so that tokio's machinery is compiled once for all tasks.
    fn spawn_boxed(&mut self, name: &'static str, task: BoxFuture<'static, ()>) {
        self.running.spawn(self.supervisor.clone().run(name, task));
    }
}

impl Task {
    /// Counts one check.
    fn check_stalled(&self) -> bool {
        let silent_checks = self.silent_checks.fetch_add(1, Relaxed);
        silent_checks >= MAX_SILENT_CHECKS && (self.is_polled.load(Relaxed) || self.idle_waits.load(Relaxed) == 0)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use std::future::pending;

    use tokio::sync::oneshot;
    use tokio::time::timeout;

    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);

    /// Starts the check of progress, and returns its latest result.
    fn watch_stalled(supervisor: &Supervisor) -> watch::Receiver<Vec<&'static str>> {
        let (sender, receiver) = watch::channel(Vec::new());
        tokio::spawn(supervisor.clone().watch_progress(move |stalled| drop(sender.send_replace(stalled))));
        receiver
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_task_that_ends_or_panics_is_named() {
        for (panics, expected) in [(false, "the task `first` has ended"), (true, "the task `first` has panicked")] {
            let supervisor = Supervisor::default();
            let mut group = supervisor.group();
            group.spawn("second", sleep(2 * DAY));
            group.spawn("first", sleep(DAY).map(move |()| assert!(!panics)));
            assert_eq!(supervisor.failed().await, expected);
            group.join().await;
            assert_eq!(supervisor.failure().unwrap(), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn stopping_is_no_failure() {
        let supervisor = Supervisor::default();
        let (mut aborted, mut stopped) = (supervisor.group(), supervisor.group());
        aborted.spawn("aborted", pending());
        stopped.spawn("stopped", sleep(2 * DAY));
        sleep(DAY).await;
        aborted.abort().await;
        supervisor.begin_stop();
        stopped.join().await;
        assert_eq!(supervisor.failure(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_that_hangs_is_stalled_and_one_that_waits_or_retries_is_not() {
        let supervisor = Supervisor::default();
        let mut group = supervisor.group();
        let (release, released) = oneshot::channel::<()>();
        let retries = async {
            loop {
                timeout(5 * CHECK_INTERVAL, pending::<()>()).await.unwrap_err();
            }
        };
        let hangs = async {
            timeout(CHECK_INTERVAL / 2, idle(pending::<()>())).await.unwrap_err();
            released.await.unwrap();
            idle(pending()).await
        };
        group.spawn_together(vec![("retries", retries.boxed()), ("hangs", hangs.boxed())]);
        group.spawn("waits", idle(pending()));
        group.spawn("sleeps", sleep(7 * DAY));
        let stalled = watch_stalled(&supervisor);
        sleep(14 * CHECK_INTERVAL).await;
        assert_eq!(*stalled.borrow(), [""; 0]);
        for pause in [3 * CHECK_INTERVAL, DAY] {
            sleep(pause).await;
            assert_eq!(*stalled.borrow(), ["hangs"]);
        }
        release.send(()).unwrap();
        sleep(2 * CHECK_INTERVAL).await;
        assert_eq!(*stalled.borrow(), [""; 0]);
        assert_eq!(supervisor.failure(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_that_blocks_its_thread_is_stalled_also_inside_an_idle_wait() {
        let supervisor = Supervisor::default();
        let (release, released) = std::sync::mpsc::channel::<()>();
        let (begin, begun) = std::sync::mpsc::channel();
        let blocks = idle(async move {
            begin.send(()).unwrap();
            released.recv().unwrap();
        });
        let task = supervisor.clone().run("blocks", blocks.boxed());
        let thread = std::thread::spawn(|| futures::executor::block_on(task));
        begun.recv().unwrap();
        let stalled = watch_stalled(&supervisor);
        sleep(16 * CHECK_INTERVAL).await;
        assert_eq!(*stalled.borrow(), ["blocks"]);
        release.send(()).unwrap();
        thread.join().unwrap();
    }
}
