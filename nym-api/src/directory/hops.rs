//! Each hop's stake and the price of watching users, as clients see them (`docs/protocol/hops.md` §4).

use std::sync::{Arc, Weak};
use std::time::Duration;

use nym_api_requests::ErrorCode;
use nym_io::supervisor;
use nym_topology::{HopsReport, report_hops};
use nyxd_client::mixnet::contract::directory::Hash;
use parking_lot::RwLock;
use prometheus::{IntGaugeVec, Opts};

use super::{Directory, Document, Snapshot};
use crate::error::{ApiError, ApiResult};
use crate::metrics::register;
use crate::tasks;

/// The hash of the descriptions, and the contract's commitment, which covers the epoch, bonds, roles, scores and stakes.
type Inputs = (Hash, Vec<u8>);

/// The latest response.
#[derive(Debug, Default)]
pub(super) struct HopsCache(RwLock<Option<Arc<Document>>>);

/// By hop. One that is not in use has no values.
#[derive(Clone, Debug)]
pub(crate) struct Gauges {
    stake: IntGaugeVec,
    floor: IntGaugeVec,
}

impl Directory {
    /// The response of `/v1/nym-nodes/hops`.
    ///
    /// # Errors
    /// Until it is first computed, and if the contract has no table of stakes.
    pub(crate) fn hops(&self) -> ApiResult<Arc<Document>> {
        if self.snapshot()?.registry().stakes.is_none() {
            let reason = "the mixnet contract has no table of stakes: it needs version 1.8.0 or later";
            return Err(ApiError::refused(ErrorCode::NotArchived, reason));
        }
        self.hops.0.read().clone().ok_or_else(|| {
            let reason = "this API has not computed the hops' stakes yet: try again in a few seconds";
            ApiError::refused(ErrorCode::DirectoryIncomplete, reason)
        })
    }

    /// Keeps the response and the metrics current. That verifies every description, so no request starts it.
    pub(super) async fn follow_hops(self: &Arc<Self>, interval: Duration) {
        let (mut seen, mut inputs): (Weak<Snapshot>, Option<Inputs>) = (Weak::new(), None);
        loop {
            if let Some(snapshot) = self.snapshot().ok().filter(|snapshot| !std::ptr::eq(&**snapshot, seen.as_ptr())) {
                seen = Arc::downgrade(&snapshot);
                let (this, before) = (self.clone(), inputs.clone());
                let computed = tasks::blocking(move || compute(&snapshot, &this.asker.nodes, before.as_ref())).await;
                if let Ok(Some((now, report, document))) = computed {
                    self.metrics.hops.set(&report);
                    (inputs, *self.hops.0.write()) = (Some(now), Some(Arc::new(document)));
                }
            }
            supervisor::sleep(interval).await;
        }
    }
}

impl Gauges {
    pub(crate) fn new(registry: &prometheus::Registry) -> Self {
        let gauges = |name: &str, help: &str| {
            let gauges = register(registry, IntGaugeVec::new(Opts::new(name, help), &["hop"]));
            // Every network has this hop, so the metric exists from the start.
            gauges.with_label_values(&["mixnet_entry"]).set(0);
            gauges
        };
        Self {
            stake: gauges("nym_api_hop_stake", "NYM among which clients choose a hop"),
            floor: gauges("nym_api_hop_floor", "NYM that the network demands of a hop; 0 if it demands none"),
        }
    }

    fn set(&self, report: &HopsReport) {
        for hop in &report.hops {
            for (gauges, amount) in [(&self.stake, hop.stake.unwrap_or(0)), (&self.floor, hop.floor)] {
                if hop.is_in_use() {
                    gauges.with_label_values(&[hop.service.name()]).set(amount.try_into().unwrap_or(i64::MAX));
                } else {
                    let _may_be_absent = gauges.remove_label_values(&[hop.service.name()]);
                }
            }
        }
    }
}

/// `None` without a table, and if the inputs are as `before`.
fn compute(
    snapshot: &Snapshot,
    asker: &nym_topology::Asker,
    before: Option<&Inputs>,
) -> Option<(Inputs, HopsReport, Document)> {
    let registry = snapshot.registry();
    let table = registry.stakes.as_ref()?;
    let list = snapshot.facts.approved.as_ref().unwrap_or_else(|| snapshot.own_list());
    let inputs = Some((list.hash(), registry.commitment.clone())).filter(|inputs| Some(inputs) != before)?;
    let bonds = registry.bonds().map(|bond| (bond.node_id, bond.node.clone())).collect();
    let committed = (bonds, registry.roles(), registry.scores.clone());
    let report = report_hops(&list.resolve((registry.interval, registry.key_rotation), committed, table, asker));
    let document = Document::json_only(&report);
    // Compressed here, so that no handler has to.
    document.json.gzip();
    Some((inputs, report, document))
}
