//! The yield that a new delegation can expect.

use cosmwasm_std::Decimal;
use nym_contracts_common::Percent;
use nym_mixnet_contract::rewards::work_factors;
use nym_mixnet_contract::types::{NodeRewarding, OperatorsParams, RewardedSetParams, RewardingParams, Role};
use nyxd_client::mixnet::{Mixnet, RewardedSet};
use nyxd_client::{ClientError, Ledger};

/// Yields are those of a new delegation of so many display units, unless another amount is asked for.
const REFERENCE_AMOUNT: u128 = 1000;
const SECONDS_IN_A_YEAR: u64 = 365 * 86_400;

/// What rewards depend on besides the node.
#[derive(Clone, Debug)]
pub struct Terms {
    /// With the budget that the contract can pay.
    pub params: RewardingParams,
    /// The roles of this epoch.
    pub set: RewardedSet,
    /// The places, or the actual set where that is larger.
    sizes: RewardedSetParams,
    limits: OperatorsParams,
    epochs_in_interval: u32,
    epoch_secs: u64,
    /// The delegation, in base units.
    pub amount: u128,
}

impl Terms {
    /// `exponent` is that of the display unit.
    pub async fn read(mixnet: &Mixnet<impl Ledger>, exponent: u32) -> Result<Self, ClientError> {
        // The published contract has no such query, and does not limit its rewards.
        let solvency = async { Ok::<_, ClientError>(mixnet.solvency().await.ok()) };
        let (mut params, state, current, set, solvency) = tokio::try_join!(
            mixnet.rewarding_params(),
            mixnet.state_params(),
            mixnet.current_interval(),
            mixnet.rewarded_set(),
            solvency
        )?;
        if let Some(solvency) = solvency {
            let available = solvency.balance.amount.saturating_sub(solvency.owed.amount);
            let budget = &mut params.interval.epoch_reward_budget;
            *budget = Decimal::from_atomics(available, 0).map_or(*budget, |available| available.min(*budget));
        }
        let count = |nodes: usize| u32::try_from(nodes).unwrap_or(u32::MAX);
        let actual = RewardedSetParams {
            entry_gateways: count(set.entry_gateways.len()),
            exit_gateways: count(set.exit_gateways.len()),
            mixnodes: count(set.layer1.len() + set.layer2.len() + set.layer3.len()),
            standby: count(set.standby.len()),
        };
        Ok(Self {
            sizes: params.rewarded_set.at_least(&actual),
            params,
            set,
            limits: state.operators_params,
            epochs_in_interval: current.interval.epochs_in_interval(),
            epoch_secs: current.interval.epoch_length().as_secs(),
            amount: REFERENCE_AMOUNT.saturating_mul(10_u128.saturating_pow(exponent)),
        })
    }

    /// By the contract's own formulas. `None` where the numbers leave their range.
    pub fn yearly(&self, stake: &NodeRewarding, role: Option<Role>, performance: Decimal) -> Option<Decimal> {
        let Some(role) = role else { return Some(Decimal::zero()) };
        let factors = work_factors(self.params.interval.active_set_work_factor, &self.sizes).ok()?;
        let work = if role.is_active() { factors.active } else { factors.standby };
        let performance = Percent::new(performance).ok()?;
        let mut stake = self.limits.applied_to(stake.clone());
        stake.add_delegation(self.amount.into()).ok()?;
        let reward = stake.epoch_reward(&self.params, performance, work).ok()?;
        let shared = stake.divide(reward, performance, self.epochs_in_interval).ok()?.delegates;
        let epochs = Decimal::checked_from_ratio(SECONDS_IN_A_YEAR, self.epoch_secs).ok()?;
        shared.checked_div(stake.delegates).ok()?.checked_mul(epochs).ok()
    }
}
