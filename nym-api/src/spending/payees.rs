//! Who is paid for a provider's tickets (`docs/protocol/nym-api.md` §7.10).

use std::sync::Arc;

use nym_api_requests::{ErrorCode, Payable, PayeeStatement};

use crate::chain::QuorumChain;
use crate::context::Context;
use crate::error::{ApiError, ApiResult};
use crate::storage::{Payee, Stated, Storage};

/// Most seconds between signing a statement and showing it to a signer for the first time. Signers that are new know no
/// statement of a provider: whoever was its payee long ago must not tell them.
const OLDEST: i64 = 30 * 86_400;
/// Seconds that a provider's clock may be ahead. What is signed for the future could not be revoked before.
const AHEAD: i64 = 600;

/// What is said of a recorded ticket beside the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Standing {
    /// Whether it can be redeemed.
    pub(crate) payable: Payable,
    /// Whether that is up to the account that asks; `None` while it is up to nobody.
    pub(crate) is_askers: Option<bool>,
}

/// Takes providers' statements.
#[derive(Debug)]
pub(crate) struct Payees {
    pub(crate) context: Arc<Context>,
    pub(crate) chain: QuorumChain,
    pub(crate) storage: Storage,
}

impl Payees {
    /// Takes a provider's statement over unless there is a later one, and returns the one that counts.
    ///
    /// # Errors
    /// [`ErrorCode::PayeeStatement`] saying what is wrong with it.
    pub(crate) async fn state(&self, statement: PayeeStatement) -> ApiResult<PayeeStatement> {
        let refused = |reason: &str| ApiError::refused(ErrorCode::PayeeStatement, reason);
        if !statement.names_an_account() {
            return Err(refused("the payee statement names no account: sign one for the address that is to be paid"));
        }
        let chain_id = self.chain.ledger().chain_id().await?;
        if !statement.is_signed_for(&chain_id) {
            return Err(refused(&format!(
                "the payee statement is not signed by its provider for the chain {chain_id}"
            )));
        }
        let unknown = || {
            refused(
                "no ticket of this provider is on record here: send the statement along with the first one, or after it",
            )
        };
        match self.storage.stated_payee(&statement.provider).await? {
            Stated::Unknown => return Err(unknown()),
            Stated::Payee(known) if !statement.supersedes(known.issued_at, &known.account) => return Ok(known),
            Stated::Nothing | Stated::Payee(_) => {}
        }
        let age = self.context.now().await.saturating_sub(statement.issued_at);
        if !(-AHEAD..=OLDEST).contains(&age) {
            return Err(refused("the payee statement is older than 30 days or from the future: sign a new one"));
        }
        match self.storage.state_payee(statement).await? {
            Stated::Payee(known) => {
                let provider = bs58::encode(known.provider).into_string();
                tracing::info!(provider, account = known.account, "recorded a provider's payee");
                Ok(known)
            }
            Stated::Unknown | Stated::Nothing => Err(unknown()),
        }
    }

    /// Takes over what came along with a ticket, once that is on record, and tells how the ticket stands. The statement
    /// never decides over the ticket. One that is known already costs nothing.
    pub(super) async fn of_ticket(
        &self,
        provider: &[u8; 32],
        known: Option<Payee>,
        statement: Option<PayeeStatement>,
        asker: &str,
    ) -> Standing {
        let is_news = |statement: &PayeeStatement| {
            known.as_ref().is_none_or(|known| statement.supersedes(known.issued_at, &known.account))
        };
        let (mut account, mut missing) = (known.as_ref().map(|known| known.account.clone()), Payable::NoStatement);
        if let Some(statement) = statement.filter(is_news) {
            let taken = if statement.provider == *provider {
                self.state(statement).await
            } else {
                Err(ApiError::refused(ErrorCode::PayeeStatement, "the payment names another provider"))
            };
            match taken {
                Ok(counts) => account = Some(counts.account),
                Err(error) => {
                    tracing::debug!(%error, "rejected a payee statement");
                    if error.code == ErrorCode::PayeeStatement {
                        missing = Payable::WrongStatement;
                    }
                }
            }
        }
        match account {
            Some(account) => Standing { payable: Payable::Yes, is_askers: Some(account == asker) },
            None => Standing { payable: missing, is_askers: None },
        }
    }
}
