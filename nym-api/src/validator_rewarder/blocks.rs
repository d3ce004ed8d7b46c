//! What validators have earned: of a period's budget, the share that their signatures have of all that could have been given,
//! each weighed by voting power. What nobody signed for stays unspent.

use std::collections::{BTreeMap, BTreeSet};

use cosmwasm_std::Uint128;
use nyxd_client::{ConsensusAddress, Hash};
use serde::{Deserialize, Serialize};

use super::{DAY, Payment, RewarderError, ValidatorRewarder};

/// Blocks that are read at one look, so that catching up leaves time for the rest.
const AT_ONCE: u64 = 2000;

/// The blocks of one period so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Tally {
    /// The period, in Unix seconds.
    from: u64,
    until: u64,
    /// The first block that is not counted.
    pub(super) next_height: u64,
    /// Voting power, summed over blocks: of all, and of each where it has signed.
    possible: Uint128,
    signed: BTreeMap<ConsensusAddress, Uint128>,
}

impl ValidatorRewarder {
    /// Counts the blocks since the last look, and owes what is due for the periods that they end.
    pub(super) async fn count_blocks(&mut self) -> Result<(), RewarderError> {
        if self.settings.block_signing_daily_budget == 0 {
            return self.record(|journal| journal.blocks = None).await;
        }
        let (chain, period) = (self.client.queries().clone(), self.settings.period.as_secs());
        let latest = chain.latest_block().await?;
        let first = || Tally::containing(latest.time + period, period, 0, latest.height);
        let mut tally = self.journal.blocks.clone().unwrap_or_else(first);
        let (mut set, mut powers) = (Hash::None, BTreeMap::new());
        // The signatures of the latest block are still coming in.
        for height in tally.next_height..latest.height.min(tally.next_height + AT_ONCE) {
            let block = chain.precommits(height).await?;
            let time = u64::try_from(block.time).unwrap_or(0);
            if time >= tally.until {
                let payment = self.payment_for(&tally).await?;
                tally = Tally::containing(time, period, tally.until, height);
                self.record(|journal| {
                    journal.owe(payment);
                    journal.blocks = Some(tally.clone());
                })
                .await?;
            }
            if block.validators_hash != set {
                (set, powers) = (block.validators_hash, chain.voting_powers(height).await?);
                let listed = &self.settings.validators;
                powers.retain(|address, _| {
                    listed.is_empty() || listed.iter().any(|one| one.to_bytes() == address.as_bytes())
                });
            }
            tally.count(time, &powers, &block.voters);
        }
        self.record(|journal| journal.blocks = Some(tally)).await
    }

    async fn payment_for(&self, tally: &Tally) -> Result<Payment, RewarderError> {
        let operators = self.client.queries().validator_operators().await.map_err(RewarderError::Staking)?;
        let (mut amounts, mut left_out) = (BTreeMap::new(), BTreeMap::new());
        for (validator, amount) in tally.shares(self.settings.block_signing_daily_budget) {
            if let Some(operator) = operators.get(validator) {
                *amounts.entry(operator.clone()).or_default() += amount;
            } else {
                left_out.insert(validator.to_string(), "the chain no longer knows its operator".to_owned());
            }
        }
        let memo = format!("rewards for signing blocks from {} until {}", tally.from, tally.until);
        Ok(Payment { memo, until: tally.until, amounts, left_out, state: self.first_state() })
    }
}

impl Tally {
    /// The period in which a time lies, without what was `paid_until` under another length of periods.
    fn containing(time: u64, period: u64, paid_until: u64, next_height: u64) -> Self {
        let start = time - time % period;
        Self { from: start.max(paid_until), until: start + period, next_height, ..Self::default() }
    }

    fn count(&mut self, time: u64, powers: &BTreeMap<ConsensusAddress, u64>, voters: &BTreeSet<ConsensusAddress>) {
        self.next_height += 1;
        for (validator, power) in powers.iter().filter(|(_, power)| time >= self.from && **power > 0) {
            self.possible += Uint128::from(*power);
            if voters.contains(validator) {
                *self.signed.entry(*validator).or_default() += Uint128::from(*power);
            }
        }
    }

    fn shares(&self, daily_budget: u64) -> impl Iterator<Item = (&ConsensusAddress, Uint128)> {
        let budget = Uint128::from(daily_budget).multiply_ratio(self.until - self.from, DAY);
        self.signed.iter().map(move |(validator, signed)| (validator, budget.multiply_ratio(*signed, self.possible)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn validators_earn_by_power_and_by_the_blocks_that_they_signed() {
        let [large, small] = [1, 2].map(|byte| ConsensusAddress::new([byte; 20]));
        let (mut tally, powers) = (Tally::containing(3700, 3600, 0, 1), [(large, 3), (small, 1)].into());
        // The first block is of the period before.
        for (time, voters) in [(3599, vec![small]), (3600, vec![large, small]), (7199, vec![large])] {
            tally.count(time, &powers, &voters.into_iter().collect());
        }
        assert_eq!(tally.shares(24_000).map(|(_, amount)| amount.u128()).collect::<Vec<_>>(), [750, 125]);
    }

    #[test]
    fn longer_periods_pay_no_time_twice() {
        let tally = Tally::containing(7200, DAY, 7200, 1);
        assert_eq!((tally.from, tally.until), (7200, DAY));
    }
}
