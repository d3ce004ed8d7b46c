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
use std::time::Duration;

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
use nym_ticketbooks::{Buyer, HttpApis, NOW_WARNING, Progress, Recovered, TicketbookError, Wallet, is_buy_now_set};
pub use nym_ticketbooks::{CredentialProxy, ProxyError};
use nyxd_client::{AccountKey, SigningClient};
use tokio::time::sleep;

use crate::{Error, Result};

/// Before a running client first looks for purchases in its store.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
/// Between two such looks.
const PURCHASE_INTERVAL: Duration = Duration::from_secs(60);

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
    user: Arc<SecretKeyUser>,
    ticket_type: TicketType,
    key: Arc<AccountKey>,
    wallet: Wallet,
}

impl<St> BandwidthAcquireClient<St> {
    /// Buys a ticketbook of fifty tickets. A purchase that is unfinished is finished before another one is paid for.
    ///
    /// On our contracts its steps have secret random times, so that the public deposit does not name the buyer. Without tickets it
    /// returns when the new ones can be used, within 30 minutes. With tickets it returns at once, and a connected client of this
    /// store finishes the purchase within a day: see [`Self::ready_by`].
    ///
    /// # Errors
    /// [`Error::CredentialIssuanceError`], which says whether anything was paid, and what to do.
    pub async fn acquire(&self) -> Result<()> {
        self.0.buy(is_buy_now_set()).await
    }

    /// As [`Self::acquire`], without the wait. **By the time of the deposit, the client's gateways and its internet provider can
    /// then tell which account has paid.** With the variable `NYM_BUY_NOW=1`, every purchase is made so.
    ///
    /// # Errors
    /// The same.
    pub async fn acquire_now(&self) -> Result<()> {
        self.0.buy(true).await
    }

    /// By when the tickets that are on their way are ready, in Unix seconds. `None` if there are none.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn ready_by(&self) -> Result<Option<i64>> {
        let store = self.0.wallet.store.clone();
        let ready_by = elsewhere(async move || store.ready_by().await).await.ok_or(Error::MessageSendingFailure)?;
        ready_by.map_err(|error| stored(error.into()))
    }

    /// Adds a transfer of NYM to the account's credit at `proxy`, and returns the credit. The next [`Self::acquire_from`] then waits
    /// for a random time, because the transfer is public.
    ///
    /// # Errors
    /// As [`CredentialProxy::claim_transfer`], which makes no order wait.
    pub async fn claim_transfer(&self, proxy: &CredentialProxy, hash: &str) -> Result<u64, ProxyError> {
        let (buyer, hash) = (self.0.buyer(is_buy_now_set())?, hash.to_owned());
        let proxy = proxy.with_route(self.0.wallet.route())?;
        elsewhere(async move || buyer.claim_transfer(&proxy, &hash).await).await.ok_or_else(stopping)?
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
        let acquirer = Self { purse, user: Arc::new(user), ticket_type, key, wallet };
        acquirer.buyer(false).map_err(|error| match error {
            TicketbookError::Chain(error) => unusable(error),
            error => Error::new_unsupported(error.to_string()),
        })?;
        Ok(acquirer)
    }

    fn buyer(&self, is_at_once: bool) -> Result<Buyer<SigningClient, HttpApis>, TicketbookError> {
        let buyer = self.wallet.buyer_on(SigningClient::new(self.wallet.chain()?, self.key.clone()))?;
        Ok(if is_at_once { buyer.at_once() } else { buyer })
    }

    fn order(&self, proxy: CredentialProxy) -> BoxFuture<'_, Result<(), ProxyError>> {
        Box::pin(async move {
            if self.purse.is_custom() {
                let reason = "a custom store cannot keep orders; use the default storage";
                return Err(ProxyError::Unusable(reason.to_owned()));
            }
            let (buyer, wallet, named) = (self.buyer(is_buy_now_set())?, self.wallet.clone(), self.ticket_type);
            let ordering = elsewhere(async move || {
                let is_ordered = wallet.store.ordered(&proxy).await?.contains(&named);
                let ticket_type = if is_ordered { named } else { type_to_buy(&wallet, named).await? };
                buyer.order_with(&proxy, ticket_type, &mut log).await.map(drop)
            });
            ordering.await.ok_or_else(stopping)?
        })
    }

    /// Boxed, so that it is compiled here and not in every program.
    fn buy(&self, is_at_once: bool) -> BoxFuture<'_, Result<()>> {
        if is_at_once {
            tracing::warn!("{NOW_WARNING}");
        }
        let (purse, user, wallet) = (self.purse.clone(), self.user.clone(), self.wallet.clone());
        let (buyer, named) = (self.buyer(is_at_once), self.ticket_type);
        let buying = elsewhere(async move || {
            let ticket_type = if purse.is_buying(named).await? { named } else { type_to_buy(&wallet, named).await? };
            purse.issue(&buyer?, &user, ticket_type, &mut log).await.map(drop)
        });
        Box::pin(async {
            buying.await.ok_or(Error::MessageSendingFailure)?.map_err(|error| match error {
                StorageError::Ticketbooks(source) => Error::CredentialIssuanceError { source },
                error => stored(error),
            })
        })
    }
}

/// Returns when a client has tickets, or none are on their way. `prepare` runs before the first request.
pub(crate) async fn await_tickets(wallet: Wallet, prepare: impl Future<Output = Result<()>>) -> Result<()> {
    let looking = wallet.clone();
    let must_wait = elsewhere(async move || looking.must_wait(&[TicketType::V1MixnetEntry]).await).await;
    // A store that fails says so at the payment.
    if !matches!(must_wait, Some(Ok(true))) {
        return Ok(());
    }
    prepare.await?;
    let finishing = elsewhere(async move || {
        let Some(buyer) = wallet.buyer() else { return Ok(()) };
        let mut outcomes = buyer.recover(&mut log).await?.into_iter();
        // A purchase that this client does not need may have failed.
        if !wallet.must_wait(&[TicketType::V1MixnetEntry]).await? {
            return Ok(());
        }
        outcomes.try_for_each(|outcome| match outcome {
            Recovered::Failed(error) => Err(error),
            // Its deposit is not made yet, and only the wallet can give it the short window.
            Recovered::Pending { .. } => Err(TicketbookError::NeedsAccount),
            Recovered::Issued(_) | Recovered::NothingPaid(_) => Ok(()),
        })
    });
    finishing
        .await
        .ok_or(Error::MessageSendingFailure)?
        .map_err(|error| Error::CredentialIssuanceError { source: Box::new(error) })
}

/// For as long as a client runs. It begins no purchase, and also finishes those that a command has put into its store.
pub(crate) async fn finish_purchases(wallet: Wallet) {
    let mut pause = FIRST_PAUSE;
    loop {
        sleep(pause).await;
        let wallet = wallet.clone();
        let advancing = elsewhere(async move || match wallet.store.ready_by().await?.and_then(|_| wallet.buyer()) {
            Some(buyer) => buyer.advance(&mut log).await,
            None => Ok(None),
        });
        let Some(next) = advancing.await else { return };
        let next = next.inspect_err(|error| tracing::warn!(%error, "cannot finish a purchase"));
        pause = next.ok().flatten().unwrap_or(PURCHASE_INTERVAL);
    }
}

/// Programs name the mixnet's type because they pay the mixnet. Any other type is bought as named.
async fn type_to_buy(wallet: &Wallet, named: TicketType) -> Result<TicketType, TicketbookError> {
    if named == TicketType::V1MixnetEntry { wallet.type_to_buy(named).await } else { Ok(named) }
}

fn log(step: Progress) {
    tracing::info!(%step, "buying a ticketbook");
}

fn stopping() -> ProxyError {
    ProxyError::Unusable("the runtime is stopping".to_owned())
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
