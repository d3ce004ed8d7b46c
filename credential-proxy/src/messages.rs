//! Requests and shares, as upstream encodes them.

use nym_ecash::{EcashDay, PublicKeyUser, TicketType, WithdrawalRequest};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use utoipa::ToSchema;

use crate::error::{Error, Result};

/// What a buyer wants signed.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TicketbookRequest {
    /// Base58 of 397 bytes.
    withdrawal_request: String,
    /// Base58 of 48 bytes.
    pub(crate) ecash_pubkey: String,
    #[schema(value_type = String, format = Date)]
    pub(crate) expiration_date: EcashDay,
    #[schema(value_type = String, example = "v1-mixnet-entry")]
    pub(crate) ticketbook_type: TicketType,
}

/// Enough blinded shares for a ticketbook.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Shares {
    pub(crate) epoch_id: u64,
    pub(crate) shares: Vec<Share>,
}

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Share {
    pub(crate) node_index: u64,
    pub(crate) bs58_encoded_share: String,
}

impl TicketbookRequest {
    /// The same for a repeated request.
    pub(crate) fn digest(&self) -> Vec<u8> {
        let Self { withdrawal_request, ecash_pubkey, expiration_date, ticketbook_type } = self;
        Sha256::digest(format!("{withdrawal_request} {ecash_pubkey} {expiration_date} {ticketbook_type}")).to_vec()
    }

    pub(crate) fn decode(&self) -> Result<(WithdrawalRequest, PublicKeyUser)> {
        let request = base58(&self.withdrawal_request).and_then(|bytes| WithdrawalRequest::from_bytes(&bytes).ok());
        let key = base58(&self.ecash_pubkey).and_then(|bytes| PublicKeyUser::from_bytes(&bytes).ok());
        let malformed = |name| Error::refused(400, format_args!("{name} is malformed"));
        Ok((request.ok_or_else(|| malformed("withdrawalRequest"))?, key.ok_or_else(|| malformed("ecashPubkey"))?))
    }
}

/// Decoding takes quadratic time, so long texts are not tried.
pub(crate) fn base58(text: &str) -> Option<Vec<u8>> {
    (text.len() <= 2 * WithdrawalRequest::LEN).then(|| bs58::decode(text).into_vec().ok())?
}
