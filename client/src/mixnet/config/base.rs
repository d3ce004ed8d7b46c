//! Settings as the files of programs have them, with the usual changes to them (`docs/protocol/clients-and-exit.md` 2.5).

use std::time::Duration;

use serde::{Deserialize, Serialize};
use url::Url;

use crate::config::PacketSize;
use crate::mixnet::{PacketType, Recipient};
use crate::{DebugConfig, ForgetMe, NymNetworkDetails};

/// All of them.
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
    #[serde(default)]
    pub disabled_credentials_mode: bool,
    #[serde(alias = "validator_urls")]
    pub nyxd_urls: Vec<Url>,
    #[serde(alias = "validator_api_urls")]
    pub nym_api_urls: Vec<Url>,
}

/// Modes that contradict each other.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum InvalidTrafficModeFailure {
    #[error("the medium mode and the fast one have different delays: choose one")]
    MediumToggleWithFastMode,
    #[error("the medium mode has some cover traffic: choose it, or no cover")]
    MediumToggleWithNoCover,
}

impl BaseClient {
    /// See the fields.
    pub fn new<S: Into<String>>(
        id: S,
        version: S,
        disabled_credentials_mode: bool,
        nyxd_urls: Vec<Url>,
        nym_api_urls: Vec<Url>,
    ) -> Self {
        Self { version: version.into(), id: id.into(), disabled_credentials_mode, nyxd_urls, nym_api_urls }
    }

    /// For the live network, without tickets.
    pub fn new_default(id: impl Into<String>, version: impl Into<String>) -> Self {
        let endpoints = NymNetworkDetails::new_mainnet().endpoints;
        let chains = endpoints.iter().map(|endpoint| endpoint.nyxd_url()).collect();
        Self::new(id.into(), version.into(), true, chains, endpoints.iter().filter_map(|at| at.api_url()).collect())
    }
}

/// A mode: one method that sets it, and one by value that does so if it is told to.
macro_rules! modes {
    ($($(#[$what:meta])+ $set:ident, $with:ident, |$config:ident| $change:block)+) => {$(
        $(#[$what])+
        pub fn $set(&mut self) {
            let $config = &mut self.debug;
            $change
        }

        /// The same by value, if it is wanted.
        #[must_use]
        pub fn $with(mut self, is_wanted: bool) -> Self {
            if is_wanted {
                self.$set();
            }
            self
        }
    )+};
}

/// Each of these makes the client's traffic differ from that of others, and **most make it easier to follow**.
impl BaseClientConfig {
    modes! {
        /// Packets leave when they are made.
        set_no_poisson_process, with_disabled_poisson_process, |config| {
            config.traffic.disable_main_poisson_packet_distribution = true;
        }
        /// The same, and there are no others.
        set_no_cover_traffic, with_disabled_cover_traffic, |config| {
            config.traffic.disable_main_poisson_packet_distribution = true;
            config.cover_traffic.disable_loop_cover_traffic_stream = true;
        }
        /// The same, but for one in five seconds.
        set_no_cover_traffic_with_keepalive, with_disabled_cover_traffic_with_keepalive, |config| {
            config.traffic.disable_main_poisson_packet_distribution = true;
            config.cover_traffic.loop_cover_traffic_average_delay = Duration::from_secs(5);
        }
        /// Nodes do not mix the client's packets.
        set_no_per_hop_delays, with_no_per_hop_delays, |config| {
            config.traffic.average_packet_delay = Duration::ZERO;
            config.acknowledgements.average_ack_delay = Duration::ZERO;
        }
        /// The fast mode: 250 packets a second, shorter delays, and hardly any packets besides.
        set_high_default_traffic_volume, with_high_default_traffic_volume, |config| {
            config.traffic.message_sending_average_delay = Duration::from_millis(4);
            config.traffic.average_packet_delay = Duration::from_millis(10);
            config.cover_traffic.loop_cover_traffic_average_delay = Duration::from_secs(2000);
        }
    }

    /// The medium mode: a packet of cover in five seconds, no mixing, and packets of 16 KiB where they fit.
    pub fn set_experimental_medium_toggle(&mut self) {
        self.set_secondary_packet_size(Some(PacketSize::ExtendedPacket16));
        self.set_no_per_hop_delays();
        self.set_no_cover_traffic_with_keepalive();
    }

    /// Sets the modes that are wanted.
    ///
    /// # Errors
    /// The medium one with one of the last two. Nothing is changed then.
    pub fn try_apply_traffic_modes(
        &mut self,
        no_poisson: bool,
        medium: bool,
        fast: bool,
        no_cover: bool,
    ) -> Result<(), InvalidTrafficModeFailure> {
        match (medium, fast, no_cover) {
            (true, true, _) => return Err(InvalidTrafficModeFailure::MediumToggleWithFastMode),
            (true, _, true) => return Err(InvalidTrafficModeFailure::MediumToggleWithNoCover),
            (true, ..) => self.set_experimental_medium_toggle(),
            (false, ..) => {}
        }
        let changed = self.clone().with_disabled_poisson_process(no_poisson).with_high_default_traffic_volume(fast);
        *self = changed.with_disabled_cover_traffic(no_cover);
        Ok(())
    }
}

/// Methods that put their parameter into a field: in place, by value, or both.
macro_rules! fields {
    ($($(set $set:ident)? $(with $with:ident)?: $type:ty => $path:tt;)+) => {$(
        $(fields!(@set $set, $type, $path);)?
        $(fields!(@with $with, $type, $path);)?
    )+};
    (@set $set:ident, $type:ty, ($($field:ident).+)) => {
        #[doc = concat!("Sets `", stringify!($($field).+), "`.")]
        pub fn $set(&mut self, value: $type) {
            self.$($field).+ = value.into();
        }
    };
    (@with $with:ident, $type:ty, ($($field:ident).+)) => {
        #[doc = concat!("With this `", stringify!($($field).+), "`.")]
        #[must_use]
        pub fn $with(mut self, value: $type) -> Self {
            self.$($field).+ = value;
            self
        }
    };
}

impl BaseClientConfig {
    /// As [`BaseClient::new_default`], with the usual traffic.
    pub fn new(id: impl Into<String>, version: impl Into<String>) -> Self {
        Self::from_client_config(BaseClient::new_default(id, version), DebugConfig::default())
    }

    /// See the fields.
    pub fn from_client_config(client: BaseClient, debug: DebugConfig) -> Self {
        Self { client, debug }
    }

    /// As [`DebugConfig::validate`].
    pub fn validate(&self) -> bool {
        self.debug.validate()
    }

    /// The client's name.
    pub fn get_id(&self) -> String {
        self.client.id.clone()
    }

    /// Whether it has no tickets.
    pub fn get_disabled_credentials_mode(&self) -> bool {
        self.client.disabled_credentials_mode
    }

    /// The endpoints of the chain.
    pub fn get_validator_endpoints(&self) -> Vec<Url> {
        self.client.nyxd_urls.clone()
    }

    /// The nym-apis.
    pub fn get_nym_api_endpoints(&self) -> Vec<Url> {
        self.client.nym_api_urls.clone()
    }

    /// With a collector of statistics, which gets none.
    #[must_use]
    pub fn with_enabled_stats_reporting_address(mut self, collector: Recipient) -> Self {
        let reporting = &mut self.debug.stats_reporting;
        (reporting.enabled, reporting.provider_address) = (true, Some(collector));
        self
    }

    fields! {
        set set_custom_version: &str => (client.version);
        set set_custom_nyxd with with_custom_nyxd: Vec<Url> => (client.nyxd_urls);
        set set_custom_nym_apis with with_custom_nym_apis: Vec<Url> => (client.nym_api_urls);
        with with_disabled_credentials: bool => (client.disabled_credentials_mode);
        with with_debug_config: DebugConfig => (debug);
        with with_forget_me: ForgetMe => (debug.forget_me);
        with with_packet_type: PacketType => (debug.traffic.packet_type);
        with with_disabled_topology_refresh: bool => (debug.topology.disable_refreshing);
        set set_secondary_packet_size with with_secondary_packet_size: Option<PacketSize> => (debug.traffic.secondary_packet_size);
    }
}
