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

use crate::{Error, Result};
use futures::future::BoxFuture;
use nym_ecash::{SecretKeyUser, Stored, TICKETBOOK_SIZE};
use nym_network::{Network, NymNetworkDetails};
use nym_ticketbooks::{Buyer, HttpApis, Store, TicketbookError};
use nyxd_client::{Config, QueryClient, QuorumContracts, Signer, SigningClient};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OnceCell;

pub use nym_ecash::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, IssuedTicketBook,
    TicketType,
};

/// For a signer's answer.
const PATIENCE: Duration = Duration::from_secs(20);

/// A client's ticketbooks, opened when they are first needed. By default they are in memory. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Credentials {
    /// Without one they are gone with the client.
    file: Option<PathBuf>,
    store: Arc<OnceCell<Store>>,
}

impl Credentials {
    pub(crate) fn new(file: Option<PathBuf>) -> Self {
        Self { file, store: Arc::default() }
    }

    pub(crate) async fn store(&self) -> Result<&Store> {
        self.store.get_or_try_init(|| open(self.file.clone())).await
    }
}

fn open(file: Option<PathBuf>) -> BoxFuture<'static, Result<Store>> {
    elsewhere(async move || match file {
        Some(file) => Store::open(&file).await.map_err(stored),
        None => Store::in_memory().await.map_err(stored),
    })
}

/// Works on a thread of its own, until the result is there or is dropped. The store's futures cannot move between threads, and
/// packets must go on while a ticket is computed.
pub(crate) fn elsewhere<T: Send + 'static>(
    work: impl AsyncFnOnce() -> Result<T> + Send + 'static,
) -> BoxFuture<'static, Result<T>> {
    let (wanted, unwanted) = tokio::sync::oneshot::channel::<()>();
    let done = tokio::task::spawn_blocking(move || {
        tokio::runtime::Handle::current().block_on(async {
            tokio::select! {
                done = work() => done,
                _ = unwanted => Err(Error::MessageSendingFailure),
            }
        })
    });
    Box::pin(async move {
        let _wanted = wanted;
        done.await.unwrap_or(Err(Error::MessageSendingFailure))
    })
}

/// Buys ticketbooks for a client, with the money of an account on the chain.
#[derive(Debug)]
pub struct BandwidthAcquireClient {
    buyer: Arc<Buyer<SigningClient, HttpApis>>,
    user: Arc<SecretKeyUser>,
    ticket_type: TicketType,
}

impl BandwidthAcquireClient {
    pub(crate) async fn new(
        network: NymNetworkDetails,
        mnemonic: &str,
        user: SecretKeyUser,
        ticket_type: TicketType,
        credentials: &Credentials,
    ) -> Result<Self> {
        let network = Network::from(network);
        let unusable = |error: nyxd_client::ClientError| Error::BadValidatorDetails(error.to_string());
        let queries = Config::from_network(&network).and_then(QueryClient::connect).map_err(unusable)?;
        let invalid = |_| bip39::Mnemonic::parse_normalized(mnemonic).err().unwrap_or(bip39::Error::InvalidChecksum);
        let signer = Signer::from_mnemonic(mnemonic, 0, queries.prefix()).map_err(invalid)?;
        let chain = SigningClient::new(queries, signer);
        let QuorumContracts { ecash, dkg, .. } = QuorumContracts::of(&network, chain).map_err(unusable)?;
        let apis = HttpApis::new(PATIENCE).map_err(|error| Error::new_unsupported(error.to_string()))?;
        let buyer = Buyer::new(credentials.store().await?.clone(), ecash, dkg, apis);
        Ok(Self { buyer: Arc::new(buyer), user: Arc::new(user), ticket_type })
    }

    /// Buys a ticketbook of fifty tickets. A purchase that was interrupted is finished before another one is paid for.
    ///
    /// # Errors
    /// [`Error::CredentialIssuanceError`], which says whether anything was paid, and what to do.
    pub async fn acquire(&self) -> Result<()> {
        self.buy().await
    }

    /// Boxed, so that it is compiled here and not in every program.
    fn buy(&self) -> BoxFuture<'_, Result<()>> {
        let (buyer, user, ticket_type) = (self.buyer.clone(), self.user.clone(), self.ticket_type);
        elsewhere(async move || {
            let mut progress = |step| tracing::info!(%step, "buying a ticketbook");
            let bought = buyer.issue(&user, ticket_type, &mut progress).await;
            bought.map(drop).map_err(|source| Error::CredentialIssuanceError { source: Box::new(source) })
        })
    }
}

/// Brings ticketbooks into a client's store, with the public data of their epoch, in any order.
#[derive(Debug)]
pub struct BandwidthImporter {
    credentials: Credentials,
}

impl BandwidthImporter {
    pub(crate) fn new(credentials: Credentials) -> Self {
        Self { credentials }
    }

    /// All tickets that are left of a ticketbook. Nobody else may spend from it any more: a ticket that is spent twice reveals
    /// its owner, who can then buy no more.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`], for instance for one that is there already.
    pub async fn import_ticketbook(&self, ticketbook: &IssuedTicketBook) -> Result<()> {
        self.credentials.store().await?.insert(ticketbook, TICKETBOOK_SIZE).await.map_err(stored)
    }

    /// The tickets from `start` to `end`, **which is included**; the first has the number 0.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn import_partial_ticketbook(&self, ticketbook: &IssuedTicketBook, start: u32, end: u32) -> Result<()> {
        let spent_tickets = ticketbook.spent_tickets.max(start.into());
        let part = IssuedTicketBook { spent_tickets, ..ticketbook.clone() };
        self.credentials.store().await?.insert(&part, (u64::from(end) + 1).min(TICKETBOOK_SIZE)).await.map_err(stored)
    }

    /// The quorum's key of an epoch.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn import_master_verification_key(&self, key: &EpochVerificationKey) -> Result<()> {
        self.credentials.store().await?.keep_master_key(key).await.map_err(stored)
    }

    /// The quorum's signatures on the numbers of tickets.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn import_coin_index_signatures(&self, signatures: &AggregatedCoinIndicesSignatures) -> Result<()> {
        let (packed, store) = (signatures.pack(), self.credentials.store().await?);
        store.import_coin_index_signatures(&packed.data, packed.revision).await.map(drop).map_err(stored)
    }

    /// The quorum's signatures on the days of an expiration date.
    ///
    /// # Errors
    /// [`Error::CredentialStorageError`].
    pub async fn import_expiration_date_signatures(
        &self,
        signatures: &AggregatedExpirationDateSignatures,
    ) -> Result<()> {
        let (packed, store) = (signatures.pack(), self.credentials.store().await?);
        store.import_expiration_date_signatures(&packed.data, packed.revision).await.map(drop).map_err(stored)
    }
}

fn stored(source: TicketbookError) -> Error {
    Error::CredentialStorageError { source: Box::new(source) }
}
