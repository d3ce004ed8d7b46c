//! What a store keeps of a client's gateways (`docs/protocol/clients-and-exit.md` 2.3). It reads the clock, so browsers do not
//! have it.

use std::sync::Arc;

pub use nym_packets::SessionKey as SharedSymmetricKey;
use serde::{Deserialize, Serialize};
use time::{Duration, OffsetDateTime};
use url::Url;

use crate::{KeyFormatError, NodeIdentity};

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
pub enum BadGateway {
    /// The name is no identity.
    #[error("{gateway_id:?} is no gateway: give its identity in base58")]
    MalformedGatewayIdentity {
        /// The name.
        gateway_id: String,
        /// What is wrong with it.
        source: KeyFormatError,
    },
    /// No key was agreed on with it.
    #[error("the client is not registered with {gateway_id}: request that gateway, and connect")]
    MissingSharedKey {
        /// Its identity.
        gateway_id: String,
    },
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

    /// Whether it is behind a transport of the program.
    pub fn is_custom(&self) -> bool {
        matches!(self, Self::Custom(_))
    }
}

impl GatewayPublishedData {
    /// Good for a week.
    pub fn new(listeners: GatewayListeners) -> Self {
        Self { listeners, expiration_timestamp: OffsetDateTime::now_utc() + Duration::WEEK }
    }
}
