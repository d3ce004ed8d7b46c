//! Memory that the process no longer needs.

/// Gives freed pages back to the system; for after work that is rare and takes megabytes.
///
/// The GNU C library keeps what a thread has freed for the threads of its arena, so the next large work, if another thread does
/// it, would come on top. With other C libraries nothing is done.
pub(crate) fn trim() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        #[allow(
            unsafe_code,
            reason = "declares malloc_trim(3), which takes no pointer and may be called by any thread"
        )]
        unsafe extern "C" {
            safe fn malloc_trim(pad: usize) -> std::ffi::c_int;
        }
        malloc_trim(0);
    }
}
