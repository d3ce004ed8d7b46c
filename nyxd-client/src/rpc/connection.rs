//! The connection to a chain: every request with a deadline, every refusal with its code.

use std::fmt;
use std::future::Future;
use std::sync::Arc;

use cosmrs::AccountId;
use cosmrs::proto::traits::Message;
use cosmwasm_std::Decimal;
use futures::future::BoxFuture;
use nym_net::Route;
use nym_network::Network;
use tendermint::block::Height;
use tendermint_rpc::client::Client;
use tendermint_rpc::error::ErrorDetail;
use tokio::sync::OnceCell;
use url::Url;

use super::answers::Answers;
use super::blocks::read_height;
use super::endpoint::CHECK_THE_NODE;
use super::gas::configured_max_price;
use super::http::HttpClient;
use super::inclusion::Inclusions;
use crate::{ChainFailure, ClientError, Config, Stage, parse_address, redacted};

/// The queries whose answers can be shared. Those about accounts decide what is signed, so they are always sent.
const WASM_QUERIES: &str = "/cosmwasm.wasm.v1.Query/";

/// Reads a chain. Clones share the connection.
#[derive(Clone)]
pub struct QueryClient {
    shared: Arc<Shared>,
    /// Of the state that is asked about; `None` is the latest.
    height: Option<Height>,
    rpc: HttpClient,
    /// The operator's limit on the gas price.
    pub(crate) max_gas_price: Option<Decimal>,
    inclusions: Arc<Inclusions>,
    /// Only a client that is attached to a watcher shares answers.
    answers: Option<Arc<Answers>>,
}

struct Shared {
    config: Config,
    chain_id: OnceCell<tendermint::chain::Id>,
    route: Route,
}

impl fmt::Debug for QueryClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("QueryClient").field("rpc_url", &redacted(&self.shared.config.rpc_url)).finish_non_exhaustive()
    }
}

impl QueryClient {
    /// A client of the node that the configuration names. Its requests go direct. Nothing is asked yet, so a wrong
    /// address shows with the first request.
    ///
    /// # Errors
    /// [`ClientError::Endpoint`] for an address that cannot be one of a node.
    pub fn connect(config: Config) -> Result<Self, ClientError> {
        Self::connect_with_fallbacks(config, [])
    }

    /// A client of the network's first endpoint that fails over to its others. Its requests go direct.
    ///
    /// # Errors
    /// As [`Config::from_network`] and [`QueryClient::connect`].
    pub fn from_network(network: &Network) -> Result<Self, ClientError> {
        Self::from_network_via(network, &Route::direct())
    }

    /// As [`QueryClient::from_network`], on this route.
    ///
    /// # Errors
    /// The same.
    pub fn from_network_via(network: &Network, route: &Route) -> Result<Self, ClientError> {
        let urls = network.details.endpoints.iter().map(|endpoint| endpoint.nyxd_url.clone());
        Self::connect_via(Config::from_network(network)?, urls, route)
    }

    /// As [`QueryClient::connect`], but when a node is silent, lags, catches up or limits us, the next is used from then on. Do not compare the
    /// answers of such clients: they may come from the same node. If an address carries a trust anchor, the client itself takes only
    /// answers that two of the nodes give.
    ///
    /// # Errors
    /// As [`QueryClient::connect`], for the configured address. A fallback that cannot be used is logged and skipped.
    pub fn connect_with_fallbacks(
        config: Config,
        fallbacks: impl IntoIterator<Item = Url>,
    ) -> Result<Self, ClientError> {
        Self::connect_via(config, fallbacks, &Route::direct())
    }

    /// As [`QueryClient::connect_with_fallbacks`], on this route. Every client that is made from this one takes it too.
    ///
    /// # Errors
    /// The same.
    pub fn connect_via(
        mut config: Config,
        fallbacks: impl IntoIterator<Item = Url>,
        route: &Route,
    ) -> Result<Self, ClientError> {
        config.request_timeout = route.timeout(config.request_timeout);
        let fallbacks: Vec<_> = fallbacks.into_iter().filter(|url| *url != config.rpc_url).collect();
        // With one node, the deadline of `within` comes first, and this one only bounds what is sent through `rpc()`.
        let timeout = config.request_timeout * if fallbacks.is_empty() { 2 } else { 1 };
        let rpc = HttpClient::with_fallbacks(
            config.rpc_url.clone(),
            fallbacks,
            timeout,
            config.chain_id.as_deref(),
            route,
        )
        .map_err(|reason| ClientError::Endpoint { url: redacted(&config.rpc_url), reason: first_words(&reason) })?;
        // Gateways carry no subscription, so a relayed client polls.
        let events = config.websocket_url.clone().filter(|_| !route.is_relayed()).map(|url| (url, route.clone()));
        let inclusions = Arc::new(Inclusions::new(events, config.request_timeout));
        let max_gas_price = configured_max_price(&config.chain.mix_denom.base)?;
        let shared = Arc::new(Shared { chain_id: OnceCell::new(), config, route: route.clone() });
        Ok(Self { shared, height: None, rpc, max_gas_price, inclusions, answers: None })
    }

    /// The same, asking for the state after the block of this height: so many answers belong together, and those of two
    /// nodes can be compared. Nodes keep the states of some blocks only.
    ///
    /// # Errors
    /// [`ClientError::Message`] for a height that no block has.
    pub fn at(&self, height: u64) -> Result<Self, ClientError> {
        Ok(Self { height: Some(read_height(height)?), answers: None, ..self.clone() })
    }

    /// The same with GET requests, which an HTTP cache may answer. Answers can then be some seconds old, and older than earlier ones.
    #[must_use]
    pub fn cacheable(&self) -> Self {
        Self { rpc: self.rpc.cacheable(), answers: None, ..self.clone() }
    }

    /// The same for a caller that verifies the answers: one endpoint is enough.
    pub(crate) fn unconfirmed(&self) -> Self {
        Self { rpc: self.rpc.unconfirmed(), answers: None, ..self.clone() }
    }

    /// The same for a watcher, which tells these two of each block.
    pub(crate) fn with_notifications(self, answers: Arc<Answers>, inclusions: Arc<Inclusions>) -> Self {
        Self { answers: Some(answers), inclusions, ..self }
    }

    /// Makes it and its clones refuse answers from earlier blocks on loopback too, where a development chain may have been reverted.
    #[doc(hidden)]
    pub fn refuse_reverts(&self) {
        self.rpc.refuse_reverts();
    }

    /// A client of each endpoint, without failover.
    #[doc(hidden)]
    pub fn single_clients(&self) -> Vec<Self> {
        let single = |url: &Url| {
            Self::connect_via(Config { rpc_url: url.clone(), ..self.config().clone() }, [], self.route()).ok()
        };
        self.rpc.urls().filter_map(single).collect()
    }

    /// What this client was connected with.
    pub fn config(&self) -> &Config {
        &self.shared.config
    }

    /// The way of its requests.
    pub fn route(&self) -> &Route {
        &self.shared.route
    }

    /// The JSON-RPC client below, for methods that have no typed form here. Its requests have deadlines too.
    pub fn rpc(&self) -> &HttpClient {
        &self.rpc
    }

    /// The address prefix of the chain.
    pub fn prefix(&self) -> &str {
        &self.shared.config.chain.bech32_account_prefix
    }

    /// Base unit of fees and stake on nodes.
    pub fn mix_denom(&self) -> &str {
        &self.shared.config.chain.mix_denom.base
    }

    /// Reads an address of this chain. White space around it is ignored.
    ///
    /// # Errors
    /// As [`parse_address`].
    pub fn address(&self, value: &str) -> Result<AccountId, ClientError> {
        parse_address(value.trim(), self.prefix())
    }

    /// The chain's id, asked for once.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn chain_id(&self) -> Result<&tendermint::chain::Id, ClientError> {
        self.shared
            .chain_id
            .get_or_try_init(|| async { Ok(self.within("status", self.rpc().status()).await?.node_info.network) })
            .await
    }

    /// Height of the latest block.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn height(&self) -> Result<u64, ClientError> {
        let status = self.within("status", self.rpc().status()).await?;
        Ok(status.sync_info.latest_block_height.value())
    }

    pub(super) async fn require_chain(&self, expected: &str) -> Result<(), ClientError> {
        let found = self.chain_id().await?.to_string();
        if found == expected {
            return Ok(());
        }
        Err(ClientError::OtherChain { url: redacted(&self.config().rpc_url), found, expected: expected.into() })
    }

    pub(super) fn inclusions(&self) -> &Arc<Inclusions> {
        &self.inclusions
    }

    /// The result of `ask`, unless a clone of this client has just sent the same request.
    pub(super) async fn ask_once(
        &self,
        path: &'static str,
        request: &[u8],
        ask: BoxFuture<'_, Result<(Vec<u8>, u64), ClientError>>,
    ) -> Result<(Vec<u8>, u64), ClientError> {
        match &self.answers {
            Some(answers) => answers.get(path, request, ask).await,
            None => ask.await,
        }
    }

    /// Makes later reads see a transaction that the watcher may not have reported yet.
    pub(super) fn forget_answers(&self) {
        self.answers.iter().for_each(|answers| answers.clear());
    }

    /// One request through [`Self::rpc`], with its deadline. The library's own errors would hide the node's text.
    ///
    /// # Errors
    /// When the node does not answer, or refuses.
    #[doc(hidden)]
    pub async fn within<T>(
        &self,
        what: &'static str,
        request: impl Future<Output = Result<T, tendermint_rpc::Error>>,
    ) -> Result<T, ClientError> {
        let first_asked = self.rpc().url();
        let url = || redacted(first_asked);
        let limit = self.shared.config.request_timeout.saturating_mul(self.rpc().node_count());
        let failed = |reason: String| ClientError::Rpc { what, url: url(), reason };
        let route = self.route();
        match tokio::time::timeout(limit, request).await {
            Err(_) => Err(route.failure(first_asked).map_or_else(
                || {
                    let through =
                        route.gateway_to(first_asked).map(|gateway| format!(" through the gateway at {gateway}"));
                    ClientError::Deadline { what, url: url() + &through.unwrap_or_default(), limit }
                },
                failed,
            )),
            Ok(Err(error)) => Err(match error.detail() {
                ErrorDetail::Response(answer) => ClientError::Refused { what, reason: answer.source.to_string() },
                detail => failed(route.failure(first_asked).unwrap_or_else(|| match detail {
                    // The pool has added its advice.
                    ErrorDetail::ClientInternal(_) => first_words(&error),
                    _ => format!("{}; {CHECK_THE_NODE}", first_words(&error)),
                })),
            }),
            Ok(Ok(answer)) => Ok(answer),
        }
    }

    /// One query of the application: a protobuf service method through `abci_query`.
    ///
    /// # Errors
    /// When the node does not answer, or refuses.
    #[doc(hidden)]
    pub async fn service<Answer: Message + Default>(
        &self,
        path: &'static str,
        request: &impl Message,
    ) -> Result<Answer, ClientError> {
        Ok(self.service_and_height(path, request).await?.0)
    }

    /// The same, with the height of the state that was read.
    pub(crate) async fn service_and_height<Answer: Message + Default>(
        &self,
        path: &'static str,
        request: &impl Message,
    ) -> Result<(Answer, u64), ClientError> {
        let request = request.encode_to_vec();
        let ask = self.abci_query(path, request.clone());
        let (response, height) =
            if path.starts_with(WASM_QUERIES) { self.ask_once(path, &request, ask).await? } else { ask.await? };
        Ok((Answer::decode(response.as_slice()).map_err(|reason| ClientError::answer(path, reason))?, height))
    }

    /// Boxed so that it is compiled once, not for each type of request.
    pub(crate) fn abci_query(
        &self,
        path: &'static str,
        request: Vec<u8>,
    ) -> BoxFuture<'_, Result<(Vec<u8>, u64), ClientError>> {
        Box::pin(async move {
            let send = |height| {
                self.within("abci_query", self.rpc().abci_query(Some(path.into()), request.clone(), height, false))
            };
            let mut answer = send(self.height).await?;
            // From a restart until the next block, the Cosmos SDK answers only for a named height.
            if self.height.is_none() && answer.codespace == "sdk" && answer.code.value() == ChainFailure::INVALID_HEIGHT
            {
                answer = send(Some(read_height(self.height().await?)?)).await?;
            }
            if answer.code.is_err() {
                return Err(ClientError::Chain(ChainFailure {
                    stage: Stage::Query,
                    what: path.into(),
                    code: answer.code.value(),
                    codespace: answer.codespace,
                    log: answer.log,
                    hash: None,
                    height: None,
                    gas: None,
                }));
            }
            Ok((answer.value, answer.height.value()))
        })
    }
}

/// The library's errors print their whole origin over many lines; the first of each is what people need.
pub(super) fn first_words(error: &tendermint_rpc::Error) -> String {
    let detail = match error.detail() {
        ErrorDetail::ClientInternal(failure) => failure.reason.clone(),
        ErrorDetail::Serde(_) => "its answer is not that of an RPC node".to_owned(),
        other => other.to_string(),
    };
    detail.lines().next().unwrap_or_default().to_owned()
}
