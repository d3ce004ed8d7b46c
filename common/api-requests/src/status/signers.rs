//! Whether the signers in service work, as one API has found them.

use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use super::{BlocksStatus, ChainStatusResponse, SignerInformation};
use crate::SignedMessage;
use crate::issued::SignerStatusBody;

/// The signed body of `/v1/network/signers/status`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
pub struct SignersStatus {
    /// When they were asked.
    #[serde(with = "time::serde::rfc3339")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub as_at: OffsetDateTime,
    /// How many work.
    pub overview: SignersOverview,
    /// Which.
    pub results: Vec<SignerSummary>,
}

/// The signed body of `/v1/network/signers/status-detailed`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
pub struct DetailedSignersStatus {
    /// When they were asked.
    #[serde(with = "time::serde::rfc3339")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub as_at: OffsetDateTime,
    /// How many work.
    pub overview: SignersOverview,
    /// What each has answered.
    pub details: Vec<SignerDetails>,
}

/// Numbers of signers. A fault is *provable* if the signer has signed the answer that shows it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
#[allow(missing_docs, reason = "the names say who is counted")]
pub struct SignersOverview {
    /// DKG epoch of the keys in service.
    pub epoch_id: Option<u64>,
    /// Signers that a ticketbook needs.
    pub signing_threshold: Option<u64>,
    /// Whether so many both follow the chain and sign.
    pub threshold_available: Option<bool>,
    pub total_signers: usize,
    pub unreachable_signers: usize,
    pub malformed_signers: usize,
    pub unknown_local_chain_status: usize,
    pub working_local_chain: usize,
    pub provably_stalled_local_chain: usize,
    pub unprovably_stalled_local_chain: usize,
    pub unknown_credential_issuance_status: usize,
    pub working_credential_issuance: usize,
    pub provably_unavailable_credential_issuance: usize,
    pub unprovably_unavailable_credential_issuance: usize,
}

/// Whether one signer works.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
pub struct SignerSummary {
    /// Its URL.
    pub announce_address: String,
    /// Its account.
    pub owner_address: String,
    /// Evaluation point of its share.
    pub node_index: u64,
    /// Base58 of its identity.
    pub public_key: String,
    /// Whether it knows a recent block.
    pub local_chain_working: bool,
    /// Whether it signs with the keys in service.
    pub credential_issuance_available: bool,
}

/// What one signer has answered.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SignerDetails {
    /// DKG epoch of the keys in service.
    pub dkg_epoch_id: u64,
    /// Who it is.
    pub information: RegisteredSigner,
    /// Its answers.
    #[cfg_attr(feature = "openapi", schema(value_type = Value))]
    pub status: SignerProbe,
}

/// A signer as the DKG contract has it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RegisteredSigner {
    /// Its URL.
    pub announce_address: String,
    /// Its account.
    pub owner_address: String,
    /// Evaluation point of its share.
    pub node_index: u64,
    /// Base58 of its identity; empty where it has registered no valid one.
    pub public_key: String,
    /// Base58 of its verification key.
    pub verification_key_share: Option<String>,
    /// Whether the quorum has voted for that key.
    pub share_verified: bool,
}

/// What came of asking a signer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum SignerProbe {
    /// It does not say which release it runs.
    Unreachable,
    /// It has registered no valid identity.
    ProvidedInvalidDetails,
    /// It was asked.
    Tested {
        /// Its answers.
        result: SignerAnswers,
    },
}

/// A signer's answers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SignerAnswers {
    /// Its release.
    pub reported_version: String,
    /// Whether it signs.
    pub signing_status: Answer<SignerInformation, SignerStatusBody>,
    /// Its latest block.
    pub local_chain_status: Answer<ChainStatusResponse, BlocksStatus>,
}

/// The answer to one question.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "`response` is the answer")]
pub enum Answer<Unsigned, Body> {
    /// There was none.
    Unreachable,
    /// The signer's release does not know the question.
    Outdated,
    /// Of a release that signed none. Only published APIs ask for these.
    ReachableLegacy { response: Box<Unsigned> },
    /// With a signature, which may be wrong.
    Reachable { response: Box<SignedMessage<Body>> },
}
