//! What the SDK, the VPN and the commands need around a store: the network, the route to it, the clock and the buyer.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use nym_ecash::{EcashDay, ImportableTicketBook, IssuedTicketBook, Stored, TicketType};
use nym_net::Route;
use nym_network::{Network, variable};
use nyxd_client::dkg::Dkg;
use nyxd_client::ecash::Ecash;
use nyxd_client::{AccountKey, ClientError, Ledger, QueryClient, parse_address};

use crate::store::HeldTicketbook;
use crate::{
    Apis, Buyer, Clock, CredentialProxy, HttpApis, ProxyError, Result, Stock, Store, TicketbookError, Tickets, Wait,
};

/// For any request to a signer. Most steps have a shorter deadline.
const HTTP_TIMEOUT: Duration = Duration::from_secs(20);

type Lazy<T> = LazyLock<T, Box<dyn FnOnce() -> T + Send>>;

/// A client's tickets on one network. Every request takes its route. Clones share everything.
#[derive(Clone, Debug)]
pub struct Wallet<L = QueryClient, A = HttpApis> {
    /// Its purchases and ticketbooks.
    pub store: Store,
    /// It dates payments, and decides which ticketbooks have expired.
    pub clock: Clock,
    network: Arc<Network>,
    route: Route,
    /// Built at first use, because a direct route warns the user when it builds a client.
    buyer: Arc<Lazy<Option<Buyer<L, A>>>>,
    pub(crate) has_upstream_contract: Arc<tokio::sync::OnceCell<bool>>,
}

impl Wallet {
    /// Sends nothing yet. With a network that names no chain, it works offline.
    pub fn new(store: Store, network: Network, route: &Route) -> Self {
        let offline = Self {
            store,
            clock: Clock::of(&network, route),
            network: Arc::new(network),
            route: route.clone(),
            buyer: Arc::new(Lazy::new(Box::new(|| None))),
            has_upstream_contract: Arc::default(),
        };
        offline.clone().with_buyer(move || offline.buyer_on(offline.chain().ok()?).ok())
    }

    /// The same wallet with another way to the quorum.
    pub fn with_buyer<L, A>(self, build: impl FnOnce() -> Option<Buyer<L, A>> + Send + 'static) -> Wallet<L, A> {
        let Self { store, clock, network, route, .. } = self;
        Wallet {
            store,
            clock,
            network,
            route,
            buyer: Arc::new(Lazy::new(Box::new(build))),
            has_upstream_contract: Arc::default(),
        }
    }

    /// Its network.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// Its route.
    pub fn route(&self) -> &Route {
        &self.route
    }

    /// A new client of the network's chain.
    ///
    /// # Errors
    /// The network names no usable endpoint.
    pub fn chain(&self) -> Result<QueryClient, ClientError> {
        QueryClient::from_network_via(&self.network, &self.route)
    }

    /// A buyer that pays its deposits through `chain`, which must take this wallet's route. It waits, unless the contracts are
    /// upstream's.
    ///
    /// # Errors
    /// [`TicketbookError::Chain`] if the network names no quorum, [`TicketbookError::NoHttpClient`].
    pub fn buyer_on<L: Ledger + Clone>(&self, chain: L) -> Result<Buyer<L, HttpApis>> {
        let details = &self.network.details;
        let address = |name, address: &Option<String>| {
            parse_address(address.as_deref().ok_or(ClientError::NoContract { name })?, chain.prefix())
        };
        let ecash = address(variable::ECASH_CONTRACT_ADDRESS, &details.contracts.ecash_contract_address)?;
        let dkg = address(variable::COCONUT_DKG_CONTRACT_ADDRESS, &details.contracts.coconut_dkg_contract_address)?;
        let apis = HttpApis::new(HTTP_TIMEOUT, &self.route)
            .map_err(|error| TicketbookError::NoHttpClient(error.to_string()))?;
        let buyer =
            Buyer::new(self.store.clone(), Ecash::new(chain.clone(), ecash), Dkg::new(chain.clone(), dkg), apis);
        let other_apis = details.nym_api_urls.iter().flatten().map(|api| api.url.clone()).collect();
        let anchored = details.trust_anchor().map(|anchor| self.chain().map(|chain| (chain, anchor))).transpose()?;
        let mixnet = address(variable::MIXNET_CONTRACT_ADDRESS, &details.contracts.mixnet_contract_address).ok();
        Ok(Buyer { other_apis, anchored, wait: Wait::ByEpoch(mixnet), calendar: self.clock.clone(), ..buyer })
    }

    /// The account of `key` at a credential proxy.
    ///
    /// # Errors
    /// As [`CredentialProxy::new`].
    pub fn proxy(&self, url: &str, key: impl Into<Arc<AccountKey>>) -> Result<CredentialProxy, ProxyError> {
        CredentialProxy::via(url, key, &self.route)
    }
}

#[allow(clippy::missing_errors_doc, reason = "they fail when the store does")]
impl<L: Ledger, A: Apis> Wallet<L, A> {
    /// A buyer without an account: it checks tickets, fetches public data and orders from a proxy. `None` if the network names no
    /// quorum.
    pub fn buyer(&self) -> Option<&Buyer<L, A>> {
        Option::as_ref(&self.buyer)
    }

    /// The date by its clock.
    pub async fn today(&self) -> Result<EcashDay> {
        Ok(EcashDay::containing(self.clock.now().await)?)
    }

    /// The ticketbooks that are neither used up nor expired.
    pub async fn ticketbooks(&self) -> Result<Vec<HeldTicketbook>> {
        self.store.spendable(self.today().await?).await
    }

    /// Includes tickets that a slow clock takes for not yet valid. Otherwise a client would buy more without end.
    pub async fn stock(&self, ticket_type: TicketType) -> Result<Stock> {
        self.stock_of(&[ticket_type]).await
    }

    /// [`Buyer::skip_spent_tickets`], if the network names a quorum. Returns the number of tickets that it has skipped.
    pub async fn skip_spent_tickets(&self) -> Result<u64> {
        let Some(buyer) = self.buyer() else { return Ok(0) };
        Ok(buyer.skip_spent_tickets(self.today().await?).await?.skipped)
    }

    /// Imports `tickets` of a bundle, or of a ticketbook that `is_standalone`, and fetches the public data that it lacks. Returns
    /// it with the number of the store's tickets that were then skipped as spent.
    pub async fn import(
        &self,
        data: &[u8],
        is_standalone: bool,
        revision: Option<u8>,
        tickets: Tickets,
    ) -> Result<(IssuedTicketBook, u64)> {
        let today = self.today().await?;
        let insert = async || {
            if is_standalone {
                let revision = revision.unwrap_or(IssuedTicketBook::REVISION);
                self.store.import_ticketbook(data, revision, tickets.clone(), today).await
            } else {
                let revision = revision.unwrap_or(ImportableTicketBook::REVISION);
                self.store.import_bundle(data, revision, tickets.clone(), today).await
            }
        };
        let book = match (insert().await, self.buyer()) {
            (Err(TicketbookError::Missing { .. }), Some(buyer)) => {
                buyer.fetch_public_data_for_import(data).await?;
                insert().await?
            }
            (inserted, _) => inserted?,
        };
        Ok((book, self.skip_spent_tickets().await?))
    }
}
