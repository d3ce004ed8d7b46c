//! A node's word that it will be away for some minutes, in which it is not measured.

use nym_api_requests::encoding::key_base58;
use serde::{Deserialize, Serialize};

/// Seconds by which the clocks of node and monitor may differ.
const CLOCKS: i64 = 120;
const WEEK: i64 = 7 * 24 * 3600;
const PER_WEEK: usize = 2;

/// What a node signs, as a `SignedMessage`, for `/v1/scores/maintenance`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Maintenance {
    /// The identity that the node is bonded with. Nothing else that a node signs begins with this member.
    #[serde(with = "key_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub maintenance_of: [u8; 32],
    /// When it begins, which is when it is signed, in Unix seconds.
    pub from: i64,
    /// How long it takes.
    pub minutes: u8,
}

/// Why maintenance is not granted.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum MaintenanceError {
    #[error("maintenance takes 1 to {} minutes", Maintenance::MOST_MINUTES)]
    Length,
    #[error("the maintenance start time is more than {CLOCKS} s from the current time: check the clock")]
    Time,
    #[error("this node has had maintenance twice within seven days, which is the limit: it will still be measured")]
    TooOften,
}

impl Maintenance {
    /// The longest.
    pub(crate) const MOST_MINUTES: u8 = 30;

    /// Adds it to those `granted` to its node, under whatever identity, and forgets those of more than a week ago.
    /// One that ends within the longest time of the one before only lengthens that.
    ///
    /// # Errors
    /// [`MaintenanceError`].
    pub fn grant(self, granted: &mut Vec<Self>, now: i64) -> Result<(), MaintenanceError> {
        granted.retain(|earlier| earlier.from > now - WEEK);
        if granted.contains(&self) {
            Ok(())
        } else if !(1..=Self::MOST_MINUTES).contains(&self.minutes) {
            Err(MaintenanceError::Length)
        } else if !(now - CLOCKS..=now + CLOCKS).contains(&self.from) {
            Err(MaintenanceError::Time)
        } else if let Some(running) = granted.last_mut()
            && let Ok(minutes @ ..=Self::MOST_MINUTES) =
                u8::try_from((self.from - running.from) / 60 + i64::from(self.minutes))
        {
            running.minutes = running.minutes.max(minutes);
            Ok(())
        } else if granted.len() >= PER_WEEK {
            Err(MaintenanceError::TooOften)
        } else {
            granted.push(self);
            Ok(())
        }
    }

    /// Whether the node may be away at a time of the monitor's clock.
    pub fn covers(&self, unix_seconds: i64) -> bool {
        (-CLOCKS..=60 * i64::from(self.minutes) + CLOCKS).contains(&unix_seconds.saturating_sub(self.from))
    }
}
