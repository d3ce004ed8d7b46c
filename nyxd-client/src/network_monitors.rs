//! The network-monitors contract: who tests nodes from outside the quorum (`docs/protocol/nym-api.md` §6.4).

use futures::{StreamExt as _, TryStreamExt as _};
pub use nym_network_monitors_contract as contract;
use nym_network_monitors_contract::msg::{Agent, Agents, ExecuteMsg, Orchestrator, Orchestrators, QueryMsg};
use nym_network_monitors_contract::{AGENTS_PAGE, EXIT_POLICY, MOST_AGENTS, MOST_ORCHESTRATORS, Ports};

use crate::{ClientError, Contract, Ledger, QueryClient};

/// The network-monitors contract, on any ledger.
pub type NetworkMonitors<L = QueryClient> = Contract<(QueryMsg, ExecuteMsg), L>;

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> NetworkMonitors<L> {
    /// Who may submit results.
    pub async fn orchestrators(&self) -> Result<Vec<Orchestrator>, ClientError> {
        Ok(self.ask::<Orchestrators>(&QueryMsg::NetworkMonitorOrchestrators {}).await?.authorised)
    }

    /// The ports that exits without a policy of their own connect to. `None` until the first are set, and on upstream's contract.
    pub async fn exit_policy(&self) -> Result<Option<Ports>, ClientError> {
        self.stored_value(EXIT_POLICY.as_slice(), "the exit policy").await
    }

    /// Where nodes forward test packets to.
    pub async fn agents(&self) -> Result<Vec<Agent>, ClientError> {
        let question = |limit, start_next_after| QueryMsg::NetworkMonitorAgents { start_next_after, limit };
        let agents = self.list(AGENTS_PAGE, question, |page: Agents| (page.authorised, page.start_next_after));
        agents.take(MOST_ORCHESTRATORS * MOST_AGENTS).try_collect().await
    }
}
