//! When a monitor is at fault, and not the nodes.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Hundredths, Measurement, MonitorId, NodeScore, Report, ReportHash, Tally, tallies};

/// Hundredths from which on a node counts as working, as clients see it.
const WORKING: u8 = 50;
/// Hundredths by which a monitor may differ from the median before it is named.
const TOLERANCE: u8 = 33;

/// What is held against a monitor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Finding {
    /// Who.
    pub monitor: MonitorId,
    /// What.
    pub misconduct: Misconduct,
}

/// What a monitor has done. Only a contradiction proves it to everybody, so only that costs it its vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, thiserror::Error)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "kebab-case", tag = "kind")]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Misconduct {
    #[error("has signed {first} and {second} for the same epoch, or after the same report: none of its reports count")]
    Contradiction { first: ReportHash, second: ReportHash },
    #[error("differs from the median by more than a third about {nodes} nodes, such as node {example}")]
    Deviation { nodes: usize, example: u32 },
    #[error("has published its report of epoch {epoch} after the next epoch was over")]
    Late { epoch: u32 },
    #[error("has offered a report of epoch {epoch} that is forged, or of an epoch that has not begun")]
    Invention { epoch: u32 },
}

impl Misconduct {
    /// The names of all kinds.
    pub const KINDS: [&str; 4] = ["contradiction", "deviation", "late", "invention"];

    /// One of [`Self::KINDS`].
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Contradiction { .. } => "contradiction",
            Self::Deviation { .. } => "deviation",
            Self::Late { .. } => "late",
            Self::Invention { .. } => "invention",
        }
    }
}

/// The control: whether a monitor has to doubt its own line. It has to when no node works, or when more than half of those fail
/// that worked in its `earlier` reports of the window. If it still reaches the chain and most members, the outage is real.
/// Only nodes with a role count in that half: others cost next to nothing, and could be switched off by the hundred.
pub fn is_void(nodes: &[Measurement], earlier: &[Arc<Report>], has_role: impl Fn(u32) -> bool) -> bool {
    let works = |value: Hundredths| value.get() >= WORKING;
    let before = tallies(earlier.iter().filter(|report| !report.void));
    let worked =
        nodes.iter().filter(|now| has_role(now.node) && before.get(&now.node).is_some_and(|tally| works(tally.mean())));
    let (still, failed): (Vec<_>, Vec<_>) = worked.filter_map(Measurement::value).partition(|value| works(*value));
    failed.len() > still.len() || !nodes.iter().filter_map(Measurement::value).any(works)
}

/// One proof against each monitor whose reports, all different, are no single chain.
pub(super) fn contradictions(reports: &[Arc<Report>]) -> Vec<Finding> {
    let (mut by_epoch, mut by_previous, mut found) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    for report in reports {
        let (monitor, second) = (report.monitor, report.hash());
        let twin = by_epoch.insert((monitor, report.epoch), second);
        let fork = report.previous.and_then(|previous| by_previous.insert((monitor, previous), second));
        if let Some(first) = twin.or(fork) {
            found.entry(monitor).or_insert(Misconduct::Contradiction { first, second });
        }
    }
    found.into_iter().map(|(monitor, misconduct)| Finding { monitor, misconduct }).collect()
}

/// The monitors that are far from the median, too high or too low.
pub(super) fn deviations<'v>(
    votes: impl Iterator<Item = (&'v MonitorId, &'v BTreeMap<u32, Tally>)>,
    scores: &BTreeMap<u32, NodeScore>,
) -> impl Iterator<Item = Finding> {
    votes.filter_map(|(&monitor, vote)| {
        let mut far = vote.iter().filter(|(node_id, tally)| {
            scores.get(node_id).is_some_and(|score| score.delivery.get().abs_diff(tally.mean().get()) > TOLERANCE)
        });
        let example = *far.next()?.0;
        Some(Finding { monitor, misconduct: Misconduct::Deviation { nodes: 1 + far.count(), example } })
    })
}
