//! The C functions that are replaced. Each passes its arguments on to the C library, or uses them as its manual page says.

use std::collections::BTreeMap;
use std::ffi::{c_int, c_long, c_uint, c_void};
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicPtr, AtomicU32};
use std::sync::{Arc, LazyLock, Mutex};
use std::time::Duration;

use libc::{pthread_attr_t, pthread_t, timespec};
use nym_io::runtime::{Simulator, set_simulator, simulator};

use super::entropy;
use super::threads::{START, Thread, current, now, wake};

type Routine = extern "C" fn(*mut c_void) -> *mut c_void;

static THREADS: Mutex<BTreeMap<pthread_t, &'static Thread>> = Mutex::new(BTreeMap::new());

/// The C library's function of this name. Locks call some of these, so this takes none.
macro_rules! system {
    ($name:literal, $($signature:tt)*) => {{
        static ADDRESS: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
        if ADDRESS.load(Relaxed).is_null() {
            ADDRESS.store(libc::dlsym(libc::RTLD_NEXT, $name.as_ptr()), Relaxed);
        }
        std::mem::transmute::<*mut c_void, unsafe extern "C" $($signature)*>(ADDRESS.load(Relaxed))
    }};
}

pub(super) fn system_futex(word: &AtomicU32, operation: c_int, value: u32) {
    let operation = operation | libc::FUTEX_PRIVATE_FLAG;
    // SAFETY: the word outlives the call, and there is no timeout.
    unsafe {
        system!(c"syscall", fn(c_long, ...) -> c_long)(libc::SYS_futex, word.as_ptr(), operation, value, 0_usize)
    };
}

/// The real CPU time of the calling thread, in nanoseconds.
pub(super) fn thread_cpu_time() -> u64 {
    let mut time = timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: it writes only to that structure.
    unsafe {
        system!(c"clock_gettime", fn(libc::clockid_t, *mut timespec) -> c_int)(
            libc::CLOCK_THREAD_CPUTIME_ID,
            &raw mut time,
        )
    };
    duration(&time).as_nanos().try_into().unwrap()
}

fn fail<T: From<i8>>(error: c_int) -> T {
    // SAFETY: every thread has this variable.
    unsafe { *libc::__errno_location() = error };
    T::from(-1)
}

fn duration(time: &timespec) -> Duration {
    Duration::new(time.tv_sec.cast_unsigned(), time.tv_nsec.try_into().unwrap())
}

/// On Linux, x86-64 and ARM64 pass variadic integers as they pass fixed ones.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: *mut u8,
    b: usize,
    c: usize,
    d: *const timespec,
    e: usize,
    f: usize,
) -> c_long {
    // SAFETY: see the module's description, also for all functions below.
    unsafe {
        match current() {
            _ if number == libc::SYS_getrandom => getrandom(a, b, low_half(c)),
            Some(thread) if number == libc::SYS_futex => {
                futex(thread, &*a.cast(), low_half(b).cast_signed(), low_half(c), d.as_ref())
            }
            _ => system!(c"syscall", fn(c_long, ...) -> c_long)(number, a, b, c, d, e, f),
        }
    }
}

fn low_half(argument: usize) -> u32 {
    u32::try_from(argument & 0xffff_ffff).unwrap()
}

fn futex(
    thread: &'static Thread,
    word: &AtomicU32,
    operation: c_int,
    value: u32,
    timeout: Option<&timespec>,
) -> c_long {
    let deadline = match operation & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAKE => return wake(word.as_ptr().addr(), value as usize).try_into().unwrap(),
        libc::FUTEX_WAIT => timeout.map(|timeout| now().saturating_add(duration(timeout))),
        libc::FUTEX_WAIT_BITSET => {
            timeout.map(|deadline| duration(deadline).saturating_sub(Duration::from_secs(START)))
        }
        other => unreachable!("no library uses the futex operation {other}"),
    };
    match word.load(SeqCst) == value {
        false => fail(libc::EAGAIN),
        true if thread.wait(word.as_ptr().addr(), deadline) => 0,
        true => fail(libc::ETIMEDOUT),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, flags: c_uint) -> c_long {
    let mut bytes = vec![0; length];
    unsafe {
        if !entropy::fill(&mut bytes) {
            return system!(c"syscall", fn(c_long, ...) -> c_long)(libc::SYS_getrandom, buffer, length, flags);
        }
        buffer.copy_from(bytes.as_ptr(), length);
    }
    length.try_into().unwrap()
}

/// The monotonic clock shows the true time since 1970.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut timespec) -> c_int {
    let Some(thread) = current() else {
        return unsafe { system!(c"clock_gettime", fn(libc::clockid_t, *mut timespec) -> c_int)(clock, time) };
    };
    let offset = if clock == libc::CLOCK_REALTIME { thread.machine.get().clock_offset.load(SeqCst) } else { 0 };
    let now = now();
    unsafe {
        *time = timespec { tv_sec: (START + now.as_secs()).cast_signed() + offset, tv_nsec: now.subsec_nanos().into() }
    };
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nanosleep(time: *const timespec, rest: *mut timespec) -> c_int {
    match unsafe { clock_nanosleep(libc::CLOCK_MONOTONIC, 0, time, rest) } {
        0 => 0,
        error => fail(error),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn usleep(microseconds: c_uint) -> c_int {
    let time =
        timespec { tv_sec: (microseconds / 1_000_000).into(), tv_nsec: (microseconds % 1_000_000 * 1000).into() };
    unsafe { nanosleep(&raw const time, std::ptr::null_mut()) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_nanosleep(
    clock: libc::clockid_t,
    flags: c_int,
    time: *const timespec,
    rest: *mut timespec,
) -> c_int {
    let Some(thread) = current() else {
        return unsafe {
            system!(c"clock_nanosleep", fn(c_int, c_int, *const timespec, *mut timespec) -> c_int)(
                clock, flags, time, rest,
            )
        };
    };
    let time = duration(unsafe { &*time });
    thread.wait(0, Some(if flags == 0 { now() + time } else { time.saturating_sub(Duration::from_secs(START)) }));
    0
}

struct Start {
    thread: &'static Thread,
    network: Option<Arc<dyn Simulator>>,
    routine: Routine,
    argument: *mut c_void,
}

#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_create(
    id: *mut pthread_t,
    attributes: *const pthread_attr_t,
    routine: Routine,
    argument: *mut c_void,
) -> c_int {
    unsafe {
        let create =
            system!(c"pthread_create", fn(*mut pthread_t, *const pthread_attr_t, Routine, *mut c_void) -> c_int);
        let Some(thread) = current().map(Thread::child) else { return create(id, attributes, routine, argument) };
        let start = Box::new(Start { thread, network: simulator(), routine, argument });
        assert_eq!(create(id, attributes, run, Box::into_raw(start).cast()), 0, "the system gives no more threads");
        THREADS.lock().unwrap().insert(*id, thread);
    }
    0
}

extern "C" fn run(start: *mut c_void) -> *mut c_void {
    /// The destructor of a key runs after those of Rust's thread-local values, which may still wake other threads.
    static LAST_STEP: LazyLock<libc::pthread_key_t> = LazyLock::new(|| {
        unsafe extern "C" fn end(thread: *mut c_void) {
            unsafe { &*thread.cast::<Thread>() }.end();
        }
        let mut key = 0;
        assert_eq!(unsafe { libc::pthread_key_create(&raw mut key, Some(end)) }, 0);
        key
    });
    let Start { thread, network, routine, argument } = *unsafe { Box::from_raw(start.cast()) };
    thread.begin();
    unsafe { libc::pthread_setspecific(*LAST_STEP, std::ptr::from_ref(thread).cast()) };
    set_simulator(network);
    routine(argument)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_join(id: pthread_t, result: *mut *mut c_void) -> c_int {
    if let Some(thread) = current() {
        let other = THREADS.lock().unwrap().remove(&id);
        while let Some(other) = other.filter(|other| other.has_ended.load(SeqCst) == 0) {
            thread.wait(other.has_ended.as_ptr().addr(), None);
        }
    }
    unsafe { system!(c"pthread_join", fn(pthread_t, *mut *mut c_void) -> c_int)(id, result) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn write(descriptor: c_int, bytes: *const c_void, count: usize) -> isize {
    if current().is_some_and(|thread| !thread.machine.get().disk.admit(descriptor, None, count)) {
        return fail(libc::ENOSPC);
    }
    unsafe { system!(c"write", fn(c_int, *const c_void, usize) -> isize)(descriptor, bytes, count) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn pwrite64(descriptor: c_int, bytes: *const c_void, count: usize, offset: u64) -> isize {
    if current().is_some_and(|thread| !thread.machine.get().disk.admit(descriptor, Some(offset), count)) {
        return fail(libc::ENOSPC);
    }
    unsafe { system!(c"pwrite64", fn(c_int, *const c_void, usize, u64) -> isize)(descriptor, bytes, count, offset) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn fsync(descriptor: c_int) -> c_int {
    let Some(thread) = current() else { return unsafe { system!(c"fsync", fn(c_int) -> c_int)(descriptor) } };
    if thread.machine.get().disk.synchronise(descriptor) { 0 } else { fail(libc::EIO) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn fdatasync(descriptor: c_int) -> c_int {
    unsafe {
        if current().is_some() { fsync(descriptor) } else { system!(c"fdatasync", fn(c_int) -> c_int)(descriptor) }
    }
}
