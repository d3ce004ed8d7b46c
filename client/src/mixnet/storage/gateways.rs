//! Where a client's registrations with gateways are kept.

mod published;

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use nym_client_core::gateways::{
    ActiveGateway, BadGateway, GatewayDetails, GatewayListeners, GatewayPublishedData, GatewayRegistration,
    gateway_named,
};
use nym_files::{read, write_private};
use nym_io::disk::blocking;
use nym_packets::SessionKey;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;
use zeroize::{Zeroize, Zeroizing};

use super::files::{extended, in_its_folder};
use super::format;
use crate::mixnet::NodeIdentity;
use crate::{ClientCoreError, Error, Result};

/// Registrations that are kept; the oldest goes first.
const MOST_KEPT: usize = 64;

/// Keeps registrations. Gateways are named by their identities in base58.
#[async_trait]
pub trait GatewaysDetailsStore {
    /// Why it does not.
    type StorageError: std::error::Error + From<BadGateway> + Send + Sync + 'static;

    /// The one in the client's address.
    async fn active_gateway(&self) -> Result<ActiveGateway, Self::StorageError>;

    /// Makes a stored one that.
    async fn set_active_gateway(&self, gateway_id: &str) -> Result<(), Self::StorageError>;

    /// All of them.
    async fn all_gateways(&self) -> Result<Vec<GatewayRegistration>, Self::StorageError>;

    /// Their identities.
    async fn all_gateways_identities(&self) -> Result<Vec<NodeIdentity>, Self::StorageError> {
        Ok(self.all_gateways().await?.iter().map(GatewayRegistration::gateway_id).collect())
    }

    /// Whether there is one with this gateway.
    async fn has_gateway_details(&self, gateway_id: &str) -> Result<bool, Self::StorageError>;

    /// The one with this gateway.
    async fn load_gateway_details(&self, gateway_id: &str) -> Result<GatewayRegistration, Self::StorageError>;

    /// Keeps one, in the place of an earlier one with the same gateway.
    async fn store_gateway_details(&self, details: &GatewayRegistration) -> Result<(), Self::StorageError>;

    /// Notes where a gateway is now.
    async fn update_gateway_published_data(
        &self,
        gateway_id: &NodeIdentity,
        published: &GatewayPublishedData,
    ) -> Result<(), Self::StorageError>;

    /// Forgets one.
    async fn remove_gateway_details(&self, gateway_id: &str) -> Result<(), Self::StorageError>;
}

/// Registrations in a file or, by default, in memory. Clones share them.
#[derive(Clone, Default)]
pub struct GatewaysDetails {
    /// The file as the program has named it. The client's lock goes by this.
    pub(super) named: Option<PathBuf>,
    file: Option<PathBuf>,
    content: Arc<Mutex<Content>>,
}

#[derive(Default, Serialize, Deserialize)]
struct Content {
    #[serde(serialize_with = "as_optional_text")]
    active: Option<NodeIdentity>,
    /// The latest first.
    gateways: Vec<Entry>,
}

/// Times are Unix seconds.
#[derive(Serialize, Deserialize)]
struct Entry {
    #[serde(with = "crate::mixnet::ed25519::bs58_ed25519_pubkey")]
    gateway: NodeIdentity,
    session_key: Option<[u8; 32]>,
    registered: Option<i64>,
    /// With when they expire.
    listeners: Option<(GatewayListeners, i64)>,
    custom: Option<Vec<u8>>,
}

#[async_trait]
impl GatewaysDetailsStore for GatewaysDetails {
    type StorageError = Error;

    async fn active_gateway(&self) -> Result<ActiveGateway> {
        self.look(|content| {
            let active = content.gateways.iter().find(|entry| Some(entry.gateway) == content.active);
            Ok(ActiveGateway { registration: active.map(Entry::registration) })
        })
        .await
    }

    async fn set_active_gateway(&self, gateway_id: &str) -> Result<()> {
        let gateway = gateway_named(gateway_id)?;
        self.change(move |content| {
            content.active = Some(content.entry(gateway)?.gateway);
            Ok(())
        })
        .await
    }

    async fn all_gateways(&self) -> Result<Vec<GatewayRegistration>> {
        self.look(|content| Ok(content.gateways.iter().map(Entry::registration).collect())).await
    }

    async fn has_gateway_details(&self, gateway_id: &str) -> Result<bool> {
        let gateway = gateway_named(gateway_id)?;
        self.look(move |content| Ok(content.entry(gateway).is_ok())).await
    }

    async fn load_gateway_details(&self, gateway_id: &str) -> Result<GatewayRegistration> {
        let gateway = gateway_named(gateway_id)?;
        self.look(move |content| Ok(content.entry(gateway)?.registration())).await
    }

    async fn store_gateway_details(&self, details: &GatewayRegistration) -> Result<()> {
        let new = Entry::of(details);
        self.change(move |Content { gateways, .. }| {
            gateways.retain(|entry| entry.gateway != new.gateway);
            gateways.insert(0, new);
            gateways.truncate(MOST_KEPT);
            Ok(())
        })
        .await
    }

    async fn update_gateway_published_data(
        &self,
        gateway_id: &NodeIdentity,
        published: &GatewayPublishedData,
    ) -> Result<()> {
        let gateway = *gateway_id;
        let listeners = listeners(published);
        self.change(move |content| content.entry(gateway).map(|entry| entry.listeners = Some(listeners))).await
    }

    async fn remove_gateway_details(&self, gateway_id: &str) -> Result<()> {
        let gateway = gateway_named(gateway_id)?;
        self.change(move |content| {
            content.gateways.retain(|entry| entry.gateway != gateway);
            content.active.take_if(|active| *active == gateway);
            Ok(())
        })
        .await
    }
}

impl GatewaysDetails {
    /// In this file. If there is none yet, it begins with the registrations of the published client, so that a program that comes
    /// from there keeps its address. That client's database is only read. It may be the file that is named; ours is beside it then.
    ///
    /// # Errors
    /// The folder cannot be made or has a newer format, or such a database cannot be read.
    pub async fn init(file: impl AsRef<Path>) -> Result<Self> {
        let named = in_its_folder(file.as_ref())?;
        let beside = extended(&named, ".json");
        let (file, database) = if beside.exists() || published::is_database(&named)? {
            (beside, named.clone())
        } else {
            (named.clone(), named.with_file_name(published::USUAL_NAME))
        };
        let store = Self { named: Some(named), file: Some(file.clone()), content: Arc::default() };
        if !file.exists() && database.try_exists().map_err(|error| unusable(&database, &error))? {
            let (active, gateways) =
                published::registrations(&database).await.map_err(|error| unusable(&database, &*error))?;
            store
                .change(move |content| {
                    *content = Content { active, gateways: gateways.iter().take(MOST_KEPT).map(Entry::of).collect() };
                    Ok(())
                })
                .await?;
        }
        format::record(&file);
        Ok(store)
    }

    pub(super) fn identities(&self) -> Result<Vec<NodeIdentity>> {
        self.look_now(|content| Ok(content.gateways.iter().map(|entry| entry.gateway).collect()))
    }

    async fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&mut Content) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        if self.file.is_none() {
            return self.look_now(look);
        }
        let store = self.clone();
        blocking(move || store.look_now(look)).await
    }

    fn look_now<T>(&self, look: impl FnOnce(&mut Content) -> Result<T>) -> Result<T> {
        let mut content = self.content.lock();
        if let Some(path) = &self.file {
            let stored = read(path)?.map(|json| Content::read(&json)).transpose();
            *content = stored.map_err(|error| unusable(path, &error))?.unwrap_or_default();
        }
        look(&mut content)
    }

    async fn change(&self, change: impl FnOnce(&mut Content) -> Result<()> + Send + 'static) -> Result<()> {
        let store = self.clone();
        blocking(move || store.change_now(change)).await
    }

    fn change_now(&self, change: impl FnOnce(&mut Content) -> Result<()>) -> Result<()> {
        self.look_now(|content| {
            change(content)?;
            let Some(file) = &self.file else { return Ok(()) };
            Ok(write_private(file, &Zeroizing::new(serde_json::to_vec(content).expect("keys are JSON")))?)
        })
    }
}

fn as_optional_text<S: serde::Serializer>(gateway: &Option<NodeIdentity>, serializer: S) -> Result<S::Ok, S::Error> {
    gateway.map(NodeIdentity::to_base58_string).serialize(serializer)
}

impl fmt::Debug for GatewaysDetails {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("GatewaysDetails").field("file", &self.file).finish_non_exhaustive()
    }
}

impl Content {
    /// Also the single registration that earlier releases have stored: the client keeps its address.
    fn read(json: &[u8]) -> serde_json::Result<Self> {
        let single = |only: Entry| Self { active: Some(only.gateway), gateways: vec![only] };
        serde_json::from_slice(json).map(single).or_else(|_| serde_json::from_slice(json))
    }

    fn entry(&mut self, gateway: NodeIdentity) -> Result<&mut Entry> {
        let entry = self.gateways.iter_mut().find(|entry| entry.gateway == gateway);
        Ok(entry.ok_or_else(|| BadGateway::MissingSharedKey { gateway_id: gateway.to_string() })?)
    }
}

impl Entry {
    fn of(GatewayRegistration { details, registration_timestamp }: &GatewayRegistration) -> Self {
        let (listeners, custom) = match details {
            GatewayDetails::Remote(remote) => (Some(listeners(&remote.published_data)), None),
            GatewayDetails::Custom(custom) => (None, custom.data.clone()),
        };
        let (session_key, registered) = (
            details.shared_key().map(|key| *SessionKey::from(key).as_bytes()),
            Some(registration_timestamp.unix_timestamp()),
        );
        Self { gateway: details.gateway_id(), session_key, registered, listeners, custom }
    }

    fn registration(&self) -> GatewayRegistration {
        let time = |seconds| OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(OffsetDateTime::UNIX_EPOCH);
        // Earlier releases have not stored where the gateway is; the next start does.
        let nowhere =
            || (GatewayListeners { primary: "ws://unknown.invalid".parse().expect("a URL"), fallback: None }, 0);
        let details = match self.session_key {
            None => GatewayDetails::new_custom(self.gateway, self.custom.clone()),
            Some(key) => {
                let (listeners, expiry) = self.listeners.clone().unwrap_or_else(nowhere);
                let published = GatewayPublishedData { listeners, expiration_timestamp: time(expiry) };
                GatewayDetails::new_remote(self.gateway, Arc::new(SessionKey::from_bytes(key).into()), published)
            }
        };
        GatewayRegistration { details, registration_timestamp: time(self.registered.unwrap_or(0)) }
    }
}

impl Drop for Entry {
    fn drop(&mut self) {
        self.session_key.zeroize();
    }
}

fn listeners(published: &GatewayPublishedData) -> (GatewayListeners, i64) {
    (published.listeners.clone(), published.expiration_timestamp.unix_timestamp())
}

fn unusable(file: &Path, reason: &dyn std::error::Error) -> ClientCoreError {
    let file = file.display();
    let text = format!(
        "{file} cannot be read ({reason}): remove it, and the client registers again, possibly with another address"
    );
    ClientCoreError::GatewaysDetailsStoreError { source: text.into() }
}
