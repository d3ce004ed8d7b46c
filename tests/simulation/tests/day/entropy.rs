//! Replaces the system's random bytes on one thread by seeded ones, so that keys, routes, delays and the order of hash maps repeat.
//!
//! The programs have no switch for that, which would endanger their keys. Instead this test program defines the two C functions
//! through which Rust's libraries reach the `getrandom` system call.
#![allow(unsafe_code, reason = "it defines and calls C functions")]

use std::cell::Cell;
use std::ffi::{c_long, c_uint, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

type Syscall = unsafe extern "C" fn(c_long, ...) -> c_long;

thread_local! {
    static STATE: Cell<Option<u64>> = const { Cell::new(None) };
}

pub fn seed_this_thread(seed: u64) {
    STATE.set(Some(seed));
}

/// SplitMix64.
fn next(state: &mut u64) -> [u8; 8] {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    (mixed ^ (mixed >> 31)).to_le_bytes()
}

/// The C library's function. Locks call `syscall`, so this takes none.
fn system() -> Syscall {
    static ADDRESS: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
    if ADDRESS.load(Ordering::Relaxed).is_null() {
        // SAFETY: the name is a C string.
        ADDRESS.store(unsafe { libc::dlsym(libc::RTLD_NEXT, c"syscall".as_ptr()) }, Ordering::Relaxed);
    }
    // SAFETY: every C library on Linux has this function, with this signature.
    unsafe { std::mem::transmute::<*mut c_void, Syscall>(ADDRESS.load(Ordering::Relaxed)) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, len: usize, flags: c_uint) -> c_long {
    // SAFETY: the caller's arguments are passed on.
    let Some(mut state) = STATE.get() else { return unsafe { system()(libc::SYS_getrandom, buffer, len, flags) } };
    for start in (0..len).step_by(8) {
        // SAFETY: the caller has room for `len` bytes.
        unsafe { buffer.add(start).copy_from(next(&mut state).as_ptr(), (len - start).min(8)) };
    }
    STATE.set(Some(state));
    c_long::try_from(len).unwrap()
}

/// On Linux, x86-64 and ARM64 pass variadic integers as they pass fixed ones.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(number: c_long, a: *mut u8, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_long {
    // SAFETY: the caller's arguments are passed on.
    unsafe {
        if number == libc::SYS_getrandom && STATE.get().is_some() {
            getrandom(a, b, 0)
        } else {
            system()(number, a, b, c, d, e, f)
        }
    }
}
