//! The exit policy on the chain (`docs/protocol/hops.md` §5).

use std::path::PathBuf;

use nym_net::Route;
use nyxd_client::network_monitors::contract::{EXIT_POLICY, Ports};
use nyxd_client::{AccountId, Block, ClientError};

use crate::chain::Chain;
use crate::{ChainSource, Settings, TopologyError};

/// Reads the ports that the quorum has opened: proved, or without a trust anchor as far as two endpoints agree.
#[derive(Debug)]
pub struct VotedPorts {
    chain: Chain,
    contract: AccountId,
}

impl VotedPorts {
    /// `None` in a network without a monitors contract. The latest verified block is kept in `trust_file`.
    ///
    /// # Errors
    /// Endpoints that are no URLs of an RPC.
    pub fn new(source: &ChainSource, trust_file: Option<PathBuf>) -> Result<Option<Self>, TopologyError> {
        let Some(contract) = source.monitors.clone() else { return Ok(None) };
        let chain = Chain::new(source.clone(), Settings::default().request_timeout, trust_file, &Route::direct())?;
        Ok(Some(Self { chain, contract }))
    }

    /// The contract that has them.
    pub fn contract(&self) -> &AccountId {
        &self.contract
    }

    /// The latest block and its list. Upstream's contract has none, nor ours before the first vote.
    ///
    /// # Errors
    /// The chain is out of reach, or its answer is not confirmed.
    pub async fn read(&self) -> Result<(Block, Option<Ports>), TopologyError> {
        let (block, stored) = self.chain.stored(&self.contract, EXIT_POLICY.as_slice()).await?;
        let ports = (!stored.is_empty()).then(|| serde_json::from_slice::<Ports>(&stored)).transpose();
        let malformed = |error: serde_json::Error| ClientError::Answer {
            what: "the exit policy".into(),
            reason: error.to_string(),
        };
        Ok((block, ports.map_err(malformed)?))
    }

    /// Whether the contract exists and has no list. In a new network both come with one block, which an endpoint may not know yet.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub async fn is_absent(&self) -> Result<bool, TopologyError> {
        let (deployed, version) = self.chain.stored(&self.contract, b"contract_info").await?;
        let (block, ports) = self.read().await?;
        Ok(!version.is_empty() && ports.is_none() && block.height >= deployed.height)
    }
}
