//! What keeps this signer from its work. Its status and its gauges report the same set.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use prometheus::{IntGaugeVec, Opts, Registry};

use crate::metrics::register;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Impairment {
    Disk,
    ClockBehind,
    NodeSilent,
    NodeBehind,
    SecondCopy,
}

#[derive(Debug)]
pub(crate) struct Impairments {
    present: Mutex<BTreeSet<Impairment>>,
    gauges: IntGaugeVec,
}

impl Impairment {
    const ALL: [Self; 5] = [Self::Disk, Self::ClockBehind, Self::NodeSilent, Self::NodeBehind, Self::SecondCopy];

    /// Its label in the gauge, and its sentence in the log.
    fn describe(self) -> (&'static str, &'static str) {
        match self {
            Self::Disk => ("disk", "its database cannot be written: is the disk full?"),
            Self::ClockBehind => ("clock", "its clock is behind the chain's: set the clock"),
            Self::NodeSilent => ("node_silent", "its RPC node does not answer"),
            Self::NodeBehind => ("node_behind", "its RPC node is far behind the network's"),
            Self::SecondCopy => {
                ("second_copy", "another process acts as this signer: stop this one, unless it is meant to take over")
            }
        }
    }
}

impl Impairments {
    pub(crate) fn gauges(registry: &Registry) -> IntGaugeVec {
        let gauges = register(
            registry,
            IntGaugeVec::new(Opts::new("nym_api_impaired", "1 while this keeps the signer from its work"), &["cause"]),
        );
        for impairment in Impairment::ALL {
            gauges.with_label_values(&[impairment.describe().0]).set(0);
        }
        gauges
    }

    pub(crate) fn new(gauges: IntGaugeVec) -> Self {
        Self { present: Mutex::default(), gauges }
    }

    /// Logs only changes.
    pub(crate) fn set(&self, impairment: Impairment, is_present: bool) {
        let ((cause, sentence), mut present) = (impairment.describe(), self.present.lock());
        self.gauges.with_label_values(&[cause]).set(is_present.into());
        if is_present && present.insert(impairment) {
            tracing::error!(cause, "this signer cannot work, because {sentence}");
        } else if !is_present && present.remove(&impairment) {
            tracing::info!(cause, "this cause no longer keeps the signer from its work");
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.present.lock().is_empty()
    }

    pub(crate) fn contains(&self, impairment: Impairment) -> bool {
        self.present.lock().contains(&impairment)
    }
}
