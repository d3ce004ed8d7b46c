//! Who turns the epochs (`docs/protocol/epochs.md` §1).

use nym_mixnet_contract::msg::{EpochApprovals, ExecuteMsg, QueryMsg};
use nym_mixnet_contract::types::{EpochTransition, NodeId, Rewarders, WorkFactor};

use super::Mixnet;
use crate::contract::Sent;
use crate::{ClientError, Ledger};

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Mixnet<L> {
    /// Who may turn epochs, and how long they wait for each other.
    pub async fn rewarders(&self) -> Result<Rewarders, ClientError> {
        self.ask(&QueryMsg::GetRewarders {}).await
    }

    /// Who turns the epoch, since when, how far it has come, and who may follow.
    pub async fn epoch_transition(&self) -> Result<EpochTransition, ClientError> {
        self.ask(&QueryMsg::GetEpochTransition {}).await
    }

    /// The nodes of the rewarded set by ascending number, each with the work factor of its role.
    pub async fn work_factors(&self) -> Result<Vec<(NodeId, WorkFactor)>, ClientError> {
        self.ask(&QueryMsg::GetWorkFactors {}).await
    }

    /// The proposals for the current epoch; `None` in a contract that knows no approvals.
    pub async fn epoch_approvals(&self) -> Result<Option<EpochApprovals>, ClientError> {
        match self.ask(&QueryMsg::GetEpochApprovals {}).await {
            Err(error) if error.is_refusal() => Ok(None),
            answer => answer.map(Some),
        }
    }

    /// Says who turns the epochs. Admin only.
    pub async fn update_rewarders(&self, rewarders: Rewarders) -> Sent {
        self.execute(&ExecuteMsg::UpdateRewarders(rewarders), vec![], "updating rewarders").await
    }
}
