//! `memory/tickets`: a signer's records of several tickets.

use ed25519_dalek::Signature;
use nym_ecash::{EcashDay, SerialNumber};
use serde::{Deserialize, Serialize};

use crate::{ClientError, NymApiClient, SignedMessage};

/// Body of the request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct TicketsQuestion {
    /// Identity key of the signer that asks, base58.
    pub identity: String,
    /// Up to 800 serial numbers, base58.
    #[serde(with = "crate::serials")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub serial_numbers: Vec<SerialNumber>,
    /// The asker's time, unix seconds.
    pub time: i64,
}

impl TicketsQuestion {
    /// A request.
    pub fn new(identity: String, serial_numbers: Vec<SerialNumber>, time: i64) -> Self {
        Self { identity, serial_numbers, time }
    }
}

/// Body of the response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct TicketsMemory {
    /// The signature of the request.
    #[serde(with = "crate::encoding::signature_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub question: Signature,
    /// Records of tickets with an earlier spend date may be missing or outdated.
    pub complete_from: EcashDay,
    /// One for each ticket, in the order of the request.
    pub tickets: Vec<TicketEntry>,
}

impl TicketsMemory {
    /// A response.
    pub fn new(question: Signature, complete_from: EcashDay, tickets: Vec<TicketEntry>) -> Self {
        Self { question, complete_from, tickets }
    }
}

/// A signer's record of one ticket.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct TicketEntry {
    /// Digest of the payment, base58; absent if the ticket was not seen.
    pub payment: Option<String>,
    /// The proposal that the signer promised its vote to.
    pub proposal: Option<u64>,
}

impl TicketEntry {
    /// A record.
    pub fn new(payment: Option<String>, proposal: Option<u64>) -> Self {
        Self { payment, proposal }
    }
}

impl NymApiClient {
    /// A signer's records of tickets. Only signers are answered.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn tickets_memory(
        &self,
        question: &SignedMessage<TicketsQuestion>,
    ) -> Result<SignedMessage<TicketsMemory>, ClientError> {
        self.post("v1/ecash/memory/tickets", question).await
    }
}
