//! Memory that the process no longer needs.

use std::ffi::c_int;

/// Gives freed pages back to the system; for after work that is rare and takes megabytes.
///
/// The GNU C library keeps what a thread has freed for the threads of its arena, so the next large work, if another thread does
/// it, would come on top. With other C libraries nothing is done.
pub fn trim() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        #[allow(
            unsafe_code,
            reason = "declares malloc_trim(3), which takes no pointer and may be called by any thread"
        )]
        unsafe extern "C" {
            safe fn malloc_trim(pad: usize) -> c_int;
        }
        malloc_trim(0);
    }
}

/// Makes blocks of a megabyte or more go back to the system when they are freed; for the start of a program that runs for long.
///
/// Once one has been freed, the GNU C library would take further ones, up to 32 MiB, from the arenas of threads, and each arena
/// would keep the most that it has ever held. With other C libraries nothing is done.
pub fn return_large_blocks() {
    // As the library would set it.
    set_thresholds(2 << 20);
}

/// The same for a program with many short-lived threads. [`trim`] leaves the free memory at the end of their arenas, of which
/// there are up to eight per core, so this limits it to 256 KiB in each.
pub fn keep_arenas_small() {
    set_thresholds(256 << 10);
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn set_thresholds(max_free: c_int) {
    const M_TRIM_THRESHOLD: c_int = -1;
    const M_MMAP_THRESHOLD: c_int = -3;
    #[allow(unsafe_code, reason = "declares mallopt(3), which takes no pointer")]
    unsafe extern "C" {
        safe fn mallopt(parameter: c_int, value: c_int) -> c_int;
    }
    mallopt(M_MMAP_THRESHOLD, 1 << 20);
    mallopt(M_TRIM_THRESHOLD, max_free);
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
fn set_thresholds(_max_free: c_int) {}
