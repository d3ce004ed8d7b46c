//! The storage layout of both contracts (`docs/protocol/names.md` §5).

use cosmwasm_std::{Addr, Coin, Empty};
use cw_controllers::Admin;
use cw_storage_plus::{Item, Map};

use crate::{Lease, LeaseId};

/// The numbers of the leases that have a text in common.
pub type Index = Map<(String, LeaseId), Empty>;

/// Who sets the deposit.
pub const ADMIN: Admin = Admin::new("admin");
/// What a term costs.
pub const DEPOSIT: Item<Coin> = Item::new("deposit");
/// How long it lasts.
pub const TERM_DAYS: Item<u16> = Item::new("term_days");
/// The number of the latest lease.
pub const LAST_ID: Item<LeaseId> = Item::new("last_id");
/// How many signatures each account has used.
pub const NONCES: Map<&Addr, u32> = Map::new("nonces");
/// Leases by account.
pub const BY_OWNER: Index = Map::new("by_owner");
/// Leases by the client's address.
pub const BY_ADDRESS: Index = Map::new("by_address");
/// Who holds a [claim](crate::Subject::claim).
pub const CLAIMS: Map<&str, LeaseId> = Map::new("claims");

/// Leases by number.
pub const fn leases<S>() -> Map<LeaseId, Lease<S>> {
    Map::new("leases")
}
