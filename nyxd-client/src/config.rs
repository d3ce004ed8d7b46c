//! Where the chain is, what it is called there, and how long to wait.

use std::time::Duration;

use nym_network::{ChainDetails, Network};
use url::Url;

use crate::{ClientError, GasPolicy};

/// The settings of a client.
#[derive(Clone, Debug)]
pub struct Config {
    /// CometBFT JSON-RPC over HTTP.
    pub rpc_url: Url,
    /// The RPC's websocket, listened to for inclusions; `None` means that blocks are polled.
    pub websocket_url: Option<Url>,
    /// The id that the chain must have for anything to be signed for it; `None` is whatever the node says.
    pub chain_id: Option<String>,
    /// Address prefix and denoms.
    pub chain: ChainDetails,
    /// Gas price and margins.
    pub gas: GasPolicy,
    /// How long one request may take.
    pub request_timeout: Duration,
    /// How long a transaction may take from its broadcast into a block.
    pub inclusion_timeout: Duration,
    /// How often a transaction is asked for while nothing is heard from the websocket.
    pub poll_interval: Duration,
    /// How often messages are signed while other transactions of the account keep taking their sequence.
    pub sequence_attempts: u32,
}

impl Config {
    /// A Nyx chain behind this RPC address, with the usual parameters (`docs/protocol/quorum-contracts.md §10.1`).
    pub fn new(rpc_url: Url) -> Self {
        let details = nym_network::NymNetworkDetails {
            endpoints: vec![nym_network::ValidatorDetails {
                nyxd_url: rpc_url.clone(),
                websocket_url: None,
                api_url: None,
            }],
            ..nym_network::NymNetworkDetails::new("")
        };
        let network = Network::from(details);
        Self {
            rpc_url,
            websocket_url: network.nyxd_websocket_url(),
            chain_id: None,
            chain: ChainDetails::nyx(),
            gas: GasPolicy::default(),
            request_timeout: Duration::from_secs(30),
            inclusion_timeout: Duration::from_secs(60),
            poll_interval: Duration::from_millis(500),
            sequence_attempts: 32,
        }
    }

    /// The chain of a network description.
    ///
    /// # Errors
    /// [`ClientError::NoEndpoint`] when the description names none.
    pub fn from_network(network: &Network) -> Result<Self, ClientError> {
        let rpc_url = network
            .nyxd_url()
            .ok_or_else(|| ClientError::NoEndpoint { network: network.details.network_name.clone() })?
            .clone();
        Ok(Self {
            websocket_url: network.nyxd_websocket_url(),
            chain_id: network.chain_id.clone(),
            chain: network.details.chain_details.clone(),
            ..Self::new(rpc_url)
        })
    }
}
