//! A follower's copy of the stakes (`docs/protocol/hops.md` §1).

use std::sync::Arc;

use nym_client_core::Stakes;

use super::Follower;
use crate::chain::{Agreed, Chain, Head};
use crate::stakes::{ReportedStakes, StakeTable};
use crate::{Topology, TopologyError};

/// What a follower has downloaded in this run. After a restart it asks for what all others do, whatever it has stored.
#[derive(Debug, Default)]
pub(super) struct HeldStakes {
    pub(super) table: Option<StakeTable>,
    reported: ReportedStakes,
}

impl HeldStakes {
    pub(super) fn of(&self, head: &Head) -> Option<StakeTable> {
        self.table.clone().filter(|table| Some(table.hash()) == head.stakes)
    }
}

impl Follower {
    /// Adds the stakes and the exits' ports.
    pub(super) fn complete(&self, topology: Topology) -> Arc<Topology> {
        let stakes = match (self.known.as_ref().and_then(|known| known.stakes.as_ref()), &self.stakes) {
            (Some(table), _) => table.stakes(&topology.nodes, &self.descriptions),
            // The clients in a gateway choose only mixnodes.
            (None, Some(_)) if self.has_only_reported_stakes() && self.cache.is_some() => Stakes::reported([]),
            (None, Some(held)) if self.has_only_reported_stakes() => held.reported.stakes(),
            (None, _) => Stakes::default(),
        };
        Arc::new(Topology { stakes: Arc::new(stakes), ports: self.ports.ports.clone(), ..topology })
    }

    /// Makes it read the stakes with every topology, and the exits' ports in every epoch. It then uses no reading whose table it cannot get.
    pub fn with_stakes(self) -> Self {
        Self { stakes: Some(HeldStakes::default()), ..self }
    }

    /// The table that this head names: from a server if possible, and otherwise from the chain. A reading without it is not used.
    pub(super) async fn require_stakes(
        &mut self,
        chain: &Chain,
        head: &Agreed<Head>,
    ) -> Result<Option<StakeTable>, TopologyError> {
        let (Some(held), Some(hash)) = (&mut self.stakes, head.value.stakes) else { return Ok(None) };
        if held.of(&head.value).is_none() {
            held.table = match self.mirrors.stakes(hash).await {
                Some(table) => Some(table),
                None => Some(chain.stakes(hash, head.height).await?),
            };
        }
        Ok(held.table.clone())
    }

    pub(super) async fn refresh_reported_stakes(&mut self, epoch: u32) {
        let is_needed = self.has_only_reported_stakes() && self.cache.is_none();
        if let Some(held) = self.stakes.as_mut().filter(|_| is_needed) {
            held.reported.refresh(&self.apis, epoch).await;
        }
    }

    fn has_only_reported_stakes(&self) -> bool {
        self.source.chain().is_none() || self.known.as_ref().is_some_and(|known| known.registry.is_upstream)
    }
}
