//! What the name service and the directory of services share (`docs/protocol/names.md`).
//!
//! Both hold *leases*: an account enters something about a client's address, with the signature of that client, for a term and
//! against a deposit that is used up day by day. The two contracts put their published messages on top. What they do is shown by
//! the scenarios in `tests/scenarios/src/leases`.

mod error;
pub mod queries;
mod signing;
pub mod state;
pub mod transactions;
mod types;

pub use error::ContractError;
pub use signing::{OwnerSignature, payload};
pub use types::{
    ConfigResponse, InstantiateMsg, Lease, LeaseId, LeasesResponse, MigrateMsg, Standing, Subject, address_keys,
};

/// Seconds of the unit in which a deposit is used up.
pub const DAY: u64 = 86_400;
/// Days of a term, unless the contract is made with another number.
pub const USUAL_TERM_DAYS: u16 = 365;
/// Leases of one account, and for one address, at most: the published questions for these have no pages.
pub const MOST_LEASES: usize = 100;
/// Leases in a page: usually, and at most.
pub const PAGE: (u32, u32) = (100, 100);
/// The event of a new or renewed lease, with `id`, `owner` and `expires_at`.
pub const LEASE_BEGUN: &str = "lease_begun";
/// The event of a term that has ended, with `id`, `returned` and `burnt`.
pub const LEASE_SETTLED: &str = "lease_settled";
