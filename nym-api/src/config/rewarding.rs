//! Settings of the rewarder.

use std::time::Duration;

use nym_api_requests::encoding::duration;
use serde::{Deserialize, Serialize};

/// Turning epochs, and checking how others have (`docs/protocol/epochs.md`).
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Rewarding {
    /// Whether this process plays the role.
    pub enabled: bool,
    /// What seldom needs a change.
    pub debug: RewardingDebug,
}

/// Tuning of [`Rewarding`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RewardingDebug {
    /// Between two looks whose turn it is: well below the stagger that the contract sets.
    #[serde(with = "duration")]
    pub epoch_polling_rate: Duration,
}

impl Default for RewardingDebug {
    fn default() -> Self {
        Self { epoch_polling_rate: Duration::from_secs(3) }
    }
}
