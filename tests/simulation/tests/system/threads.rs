//! Threads that run one at a time, each until it waits. When all wait, time advances to the next timeout. The next thread is
//! drawn from the seed, which so fixes the order of all events, also of those on SQLite's threads.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::calls::{system_futex, thread_cpu_time};
use super::disk::Disk;

/// The true time at the start, in seconds since 1970.
pub const START: u64 = 1_800_000_000;

/// Nanoseconds since the start.
static NOW: AtomicU64 = AtomicU64::new(0);
/// The seed of the next thread.
static SEED: AtomicU64 = AtomicU64::new(0);
/// Only the thread whose turn it is locks this, so it never waits.
static QUEUES: Mutex<Queues> = Mutex::new(Queues {
    ready: Vec::new(),
    order: None,
    paused: Vec::new(),
    waiting: Vec::new(),
    timeouts: BTreeMap::new(),
    waits: 0,
});

thread_local! {
    static CURRENT: Cell<Option<&'static Thread>> = const { Cell::new(None) };
    /// The CPU time of this thread from which on its work is not counted yet.
    static COUNTED: Cell<u64> = const { Cell::new(0) };
}

/// What the threads of one server share.
#[derive(Default)]
pub struct Machine {
    /// Seconds by which its wall clock is ahead.
    pub clock_offset: AtomicI64,
    pub disk: Disk,
    /// The real CPU time of its threads in nanoseconds, without that of taking turns.
    pub cpu_time: AtomicU64,
    is_paused: AtomicBool,
    threads: AtomicU32,
    /// How many more moments of a kind it takes until the machine stops.
    countdown: Mutex<Option<(Moment, u32)>>,
}

/// Where a machine can be stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Moment {
    /// Before it writes to a file or synchronises one.
    Write,
    /// After it has synchronised a file, so between a record and its action.
    Synchronised,
    /// After a request has had its effect elsewhere, so between an action and its record.
    Request,
}

pub(super) struct Thread {
    pub(super) machine: Cell<&'static Machine>,
    /// 1 when it may run.
    turn: AtomicU32,
    has_timed_out: AtomicBool,
    /// 1 after its end.
    pub(super) has_ended: AtomicU32,
    seed: u64,
}

// SAFETY: only one simulated thread runs at a time, and no other thread uses `machine`.
unsafe impl Sync for Thread {}

/// When a wait ends, and its number among all waits.
type TimeoutKey = (u64, u64);

struct Queues {
    ready: Vec<&'static Thread>,
    /// Draws the next thread.
    order: Option<ChaCha8Rng>,
    /// Ready, on a machine that is paused.
    paused: Vec<&'static Thread>,
    /// With the address that each waits at, and its key in `timeouts`.
    waiting: Vec<(usize, &'static Thread, Option<TimeoutKey>)>,
    timeouts: BTreeMap<TimeoutKey, &'static Thread>,
    waits: u64,
}

/// Makes this thread the first simulated one. The process stays on one processor, where threads take turns fastest, and where
/// programs find the same number of processors on every machine.
pub fn enter(seed: u64, worker: Option<usize>) {
    // SAFETY: the set is plain data, and its size is given with it.
    unsafe {
        let (mut set, size) = (std::mem::zeroed(), size_of::<libc::cpu_set_t>());
        libc::sched_getaffinity(0, size, &raw mut set);
        let allowed: Vec<usize> = (0..8 * size).filter(|cpu| libc::CPU_ISSET(*cpu, &set)).collect();
        libc::CPU_ZERO(&mut set);
        libc::CPU_SET(
            worker.map_or(libc::sched_getcpu().try_into().unwrap(), |index| allowed[index % allowed.len()]),
            &mut set,
        );
        libc::sched_setaffinity(0, size, &raw const set);
    }
    CURRENT.set(Some(Thread::new(Machine::new())));
    reseed(seed);
    disable_fair_unlocking();
    reseed(seed);
}

/// `parking_lot` hands a lock directly to a waiter once a timeout has passed, which locks share by the hash of their addresses. A seed
/// does not fix those. So its table of timeouts is created in the far future, and so large that it is never replaced.
fn disable_fair_unlocking() {
    const MAX_PARKING_THREADS: usize = 256;
    NOW.store(u64::MAX / 2, SeqCst);
    let park = || parking_lot::Condvar::new().wait_for(&mut parking_lot::Mutex::new(()).lock(), Duration::from_secs(1));
    let threads: Vec<_> = (0..MAX_PARKING_THREADS).map(|_| std::thread::spawn(park)).collect();
    for thread in threads {
        thread.join().unwrap();
    }
    NOW.store(0, SeqCst);
}

/// Makes what follows independent of how many random bytes and threads were used so far.
pub fn reseed(seed: u64) {
    super::seed_this_thread(seed);
    SEED.store((seed + 1) << 32, SeqCst);
    queues().order = Some(ChaCha8Rng::seed_from_u64(!seed));
}

/// The true time since the start.
pub fn now() -> Duration {
    Duration::from_nanos(NOW.load(SeqCst))
}

/// Lets time pass in which nothing runs.
pub fn skip(duration: Duration) {
    NOW.fetch_add(duration.as_nanos().try_into().unwrap(), SeqCst);
}

/// Does work that another machine would do, so that it does not count as this one's CPU time.
pub fn unmetered<T>(work: impl FnOnce() -> T) -> T {
    current().unwrap().count_cpu_time();
    let result = work();
    COUNTED.set(thread_cpu_time());
    result
}

/// Counts a moment of this thread's machine for [`Machine::stop_at`]. The thread may hold locks, so it runs on until it waits.
pub fn reach(moment: Moment) {
    let Some(machine) = current().map(|thread| thread.machine.get()) else { return };
    let is_due = |(kind, left): &mut (Moment, u32)| {
        *left -= u32::from(*kind == moment);
        *left == 0
    };
    if machine.countdown.lock().unwrap().take_if(is_due).is_some() {
        machine.disk.is_detached.store(true, SeqCst);
        machine.is_paused.store(true, SeqCst);
    }
}

pub(super) fn current() -> Option<&'static Thread> {
    CURRENT.get()
}

fn queues() -> MutexGuard<'static, Queues> {
    QUEUES.lock().unwrap()
}

/// Makes up to `count` threads ready that wait at an address, and returns their number.
pub(super) fn wake(address: usize, count: usize) -> usize {
    let (mut queues, mut woken) = (queues(), 0);
    while woken < count
        && let Some(place) = queues.waiting.iter().position(|(at, ..)| *at == address)
    {
        let (_, thread, timeout) = queues.waiting.remove(place);
        timeout.and_then(|key| queues.timeouts.remove(&key));
        queues.ready.push(thread);
        woken += 1;
    }
    woken
}

impl Machine {
    pub fn new() -> &'static Self {
        Box::leak(Box::default())
    }

    /// Starts a thread on this machine. Threads that it starts belong here too.
    pub fn spawn(&'static self, main: impl FnOnce() + Send + 'static) {
        let parent = &current().unwrap().machine;
        let own = parent.replace(self);
        std::thread::Builder::new().stack_size(16 << 20).spawn(main).unwrap();
        parent.set(own);
    }

    pub fn has_threads(&self) -> bool {
        self.threads.load(SeqCst) > 0
    }

    pub fn set_paused(&self, is_paused: bool) {
        self.is_paused.store(is_paused, SeqCst);
        let queues = &mut *queues();
        queues.ready.append(&mut queues.paused);
    }

    /// Pauses it and detaches its disk at the `nth` such moment from now, counted from 1.
    pub fn stop_at(&self, moment: Moment, nth: u32) {
        *self.countdown.lock().unwrap() = Some((moment, nth));
    }

    /// Whether the moment of [`Self::stop_at`] has come.
    pub fn has_stopped(&self) -> bool {
        self.countdown.lock().unwrap().is_none()
    }

    /// Undoes [`Self::stop_at`].
    pub fn resume(&self) {
        *self.countdown.lock().unwrap() = None;
        self.disk.is_detached.store(false, SeqCst);
        self.set_paused(false);
    }
}

impl Thread {
    fn new(machine: &'static Machine) -> &'static Self {
        machine.threads.fetch_add(1, SeqCst);
        let (turn, has_timed_out, has_ended) = Default::default();
        Box::leak(Box::new(Self {
            machine: Cell::new(machine),
            turn,
            has_timed_out,
            has_ended,
            seed: SEED.fetch_add(1, SeqCst),
        }))
    }

    /// A thread that this one is about to start.
    pub(super) fn child(&self) -> &'static Self {
        let child = Self::new(self.machine.get());
        queues().ready.push(child);
        child
    }

    /// The first thing that a new thread does.
    pub(super) fn begin(&'static self) {
        self.await_turn();
        CURRENT.set(Some(self));
        super::seed_this_thread(self.seed);
    }

    /// The last thing that it does.
    pub(super) fn end(&self) {
        self.count_cpu_time();
        CURRENT.set(None);
        self.machine.get().threads.fetch_sub(1, SeqCst);
        self.has_ended.store(1, SeqCst);
        wake(self.has_ended.as_ptr().addr(), usize::MAX);
        Self::next().give_turn();
    }

    /// Waits for [`wake`]. False if the deadline, a time since the start, comes first.
    pub(super) fn wait(&'static self, address: usize, deadline: Option<Duration>) -> bool {
        {
            let queues = &mut *queues();
            queues.waits += 1;
            let timeout = deadline.map(|time| (time.as_nanos().try_into().unwrap_or(u64::MAX), queues.waits));
            queues.timeouts.extend(timeout.map(|key| (key, self)));
            queues.waiting.push((address, self, timeout));
        }
        let next = Self::next();
        if !std::ptr::eq(next, self) {
            unmetered(|| {
                next.give_turn();
                self.await_turn();
            });
        }
        !self.has_timed_out.swap(false, SeqCst)
    }

    fn count_cpu_time(&self) {
        let time = thread_cpu_time();
        self.machine.get().cpu_time.fetch_add(time - COUNTED.replace(time), SeqCst);
    }

    fn next() -> &'static Self {
        let queues = &mut *queues();
        loop {
            let thread = if queues.ready.is_empty() {
                let ((time, _), thread) = queues.timeouts.pop_first().expect("every thread waits for another");
                NOW.fetch_max(time, SeqCst);
                queues.waiting.retain(|(_, other, _)| !std::ptr::eq(*other, thread));
                thread.has_timed_out.store(true, SeqCst);
                thread
            } else {
                let place = queues.order.as_mut().unwrap().gen_range(0..queues.ready.len());
                queues.ready.swap_remove(place)
            };
            if !thread.machine.get().is_paused.load(SeqCst) {
                return thread;
            }
            queues.paused.push(thread);
        }
    }

    fn give_turn(&self) {
        self.turn.store(1, SeqCst);
        system_futex(&self.turn, libc::FUTEX_WAKE, 1);
    }

    fn await_turn(&self) {
        while self.turn.swap(0, SeqCst) == 0 {
            system_futex(&self.turn, libc::FUTEX_WAIT, 0);
        }
    }
}
