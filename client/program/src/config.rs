//! A client's `config.toml`, with the tables of the published clients (3.5, 3.6).

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use nym_files::empty_is_none;
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::NodeIdentity;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use url::Url;

use crate::error::{Error, Result};

/// The file. A SOCKS5 client has its settings under `core`, a websocket client at the top.
#[derive(Default, Serialize, Deserialize)]
pub struct File {
    #[serde(default)]
    pub core: Config,
    #[serde(flatten)]
    pub top: Config,
    #[serde(default)]
    pub storage_paths: Paths,
}

/// What a client is told.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Config {
    pub client: Client,
    pub socks5: Socks5,
    pub socket: Socket,
    /// What differs from the default [`DebugConfig`].
    pub debug: toml::Table,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(default)]
pub struct Client {
    pub version: String,
    pub id: String,
    pub disabled_credentials_mode: bool,
    /// Unless they are empty, these two replace those of the network's description.
    pub nyxd_urls: Vec<Url>,
    pub nym_api_urls: Vec<Url>,
    #[serde(with = "empty_is_none")]
    pub env_file: Option<PathBuf>,
    #[serde(with = "empty_is_none")]
    pub network: Option<String>,
    /// Its identity in base58.
    #[serde(with = "empty_is_none")]
    pub gateway: Option<String>,
    pub force_tls: bool,
    pub allow_related: bool,
    pub require_stake_floors: bool,
    pub no_cover: bool,
    /// Ticketbooks other than the client's own.
    #[serde(with = "empty_is_none")]
    pub credentials_store: Option<PathBuf>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(default)]
pub struct Socks5 {
    /// An address or a name; without one, any exit in these countries or in all.
    #[serde(with = "empty_is_none")]
    pub provider_mix_address: Option<String>,
    pub countries: Vec<String>,
    pub bind_address: SocketAddr,
    pub send_anonymously: bool,
    pub optimistic: bool,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(default)]
pub struct Socket {
    pub socket_type: SocketType,
    pub listening_port: u16,
    pub host: IpAddr,
    #[serde(with = "empty_is_none")]
    pub token_file: Option<PathBuf>,
    pub allowed_origins: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SocketType {
    WebSocket,
    None,
}

/// Taken from the folder of the file, as `nym-cli ecash --client-config` does. What is empty has its usual place.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Paths {
    pub credentials_database: PathBuf,
    pub reply_surb_database: PathBuf,
    pub gateway_registrations: PathBuf,
    pub keys: Keys,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Keys {
    pub private_identity_key_file: PathBuf,
    pub public_identity_key_file: PathBuf,
    pub private_encryption_key_file: PathBuf,
    pub public_encryption_key_file: PathBuf,
    pub ack_key_file: PathBuf,
}

impl Config {
    pub fn gateway(&self) -> Result<Option<NodeIdentity>> {
        self.client
            .gateway
            .as_deref()
            .map(str::parse)
            .transpose()
            .map_err(|error| Error::value("client.gateway", error))
    }

    /// The settings that shape the traffic.
    pub fn traffic(&self) -> Result<DebugConfig> {
        let mut settings = json!(DebugConfig::default());
        replace(&mut settings, json!(self.debug), "debug")?;
        let mut config =
            DebugConfig::deserialize(settings).map_err(|error| Error::value("the [debug] table", error))?;
        config.traffic.disable_main_poisson_packet_distribution |= self.client.no_cover;
        config.cover_traffic.disable_loop_cover_traffic_stream |= self.client.no_cover;
        Ok(config)
    }
}

/// Puts what is written in the place of defaults. People write durations as `20ms`.
fn replace(setting: &mut Value, written: Value, name: &str) -> Result<()> {
    match written {
        Value::Object(table) => {
            for (key, written) in table {
                match setting.get_mut(&key) {
                    Some(setting) => replace(setting, written, &format!("{name}.{key}"))?,
                    None => tracing::warn!("{name}.{key} has no effect: this release has no such key"),
                }
            }
        }
        written if is_duration(setting) => {
            let duration = written.as_str().and_then(|text| humantime::parse_duration(text).ok());
            *setting = json!(duration.ok_or_else(|| Error::value(name, "write a duration like '1s 500ms'"))?);
        }
        written => *setting = written,
    }
    Ok(())
}

fn is_duration(default: &Value) -> bool {
    default.get("secs").is_some() || default.as_str().is_some_and(|text| humantime::parse_duration(text).is_ok())
}

impl Default for Client {
    fn default() -> Self {
        Self {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            id: String::new(),
            disabled_credentials_mode: true,
            nyxd_urls: Vec::new(),
            nym_api_urls: Vec::new(),
            env_file: None,
            network: None,
            gateway: None,
            force_tls: false,
            allow_related: false,
            require_stake_floors: false,
            no_cover: false,
            credentials_store: None,
        }
    }
}

impl Default for Socks5 {
    fn default() -> Self {
        let bind_address = (Ipv4Addr::LOCALHOST, 1080).into();
        Self {
            provider_mix_address: None,
            countries: Vec::new(),
            bind_address,
            send_anonymously: true,
            optimistic: false,
        }
    }
}

impl Default for Socket {
    fn default() -> Self {
        let (socket_type, host) = (SocketType::WebSocket, Ipv4Addr::LOCALHOST.into());
        Self { socket_type, listening_port: 1977, host, token_file: None, allowed_origins: Vec::new() }
    }
}
