//! A score with every number that went into it.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Configuration, Finding, Hundredths, Measurement, MonitorId, ReportHash, Scores, Tally};

/// `/v1/scores/nodes/…`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Explanation {
    /// Whose score.
    pub node_id: u32,
    /// In which epoch.
    pub epoch: u32,
    /// Null if the node is not measured.
    pub score: Option<Hundredths>,
    /// What it is listed and paid with.
    pub listed: Hundredths,
    /// The first factor.
    pub delivery: Option<Hundredths>,
    /// The second factor.
    pub configuration: Option<Configuration>,
    /// The median of the monitors' values, by epoch: it shows when something changed, and is no step towards the score.
    pub history: BTreeMap<u32, Hundredths>,
    /// Every monitor that has a vote.
    pub monitors: Vec<View>,
    /// What the reports show against monitors.
    pub findings: Vec<Finding>,
    /// All reports that it follows from.
    pub reports: Vec<ReportHash>,
}

/// A node as one monitor sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct View {
    /// Who.
    pub monitor: MonitorId,
    /// The mean of its values; null if it has none.
    pub mean: Option<Hundredths>,
    /// The oldest first.
    pub observations: Vec<Observation>,
}

/// A line of a report, and what it is worth.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Observation {
    /// The report's epoch.
    pub epoch: u32,
    /// Null if the node was not measured.
    pub value: Option<Hundredths>,
    /// The line.
    pub measurement: Measurement,
}

impl Scores {
    /// How a node's score comes about.
    pub fn explain(&self, node_id: u32) -> Explanation {
        let (mut monitors, mut values) = (Vec::new(), BTreeMap::<u32, Vec<_>>::new());
        for (&monitor, reports) in &self.counted {
            let (mut tally, mut observations) = (Tally::default(), Vec::new());
            for report in reports {
                let Some(&measurement) = report.measurement(node_id) else { continue };
                tally.add(&measurement);
                values.entry(report.epoch).or_default().extend(measurement.value());
                observations.push(Observation { epoch: report.epoch, value: measurement.value(), measurement });
            }
            monitors.push(View { monitor, mean: (tally.epochs > 0).then(|| tally.mean()), observations });
        }
        let history =
            values.into_iter().filter_map(|(epoch, values)| Some((epoch, Hundredths::median(values.into_iter())?)));
        let node = self.nodes.get(&node_id);
        Explanation {
            node_id,
            epoch: self.epoch,
            score: node.map(|node| node.score),
            listed: self.listing(node_id),
            delivery: node.map(|node| node.delivery),
            configuration: node.and_then(|node| node.configuration),
            history: history.collect(),
            monitors,
            findings: self.findings.clone(),
            reports: self.hashes.clone(),
        }
    }
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {} in epoch {}: ", self.node_id, self.epoch)?;
        if let (Some(score), Some(delivery)) = (self.score, self.delivery) {
            writeln!(f, "score {score} = delivery × configuration")?;
            match self.configuration {
                Some(configuration) => writeln!(f, "configuration {configuration}")?,
                None => writeln!(f, "configuration 0.00: the node has served no self-description")?,
            }
            writeln!(f, "delivery {delivery}: the median of the monitors' means")?;
        } else {
            writeln!(f, "not measured; listed and paid with {}", self.listed)?;
        }
        for View { monitor, mean, observations } in &self.monitors {
            let values: Vec<_> = observations.iter().filter_map(|seen| Some(seen.value?.to_string())).collect();
            match mean {
                Some(mean) => writeln!(f, "  monitor {monitor:.8}: {mean}, the mean of {}", values.join(" "))?,
                None => writeln!(f, "  monitor {monitor:.8}: no value")?,
            }
            for Observation { epoch, measurement, .. } in observations {
                measurement.reasons().iter().try_for_each(|reason| writeln!(f, "    epoch {epoch}: {reason}"))?;
            }
        }
        self.findings.iter().try_for_each(|found| writeln!(f, "monitor {:.8} {}", found.monitor, found.misconduct))
    }
}
