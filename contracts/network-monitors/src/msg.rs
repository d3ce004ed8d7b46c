//! Messages and answers.

use std::net::SocketAddr;

use cosmwasm_schema::{QueryResponses, cw_serde};
use cosmwasm_std::{Addr, Timestamp};

/// The sender becomes the admin.
#[cw_serde]
pub struct InstantiateMsg {
    /// The first orchestrator.
    pub orchestrator_address: String,
}

/// Changes of the lists.
#[cw_serde]
#[allow(missing_docs, reason = "members are those of `Orchestrator` and `Agent`")]
pub enum ExecuteMsg {
    /// The admin hands over at once: a wrong address is final.
    UpdateAdmin { admin: String },
    /// The admin offers to hand over, or takes the offer back.
    OfferAdmin { admin: Option<String> },
    /// Who was offered it becomes the admin.
    AcceptAdmin {},
    /// The admin lists an orchestrator. One that is listed stays as it is.
    AuthoriseNetworkMonitorOrchestrator { address: String },
    /// The admin removes an orchestrator and its agents.
    RevokeNetworkMonitorOrchestrator { address: String },
    /// An orchestrator names the key that signs its results.
    UpdateOrchestratorIdentityKey { key: String },
    /// An orchestrator lists an agent, or changes one of its own.
    AuthoriseNetworkMonitor { mixnet_address: SocketAddr, bs58_x25519_noise: String, noise_version: u8 },
    /// The admin removes an agent, or an orchestrator one of its own.
    RevokeNetworkMonitor { address: SocketAddr },
    /// The admin removes all agents, or an orchestrator all of its own.
    RevokeAllNetworkMonitors,
    /// The admin adds ports to the exit policy and removes others. All further ports stay as they are. Each list is like
    /// `22,80-81`, or empty.
    UpdateExitPolicy { open: String, close: String },
}

/// Questions.
#[cw_serde]
#[derive(QueryResponses)]
pub enum QueryMsg {
    /// Who administers the contract.
    #[returns(cw_controllers::AdminResponse)]
    Admin {},
    /// All orchestrators.
    #[returns(Orchestrators)]
    NetworkMonitorOrchestrators {},
    /// Agents by address, IPv4 first.
    #[returns(Agents)]
    NetworkMonitorAgents {
        /// The last address of the page before.
        start_next_after: Option<SocketAddr>,
        /// 100 unless said, 200 at most.
        limit: Option<u32>,
    },
    /// The ports that exits connect to.
    #[returns(ExitPolicy)]
    ExitPolicy {},
}

/// What exits without a policy of their own connect to.
#[cw_serde]
pub struct ExitPolicy {
    /// Ascending ranges, like `22,80-81`. Null until the admin has set any.
    pub ports: Option<String>,
}

/// Nothing has to be said.
#[cw_serde]
pub struct MigrateMsg {}

/// Who directs tests and submits their results.
#[cw_serde]
pub struct Orchestrator {
    /// Its account.
    pub address: Addr,
    /// The ed25519 key that signs its results, in base58.
    pub identity_key: Option<String>,
    /// Since when it is listed.
    pub authorised_at: Timestamp,
}

/// A machine that sends packets through nodes and gets them back.
#[cw_serde]
pub struct Agent {
    /// Where it takes packets.
    pub mixnet_address: SocketAddr,
    /// Its orchestrator.
    pub authorised_by: Addr,
    /// When this entry was written.
    pub authorised_at: Timestamp,
    /// Its key for links.
    pub bs58_x25519_noise: String,
    /// The version of Noise that it speaks.
    pub noise_version: u8,
}

/// All orchestrators.
#[cw_serde]
pub struct Orchestrators {
    /// By account.
    pub authorised: Vec<Orchestrator>,
}

/// A page of agents.
#[cw_serde]
pub struct Agents {
    /// By address.
    pub authorised: Vec<Agent>,
    /// The last address.
    pub start_next_after: Option<SocketAddr>,
}
