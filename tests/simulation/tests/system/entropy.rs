//! Replaces the system's random bytes on one thread by seeded ones, so that keys, routes, delays and the order of hash maps repeat.
//!
//! The programs have no switch for that, which would endanger their keys. Instead this test program defines the two C functions
//! through which Rust's libraries reach the `getrandom` system call.
#![allow(unsafe_code, reason = "it defines and calls C functions")]

use std::cell::RefCell;
use std::ffi::{c_long, c_uint, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

use rand::{RngCore, SeedableRng};
use rand_chacha::ChaCha8Rng;

type Syscall = unsafe extern "C" fn(c_long, ...) -> c_long;

thread_local! {
    static RNG: RefCell<Option<ChaCha8Rng>> = const { RefCell::new(None) };
}

pub fn seed_this_thread(seed: u64) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    // The network draws from the first stream of this seed.
    rng.set_stream(1);
    RNG.set(Some(rng));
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
    let Some(bytes) = RNG.with_borrow_mut(|rng| {
        let (rng, mut bytes) = (rng.as_mut()?, vec![0; len]);
        rng.fill_bytes(&mut bytes);
        Some(bytes)
    }) else {
        // SAFETY: the caller's arguments are passed on.
        return unsafe { system()(libc::SYS_getrandom, buffer, len, flags) };
    };
    // SAFETY: the caller has room for `len` bytes.
    unsafe { buffer.copy_from(bytes.as_ptr(), len) };
    c_long::try_from(len).unwrap()
}

/// On Linux, x86-64 and ARM64 pass variadic integers as they pass fixed ones.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(number: c_long, a: *mut u8, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_long {
    // SAFETY: the caller's arguments are passed on.
    unsafe {
        if number == libc::SYS_getrandom && RNG.with_borrow(Option::is_some) {
            getrandom(a, b, 0)
        } else {
            system()(number, a, b, c, d, e, f)
        }
    }
}
