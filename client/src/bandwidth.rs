//! Tickets, which gateways are paid with: buying them, and bringing those that were bought elsewhere
//! (`docs/protocol/clients-and-exit.md` 2.7).
//!
//! A client pays when it was built with
//! [`enable_credentials_mode`](crate::mixnet::MixnetClientBuilder::enable_credentials_mode). What it pays with is in its store;
//! that is the `credentials_database.db` of its folder, which `nym-cli ecash` fills, too.
//!
//! ```no_run
//! use nym_sdk::bandwidth::TicketType;
//! use nym_sdk::mixnet::MixnetClientBuilder;
//!
//! # async fn example(mnemonic: String) -> Result<(), nym_sdk::Error> {
//! let client = MixnetClientBuilder::new_ephemeral().enable_credentials_mode().build()?;
//! client.create_bandwidth_client(mnemonic, TicketType::V1MixnetEntry).await?.acquire().await?;
//! let client = client.connect_to_mixnet().await?;
//! # Ok(())
//! # }
//! ```

use std::marker::PhantomData;
use std::sync::Arc;

use futures::future::BoxFuture;
use nym_credential_storage::error::StorageError;
use nym_credential_storage::{Item, Purse, ReadyStorage};
pub use nym_credentials::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, IssuedTicketBook,
};
use nym_ecash::SecretKeyUser;
pub use nym_ecash::TicketType;
use nym_net::Route;
use nym_network::NymNetworkDetails;
use nym_ticketbooks::{Buyer, HttpApis, TicketbookError, Wallet};
pub use nym_ticketbooks::{CredentialProxy, ProxyError};
use nyxd_client::{AccountKey, SigningClient};

use crate::{Error, Result};

/// Works on a thread of its own, until the result is there or is dropped. The store's futures cannot move between threads, and
/// packets must go on while a ticket is computed. `None` if the runtime ends.
pub(crate) fn elsewhere<T: Send + 'static>(
    work: impl AsyncFnOnce() -> T + Send + 'static,
) -> BoxFuture<'static, Option<T>> {
    let (wanted, unwanted) = tokio::sync::oneshot::channel::<()>();
    let done = tokio::task::spawn_blocking(move || {
        tokio::runtime::Handle::current().block_on(async {
            tokio::select! {
                done = work() => Some(done),
                _ = unwanted => None,
            }
        })
    });
    Box::pin(async move {
        let _wanted = wanted;
        done.await.ok()?
    })
}

/// Buys ticketbooks for a client, with the money of an account on the chain.
#[derive(Debug)]
pub struct BandwidthAcquireClient<St = ReadyStorage>(pub(crate) Acquirer, pub(crate) PhantomData<fn() -> St>);

/// The same whatever the store.
#[derive(Debug)]
pub(crate) struct Acquirer {
    purse: Purse,
    buyer: Arc<Buyer<SigningClient, HttpApis>>,
    user: Arc<SecretKeyUser>,
    ticket_type: TicketType,
    key: Arc<AccountKey>,
    wallet: Wallet,
}

impl<St> BandwidthAcquireClient<St> {
    /// Buys a ticketbook of fifty tickets. A purchase that was interrupted is finished before another one is paid for.
    ///
    /// # Errors
    /// [`Error::CredentialIssuanceError`], which says whether anything was paid, and what to do.
    pub async fn acquire(&self) -> Result<()> {
        self.0.buy().await
    }

    /// This wallet's account at a credential proxy, for vouchers and for [`Self::acquire_from`]. The wallet may be empty.
    ///
    /// # Errors
    /// The URL cannot be used.
    pub fn proxy(&self, url: &str) -> Result<CredentialProxy, ProxyError> {
        self.0.wallet.proxy(url, self.0.key.clone())
    }

    /// Gets one ticketbook for the account's credit, or finishes an interrupted order. Nothing is sent to the chain. The
    /// requests take the client's route, however `proxy` was made.
    ///
    /// # Errors
    /// Call it again after any of them: no credit is taken twice. A custom store is refused, because it cannot keep an order.
    pub async fn acquire_from(&self, proxy: &CredentialProxy) -> Result<(), ProxyError> {
        self.0.order(proxy.with_route(self.0.wallet.route())?).await
    }
}

impl Acquirer {
    pub(crate) async fn new(
        network: NymNetworkDetails,
        mnemonic: &str,
        user: SecretKeyUser,
        ticket_type: TicketType,
        purse: Purse,
        route: Route,
    ) -> Result<Self> {
        let wallet = Wallet::new(purse.store().await.map_err(stored)?.clone(), network.into(), &route);
        let unusable = |error| Error::BadValidatorDetails(Box::new(error));
        let queries = wallet.chain().map_err(unusable)?;
        let invalid = |_| nym_files::mnemonic(mnemonic).err().map_or(bip39::Error::InvalidChecksum, Into::into);
        let key = Arc::new(AccountKey::from_mnemonic(mnemonic, 0, queries.prefix()).map_err(invalid)?);
        let buyer = wallet.buyer_on(SigningClient::new(queries, key.clone())).map_err(|error| match error {
            TicketbookError::Chain(error) => unusable(error),
            error => Error::new_unsupported(error.to_string()),
        })?;
        Ok(Self { purse, buyer: Arc::new(buyer), user: Arc::new(user), ticket_type, key, wallet })
    }

    fn order(&self, proxy: CredentialProxy) -> BoxFuture<'_, Result<(), ProxyError>> {
        let unusable = |reason: &str| ProxyError::Unusable(reason.to_owned());
        let (buyer, ticket_type) = (self.buyer.clone(), self.ticket_type);
        Box::pin(async move {
            if self.purse.is_custom() {
                return Err(unusable("a custom store cannot keep orders; use the default storage"));
            }
            let ordering = elsewhere(async move || buyer.order(&proxy, ticket_type).await.map(drop));
            ordering.await.ok_or_else(|| unusable("the runtime is stopping"))?
        })
    }

    /// Boxed, so that it is compiled here and not in every program.
    fn buy(&self) -> BoxFuture<'_, Result<()>> {
        let (purse, buyer, user, ticket_type) =
            (self.purse.clone(), self.buyer.clone(), self.user.clone(), self.ticket_type);
        let buying = elsewhere(async move || {
            let mut progress = |step| tracing::info!(%step, "buying a ticketbook");
            purse.issue(&buyer, &user, ticket_type, &mut progress).await.map_err(|error| match error {
                StorageError::Ticketbooks(source) => Error::CredentialIssuanceError { source },
                error => stored(error),
            })
        });
        Box::pin(async { buying.await.ok_or(Error::MessageSendingFailure)? })
    }
}

/// Brings ticketbooks into a client's store, with the public data of their epoch, in any order.
#[derive(Debug)]
pub struct BandwidthImporter<'a, St = ReadyStorage>(pub(crate) &'a Purse, pub(crate) PhantomData<fn() -> St>);

impl<St> BandwidthImporter<'_, St> {
    /// All tickets that are left of a ticketbook. Nobody else may spend from it any more: a ticket is refused the second
    /// time, and may reveal its buyer. Tickets that the quorum lists as spent are skipped before the first payment.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`], for instance for one that is there already.
    pub async fn import_ticketbook(&self, ticketbook: &IssuedTicketBook) -> Result<()> {
        self.0.insert(Item::Ticketbook(ticketbook)).await.map_err(stored)
    }

    /// The tickets from `start` to `end`, **which is included**; the first has the number 0.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn import_partial_ticketbook(&self, ticketbook: &IssuedTicketBook, start: u32, end: u32) -> Result<()> {
        self.0.insert(Item::Part(ticketbook, start, end)).await.map_err(stored)
    }

    /// The quorum's key of an epoch.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn import_master_verification_key(&self, key: &EpochVerificationKey) -> Result<()> {
        self.0.insert(Item::Key(key)).await.map_err(stored)
    }

    /// The quorum's signatures on the numbers of tickets.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn import_coin_index_signatures(&self, signatures: &AggregatedCoinIndicesSignatures) -> Result<()> {
        self.0.insert(Item::CoinIndices(signatures)).await.map_err(stored)
    }

    /// The quorum's signatures on the days of an expiration date.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn import_expiration_date_signatures(
        &self,
        signatures: &AggregatedExpirationDateSignatures,
    ) -> Result<()> {
        self.0.insert(Item::ExpirationDates(signatures)).await.map_err(stored)
    }
}

fn stored(source: StorageError) -> Error {
    Error::CredentialStorageError { source: Box::new(source) }
}
