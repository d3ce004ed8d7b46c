//! What the validator rewarder is told.

use std::time::Duration;

use nym_api_requests::encoding::duration;
use nyxd_client::AccountId;
use serde::{Deserialize, Serialize};

/// Paying validators and signers out of this process's account (`docs/protocol/validator-rewards.md`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
// A key that is passed over, such as `dry_run`, could cost money.
#[serde(default, deny_unknown_fields)]
pub struct ValidatorRewarding {
    /// Whether this process plays the role.
    pub enabled: bool,
    /// Work out what is due, and never pay it.
    pub monitor_only: bool,
    /// Base units a day for signing blocks.
    pub block_signing_daily_budget: u64,
    /// Base units a day for issuing ticketbooks.
    pub ticketbook_issuance_daily_budget: u64,
    /// `nvalcons1…` of the validators that are paid; all if it is empty.
    pub validators: Vec<AccountId>,
    /// With fewer ticketbooks of one expiration date nobody is paid for them.
    pub minimum_daily_ticketbooks: usize,
    /// How much of the chain's time one payment for blocks covers.
    #[serde(with = "duration")]
    pub period: Duration,
    /// Between two looks at the chain.
    #[serde(with = "duration")]
    pub polling_rate: Duration,
}

impl Default for ValidatorRewarding {
    /// Nobody's money is spent by default.
    fn default() -> Self {
        Self {
            enabled: false,
            monitor_only: false,
            block_signing_daily_budget: 0,
            ticketbook_issuance_daily_budget: 0,
            validators: Vec::new(),
            minimum_daily_ticketbooks: 200,
            period: Duration::from_secs(3600),
            polling_rate: Duration::from_secs(30),
        }
    }
}

impl ValidatorRewarding {
    /// Both budgets.
    pub(crate) fn daily_budget(&self) -> u128 {
        u128::from(self.block_signing_daily_budget) + u128::from(self.ticketbook_issuance_daily_budget)
    }

    /// What has to be set otherwise.
    pub(super) fn fault(&self) -> Option<&'static str> {
        if self.enabled && self.daily_budget() == 0 {
            Some("validator_rewarder has no budget: set block_signing_daily_budget or ticketbook_issuance_daily_budget")
        } else if !(1..=86_400).contains(&self.period.as_secs()) {
            Some("validator_rewarder.period must be between a second and a day")
        } else if !self.validators.iter().all(|validator| validator.prefix().ends_with("valcons")) {
            Some("validator_rewarder.validators takes consensus addresses, as `nyxd comet show-address` prints them")
        } else {
            None
        }
    }
}
