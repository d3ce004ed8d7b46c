//! What each node has paid its delegators (`docs/protocol/history.md` §4). This does no I/O.

use nym_mixnet_contract::constants::UNIT_DELEGATION;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Coverage;
use crate::period::DAY;

/// The lengths in days of the periods that a [`NodeYield`] has figures for.
pub const WINDOWS: [u16; 3] = [7, 30, 365];
const DAYS_IN_A_YEAR: f64 = 365.0;

/// What every node has paid. It changes once a day.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Yields {
    /// The last day of each window, which is the day before that of the last block.
    #[schema(format = Date)]
    pub until: String,
    /// The windows' lengths in days. Each array of a node has one value for each.
    pub windows: [u16; 3],
    /// The time from which changes of costs are recorded.
    pub costs_since: Option<i64>,
    /// The nodes that were bonded at the end of `until`, by ascending ID.
    pub nodes: Vec<NodeYield>,
    /// What the server had read when it computed this.
    pub coverage: Coverage,
}

/// A node's figures in each window. Yields and roles count only on days that the history covers completely.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct NodeYield {
    /// The node.
    pub node_id: u32,
    /// The fraction that a delegation earned, per year and without compounding. It is null if `days` is 0.
    #[serde(rename = "yield")]
    pub yearly: [Option<f64>; 3],
    /// The days with delegations, of which the yield is the mean.
    pub days: [u16; 3],
    /// The share of epochs in any role, standby included, on the days on which the node was bonded. It is null without such
    /// an epoch.
    pub role_share: [Option<f64>; 3],
    /// The share of the same epochs in which it is known to have been a mixnode or a gateway. Standby, which earns far less,
    /// does not count. Older servers omit it.
    #[serde(default)]
    pub active_share: [Option<f64>; 3],
    /// How often its profit margin or operating cost has changed.
    pub cost_changes: [u32; 3],
    /// How many of those changes are known to have raised either.
    pub cost_rises: [u32; 3],
}

/// A row of the table `node_day`. It holds until the next.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DayEnd {
    pub(crate) day: i64,
    pub(crate) is_bonded: bool,
    pub(crate) has_delegations: bool,
    pub(crate) unit_reward: f64,
    pub(crate) epochs_in_role: i64,
    pub(crate) active_epochs: i64,
}

/// A day that the history covers completely.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WholeDay {
    pub(crate) day: i64,
    pub(crate) epochs: i64,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct CostChange {
    pub(crate) time: i64,
    pub(crate) is_rise: bool,
}

#[derive(Clone, Copy, Default)]
struct Sums {
    growth: f64,
    days: u16,
    epochs_in_role: i64,
    active_epochs: i64,
    epochs: i64,
}

/// The first day of each window that ends with `until`.
pub(crate) fn window_starts(until: i64) -> [i64; 3] {
    WINDOWS.map(|length| until - (i64::from(length) - 1) * DAY)
}

impl NodeYield {
    /// `None` unless the node is bonded in the last of its `rows`, which are in the order of their days. Nothing is later than `until`.
    pub(crate) fn new(
        node_id: u32,
        until: i64,
        whole_days: &[WholeDay],
        rows: &[DayEnd],
        changes: &[CostChange],
    ) -> Option<Self> {
        rows.last().filter(|row| row.is_bonded)?;
        let (starts, mut sums) = (window_starts(until), [Sums::default(); 3]);
        let at = |day: i64| rows[..rows.partition_point(|row| row.day <= day)].last();
        for &WholeDay { day, epochs } in whole_days {
            let Some((before, after)) = at(day - DAY).zip(at(day)) else { continue };
            for (sums, _) in sums.iter_mut().zip(starts).filter(|(_, start)| *start <= day) {
                if let Some(growth) = growth(before, after) {
                    sums.growth += growth;
                    sums.days += 1;
                }
                if before.is_bonded {
                    sums.epochs += epochs;
                    if after.day == day {
                        sums.epochs_in_role += after.epochs_in_role;
                        sums.active_epochs += after.active_epochs;
                    }
                }
            }
        }
        let count = |only_rises: bool| {
            starts.map(|start| {
                let counted = changes.iter().filter(|change| change.time >= start && (change.is_rise || !only_rises));
                u32::try_from(counted.count()).unwrap_or(u32::MAX)
            })
        };
        Some(Self {
            node_id,
            yearly: sums.map(Sums::yearly),
            days: sums.map(|sums| sums.days),
            role_share: sums.map(|sums| sums.share(sums.epochs_in_role)),
            active_share: sums.map(|sums| sums.share(sums.active_epochs)),
            cost_changes: count(false),
            cost_rises: count(true),
        })
    }
}

/// The figures are rounded to keep the response short.
impl Sums {
    fn yearly(self) -> Option<f64> {
        (self.days > 0).then(|| (self.growth / f64::from(self.days) * DAYS_IN_A_YEAR * 1e4).round() / 1e4)
    }

    /// An epoch's rewards can fall on the day before its end, so the sum of roles can be one too high.
    fn share(self, epochs: i64) -> Option<f64> {
        (self.epochs > 0).then(|| ((epochs as f64 / self.epochs as f64).min(1.0) * 1e3).round() / 1e3)
    }
}

/// As the `growth` of a [`crate::NodeDay`].
fn growth(before: &DayEnd, after: &DayEnd) -> Option<f64> {
    (before.has_delegations && after.has_delegations && after.unit_reward >= before.unit_reward)
        .then(|| (after.unit_reward - before.unit_reward) / (before.unit_reward + UNIT_DELEGATION as f64))
}
