//! What runs contracts: the virtual machine, what a running contract can reach, and what follows its answer.

pub mod api;
pub mod calls;
mod dispatch;
pub mod engine;
pub mod gas_register;
pub mod querier;
mod shared_cache;
pub mod storage;
