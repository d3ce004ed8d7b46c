//! What every role of a signer needs to know: who this signer is, which keys there are, what time it is, and how to reach the
//! others.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use nym_api_requests::client::http_client;
use nym_api_requests::quorum::Signer;
use nym_api_requests::{ClientError, ErrorCode, NymApiClient};
use nym_ecash::EcashDay;
use nym_net::Route;
use nym_server::health::Cause;
use url::Url;

use crate::Clock;
use crate::error::{ApiError, ApiResult};
use crate::fence::Fence;
use crate::health::Health;
use crate::keys::{Generation, Generations, OwnShare};

/// How long another signer may take for one answer.
pub(crate) const PEER_TIMEOUT: Duration = Duration::from_secs(5);

/// What all roles share.
#[derive(Debug)]
pub(crate) struct Context {
    /// Signs messages and lists.
    pub(crate) identity: SigningKey,
    /// Keys of the quorum.
    pub(crate) generations: Generations,
    /// Whether this process signs when it has a share.
    pub(crate) is_enabled: bool,
    pub(crate) fence: Fence,
    pub(crate) health: Health,
    clock: Clock,
    http: reqwest::Client,
}

impl Context {
    /// # Errors
    /// [`ClientError::Build`].
    pub(crate) fn new(
        identity: SigningKey,
        generations: Generations,
        clock: Clock,
        is_enabled: bool,
        fence: Fence,
        health: Health,
    ) -> Result<Self, ClientError> {
        Ok(Self {
            identity,
            generations,
            is_enabled,
            fence,
            health,
            clock,
            http: http_client(PEER_TIMEOUT, &Route::direct())?,
        })
    }

    /// Unix seconds.
    pub(crate) async fn now(&self) -> i64 {
        self.clock.now().await
    }

    /// The UTC day.
    pub(crate) async fn today(&self) -> ApiResult<EcashDay> {
        self.clock.today().await.map_err(|error| {
            ApiError::refused(ErrorCode::DateOutOfRange, format!("this signer's clock is wrong: {error}"))
        })
    }

    /// The generation in service.
    pub(crate) fn in_service(&self) -> ApiResult<Arc<Generation>> {
        self.generations.in_service().ok_or_else(|| {
            ApiError::refused(
                ErrorCode::NoKeys,
                "there is no signing key yet: try again after the first key generation",
            )
        })
    }

    /// The generation of an epoch, or the one in service.
    pub(crate) fn generation(&self, epoch_id: Option<u64>) -> ApiResult<Arc<Generation>> {
        let Some(epoch_id) = epoch_id else { return self.in_service() };
        self.generations.generation(epoch_id).ok_or_else(|| {
            ApiError::refused(
                ErrorCode::UnknownEpoch,
                format!("no key is known for DKG epoch {epoch_id}; known epochs: {:?}", self.generations.epochs()),
            )
        })
    }

    /// This signer's share of a generation.
    pub(crate) fn own_share<'a>(&self, generation: &'a Generation) -> ApiResult<&'a OwnShare> {
        if self.health.has(Cause::SecondCopy) {
            return Err(ApiError::refused(
                ErrorCode::NotASigner,
                "this process is a second copy of a signer: use the other signers",
            ));
        }
        generation.own.as_ref().filter(|_| self.is_enabled).ok_or_else(|| {
            let others = generation.public.signers.iter().filter(|signer| !self.is_this(signer));
            ApiError::refused(
                ErrorCode::NotASigner,
                format!(
                    "this API is not a signer of DKG epoch {}: use one of {}",
                    generation.epoch_id(),
                    others.map(|signer| signer.api.as_str()).collect::<Vec<_>>().join(", ")
                ),
            )
        })
    }

    /// Refuses unless this API signs now.
    pub(crate) fn require_signer(&self) -> ApiResult<Arc<Generation>> {
        let generation = self.in_service()?;
        self.own_share(&generation)?;
        Ok(generation)
    }

    /// Refuses unless this API signs now, or signed with the keys of an epoch: whoever left stays one of those whose
    /// acceptances make tickets of that epoch final.
    pub(crate) fn require_signer_of(&self, epoch_id: u64) -> ApiResult<()> {
        let signed = self.generation(Some(epoch_id)).is_ok_and(|generation| self.own_share(&generation).is_ok());
        if signed { Ok(()) } else { self.require_signer().map(|_| ()) }
    }

    /// A client of another signer.
    pub(crate) fn peer(&self, address: &Url) -> NymApiClient {
        NymApiClient::over(self.http.clone(), address.clone())
    }

    /// Whether a listed signer is this process.
    pub(crate) fn is_this(&self, signer: &Signer) -> bool {
        signer.identity == Some(self.identity.verifying_key().to_bytes())
    }

    /// Base58 of this signer's identity.
    pub(crate) fn identity_text(&self) -> String {
        bs58::encode(self.identity.verifying_key().as_bytes()).into_string()
    }

    /// Identities of all who sign with keys that are accepted.
    pub(crate) fn known_signers(&self) -> Vec<String> {
        let generations = self.generations.all();
        let signers = generations.iter().flat_map(|generation| &generation.public.signers);
        let identities: BTreeSet<[u8; 32]> = signers.filter_map(|signer| signer.identity).collect();
        identities.iter().map(|identity| bs58::encode(identity).into_string()).collect()
    }
}
