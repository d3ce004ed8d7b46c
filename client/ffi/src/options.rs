//! What a client is told. It is JSON, so that a new option breaks no program that was compiled before.

use std::collections::BTreeMap;
use std::path::PathBuf;

use nym_network::{Network, NetworkChoice, NetworkError, NymNetworkDetails};
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::{MixnetClient, MixnetClientBuilder, StoragePaths};
use serde::Deserialize;

use crate::error::{Error, Result};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct Options {
    env_file: Option<PathBuf>,
    network: Option<String>,
    pub folder: Option<PathBuf>,
    gateway: Option<String>,
    ticket_store: Option<PathBuf>,
    no_cover: bool,
    allow_related: bool,
}

impl Options {
    pub fn read(json: &str) -> Result<Self> {
        serde_json::from_str(json).map_err(|error| Error::argument("options", error))
    }

    /// The environment is read but never written: each client of a process may have another network.
    pub fn network(&self) -> Result<NymNetworkDetails> {
        let network = match (self.env_file.clone(), self.network.clone()) {
            (None, None) => Network::from_process_env(),
            (env_file, network) => {
                NetworkChoice { env_file, network, ..NetworkChoice::default() }.resolve(&BTreeMap::new())
            }
        };
        network.map(|network| network.details).map_err(|error| match error {
            NetworkError::NotChosen => Error::argument(
                "no network is configured",
                "give the option envFile or network, or put the variables of an env file into the environment",
            ),
            error => Error::argument("options", error),
        })
    }

    pub fn builder(&self, network: NymNetworkDetails) -> MixnetClientBuilder {
        let mut config = DebugConfig::default();
        config.traffic.disable_main_poisson_packet_distribution = self.no_cover;
        config.cover_traffic.disable_loop_cover_traffic_stream = self.no_cover;
        let mut builder = MixnetClientBuilder::new_ephemeral()
            .network_details(network.into())
            .debug_config(config)
            .allow_related(self.allow_related);
        if let Some(gateway) = &self.gateway {
            builder = builder.request_gateway(gateway.clone());
        }
        if let Some(store) = &self.ticket_store {
            builder = builder.with_ticket_store(store.clone());
        }
        builder
    }

    pub async fn connect(&self, network: NymNetworkDetails) -> Result<MixnetClient> {
        let builder = self.builder(network);
        let Some(folder) = &self.folder else { return Ok(builder.build()?.connect_to_mixnet().await?) };
        let storage = StoragePaths::new_from_dir(folder)?.initialise_default_persistent_storage().await?;
        Ok(builder.set_storage(storage).build()?.connect_to_mixnet().await?)
    }
}
