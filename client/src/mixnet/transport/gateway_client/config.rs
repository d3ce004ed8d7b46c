//! What a [`GatewayClient`](super::GatewayClient) is told.

use std::marker::PhantomData;
use std::time::Duration;

use nym_client_core::gateways::GatewayListeners;
use nym_credential_storage::Purse;

use crate::mixnet::transport::PATIENCE;
use crate::mixnet::{CredentialStorage, NodeIdentity};

/// Which gateway.
#[derive(Clone, Debug)]
pub struct GatewayConfig {
    /// Who it is.
    pub gateway_identity: NodeIdentity,
    /// Where it is.
    pub gateway_listeners: GatewayListeners,
}

/// How to treat it.
#[derive(Clone, Copy, Debug)]
pub struct GatewayClientConfig {
    pub(super) pays: bool,
    pub(super) patience: Duration,
    pub(super) comes_back: bool,
    pub(super) attempts: usize,
    pub(super) pause: Duration,
}

/// What it is paid with.
pub struct BandwidthController<C, St> {
    storage: St,
    pub(super) purse: Purse,
    chain: PhantomData<fn() -> C>,
}

impl GatewayConfig {
    /// See the fields.
    pub fn new(gateway_identity: NodeIdentity, gateway_listeners: GatewayListeners) -> Self {
        Self { gateway_identity, gateway_listeners }
    }
}

impl GatewayClientConfig {
    /// No tickets, half a minute for an answer, ten attempts to come back with five seconds between them.
    pub fn new_default() -> Self {
        Self { pays: false, patience: PATIENCE, comes_back: true, attempts: 10, pause: Duration::from_secs(5) }
    }

    /// Whether bandwidth is asked for without tickets.
    #[must_use]
    pub fn with_disabled_credentials_mode(self, is_disabled: bool) -> Self {
        Self { pays: !is_disabled, ..self }
    }

    /// How long an answer may take.
    #[must_use]
    pub fn with_response_timeout(self, patience: Duration) -> Self {
        Self { patience, ..self }
    }

    /// Whether sending connects again after the connection has broken.
    #[must_use]
    pub fn with_reconnection_on_failure(self, comes_back: bool) -> Self {
        Self { comes_back, ..self }
    }

    /// How often it tries.
    #[must_use]
    pub fn with_reconnection_attempts(self, attempts: usize) -> Self {
        Self { attempts, ..self }
    }

    /// The pause between two attempts.
    #[must_use]
    pub fn with_reconnection_backoff(self, pause: Duration) -> Self {
        Self { pause, ..self }
    }
}

impl Default for GatewayClientConfig {
    fn default() -> Self {
        Self::new_default()
    }
}

impl<C, St: CredentialStorage + 'static> BandwidthController<C, St> {
    /// With the tickets of a store, which must have their public data, too: the chain is not asked.
    pub fn new(storage: St, _chain: C) -> Self {
        Self { purse: Purse::new(storage.clone()), storage, chain: PhantomData }
    }

    /// The store.
    pub fn storage(&self) -> &St {
        &self.storage
    }
}
