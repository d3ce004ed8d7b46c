//! How an epoch was turned, as the contract has reported it (`docs/protocol/epochs.md` §2).

use cosmwasm_std::Decimal;
use nym_mixnet_contract::events::{attributes, epoch_record};
use nym_mixnet_contract::types::{
    Earned, EpochId, EpochRecord, Holder, NodeId, NodeRewardingParameters, RewardedSetParams, RewardingParams, Role,
    RoleAssignment,
};
use nyxd_client::AccountId;

use crate::{EpochError, History};

/// A transition that is over.
#[derive(Clone, Debug, PartialEq)]
pub struct Transition {
    /// The epoch that ended.
    pub epoch: EpochId,
    /// What each holder did. The last one has assigned the roles that count. None, if the epoch ended without approvals.
    pub terms: Vec<Term>,
}

/// What one holder did.
#[derive(Clone, Debug, PartialEq)]
pub struct Term {
    /// Who, when, and by which sheet.
    pub holder: Holder,
    /// The parameters of rewarding.
    pub params: RewardingParams,
    /// Over how many epochs operating costs are spread.
    pub epochs_in_interval: u32,
    /// The nodes that it rewarded.
    pub rewards: Vec<Reward>,
    /// The roles that it assigned.
    pub roles: Vec<RoleAssignment>,
    /// The block in which it began with the roles, and the places that there were.
    pub assigned: Option<(u64, RewardedSetParams)>,
}

/// What a node was paid.
#[derive(Clone, Debug, PartialEq)]
pub struct Reward {
    /// The node.
    pub node_id: NodeId,
    /// What the rewarder said of it.
    pub given: NodeRewardingParameters,
    /// `None` if it got nothing.
    pub earned: Option<Earned>,
}

impl Reward {
    /// For its operator and its delegators together, in base units.
    pub fn total(&self) -> Decimal {
        self.earned.as_ref().map_or(Decimal::zero(), |earned| earned.operator.saturating_add(earned.delegates))
    }
}

impl Transition {
    /// Reads the transition out of an epoch from the events of a mixnet contract.
    ///
    /// # Errors
    /// [`EpochError::NotRecorded`], or the chain does not answer.
    pub async fn read(history: &dyn History, contract: &AccountId, epoch: EpochId) -> Result<Self, EpochError> {
        let kind = format!("wasm-{}", epoch_record(epoch));
        let (mut transition, mut keeps_roles) = (Self { epoch, terms: Vec::new() }, false);
        for sent in history.transactions(contract, &kind).await?.iter().filter(|sent| sent.is_ok()) {
            // In the same transaction another contract may have emitted an event of the same name.
            for event in
                sent.events_of(&kind).filter(|event| event.attribute("_contract_address") == Some(contract.as_ref()))
            {
                if event.attribute(attributes::ROLES_KEPT).is_some() {
                    keeps_roles = true;
                    continue;
                }
                let record = event.attribute(attributes::RECORD).and_then(|record| serde_json::from_str(record).ok());
                record.and_then(|record| transition.add(record, sent.height)).ok_or(EpochError::NotRecorded(epoch))?;
            }
        }
        let is_over = keeps_roles || transition.roles().len() == Role::IN_ORDER_OF_ASSIGNMENT.len();
        if is_over { Ok(transition) } else { Err(EpochError::NotRecorded(epoch)) }
    }

    /// All rewards, by ascending node.
    pub fn rewards(&self) -> impl Iterator<Item = &Reward> {
        self.terms.iter().flat_map(|term| &term.rewards)
    }

    /// The roles of the epoch that began; none if it kept those from before.
    pub fn roles(&self) -> &[RoleAssignment] {
        self.terms.last().map_or(&[], |term| &term.roles)
    }

    /// `None` for a step without a holder.
    fn add(&mut self, record: EpochRecord, height: u64) -> Option<()> {
        match record {
            EpochRecord::Taken { holder, params, epochs_in_interval } => {
                let (rewards, roles) = (Vec::new(), Vec::new());
                self.terms.push(Term { holder, params, epochs_in_interval, rewards, roles, assigned: None });
            }
            EpochRecord::Rewarded { node_id, given, earned } => {
                self.terms.last_mut()?.rewards.push(Reward { node_id, given, earned });
            }
            EpochRecord::Assigned { assignment, sizes } => {
                let term = self.terms.last_mut()?;
                term.assigned.get_or_insert((height, sizes));
                term.roles.push(assignment);
            }
        }
        Some(())
    }
}
