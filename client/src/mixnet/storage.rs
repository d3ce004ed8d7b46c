//! What a client keeps between two starts: its keys, what it has agreed on with gateways, its tickets, and what answers need.

mod files;
mod format;
mod gateways;
mod keys;
mod paths;
mod replies;
mod scope;

use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
pub use files::{OnDiskPersistent, StoragePaths};
pub use gateways::{GatewaysDetails, GatewaysDetailsStore};
pub use keys::{InMemEphemeralKeys, OnDiskKeys};
use nym_client_core::gateways::{GatewayDetails, GatewayPublishedData, GatewayRegistration};
use nym_credential_storage::ReadyStorage;
use nym_packets::SessionKey;
pub use paths::{ClientKeysPaths, CommonClientPaths};
pub(super) use replies::Keeper;
pub use replies::{EmptyReplyStorage, ReplyStorage, ReplyStorageBackend};
pub(super) use scope::{Scope, derived_keys};
use scope::{record_scope, scope_store};
use time::OffsetDateTime;

use super::directory::Gateway;
use super::registrations::Registrations;
use super::{ClientKeys, CredentialStorage, KeyStore};
use crate::{Error, Result};

/// Where a client keeps what has to survive it: [`Ephemeral`], [`OnDiskPersistent`], or stores that a program puts together.
///
/// Keys that the client makes are in its address at its first gateway, and it derives others for every other gateway. Keys that a
/// program has put there, and those of a [`KeyStore`] of its own, are used at all gateways.
///
/// When a store fails with this crate's [`Error`], connecting fails. Any other error is logged and taken for "nothing is stored",
/// as programs for the published SDK expect: the client works, perhaps under a new address.
pub trait MixnetClientStorage: Clone + Send + Sync + 'static {
    /// For its keys.
    type KeyStore: KeyStore;
    /// For reply blocks.
    type ReplyStore: ReplyStorageBackend + Send + Sync;
    /// For ticketbooks.
    type CredentialStore: CredentialStorage;
    /// For registrations.
    type GatewaysDetailsStore: GatewaysDetailsStore + Sync;

    /// The stores that are used while the client runs.
    fn into_runtime_stores(self) -> (Self::ReplyStore, Self::CredentialStore, Self::GatewaysDetailsStore);

    /// That for keys.
    fn key_store(&self) -> &Self::KeyStore;

    /// That for reply blocks.
    fn reply_store(&self) -> &Self::ReplyStore;

    /// That for ticketbooks.
    fn credential_store(&self) -> &Self::CredentialStore;

    /// That for registrations.
    fn gateway_details_store(&self) -> &Self::GatewaysDetailsStore;

    /// What the clone of a builder gets.
    #[doc(hidden)]
    fn for_another_client(&self) -> Self {
        self.clone()
    }

    /// The folder that is locked, and that keeps the network's nodes.
    #[doc(hidden)]
    fn files(&self) -> Option<&OnDiskPersistent> {
        None
    }

    /// Whether the client's address ends with the process.
    #[doc(hidden)]
    fn is_temporary(&self) -> bool {
        false
    }
}

/// Nothing survives. Clones share what there is, but each clone of a builder is another client.
#[derive(Clone, Debug, Default)]
pub struct Ephemeral {
    keys: InMemEphemeralKeys,
    replies: EmptyReplyStorage,
    credentials: ReadyStorage,
    gateways: GatewaysDetails,
}

impl Ephemeral {
    /// An empty one.
    pub fn new() -> Self {
        Self::default()
    }
}

impl MixnetClientStorage for Ephemeral {
    type KeyStore = InMemEphemeralKeys;
    type ReplyStore = EmptyReplyStorage;
    type CredentialStore = ReadyStorage;
    type GatewaysDetailsStore = GatewaysDetails;

    fn into_runtime_stores(self) -> (EmptyReplyStorage, ReadyStorage, GatewaysDetails) {
        (self.replies, self.credentials, self.gateways)
    }

    fn key_store(&self) -> &InMemEphemeralKeys {
        &self.keys
    }

    fn reply_store(&self) -> &EmptyReplyStorage {
        &self.replies
    }

    fn credential_store(&self) -> &ReadyStorage {
        &self.credentials
    }

    fn gateway_details_store(&self) -> &GatewaysDetails {
        &self.gateways
    }

    fn for_another_client(&self) -> Self {
        Self::default()
    }

    fn is_temporary(&self) -> bool {
        true
    }
}

/// What the client needs of a storage, as an object, so that the client is compiled once.
#[async_trait]
pub(super) trait Store: Send + Sync {
    /// The keys that are there, or else `fresh`, which are kept then with this scope.
    async fn keys(&self, fresh: ClientKeys, scope: Scope) -> Result<ClientKeys>;

    /// `None` if there are keys, and nothing tells where they come from.
    fn key_scope(&self) -> Result<Option<Scope>>;

    /// Returns whether the scope was recorded.
    fn record_key_scope(&self, keys: &ClientKeys, scope: &Scope) -> bool;

    async fn registrations(&self) -> Result<Registrations>;

    async fn register(&self, gateway: &Gateway, key: &SessionKey) -> Result<()>;

    /// Notes which gateway is used and where it is, as far as that is not `known`.
    async fn activate(&self, gateway: &Gateway, known: &Registrations) -> Result<()>;

    /// Takes the storage for one client.
    fn keeper(&self) -> Result<Keeper>;

    fn topology_file(&self) -> Option<PathBuf>;

    /// Whether the client's address lasts, and with it the gateway that it publishes.
    fn is_stored(&self) -> bool;
}

#[async_trait]
impl<S: MixnetClientStorage> Store for S {
    async fn keys(&self, fresh: ClientKeys, scope: Scope) -> Result<ClientKeys> {
        let loading = self.key_store().load_keys();
        if let Ok(keys) = loading.await {
            return Ok(keys);
        }
        // First, or after a crash the keys would count as the application's.
        if self.key_scope()? == Some(Scope::Unused) {
            self.record_key_scope(&fresh, &scope);
        }
        let storing = self.key_store().store_keys(&fresh);
        tolerated(storing.await)?;
        Ok(fresh)
    }

    fn key_scope(&self) -> Result<Option<Scope>> {
        scope_store(self.key_store()).map_or(Ok(Some(Scope::Everywhere)), |store| store.scope())
    }

    fn record_key_scope(&self, keys: &ClientKeys, scope: &Scope) -> bool {
        scope_store(self.key_store()).is_some_and(|store| record_scope(store, keys, scope.clone()))
    }

    async fn registrations(&self) -> Result<Registrations> {
        let store = self.gateway_details_store();
        let active = tolerated(store.active_gateway().await)?.registration;
        let mut gateways = tolerated(store.all_gateways().await)?;
        gateways.extend(active.clone());
        Ok(Registrations { active: active.as_ref().map(GatewayRegistration::gateway_id), gateways })
    }

    async fn register(&self, gateway: &Gateway, key: &SessionKey) -> Result<()> {
        let published = GatewayPublishedData::new(gateway.listeners().ok_or(Error::GatewayWithUnknownEndpoint)?);
        let details = GatewayDetails::new_remote(gateway.identity, Arc::new(key.clone().into()), published);
        tolerated(self.gateway_details_store().store_gateway_details(&details.into()).await)
    }

    async fn activate(&self, gateway: &Gateway, known: &Registrations) -> Result<()> {
        let (store, identity) = (self.gateway_details_store(), gateway.identity);
        if known.active != Some(identity) {
            tolerated(store.set_active_gateway(&identity.to_base58_string()).await)?;
        }
        if let Some(GatewayDetails::Remote(stored)) = known.find(identity).map(|known| &known.details)
            && let (stored, Some(listeners)) = (&stored.published_data, gateway.listeners())
            && (stored.listeners != listeners || stored.expiration_timestamp < OffsetDateTime::now_utc())
            && let Err(error) =
                store.update_gateway_published_data(&identity, &GatewayPublishedData::new(listeners)).await
        {
            tracing::debug!(%error, "cannot update the gateway's stored address");
        }
        Ok(())
    }

    fn keeper(&self) -> Result<Keeper> {
        let claim = self.files().map(OnDiskPersistent::claim).transpose()?;
        Ok(Keeper::new(self.clone().into_runtime_stores().0, claim))
    }

    fn topology_file(&self) -> Option<PathBuf> {
        self.files().map(OnDiskPersistent::topology_file)
    }

    fn is_stored(&self) -> bool {
        !self.is_temporary()
    }
}

/// See [`MixnetClientStorage`].
fn tolerated<T: Default>(result: Result<T, impl std::error::Error + 'static>) -> Result<T> {
    result.or_else(|error| match Box::<dyn std::error::Error>::from(error).downcast::<Error>() {
        Ok(ours) => Err(*ours),
        Err(error) => {
            tracing::warn!(%error, "a custom store failed: continuing without it");
            Ok(T::default())
        }
    })
}
