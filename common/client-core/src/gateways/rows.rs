//! Registrations as rows of a database: the published client's, or that of a program's own store.
#![allow(missing_docs, reason = "the members are those of the types without `Raw`, as text and bytes")]

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use time::OffsetDateTime;
use zeroize::{Zeroize, ZeroizeOnDrop};

use super::{
    BadGateway, CustomGatewayDetails, GatewayListeners, GatewayPublishedData, GatewayRegistration,
    RemoteGatewayDetails, SharedSymmetricKey, gateway_named,
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RawActiveGateway {
    pub active_gateway_id_bs58: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RawRegisteredGateway {
    pub gateway_id_bs58: String,
    pub registration_timestamp: OffsetDateTime,
    pub gateway_type: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RawGatewayPublishedData {
    pub gateway_listener: String,
    pub fallback_listener: Option<String>,
    pub expiration_timestamp: OffsetDateTime,
}

/// Wiped when dropped; `Debug` hides the key.
#[derive(Serialize, Deserialize, Zeroize, ZeroizeOnDrop)]
pub struct RawRemoteGatewayDetails {
    pub gateway_id_bs58: String,
    pub derived_aes256_gcm_siv_key: Vec<u8>,
    #[zeroize(skip)]
    pub published_data: RawGatewayPublishedData,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RawCustomGatewayDetails {
    pub gateway_id_bs58: String,
    pub data: Option<Vec<u8>>,
}

impl From<&GatewayRegistration> for RawRegisteredGateway {
    fn from(GatewayRegistration { details, registration_timestamp }: &GatewayRegistration) -> Self {
        let (gateway_id_bs58, gateway_type) = (details.gateway_id().to_string(), details.typ().to_string());
        Self { gateway_id_bs58, registration_timestamp: *registration_timestamp, gateway_type }
    }
}

impl From<&GatewayPublishedData> for RawGatewayPublishedData {
    fn from(published: &GatewayPublishedData) -> Self {
        let GatewayPublishedData { listeners: GatewayListeners { primary, fallback }, expiration_timestamp } =
            published.clone();
        Self { gateway_listener: primary.into(), fallback_listener: fallback.map(Into::into), expiration_timestamp }
    }
}

impl TryFrom<RawGatewayPublishedData> for GatewayPublishedData {
    type Error = BadGateway;

    fn try_from(row: RawGatewayPublishedData) -> Result<Self, BadGateway> {
        let url = |raw_listener: String| {
            raw_listener.parse().map_err(|source| BadGateway::MalformedListenerNoId { raw_listener, source })
        };
        let (primary, fallback) = (url(row.gateway_listener)?, row.fallback_listener.map(url).transpose()?);
        Ok(Self { listeners: GatewayListeners { primary, fallback }, expiration_timestamp: row.expiration_timestamp })
    }
}

impl From<&RemoteGatewayDetails> for RawRemoteGatewayDetails {
    fn from(RemoteGatewayDetails { gateway_id, shared_key, published_data }: &RemoteGatewayDetails) -> Self {
        let (gateway_id_bs58, derived_aes256_gcm_siv_key) = (gateway_id.to_string(), shared_key.as_bytes().to_vec());
        Self { gateway_id_bs58, derived_aes256_gcm_siv_key, published_data: published_data.into() }
    }
}

impl TryFrom<RawRemoteGatewayDetails> for RemoteGatewayDetails {
    type Error = BadGateway;

    fn try_from(row: RawRemoteGatewayDetails) -> Result<Self, BadGateway> {
        let no_key = |source| BadGateway::MalformedSharedKeys { gateway_id: row.gateway_id_bs58.clone(), source };
        let key = SharedSymmetricKey::try_from_bytes(&row.derived_aes256_gcm_siv_key).map_err(no_key)?;
        let published_data = row.published_data.clone().try_into()?;
        Ok(Self { gateway_id: gateway_named(&row.gateway_id_bs58)?, shared_key: Arc::new(key), published_data })
    }
}

impl From<&CustomGatewayDetails> for RawCustomGatewayDetails {
    fn from(custom: &CustomGatewayDetails) -> Self {
        Self { gateway_id_bs58: custom.gateway_id.to_string(), data: custom.data.clone() }
    }
}

impl TryFrom<RawCustomGatewayDetails> for CustomGatewayDetails {
    type Error = BadGateway;

    fn try_from(row: RawCustomGatewayDetails) -> Result<Self, BadGateway> {
        gateway_named(&row.gateway_id_bs58).map(|gateway_id| Self { gateway_id, data: row.data })
    }
}

impl std::fmt::Debug for RawRemoteGatewayDetails {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("RawRemoteGatewayDetails")
            .field("gateway_id_bs58", &self.gateway_id_bs58)
            .finish_non_exhaustive()
    }
}
