//! Somebody who buys ticketbooks and spends them.

use std::path::Path;
use std::time::Duration;

use nym_ecash::{CredentialSpendingData, SecretKeyUser, TicketType};
use nym_net::Route;
use nym_ticketbooks::{Buyer, HttpApis, Store, TicketbookError};
use nyxd_client::{SigningClient, chain_time};
use rand::rngs::OsRng;

use crate::accounts::Account;
use crate::error::LocalnetError;
use crate::network::Localnet;

/// Deadline of one request to a signer.
const REQUEST_PATIENCE: Duration = Duration::from_secs(20);

/// Somebody who buys ticketbooks and spends them.
pub struct User {
    /// What ticketbooks are issued to.
    pub key: SecretKeyUser,
    /// Buys them and keeps them.
    pub buyer: Buyer<SigningClient, HttpApis>,
}

impl User {
    /// A new person every time: one that was blacklisted in an earlier run buys nothing.
    pub(crate) async fn open(network: &Localnet, account: &Account, file: &Path) -> Result<Self, LocalnetError> {
        let quorum = network.quorum_of(account);
        let (store, apis) = (Store::open(file).await?, HttpApis::new(REQUEST_PATIENCE, &Route::direct())?);
        Ok(Self { key: SecretKeyUser::random(&mut OsRng), buyer: Buyer::new(store, quorum.ecash, quorum.dkg, apis) })
    }

    /// Buys a ticketbook.
    ///
    /// # Errors
    /// As [`Buyer::issue`].
    pub async fn buy(&self, ticket_type: TicketType) -> Result<(), TicketbookError> {
        let mut progress = |step| tracing::debug!(%step, "ticketbook");
        self.buyer.issue(&self.key, ticket_type, &mut progress).await.map(|_| ())
    }

    /// Spends the next ticket at a provider with this key.
    ///
    /// # Errors
    /// When there is none, or the chain does not answer.
    pub async fn pay(
        &self,
        ticket_type: TicketType,
        provider: &[u8; 32],
    ) -> Result<CredentialSpendingData, LocalnetError> {
        let now = chain_time(self.buyer.dkg.ledger()).await?;
        Ok(self.buyer.store.pay(ticket_type, 1, provider, now).await?.remove(0).data)
    }
}
