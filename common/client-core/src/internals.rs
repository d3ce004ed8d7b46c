//! For this project's programs alone. These items may change in any release.

#[cfg(not(target_arch = "wasm32"))]
mod derived;

#[cfg(not(target_arch = "wasm32"))]
pub use derived::{encryption_at, identity_at};

pub use crate::hops::{Floors, NodeStake, Pool, Stakes};
