//! A buyer's signed transaction that a signer holds and broadcasts later (`docs/protocol/nym-api.md` §7.12).

use std::time::Duration;

use cosmwasm_std::Binary;
use serde::{Deserialize, Serialize};

use crate::{ClientError, NymApiClient};

/// Longest delay that a signer accepts.
pub const MAX_DELAY: Duration = Duration::from_secs(24 * 3600);
/// Longest transaction that a signer holds, in bytes.
pub const MAX_TRANSACTION_LENGTH: usize = 40 << 10;

/// Body of `hold-transaction`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HoldTransactionBody {
    /// The signed transaction (`TxRaw`), base64.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub transaction: Binary,
    /// Milliseconds from the arrival of the request to the broadcast. With whole seconds, the broadcast would show at which
    /// fraction of a second the request arrived.
    pub delay_ms: u64,
}

/// Answer of `hold-transaction`. It is the same whether or not the signer already holds something of the account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HoldTransactionResponse {
    /// Always true: a refusal is an error.
    pub held: bool,
}

impl NymApiClient {
    /// Has the signer broadcast `transaction` (a signed `TxRaw`) after `delay`. It takes deposits and top-ups at the ecash
    /// contract, or one transfer with a memo. It keeps them in memory, so a restart loses them.
    ///
    /// The request can be repeated; the earliest time counts. Of an account's transactions with one sequence, the first that
    /// is due and still succeeds is broadcast.
    ///
    /// # Errors
    /// [`ClientError`]. With [`WrongSequence`](crate::ErrorCode::WrongSequence) or
    /// [`TransactionRefused`](crate::ErrorCode::TransactionRefused), other signers will probably refuse too. After any other
    /// error, ask another one. No error proves that the transaction will not be broadcast.
    pub async fn hold_transaction(&self, transaction: &[u8], delay: Duration) -> Result<(), ClientError> {
        let delay_ms = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX);
        let body = HoldTransactionBody { transaction: transaction.into(), delay_ms };
        self.post::<_, HoldTransactionResponse>("v1/ecash/hold-transaction", &body).await.map(drop)
    }
}
