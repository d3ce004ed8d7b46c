//! Who is paid for a provider's tickets (`docs/protocol/nym-api.md §7.10`).

use std::fmt;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api_requests::client::http_client;
use nym_api_requests::quorum::Signer;
use nym_api_requests::{KeyGeneration, NymApiClient, PayeeStatement};
use nym_net::Route;
use nym_ticketbooks::TicketbookError;
use nyxd_client::dkg::Dkg;
use nyxd_client::{AccountId, Ledger, chain_time};
use serde::Serialize;

use crate::CliError;

/// A payee statement, and what the signers say to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct StatedPayee {
    /// The statement.
    pub statement: PayeeStatement,
    /// Every signer of the keys in service.
    pub signers: Vec<SignerAnswer>,
}

/// What a signer says to a payee statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SignerAnswer {
    /// Its address.
    pub api: String,
    /// The account that it has on record now.
    pub pays: Option<String>,
    /// Why it has not taken the statement.
    pub refusal: Option<String>,
}

impl fmt::Display for StatedPayee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PayeeStatement { provider, account, .. } = &self.statement;
        write!(f, "tickets of {} are paid to {account}", bs58::encode(provider).into_string())?;
        for SignerAnswer { api, pays, refusal } in &self.signers {
            match (pays, refusal) {
                (Some(pays), _) if pays == account => write!(f, "\n{api}: recorded")?,
                (Some(pays), _) => write!(f, "\n{api}: a newer statement of this provider names {pays}")?,
                (None, refusal) => write!(f, "\n{api}: {}", refusal.as_deref().unwrap_or("no answer"))?,
            }
        }
        Ok(())
    }
}

/// Signs which account a provider's tickets are paid to.
///
/// # Errors
/// [`CliError::Client`] when the chain does not tell its name and time.
pub async fn sign_payee_statement(
    chain: &impl Ledger,
    provider: &SigningKey,
    account: &AccountId,
) -> Result<PayeeStatement, CliError> {
    let chain_id = chain.chain_id().await?;
    Ok(PayeeStatement::sign(provider, &chain_id, account.to_string(), chain_time(chain).await?))
}

/// Tells a statement to all signers. Those that cannot take it are named; the others have it all the same.
///
/// # Errors
/// [`CliError::Client`] and [`CliError::Ticketbook`] when the chain has no keys in service that can be used.
pub async fn state_payee(
    dkg: &Dkg<impl Ledger>,
    statement: PayeeStatement,
    answer: Duration,
) -> Result<StatedPayee, CliError> {
    let generation = KeyGeneration::in_service(dkg).await.map_err(TicketbookError::from)?;
    let generation = generation.ok_or(TicketbookError::NoKeys)?;
    let http =
        http_client(answer, &Route::direct()).map_err(|reason| CliError::value("the HTTP client", "", reason))?;
    let ask = async |signer: Signer| {
        let api = signer.api.to_string();
        match NymApiClient::over(http.clone(), signer.api).state_payee(&statement).await {
            Ok(counts) => SignerAnswer { api, pays: Some(counts.account), refusal: None },
            Err(reason) => SignerAnswer { api, pays: None, refusal: Some(reason.to_string()) },
        }
    };
    let signers = join_all(generation.signers.into_iter().map(ask)).await;
    Ok(StatedPayee { statement, signers })
}
