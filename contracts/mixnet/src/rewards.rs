//! Rewards: how much a node earns, who gets it, and how it is paid out.

mod account;
mod due;
mod formula;
mod funding;
mod messages;

pub(crate) use due::{note_work_due, work_due};
pub use formula::{
    ArithmeticError, RewardDistribution, WorkFactors, decimal, epoch_reward_budget, stake_saturation_point,
    work_factors,
};
pub(crate) use funding::{fix_funding, funded_params, note_initial_emission};
pub(crate) use messages::{reward_node, withdraw_delegator_reward, withdraw_operator_reward};
