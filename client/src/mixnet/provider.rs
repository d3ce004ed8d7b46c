//! A provider of topologies for programs to wrap.

use std::sync::Arc;

use nym_api_requests::NymApiClient;
use nym_api_requests::directory::NodeRole;
use nym_net::{RelayOptions, Route};
use nym_topology::provider_trait::async_trait;
use nym_topology::{
    Entries, Follower, NymTopology, ReportedStakes, Settings, Sources, TopologyError, TopologyProvider,
};
use url::Url;

use super::relay::network_with;
use super::topology::percent;
use crate::config;

/// The nodes as nym-apis list them. **Nothing is verified**, whereas a client without a provider asks the chain.
/// The user's entry relays its requests if these are nym-apis of the environment's network. Others see this machine's IP address.
#[derive(Debug)]
pub struct NymApiTopologyProvider {
    config: NymApiTopologyProviderConfig,
    nym_apis: Vec<Url>,
    stakes: ReportedStakes,
}

/// Which of the listed nodes are provided.
#[derive(Clone, Copy, Debug)]
pub struct NymApiTopologyProviderConfig {
    /// Percent of its packets that a mixnode is said to deliver, at least.
    pub min_mixnode_performance: u8,
    /// The same for all other nodes.
    pub min_gateway_performance: u8,
    /// Also those that neither mix nor take clients.
    pub use_extended_topology: bool,
    /// Also gateways without a role in this epoch.
    pub ignore_egress_epoch_role: bool,
}

impl NymApiTopologyProvider {
    /// Asks these nym-apis, or without any those of the client, of which nothing else is used.
    pub fn new(
        config: impl Into<NymApiTopologyProviderConfig>,
        nym_api_urls: Vec<Url>,
        client: nym_http_api_client::Client,
    ) -> Self {
        let nym_apis = if nym_api_urls.is_empty() { client.base_urls().to_vec() } else { nym_api_urls };
        Self { config: config.into(), nym_apis, stakes: ReportedStakes::default() }
    }

    /// Changes nothing: this provider always asks for JSON.
    pub fn disable_bincode(&mut self) {}

    async fn read(&mut self) -> Result<NymTopology, TopologyError> {
        let (sources, config) = (Sources { nym_apis: self.nym_apis.clone(), chain: None }, self.config);
        let settings = Settings::for_client(&sources);
        let mut route = Route::direct();
        if let Some(network) = network_with(&self.nym_apis) {
            let entries = Entries::of_user(&network);
            route = entries.route(&network, RelayOptions::default());
            entries.prepare(&network, &route).await?;
        }
        let mut network = Arc::unwrap_or_clone(Follower::new(sources, settings, &route)?.read().await?);
        let apis: Vec<NymApiClient> =
            self.nym_apis.iter().map(|url| NymApiClient::new(url.clone(), &route)).collect::<Result<_, _>>()?;
        self.stakes.refresh(&apis, network.status.epoch).await;
        network.nodes.retain(|node| match node.role {
            NodeRole::Mixnode { .. } => node.performance >= percent(config.min_mixnode_performance),
            _ if node.performance < percent(config.min_gateway_performance) => false,
            NodeRole::EntryGateway | NodeRole::ExitGateway => true,
            _ => config.use_extended_topology || config.ignore_egress_epoch_role && node.entry.is_some(),
        });
        network.stakes = Arc::new(self.stakes.stakes());
        Ok(NymTopology::from(&network))
    }
}

#[async_trait]
impl TopologyProvider for NymApiTopologyProvider {
    async fn get_new_topology(&mut self) -> Option<NymTopology> {
        self.read().await.inspect_err(|error| tracing::warn!(%error, "no nym-api lists the nodes")).ok()
    }
}

impl From<config::Topology> for NymApiTopologyProviderConfig {
    fn from(settings: config::Topology) -> Self {
        Self {
            min_mixnode_performance: settings.minimum_mixnode_performance,
            min_gateway_performance: settings.minimum_gateway_performance,
            use_extended_topology: settings.use_extended_topology,
            ignore_egress_epoch_role: settings.ignore_egress_epoch_role,
        }
    }
}
