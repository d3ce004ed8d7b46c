//! What crosses between C and Rust: arguments, results, failures, and the wait for the library's threads.

use std::cell::RefCell;
use std::ffi::{CStr, CString, c_char};
use std::mem::MaybeUninit;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr;
use std::sync::LazyLock;

use tokio::runtime::{Builder, Runtime};

use crate::error::{Error, Result};

/// More than a message can have. A negative size that was converted ends here, and not in the allocator.
const MOST_BYTES: usize = 1 << 30;

thread_local! {
    static LAST_ERROR: RefCell<CString> = RefCell::default();
}

static RUNTIME: LazyLock<Result<Runtime>> = LazyLock::new(|| {
    Ok(Builder::new_multi_thread().thread_name("nym").on_thread_start(survive_broken_pipes).enable_all().build()?)
});

/// A pointer to where a result goes.
pub type Out<'a, T> = Option<&'a mut MaybeUninit<T>>;

/// `NymBytes`.
#[repr(C)]
#[derive(Default)]
pub struct Bytes {
    data: *mut u8,
    size: usize,
}

/// Turns what a call comes to into its status. A panic must not unwind into C, where it would abort the process.
pub fn status(call: impl FnOnce() -> Result<()>) -> i32 {
    let Err(error) = catch_unwind(AssertUnwindSafe(call)).unwrap_or_else(|_| Err(defect())) else { return 0 };
    let text = CString::new(error.to_string().replace('\0', " ")).unwrap_or_default();
    // A thread that is ending has no variables any more.
    let _ = LAST_ERROR.try_with(|last| last.replace(text));
    error.status()
}

pub fn last_error() -> *const c_char {
    LAST_ERROR.try_with(|last| last.borrow().as_ptr()).unwrap_or(c"".as_ptr())
}

/// Waits for work on the library's threads: those of other languages may have small stacks.
pub fn run<T: Send + 'static>(work: impl Future<Output = Result<T>> + Send + 'static) -> Result<T> {
    let runtime = RUNTIME.as_ref().map_err(Clone::clone)?;
    // A channel of std also works in handlers at the exit of a process, where tokio's thread variables are gone.
    let (done, result) = std::sync::mpsc::sync_channel(1);
    runtime.spawn(async move { done.send(work.await).is_ok() });
    result.recv().map_err(|_| defect())?
}

/// The place of a result, set to zero.
pub fn out<'a, T: Default>(name: &str, place: Out<'a, T>) -> Result<&'a mut T> {
    Ok(place.ok_or_else(|| null(name))?.write(T::default()))
}

/// # Safety
/// NULL, or a string that ends with NUL.
pub unsafe fn text(name: &str, text: *const c_char) -> Result<String> {
    if text.is_null() {
        return Err(null(name));
    }
    let text = unsafe { CStr::from_ptr(text) }.to_str();
    text.map(str::to_owned).map_err(|_| Error::argument(name, "it is not UTF-8"))
}

/// # Safety
/// NULL, or so many bytes.
pub unsafe fn bytes(name: &str, data: *const u8, size: usize) -> Result<Vec<u8>> {
    match size {
        0 => Ok(Vec::new()),
        _ if data.is_null() => Err(null(name)),
        MOST_BYTES.. => Err(Error::argument(name, format_args!("{size} bytes are too many for one call"))),
        _ => Ok(unsafe { std::slice::from_raw_parts(data, size) }.to_vec()),
    }
}

impl Bytes {
    pub fn new(bytes: impl AsRef<[u8]>) -> Self {
        let bytes = bytes.as_ref();
        Self { size: bytes.len(), data: Box::into_raw([bytes, &[0]].concat().into_boxed_slice()).cast() }
    }

    /// # Safety
    /// Zero, or as [`Self::new`] has made it.
    pub unsafe fn free(&mut self) {
        let Self { data, size } = std::mem::take(self);
        if !data.is_null() {
            drop(unsafe { Box::from_raw(ptr::slice_from_raw_parts_mut(data, size + 1)) });
        }
    }
}

pub fn null(name: &str) -> Error {
    Error::argument(name, "it is NULL")
}

fn defect() -> Error {
    Error::Failed("internal error in the library: please report it with the output on standard error".to_owned())
}

/// Rust programs ignore SIGPIPE; a C program would die when a peer closes a connection that is being written to.
fn survive_broken_pipes() {
    #[cfg(unix)]
    let _ = nix::sys::signal::SigSet::from(nix::sys::signal::SIGPIPE).thread_block();
}
