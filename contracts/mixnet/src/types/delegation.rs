//! Stake that others put on a node.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin, Decimal};

use super::{BlockHeight, NodeId};

/// Key of a delegation in storage and in paged queries: node, then owner. An account can have two delegations to a node,
/// its own and one through the vesting contract, whose keys differ in their second part: see [`delegation_key`].
pub type DelegationKey = (NodeId, String);

/// The key of a delegation. Its second part is the owner or, where `proxy` has delegated for it, base58 of both addresses
/// combined by XOR, as long as the shorter one (`docs/protocol/mixnet-contract.md` §5.3).
#[must_use]
pub fn delegation_key(node_id: NodeId, owner: &Addr, proxy: Option<&Addr>) -> DelegationKey {
    let owner_key = match proxy {
        None => owner.to_string(),
        Some(proxy) => {
            let bytes = owner.as_bytes().iter().zip(proxy.as_bytes());
            bs58::encode(bytes.map(|(one, other)| one ^ other).collect::<Vec<u8>>()).into_string()
        }
    };
    (node_id, owner_key)
}

/// Stake of one account on one node.
#[cw_serde]
pub struct Delegation {
    /// Account that delegated.
    pub owner: Addr,
    /// The node.
    #[serde(alias = "mix_id")]
    pub node_id: NodeId,
    /// The node's `total_unit_reward` when the delegation was made or last paid out.
    pub cumulative_reward_ratio: Decimal,
    /// What was put in, with the rewards that were added when it was last increased.
    pub amount: Coin,
    /// Block in which the record was made.
    pub height: BlockHeight,
    /// The vesting contract, where it has delegated for the owner.
    pub proxy: Option<Addr>,
}

impl Delegation {
    /// Its key.
    #[must_use]
    pub fn key(&self) -> DelegationKey {
        delegation_key(self.node_id, &self.owner, self.proxy.as_ref())
    }
}
