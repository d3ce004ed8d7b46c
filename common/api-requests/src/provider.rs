//! What a provider of bandwidth asks of the quorum: the keys that its tickets may be signed with, the signers' word on each
//! of them, and their votes for its payment (`docs/protocol/nym-api.md` §7.4, §7.5, §7.10).

pub(crate) mod batches;
pub(crate) mod payee;

use std::time::Duration;

use ed25519_dalek::{SigningKey, VerifyingKey};
use futures::future::join_all;
use nym_ecash::{EcashDay, SerialNumber};
use nym_net::Route;
use nyxd_client::ecash::contract::types::Payment;
use nyxd_client::{QuorumContracts, SigningClient};
use parking_lot::Mutex;
use serde::Serialize;
use sha2::{Digest as _, Sha256};

use self::batches::BatchStatus;
use self::payee::Payee;
use crate::client::http_client;
use crate::ecash::{BatchRedeemTicketsBody, PresentedTicket};
use crate::filter::{FollowError, MergedAggregates};
use crate::quorum::Signer;
use crate::{ClientError, KeyGeneration, KeyGenerationError, NymApiClient, PayeeStatement};

/// Deadline of a question to a signer.
const PATIENCE: Duration = Duration::from_secs(10);

/// Why the quorum does not do what a provider asks for.
#[derive(Debug, thiserror::Error)]
pub enum ProviderError {
    /// The chain does not answer, or refuses.
    #[error(transparent)]
    Chain(#[from] nyxd_client::ClientError),
    /// The same of a signer.
    #[error(transparent)]
    Signer(#[from] ClientError),
}

/// Where the payment of some tickets stands.
#[derive(Clone, Debug, PartialEq)]
pub enum Payout {
    /// Signers have not decided yet: ask them to vote for it.
    Asked(BatchRedeemTicketsBody),
    /// They are paid.
    Paid(Payment),
}

/// A provider's side of its dealings with the quorum. It keeps no ticket.
#[derive(Debug)]
pub struct ProviderClient {
    identity: SigningKey,
    quorum: QuorumContracts<SigningClient>,
    http: reqwest::Client,
    payee: Mutex<Payee>,
}

impl ProviderClient {
    /// `identity` is what payments to the provider name; the account that `quorum` sends from is paid
    /// unless [`Self::refresh_payee`] finds another payee.
    ///
    /// # Errors
    /// [`ClientError::Build`].
    pub fn new(identity: SigningKey, quorum: QuorumContracts<SigningClient>) -> Result<Self, ClientError> {
        Ok(Self {
            identity,
            quorum,
            http: http_client(PATIENCE, &Route::direct())?,
            payee: Mutex::new(Payee::Own(None)),
        })
    }

    /// The key that payments to the provider name.
    pub fn identity(&self) -> [u8; 32] {
        self.identity.verifying_key().to_bytes()
    }

    /// The contracts, in the name of the provider's own account.
    pub fn quorum(&self) -> &QuorumContracts<SigningClient> {
        &self.quorum
    }

    /// The keys that tickets may be signed with: [`KeyGeneration::accepted`].
    ///
    /// # Errors
    /// As [`KeyGeneration::read`].
    pub async fn key_generations(&self) -> Result<Vec<KeyGeneration>, KeyGenerationError> {
        KeyGeneration::accepted(&self.quorum.dkg).await
    }

    /// Shows a ticket to a signer, which records it for this provider. `credential` is a [`nym_ecash::CredentialSpendingData`],
    /// or its JSON where that is encoded once for all signers.
    ///
    /// # Errors
    /// When it gives no verdict, or the chain does not tell its name.
    pub async fn present(&self, credential: impl Serialize, signer: &Signer) -> Result<PresentedTicket, ProviderError> {
        /// `VerifyEcashTicketBody`, with either form of the payment.
        #[derive(Serialize)]
        struct Body<C> {
            credential: C,
            gateway_cosmos_addr: String,
            #[serde(skip_serializing_if = "Option::is_none")]
            payee_statement: Option<PayeeStatement>,
        }
        let body = Body { credential, gateway_cosmos_addr: self.account(), payee_statement: self.statement().await? };
        let presented = self.api(signer).present_body(&body).await?;
        if let Some(payable) = presented.payable
            && body.payee_statement.is_some()
            && payable != crate::Payable::Yes
        {
            tracing::warn!(signer = signer.owner, %payable, "a ticket cannot be redeemed");
        }
        Ok(presented)
    }

    /// Asks the contract for the payment of tickets, unless that was done and can still have an effect. It names no payee:
    /// see [`Self::propose_batch`].
    ///
    /// # Errors
    /// When the chain refuses, for instance because it has not decided on another request of this account yet.
    pub async fn request_payout(&self, serials: Vec<Vec<u8>>) -> Result<Payout, nyxd_client::ClientError> {
        let tickets = u16::try_from(serials.len()).unwrap_or(u16::MAX);
        let mut request = BatchRedeemTicketsBody::new(serials, 0, self.account());
        let commitment = request.commitment();
        request.proposal_id = match self.status_of(&commitment, None).await? {
            BatchStatus::Paid(paid) => return Ok(Payout::Paid(paid)),
            BatchStatus::Open(id) | BatchStatus::Passed(id) => id,
            BatchStatus::NotRequested | BatchStatus::Rejected(_) => {
                self.quorum.ecash.request_payout(&commitment, tickets).await?.0
            }
        };
        Ok(Payout::Asked(request))
    }

    /// Asks signers for their votes, all at once. Answers are in the order of the signers; whether enough of them vote is seen on
    /// the chain.
    ///
    /// # Errors
    /// When the chain does not tell its name.
    pub async fn ask_for_votes(
        &self,
        mut request: BatchRedeemTicketsBody,
        signers: &[Signer],
    ) -> Result<Vec<Result<(), ClientError>>, nyxd_client::ClientError> {
        request.payee_statement = self.statement().await?;
        let request = &request;
        let ask = |signer| {
            let api = self.api(signer);
            async move { api.batch_redeem_ecash_tickets(request).await.map(drop) }
        };
        Ok(join_all(signers.iter().map(ask)).await)
    }

    /// The provider's own account.
    pub fn account(&self) -> String {
        self.quorum.ecash.ledger().address().to_string()
    }

    pub(crate) fn api(&self, signer: &Signer) -> NymApiClient {
        NymApiClient::over(self.http.clone(), signer.api.clone())
    }
}

/// The filter of spent tickets, merged from two signers' aggregates. A clone shares the filter, so it can look tickets up while
/// the original refreshes.
#[derive(Clone, Debug, Default)]
pub struct SpentTickets(MergedAggregates);

impl SpentTickets {
    /// Reads what was spent since the last time. What is known stays if nobody answers.
    ///
    /// # Errors
    /// The last signer's failure, if none has answered.
    pub async fn refresh(
        &mut self,
        provider: &ProviderClient,
        signers: &[Signer],
        today: EcashDay,
    ) -> Result<(), FollowError> {
        let api = |signer: &Signer| Some((VerifyingKey::from_bytes(&signer.identity?).ok()?, provider.api(signer)));
        let mut apis: Vec<_> = signers.iter().filter_map(api).collect();
        // Each provider has an order of its own, which signers cannot compute and which lasts, so that downloads continue.
        let salted = Sha256::new().chain_update(b"nym signer order 1").chain_update(provider.identity.as_bytes());
        apis.sort_by_cached_key(|(signer, _)| salted.clone().chain_update(signer.as_bytes()).finalize());
        self.0.refresh(&apis, today).await.map(drop)
    }

    /// Whether the first download is still under way. Every ticket is a suspect until it ends, so refresh again soon.
    pub fn is_loading(&self) -> bool {
        self.0.is_loading()
    }

    /// Whether a ticket may have been spent: ask the signers before serving it.
    pub fn is_suspect(&self, serial: &SerialNumber) -> bool {
        self.0.is_suspect(serial)
    }
}
