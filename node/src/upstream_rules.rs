//! The rules that a node relaxes on upstream's contracts, because upstream's monitors and clients depend on that (7.2).
//! On our contracts, and until the chain has been read, none of this applies.

mod agent_reads;
#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};

use agent_reads::AgentReads;
use nym_packets::PublicKey;
use nym_topology::Agent;
use parking_lot::RwLock;

/// Answers each question that depends on the kind of contracts.
#[derive(Debug, Default)]
pub(crate) struct UpstreamRules {
    is_upstream: AtomicBool,
    agents: RwLock<AgentKeys>,
    pub(crate) agent_reads: AgentReads,
}

#[derive(Debug, Default)]
struct AgentKeys {
    noise: HashSet<PublicKey>,
    identities: HashSet<[u8; 32]>,
}

impl UpstreamRules {
    /// Takes the kind of the mixnet contract, which was verified together with the node list.
    pub(crate) fn set_upstream(&self, is_upstream: bool) {
        if self.is_upstream.swap(is_upstream, Ordering::Relaxed) != is_upstream {
            let whose = if is_upstream { "upstream's" } else { "this project's" };
            tracing::info!("the contracts are {whose}, and so are the rules for monitors and clients");
        }
    }

    pub(crate) fn replace_agents(&self, agents: &[Agent]) {
        *self.agents.write() = AgentKeys {
            noise: agents.iter().map(|agent| PublicKey::from_bytes(agent.noise_key.x25519_pubkey)).collect(),
            identities: agents.iter().filter_map(|agent| agent.identity).collect(),
        };
    }

    /// Gives the node time to learn whether an unknown peer is an agent.
    pub(crate) async fn wait_for_agents(&self) {
        if self.apply() {
            self.agent_reads.wait().await;
        }
    }

    /// Whether the Noise link of this caller may repeat a header. The packet must also be
    /// [for an agent](crate::router::Router::is_for_agent).
    pub(crate) fn may_repeat(&self, caller: &PublicKey) -> bool {
        self.apply() && self.agents.read().noise.contains(caller)
    }

    /// Whether this client is an agent, whose sessions are neither charged nor stored.
    pub(crate) fn is_agent(&self, client: [u8; 32]) -> bool {
        self.apply() && self.agents.read().identities.contains(&client)
    }

    /// Whether tickets may lack the coin-index proof. A gateway that has had a payee knows that the ecash contract is ours,
    /// whatever an endpoint says.
    pub(crate) fn takes_unproved_tickets(&self, has_had_payee: bool) -> bool {
        self.apply() && !has_had_payee
    }

    /// Whether a VPN entry relays to a gateway. Upstream's clients use any gateway as either hop.
    pub(crate) fn relays_to(&self, is_exit: bool) -> bool {
        is_exit || self.apply()
    }

    /// Whether VPN peers with an entry ticket reach the internet, given the operator's setting. Upstream's probe and its
    /// one-hop tunnels pay with those.
    pub(crate) fn is_open_to_entry_peers(&self, is_always_exit: bool) -> bool {
        is_always_exit && self.apply()
    }

    fn apply(&self) -> bool {
        self.is_upstream.load(Ordering::Relaxed)
    }
}
