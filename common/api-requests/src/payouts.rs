//! Limits and messages of payouts, shared by providers and signers (`docs/protocol/nym-api.md` §7.10).

use std::fmt;
use std::time::Duration;

use cosmwasm_std::Timestamp;
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use nym_ecash::{EcashDay, SerialNumber, VALIDITY_DAYS};
use nyxd_client::ecash::contract::constants::REDEEMABLE_DAYS;
use reqwest::Method;
use serde::{Deserialize, Serialize};

use crate::ecash::{BatchRedeemTicketsBody, BatchRedeemTicketsResponse};
pub use crate::provider::batches::{BatchStatus, Proposed, VoteAnswer};
pub use crate::provider::payee::{Bond, PayeeRecord};
use crate::{ClientError, NymApiClient, PayeeStatement, SignedMessage, encoding, serials};

/// Days after its spend date on which a ticket can still be presented and voted for.
pub const PAYABLE_DAYS: u32 = REDEEMABLE_DAYS;
/// Days after its spend date for which signers keep a ticket. A second payment can be dated up to six days later, and one
/// more day allows for clock differences.
pub const RETENTION_DAYS: u32 = PAYABLE_DAYS + VALIDITY_DAYS as u32;
/// Most tickets in a batch.
pub const MAX_BATCH: usize = 10_000;
/// Signers vote for any number of batches with at least this many tickets.
pub const LARGE_BATCH: usize = 1_000;
/// Smaller batches that signers vote for, per provider in 24 hours. Every vote costs them a fee.
pub const SMALL_BATCHES_PER_DAY: usize = 4;
/// Most tickets in one query. It fits the 64 KiB that signers and their proxies accept on every route.
pub const MAX_QUERY: usize = 800;
/// For a signer to send a payout request and see its block. Signers give up after 25 s.
const SENDING_TIMEOUT: Duration = Duration::from_secs(30);

/// Whether a ticket is recent enough to be presented and voted for.
pub fn is_payable(spent: EcashDay, today: EcashDay) -> bool {
    spent.plus_days(PAYABLE_DAYS).is_ok_and(|last| today <= last)
}

/// Whether a signer would vote to pay for a ticket. The cases are fixed; new reasons go into [`Delay`] and [`Unpayable`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum TicketVerdict {
    /// It would.
    Payable,
    /// The ticket is not on record: present it.
    Unknown,
    /// This proposal can still pay for it.
    Claimed(u64),
    /// This proposal has paid for it.
    Paid(u64),
    /// Ask again later.
    NotYet(Delay),
    /// It never will.
    Never(Unpayable),
}

/// Why a ticket is not payable yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Delay {
    /// The signer has no payee statement of the provider.
    NoPayee,
    /// The provider's latest statement names another account.
    OtherPayee,
    /// The signer is new or restored, and the others have not yet confirmed that the ticket is unpaid.
    Unconfirmed,
    /// The network pays only bonded nodes, and the provider has had no bond since the ticket was recorded.
    NotBonded,
    /// A reason of a later release.
    #[serde(other)]
    Other,
}

/// Why a ticket is never payable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Unpayable {
    /// It is older than [`PAYABLE_DAYS`].
    Expired,
    /// Its payment lacks the coin-index proof.
    NoCoinIndexProof,
    /// The quorum has revoked its key.
    RevokedKey,
    /// It was spent at another provider first.
    OtherProvider,
    /// A reason of a later release.
    #[serde(other)]
    Other,
}

impl fmt::Display for Delay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoPayee => "the signer has no payee statement",
            Self::OtherPayee => "the signer has another payee on record",
            Self::Unconfirmed => "the signer is new or restored, and is waiting for the other signers",
            Self::NotBonded => "this network pays only bonded nodes: bond this node",
            Self::Other => "a reason unknown to this release",
        })
    }
}

impl fmt::Display for Unpayable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Expired => "too old",
            Self::NoCoinIndexProof => "no coin-index proof",
            Self::RevokedKey => "issued under a revoked key",
            Self::OtherProvider => "spent at another provider",
            Self::Other => "a reason unknown to this release",
        })
    }
}

/// Body of `payouts/verdicts`, signed by the provider of the statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct VerdictsQuery {
    /// The provider, and who is to be paid.
    pub payee_statement: PayeeStatement,
    /// The provider's own account.
    pub requester: String,
    /// Up to 800 serial numbers, base58.
    #[serde(with = "serials")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub serial_numbers: Vec<SerialNumber>,
}

impl VerdictsQuery {
    /// A query about at most [`MAX_QUERY`] tickets.
    pub fn new(payee_statement: PayeeStatement, requester: String, serial_numbers: Vec<SerialNumber>) -> Self {
        Self { payee_statement, requester, serial_numbers }
    }
}

/// Response of `payouts/verdicts`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Verdicts {
    /// One for each ticket, in the order of the query.
    pub tickets: Vec<TicketVerdict>,
    /// Whether the signer would now vote for a batch of fewer than 1,000 tickets.
    pub takes_small_batch: bool,
    /// For each ticket on record, the earliest `served_by` of a dated payout that the signer votes for, in Unix seconds.
    /// Empty if the signer votes for no dated payout.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub served_by: Vec<Option<u64>>,
}

/// Body of `payouts/request`, signed by the provider of the statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PayoutRequest {
    /// The provider, and who is to be paid.
    pub payee_statement: PayeeStatement,
    /// The account of the signer that is to send the request. No other signer takes this message.
    pub requester: String,
    /// Up to 10,000 serial numbers in the order of the commitment, base58.
    #[serde(with = "serials::batch")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub serial_numbers: Vec<SerialNumber>,
    /// The time of a dated payout, in Unix nanoseconds.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub served_by: Option<Timestamp>,
}

/// Body of `payouts/unpaid`, signed by the provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct UnpaidQuery {
    /// The provider's identity, base58.
    #[serde(with = "encoding::key_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub provider: [u8; 32],
    /// 0, or `next` of the previous page.
    pub after: u64,
}

impl UnpaidQuery {
    /// A query for one page.
    pub fn new(provider: [u8; 32], after: u64) -> Self {
        Self { provider, after }
    }
}

/// Response of `payouts/unpaid`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct UnpaidTickets {
    /// Up to 10,000 tickets, in the order in which they were recorded.
    pub tickets: Vec<UnpaidTicket>,
    /// Where the next page starts; absent on the last one.
    pub next: Option<u64>,
}

impl UnpaidTickets {
    /// A page of serial numbers with their spend dates.
    pub fn new(tickets: Vec<(SerialNumber, EcashDay)>, next: Option<u64>) -> Self {
        Self { tickets: tickets.into_iter().map(|(serial, spent)| UnpaidTicket { serial, spent }).collect(), next }
    }
}

/// A ticket that one signer has not seen paid. Others may have paid it without that signer's vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct UnpaidTicket {
    /// Its serial number, base58.
    #[serde(with = "serials::one")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub serial: SerialNumber,
    /// Its spend date.
    pub spent: EcashDay,
}

/// A provider's signature on a proposal for its tickets. Anyone can propose to pay a provider's payee, so without it a
/// payer could tie up the tickets it spent in a proposal of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Approval(#[serde(with = "encoding::signature_base58")] Signature);

impl Approval {
    /// Signs a batch's proposal id and digest.
    pub fn sign(batch: &BatchRedeemTicketsBody, provider: &SigningKey) -> Self {
        Self(provider.sign(&Self::plaintext(batch)))
    }

    /// The provider of the batch's payee statement, if this is its signature.
    pub fn provider(&self, batch: &BatchRedeemTicketsBody) -> Option<[u8; 32]> {
        let provider = batch.payee_statement.as_ref()?.provider;
        VerifyingKey::from_bytes(&provider).ok()?.verify_strict(&Self::plaintext(batch), &self.0).ok()?;
        Some(provider)
    }

    fn plaintext(batch: &BatchRedeemTicketsBody) -> Vec<u8> {
        [b"nym-payout-approval\0".as_slice(), &batch.proposal_id.to_be_bytes(), &batch.digest].concat()
    }
}

impl NymApiClient {
    /// A verdict for each ticket of the query.
    ///
    /// # Errors
    /// [`ClientError`], also if the response has another number of verdicts.
    pub async fn payout_verdicts(&self, query: &SignedMessage<VerdictsQuery>) -> Result<Verdicts, ClientError> {
        let verdicts: Verdicts = self.post("v1/ecash/payouts/verdicts", query).await?;
        let (given, asked) = (verdicts.tickets.len(), query.body.serial_numbers.len());
        if given != asked {
            let reason = format!("{given} verdicts for {asked} tickets");
            return Err(ClientError::Decode { url: nyxd_client::redacted(self.base()), reason });
        }
        Ok(verdicts)
    }

    /// Has the signer send a payout request at its own expense. Check the proposal on the chain before approving it.
    ///
    /// # Errors
    /// [`ClientError`]. The request may have been sent nevertheless.
    pub async fn request_payout(&self, request: &SignedMessage<PayoutRequest>) -> Result<Proposed, ClientError> {
        self.json(self.request(Method::POST, "v1/ecash/payouts/request")?.timeout(SENDING_TIMEOUT).json(request)).await
    }

    /// A page of a provider's unpaid tickets.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn unpaid_tickets(&self, query: &SignedMessage<UnpaidQuery>) -> Result<UnpaidTickets, ClientError> {
        self.post("v1/ecash/payouts/unpaid", query).await
    }

    /// As [`Self::batch_redeem_ecash_tickets`], with the approval that a payout to a separate payee needs.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn redeem_approved(
        &self,
        batch: &BatchRedeemTicketsBody,
        approval: Approval,
    ) -> Result<BatchRedeemTicketsResponse, ClientError> {
        let request = self.request(Method::POST, "v1/ecash/batch-redeem-ecash-tickets")?;
        self.json(request.query(&[("approval", approval)]).json(batch)).await
    }
}
