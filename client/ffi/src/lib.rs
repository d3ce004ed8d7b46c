//! The client of the mixnet as a C library. `include/nym.h` documents the calls, `docs/sdk.md` the languages above them.
//!
//! Only `calls`, `published` and `boundary` see pointers. What they call is safe code that runs on the library's own threads.

#[allow(unsafe_code, reason = "C passes pointers")]
mod boundary;
#[allow(unsafe_code, reason = "C passes pointers")]
mod calls;
mod client;
mod error;
mod handles;
mod options;
mod proxy;
#[allow(unsafe_code, reason = "C passes pointers")]
mod published;
mod stream;
