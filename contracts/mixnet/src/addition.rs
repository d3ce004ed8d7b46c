//! Stake that arrives at a node. It joins the owner's delegation there, and so do the rewards of that delegation.

use cosmwasm_std::{Coin, Env, Event, StdResult, Storage, Uint128};

use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::nodes::ensure_bonded;
use crate::rewards::ArithmeticError;
use crate::state::{REWARDING, delegations};
use crate::types::{BlockHeight, Delegation, NodeId, NodeRewarding};
use crate::vesting::Party;
use crate::{exits, stakes};

/// The state after an addition, which is not stored yet.
pub(crate) struct Addition {
    node: NodeRewarding,
    delegation: Delegation,
    /// What was added of the rewards.
    pub(crate) reward: Uint128,
}

impl Addition {
    /// Refuses a node that has left, or leaves with this epoch.
    #[inline(never)]
    pub(crate) fn to_bonded(
        storage: &dyn Storage,
        env: &Env,
        party: &Party,
        node_id: NodeId,
        added: &Coin,
    ) -> Result<Self, ContractError> {
        if let Err(error) = ensure_bonded(storage, node_id)
            && !exits::is_unbonding_deferred(storage, node_id)?
        {
            return Err(error);
        }
        Self::new(storage, env, REWARDING.load(storage, node_id)?, party, node_id, added)
    }

    #[inline(never)]
    pub(crate) fn new(
        storage: &dyn Storage,
        env: &Env,
        mut node: NodeRewarding,
        party: &Party,
        node_id: NodeId,
        added: &Coin,
    ) -> Result<Self, ContractError> {
        let (mut amount, mut reward) = (added.clone(), Uint128::zero());
        if let Some(old) = delegations().may_load(storage, party.delegation_key(node_id))? {
            let whole = node.undelegate(&old)?;
            amount.amount = amount.amount.checked_add(whole).map_err(ArithmeticError::from)?;
            reward = whole - old.amount.amount;
        }
        node.add_delegation(amount.amount)?;
        let delegation = Delegation {
            owner: party.owner.clone(),
            node_id,
            cumulative_reward_ratio: node.total_unit_reward,
            amount,
            height: env.block.height,
            proxy: party.proxy.clone(),
        };
        Ok(Self { node, delegation, reward })
    }

    /// Stores it, and returns its event.
    #[inline(never)]
    pub(crate) fn save(
        &self,
        storage: &mut dyn Storage,
        created_at: BlockHeight,
        party: &Party,
        added: &Coin,
    ) -> StdResult<Event> {
        let node_id = self.delegation.node_id;
        delegations().save(storage, self.delegation.key(), &self.delegation)?;
        stakes::save(storage, node_id, &self.node)?;
        let event = Event::new(events::DELEGATION)
            .add_attribute(attributes::CREATED_AT, created_at.to_string())
            .add_attribute(attributes::DELEGATOR, &party.owner)
            .add_attribute(attributes::AMOUNT, added.to_string())
            .add_attribute(attributes::DELEGATION_TARGET, node_id.to_string())
            .add_attribute(attributes::UNIT_REWARD, self.node.total_unit_reward.to_string());
        Ok(party.report(event, node_id, added, self.reward))
    }
}
