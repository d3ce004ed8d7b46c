//! The storage layout (`docs/protocol/quorum-contracts.md` §7.3). Names and encodings must not change: a contract that has
//! published code can be migrated to this one.

use cosmwasm_std::{Addr, Uint128};
use cw_controllers::Admin;
use cw_storage_plus::{Item, Map};
use nym_mixnet_contract::types::NodeId;

use crate::types::{Account, AccountId, PledgeData};

/// Who makes accounts. To whom that is offered is under `offered_admin`
/// ([`nym_contracts_common::handover::OFFERED_ADMIN`]).
pub const ADMIN: Admin = Admin::new("adm");
/// The mixnet contract.
pub const MIXNET: Item<Addr> = Item::new("mix");
/// The coins that vest and are staked.
pub const DENOM: Item<String> = Item::new("den");

/// Last number given to an account; absent until the first.
pub const LAST_ACCOUNT: Item<AccountId> = Item::new("key");
/// Accounts by owner.
pub const ACCOUNTS: Map<Addr, Account> = Map::new("acc");
/// What an account has in the contract: not staked, not withdrawn.
pub const BALANCES: Map<AccountId, Uint128> = Map::new("blc");
/// What an account has withdrawn.
pub const WITHDRAWN: Map<AccountId, Uint128> = Map::new("wthd");
/// Pledges of nodes.
pub const PLEDGES: Map<AccountId, PledgeData> = Map::new("bnd");
/// Pledges of nodes that were bonded in the form of gateways.
pub const GATEWAY_PLEDGES: Map<AccountId, PledgeData> = Map::new("gtw");
/// Delegations by account, node and second.
pub const DELEGATIONS: Map<(AccountId, NodeId, u64), Uint128> = Map::new("dlg_v2");
/// Their sum by account, so that nobody has to read all of them. Absent where only published code has written.
pub const DELEGATED: Map<AccountId, Uint128> = Map::new("dlg_sum");
