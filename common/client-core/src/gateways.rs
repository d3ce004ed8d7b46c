//! What a store keeps of a client's gateways (`docs/protocol/clients-and-exit.md` 2.3). It reads the clock, so browsers do not
//! have it.

mod key;
mod rows;

use std::sync::Arc;

pub use key::{Nonce, SharedSymmetricKey};
pub use rows::*;
use serde::{Deserialize, Serialize};
use time::{Duration, OffsetDateTime};
use url::Url;

use crate::NodeIdentity;
use crate::ed25519::Ed25519RecoveryError;

/// The gateway in the address that a client had last.
#[derive(Clone, Debug, Default)]
pub struct ActiveGateway {
    /// `None` for a new client.
    pub registration: Option<GatewayRegistration>,
}

/// That a gateway knows the client.
#[derive(Clone, Debug)]
pub struct GatewayRegistration {
    /// Which, and by what key.
    pub details: GatewayDetails,
    /// Since when.
    pub registration_timestamp: OffsetDateTime,
}

/// How a client gets to a gateway.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "programs match on the published variants")]
pub enum GatewayDetails {
    /// By a websocket.
    Remote(RemoteGatewayDetails),
    /// By a transport of the program.
    Custom(CustomGatewayDetails),
}

/// A gateway behind a websocket.
#[derive(Clone, Debug)]
pub struct RemoteGatewayDetails {
    /// Its identity.
    pub gateway_id: NodeIdentity,
    /// The secret that both have agreed on.
    pub shared_key: Arc<SharedSymmetricKey>,
    /// Where it was.
    pub published_data: GatewayPublishedData,
}

/// A gateway behind a transport of the program.
#[derive(Clone, Debug)]
pub struct CustomGatewayDetails {
    /// Its identity.
    pub gateway_id: NodeIdentity,
    /// Whatever the program needs.
    pub data: Option<Vec<u8>>,
}

/// Which variant of [`GatewayDetails`]; as text `remote` or `custom`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[allow(missing_docs, reason = "as there")]
pub enum GatewayType {
    #[default]
    Remote,
    Custom,
}

/// Where a gateway was. It is for programs to read: a client goes by the network's list.
#[derive(Clone, Debug)]
pub struct GatewayPublishedData {
    /// Its websockets.
    pub listeners: GatewayListeners,
    /// When that is too old to rely on.
    pub expiration_timestamp: OffsetDateTime,
}

/// The websockets of a gateway.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatewayListeners {
    /// The first.
    pub primary: Url,
    /// Another.
    pub fallback: Option<Url>,
}

/// Why a store has no registration to give.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum BadGateway {
    #[error("{gateway_id:?} is not a valid gateway: give its identity in base58")]
    MalformedGatewayIdentity { gateway_id: String, source: Ed25519RecoveryError },
    #[error("the client is not registered with {gateway_id}: request that gateway, and connect")]
    MissingSharedKey { gateway_id: String },
    #[error("the stored key for gateway {gateway_id} is invalid: remove that registration")]
    MalformedSharedKeys { gateway_id: String, source: nym_packets::PacketError },
    #[error("a stored gateway is {typ:?}, and neither remote nor custom: remove that registration")]
    InvalidGatewayType { typ: String },
    #[error("{raw_listener:?}, which is stored for {gateway_id}, is not a URL: remove that registration")]
    MalformedListener { gateway_id: String, raw_listener: String, source: url::ParseError },
    #[error("{raw_listener:?}, which is stored for a gateway, is not a URL: remove that registration")]
    MalformedListenerNoId { raw_listener: String, source: url::ParseError },
}

impl GatewayRegistration {
    /// The gateway's identity.
    pub fn gateway_id(&self) -> NodeIdentity {
        self.details.gateway_id()
    }
}

impl From<GatewayDetails> for GatewayRegistration {
    fn from(details: GatewayDetails) -> Self {
        Self { details, registration_timestamp: OffsetDateTime::now_utc() }
    }
}

impl GatewayDetails {
    /// See [`RemoteGatewayDetails`].
    pub fn new_remote(
        gateway_id: NodeIdentity,
        shared_key: Arc<SharedSymmetricKey>,
        published_data: GatewayPublishedData,
    ) -> Self {
        Self::Remote(RemoteGatewayDetails { gateway_id, shared_key, published_data })
    }

    /// See [`CustomGatewayDetails`].
    pub fn new_custom(gateway_id: NodeIdentity, data: Option<Vec<u8>>) -> Self {
        Self::Custom(CustomGatewayDetails { gateway_id, data })
    }

    /// The gateway's identity.
    pub fn gateway_id(&self) -> NodeIdentity {
        match self {
            Self::Remote(remote) => remote.gateway_id,
            Self::Custom(custom) => custom.gateway_id,
        }
    }

    /// The secret of a gateway behind a websocket.
    pub fn shared_key(&self) -> Option<&SharedSymmetricKey> {
        match self {
            Self::Remote(remote) => Some(&remote.shared_key),
            Self::Custom(_) => None,
        }
    }

    /// When what is known of its websockets is too old. The name is spelt as published.
    pub fn details_exipration(&self) -> Option<OffsetDateTime> {
        match self {
            Self::Remote(remote) => Some(remote.published_data.expiration_timestamp),
            Self::Custom(_) => None,
        }
    }

    /// Which variant.
    pub fn typ(&self) -> GatewayType {
        if self.is_custom() { GatewayType::Custom } else { GatewayType::Remote }
    }

    /// Whether it is behind a transport of the program.
    pub fn is_custom(&self) -> bool {
        matches!(self, Self::Custom(_))
    }
}

impl CustomGatewayDetails {
    /// Without data.
    pub fn new(gateway_id: NodeIdentity) -> Self {
        Self { gateway_id, data: None }
    }
}

impl std::fmt::Display for GatewayType {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.pad(match self {
            Self::Remote => "remote",
            Self::Custom => "custom",
        })
    }
}

impl std::str::FromStr for GatewayType {
    type Err = BadGateway;

    fn from_str(text: &str) -> Result<Self, BadGateway> {
        let named = [Self::Remote, Self::Custom].into_iter().find(|kind| kind.to_string() == text);
        named.ok_or_else(|| BadGateway::InvalidGatewayType { typ: text.to_owned() })
    }
}

/// The gateway that a store knows by this text.
///
/// # Errors
/// [`BadGateway::MalformedGatewayIdentity`].
pub fn gateway_named(gateway_id: &str) -> Result<NodeIdentity, BadGateway> {
    gateway_id
        .parse()
        .map_err(|source| BadGateway::MalformedGatewayIdentity { gateway_id: gateway_id.to_owned(), source })
}

impl GatewayPublishedData {
    /// Good for a week.
    pub fn new(listeners: GatewayListeners) -> Self {
        Self { listeners, expiration_timestamp: OffsetDateTime::now_utc() + Duration::WEEK }
    }
}
