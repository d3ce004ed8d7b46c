//! The machines of monitors from outside the quorum (`docs/protocol/scores.md` §5).
//!
//! They are read apart from the nodes: whatever becomes of their contract, it cannot keep anybody from knowing the network.

use std::net::SocketAddr;

use nym_api_requests::directory::NoiseKey;
use nym_api_requests::quorum::key_of_base58;
use nym_net::Route;
use nyxd_client::network_monitors::NetworkMonitors;
use nyxd_client::network_monitors::contract::msg::QueryMsg;
use nyxd_client::{AccountId, ClientError, Policy};
use serde::Deserialize;

use crate::asking::is_allowed;
use crate::chain::Chain;
use crate::{ChainSource, Settings, TopologyError};

/// Entries that are read. Upstream's contract has no limit, and two entries for each agent.
const MAX_AGENTS: usize = 4096;

/// Reads where test packets may go.
#[derive(Debug)]
pub struct Agents {
    chain: Chain,
    contract: AccountId,
    local: bool,
}

/// One address of an agent.
#[derive(Clone, Copy, Debug)]
pub struct Agent {
    /// Where it takes packets.
    pub address: SocketAddr,
    /// Its key for links.
    pub noise_key: NoiseKey,
    /// Its identity as a gateway's client, which only upstream's contract lists.
    pub identity: Option<[u8; 32]>,
}

/// A page of either kind of contract.
#[derive(Deserialize)]
struct Page {
    authorised: Vec<Entry>,
    start_next_after: Option<SocketAddr>,
}

#[derive(Deserialize, PartialEq)]
struct Entry {
    mixnet_address: SocketAddr,
    bs58_x25519_noise: String,
    noise_version: u8,
    bs58_ed25519_identity: Option<String>,
}

impl Agents {
    /// `None` in a network without such a contract.
    ///
    /// # Errors
    /// Endpoints that are no URLs of an RPC.
    pub fn new(source: &ChainSource, settings: &Settings) -> Result<Option<Self>, TopologyError> {
        let Some(contract) = source.monitors.clone() else { return Ok(None) };
        Ok(Some(Self {
            chain: Chain::new(source.clone(), settings.request_timeout, None, &Route::direct())?,
            contract,
            local: settings.local,
        }))
    }

    /// Their addresses, keys and identities. Nobody can make nodes call into their own private networks.
    ///
    /// # Errors
    /// The chain is out of reach, or its endpoints disagree.
    pub async fn read_all(&self) -> Result<Vec<Agent>, TopologyError> {
        let listed = self
            .chain
            .agreed(Policy::TOPOLOGY, &|mixnet| {
                Box::pin(read_entries(NetworkMonitors::new(mixnet.ledger().clone(), self.contract.clone())))
            })
            .await?;
        let allowed = listed.value.into_iter().filter(|entry| is_allowed(entry.mixnet_address.ip(), self.local));
        Ok(allowed.filter_map(Entry::into_agent).collect())
    }
}

impl Entry {
    fn into_agent(self) -> Option<Agent> {
        let x25519_pubkey = key_of_base58(&self.bs58_x25519_noise)?;
        Some(Agent {
            address: self.mixnet_address,
            noise_key: NoiseKey { supported_version: self.noise_version, x25519_pubkey },
            identity: self.bs58_ed25519_identity.and_then(|identity| key_of_base58(&identity)),
        })
    }
}

async fn read_entries(monitors: NetworkMonitors) -> Result<Vec<Entry>, ClientError> {
    let (mut entries, mut start_next_after) = (Vec::new(), None);
    while entries.len() < MAX_AGENTS {
        let page: Page = monitors.ask(&QueryMsg::NetworkMonitorAgents { start_next_after, limit: None }).await?;
        start_next_after = page.start_next_after.filter(|_| !page.authorised.is_empty());
        entries.extend(page.authorised);
        if start_next_after.is_none() {
            break;
        }
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_agents_identity_is_optional() {
        let key = bs58::encode([7; 32]).into_string();
        for (written, read) in [(json!(key), Some([7; 32])), (json!(null), None), (json!("no key"), None)] {
            let entry = json!({
                "mixnet_address": "203.0.113.8:9000",
                "authorised_at": "1",
                "bs58_x25519_noise": key,
                "noise_version": 1,
                "bs58_ed25519_identity": written,
            });
            let entry: Entry = serde_json::from_value(entry).expect("it has upstream's form");
            assert_eq!(entry.into_agent().map(|agent| agent.identity), Some(read));
        }
    }
}
