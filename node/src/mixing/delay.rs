//! Packets that wait for their time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, thread};

use nym_io::{clock, runtime};
use parking_lot::{Condvar, Mutex, MutexGuard};
use tokio::sync::{Notify, mpsc};
use tokio::time::{timeout, timeout_at};

/// Between two times at which packets leave, when many are due: they leave together then, which costs less.
const TICK: Duration = Duration::from_micros(100);
/// The same while packets queue up to be unwrapped. Each tick costs a wake-up and a write for every link, and a node that is
/// behind needs that time more than precision.
const BACKLOG_TICK: Duration = Duration::from_millis(2);
/// Between two checks that the thread still works.
const PROBE_INTERVAL: Duration = Duration::from_secs(60);

/// Packets that wait, and a thread that sends them on: the runtime's own timers are as coarse as a millisecond. It ends when
/// this is dropped.
pub(crate) struct Delays<T>(Arc<Shared<T>>);

struct Shared<T> {
    waiting: Mutex<Waiting<T>>,
    changed: Condvar,
    /// The same for the task that replaces the thread in a simulation.
    changed_in_simulation: Notify,
    /// The thread takes a probe whenever it wakes, and closes the channel when it ends.
    probes: mpsc::Sender<()>,
}

struct Waiting<T> {
    queue: DelayQueue<T>,
    /// Packets have left the queue and may not be handed over yet.
    is_sending: bool,
    /// Whether a backlog was noted since the last tick.
    has_backlog: bool,
    has_ended: bool,
}

impl<T: Send + 'static> Delays<T> {
    /// Room for `most` packets. `send` takes those that are due.
    ///
    /// # Errors
    /// The system gives no thread.
    pub(crate) fn start(most: usize, send: impl Fn(Vec<T>) + Send + 'static) -> io::Result<Self> {
        let waiting = Mutex::new(Waiting {
            queue: DelayQueue::new(most),
            is_sending: false,
            has_backlog: false,
            has_ended: false,
        });
        let (probes, probed) = mpsc::channel(1);
        let shared =
            Arc::new(Shared { waiting, changed: Condvar::new(), changed_in_simulation: Notify::new(), probes });
        let released = shared.clone();
        if runtime::is_simulated() {
            tokio::spawn(async move { released.release_in_simulation(send, probed).await });
        } else {
            thread::Builder::new().name("delays".to_owned()).spawn(move || released.release(send, probed))?;
        }
        Ok(Self(shared))
    }

    /// Adds packets with the time at which each is due. Returns how many had to go for want of room.
    pub(crate) fn push(&self, packets: impl IntoIterator<Item = (Instant, T)>) -> usize {
        let mut waiting = self.0.waiting.lock();
        let before = waiting.queue.next_due();
        let refused =
            packets.into_iter().filter_map(|(due, packet)| (!waiting.queue.push(due, packet)).then_some(())).count();
        let is_earlier = waiting.queue.next_due().is_some_and(|due| before.is_none_or(|before| due < before));
        drop(waiting);
        if is_earlier {
            self.0.notify();
        }
        refused
    }

    /// Returns when the thread has ended, and stalls if it does.
    pub(crate) async fn watch_thread(&self) {
        let probes = &self.0.probes;
        while timeout(PROBE_INTERVAL, probes.closed()).await.is_err() && probes.send(()).await.is_ok() {
            // With the lock, the thread either waits or has not yet looked for the probe.
            let _waiting = self.0.waiting.lock();
            self.0.notify();
        }
    }

    /// Makes the next tick a long one.
    pub(crate) fn note_backlog(&self) {
        self.0.waiting.lock().has_backlog = true;
    }

    pub(crate) fn count(&self) -> usize {
        self.0.waiting.lock().queue.waiting.len()
    }

    /// Whether all packets are handed over.
    pub(crate) fn is_empty(&self) -> bool {
        let waiting = self.0.waiting.lock();
        !waiting.is_sending && waiting.queue.next_due().is_none()
    }
}

impl<T> Drop for Delays<T> {
    fn drop(&mut self) {
        self.0.waiting.lock().has_ended = true;
        self.0.notify();
    }
}

impl<T> Shared<T> {
    fn notify(&self) {
        self.changed.notify_one();
        self.changed_in_simulation.notify_one();
    }

    async fn release_in_simulation(&self, send: impl Fn(Vec<T>), mut probed: mpsc::Receiver<()>) {
        while !self.waiting.lock().has_ended {
            let _probe = probed.try_recv();
            let due: Vec<_> = std::iter::from_fn(|| self.waiting.lock().queue.pop_due(clock::now())).collect();
            send(due);
            let (next, changed) = (self.waiting.lock().queue.next_due(), self.changed_in_simulation.notified());
            match next {
                Some(next) => timeout_at(next.into(), changed).await.unwrap_or(()),
                None => changed.await,
            }
        }
    }

    fn release(&self, send: impl Fn(Vec<T>), mut probed: mpsc::Receiver<()>) {
        let mut waiting = self.waiting.lock();
        while !waiting.has_ended {
            let _probe = probed.try_recv();
            let now = Instant::now();
            let due: Vec<_> = std::iter::from_fn(|| waiting.queue.pop_due(now)).collect();
            waiting.is_sending = !due.is_empty();
            if waiting.is_sending {
                let tick = if std::mem::take(&mut waiting.has_backlog) { BACKLOG_TICK } else { TICK };
                MutexGuard::unlocked(&mut waiting, || {
                    send(due);
                    thread::sleep(tick);
                });
            } else if let Some(next) = waiting.queue.next_due() {
                self.changed.wait_until(&mut waiting, next);
            } else {
                self.changed.wait(&mut waiting);
            }
        }
    }
}

/// Items by the time when they are due.
#[derive(Debug)]
pub struct DelayQueue<T> {
    /// Numbered, since several may be due at the same time.
    waiting: BTreeMap<(Instant, u64), T>,
    pushed: u64,
    most: usize,
}

impl<T> DelayQueue<T> {
    /// An empty queue for `most` items.
    pub fn new(most: usize) -> Self {
        Self { waiting: BTreeMap::new(), pushed: 0, most }
    }

    /// Adds an item; false if there was no room. Then the item that would have stayed longest is dropped: who asks for
    /// long delays takes no room from others.
    pub fn push(&mut self, due: Instant, item: T) -> bool {
        self.pushed += 1;
        self.waiting.insert((due, self.pushed), item);
        let has_room = self.waiting.len() <= self.most;
        if !has_room {
            self.waiting.pop_last();
        }
        has_room
    }

    /// When the next item is due.
    pub fn next_due(&self) -> Option<Instant> {
        self.waiting.first_key_value().map(|((due, _), _)| *due)
    }

    /// Takes an item that is due at `now`.
    pub fn pop_due(&mut self, now: Instant) -> Option<T> {
        self.next_due().filter(|due| *due <= now)?;
        self.waiting.pop_first().map(|(_, item)| item)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use std::sync::mpsc;

    use super::*;

    #[test]
    fn items_leave_when_they_are_due() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut queue = DelayQueue::new(3);
        assert!(queue.push(at(3), 'c') && queue.push(at(1), 'a') && queue.push(at(2), 'b'));
        assert!(!queue.push(at(4), 'd'));
        assert_eq!((queue.next_due(), queue.pop_due(at(0))), (Some(at(1)), None));
        assert_eq!([queue.pop_due(at(2)), queue.pop_due(at(2)), queue.pop_due(at(2))], [Some('a'), Some('b'), None]);
        assert!(queue.push(at(9), 'e') && queue.push(at(9), 'f') && !queue.push(at(3), 'g'));
        assert_eq!([queue.pop_due(at(3)), queue.pop_due(at(3)), queue.pop_due(at(3))], [Some('c'), Some('g'), None]);
        assert_eq!((queue.pop_due(at(9)), queue.next_due()), (Some('e'), None));
    }

    #[test]
    fn nothing_leaves_early_and_an_earlier_one_does_not_wait_for_a_later_one() {
        let (sender, sent) = mpsc::channel();
        let send = move |due: Vec<Instant>| due.into_iter().for_each(|due| sender.send((due, Instant::now())).unwrap());
        let delays = Delays::start(3, send).unwrap();
        let start = Instant::now();
        let dues = [3_600_000, 20, 10].map(|after| start + Duration::from_millis(after));
        assert_eq!(dues.map(|due| delays.push([(due, due)])), [0; 3]);
        for expected in [dues[2], dues[1]] {
            let (due, left) = sent.recv().unwrap();
            assert!(due == expected && left >= due);
        }
        drop(delays);
        assert!(sent.recv().is_err(), "the thread ends");
    }

    #[tokio::test]
    async fn a_panic_of_the_thread_is_noticed() {
        let delays = Delays::start(3, |_: Vec<()>| panic!("planted")).unwrap();
        delays.push([(Instant::now(), ())]);
        test_support::in_time(delays.watch_thread()).await;
    }
}
