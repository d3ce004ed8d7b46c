//! What runs contracts: the virtual machine, what a running contract can reach, and what follows its answer.

pub(crate) mod api;
pub(crate) mod calls;
mod dispatch;
pub mod engine;
pub(crate) mod gas_register;
pub(crate) mod querier;
mod shared_cache;
pub(crate) mod storage;
