//! Settings as values.

use serde::{Deserialize, Serialize};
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

/// Settings as the files of programs have them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BaseClientConfig {
    /// Who the client is, and where its network.
    pub client: BaseClient,
    /// Settings that shape the traffic.
    #[serde(default)]
    pub debug: DebugConfig,
}

/// See [`BaseClientConfig`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say it")]
pub struct BaseClient {
    pub version: String,
    pub id: String,
    pub disabled_credentials_mode: bool,
    pub nyxd_urls: Vec<Url>,
    pub nym_api_urls: Vec<Url>,
}

impl Config {
    /// For a file, with these endpoints.
    pub fn as_base_client_config(&self, nyxd_urls: Vec<Url>, nym_api_urls: Vec<Url>) -> BaseClientConfig {
        let client = BaseClient {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            id: env!("CARGO_PKG_NAME").to_owned(),
            disabled_credentials_mode: !self.enabled_credentials_mode,
            nyxd_urls,
            nym_api_urls,
        };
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
