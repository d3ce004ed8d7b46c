//! Settings as values.

mod base;

pub use base::{BaseClient, BaseClientConfig, InvalidTrafficModeFailure};
use url::Url;

#[cfg(doc)]
use super::MixnetClientBuilder;
use crate::{DebugConfig, NymNetworkDetails};

/// The most common settings as a value, for [`MixnetClientBuilder::config`].
#[derive(Clone, Debug)]
pub struct Config {
    /// See [`MixnetClientBuilder::request_gateway`].
    pub user_chosen_gateway: Option<String>,
    /// By default the environment's.
    pub network_details: NymNetworkDetails,
    /// See [`MixnetClientBuilder::credentials_mode`].
    pub enabled_credentials_mode: bool,
    /// Settings that shape the traffic.
    pub debug_config: DebugConfig,
}

impl Config {
    /// For a file, with these endpoints.
    pub fn as_base_client_config(&self, nyxd_urls: Vec<Url>, nym_api_urls: Vec<Url>) -> BaseClientConfig {
        let (id, version) = (env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"));
        let client = BaseClient::new(id, version, !self.enabled_credentials_mode, nyxd_urls, nym_api_urls);
        BaseClientConfig { client, debug: self.debug_config }
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            user_chosen_gateway: None,
            network_details: NymNetworkDetails::new_from_env(),
            enabled_credentials_mode: false,
            debug_config: DebugConfig::default(),
        }
    }
}
