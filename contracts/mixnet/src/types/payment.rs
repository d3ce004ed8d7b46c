//! What the contract pays.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin};

use super::NodeId;

/// Something that an account gets.
#[cw_serde]
pub struct Payment {
    /// The account.
    pub owner: Addr,
    /// How much.
    pub amount: Coin,
    /// The vesting contract, where it was staked through that: it gets the coins.
    pub proxy: Option<Addr>,
    /// What it is.
    pub matter: Matter,
}

/// What a payment is.
#[cw_serde]
#[derive(Copy, Eq)]
pub enum Matter {
    /// A delegation with its rewards, or coins that could not be delegated.
    Delegation {
        /// The node.
        node_id: NodeId,
    },
    /// A pledge with its rewards.
    Pledge,
    /// A part of a pledge.
    PartOfPledge,
    /// Rewards.
    Reward,
}
