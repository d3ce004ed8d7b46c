//! One node loses packets while the signers measure; afterwards its score and its reward say so, to anybody.

use nym_mixnet_contract::types::{EpochId, NodeId};

use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::steps::Outcome;
use crate::words::nym;

/// Of a hundred packets.
const LOST: u8 = 30;

/// The node that is looked at.
pub struct Example {
    node_id: NodeId,
    epoch: EpochId,
    is_lossy: bool,
}

impl Example {
    /// The last node that has a role. It loses packets if it runs in this process, nothing `is_measured` yet, and `--lose` names
    /// no others.
    pub async fn choose(network: &Localnet, is_measured: bool) -> Result<Option<Self>, LocalnetError> {
        let Some((node_id, _)) = network.mixnet.rewarded_set().await?.roles().pop_last() else { return Ok(None) };
        let epoch = network.mixnet.current_interval().await?.interval.current_epoch_absolute_id();
        let loss = network.loss(node_id).await.ok().filter(|_| !is_measured && network.setup.lose.is_empty());
        Ok(Some(Self { node_id, epoch, is_lossy: loss.inspect(|loss| loss.set(LOST, LOST)).is_some() }))
    }

    /// Waits until all signers have each other's reports. Then the node is well again.
    pub async fn measure(&self, network: &Localnet) -> Result<((), Outcome), LocalnetError> {
        network.measured().await?;
        let mut detail = format!("{} signers report on {} nodes", network.signers.len(), network.nodes.len());
        if self.is_lossy {
            network.loss(self.node_id).await?.set(0, 0);
            detail += &format!(", while node {} loses {LOST} % of its packets", self.node_id);
        }
        Ok(((), Outcome::held(detail)))
    }

    /// What `nym-api score --explain` does, once the epoch is paid.
    pub async fn explain(&self, network: &Localnet) -> Result<((), Outcome), LocalnetError> {
        let Self { node_id, epoch, is_lossy } = *self;
        let explained = network.published().await?.explain(node_id, Some(epoch)).await?;
        let (score, reports) = (explained.explanation.listed, explained.explanation.reports.len());
        let is_plausible = !is_lossy || (40..=92).contains(&score.get());
        let Some(paid) = explained.paid.as_ref().filter(|_| is_plausible) else {
            return Ok(((), Outcome::broken(explained.to_string())));
        };
        let amount = nym((paid.operator + paid.delegates).to_uint_floor());
        let detail = format!("{reports} reports give node {node_id} the score {score} and a reward of {amount}");
        Ok(((), Outcome::of(&explained.differences, detail)))
    }
}
