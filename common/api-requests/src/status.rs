//! What a nym-api says of itself, of its chain, of the other signers and of tokens
//! (`docs/protocol/nym-api.md` §2.2 to §2.5, §2.8).
//!
//! Readers verify a signature over what they have parsed and written anew, so members keep their order and spelling.

mod chain;
mod signers;
mod tokens;

pub use chain::{BlocksStatus, ChainDetails, ChainStatus, ChainStatusResponse};
use nym_node_requests::BuildInformation;
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
pub use signers::*;
pub use tokens::*;

use crate::client::decode;
use crate::{ClientError, NymApiClient, SignedMessage};

/// Longest status that is read. Signers repeat each other's, so none may be large.
const LONGEST: usize = 8 << 10;

/// `/v1/api-status/health`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Health {
    /// Whoever answers is up.
    pub status: ApiStatus,
    /// Whether its node of the chain gets new blocks.
    pub chain_status: ChainStatus,
    /// Seconds since its start.
    pub uptime: u64,
}

/// The state of an API.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum ApiStatus {
    /// It answers.
    Up,
}

/// `/v1/api-status/signer-information`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SignerInformation {
    /// Its account.
    pub cosmos_address: String,
    /// Base58 of its ed25519 identity.
    pub identity: String,
    /// Its URL, as the chain has it.
    pub announce_address: String,
    /// Base58 of the key that its partial signatures verify under.
    pub verification_key: Option<String>,
}

impl NymApiClient {
    /// Which release the API runs.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn build_information(&self) -> Result<BuildInformation, ClientError> {
        self.status("v1/api-status/build-information").await
    }

    /// The latest block that the API knows. The signature is not checked.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn blocks_status(&self) -> Result<SignedMessage<BlocksStatus>, ClientError> {
        self.status("v1/network/chain-blocks-status").await
    }

    pub(crate) async fn status<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        let (url, bytes) = self.send(self.request(Method::GET, path)?, LONGEST).await?;
        decode(url, &bytes)
    }
}
