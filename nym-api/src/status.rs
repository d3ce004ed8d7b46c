//! What explorers, exchanges and health probes ask (`docs/protocol/nym-api.md` §2.2 to §2.5, §2.8).
//!
//! Nothing here is read before somebody asks, and then once for all who do: strangers do not decide how busy a signer's node
//! of the chain is. No decision rests on these answers, so a second node does not confirm them.

mod account;
mod cached;
mod contracts;
mod quorum;
mod signers;
mod table;

use std::sync::Arc;
use std::time::{Duration, Instant};

use cached::Cached;
pub(crate) use contracts::VERSION_KEY;
use contracts::{Contracts, Releases};
use cosmwasm_std::Coin;
use nym_api_requests::status::{
    AccountSummary, ApiStatus, BlocksStatus, ChainDetails, ChainStatus, ChainStatusResponse, Health, SignerInformation,
    Supply,
};
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_governance::Governance;
use nym_history::export::Unit;
use nym_network::Network;
use nym_server::health::Report;
use nyxd_client::QueryClient;
use nyxd_client::mixnet::contract::types::{Delegation, NodeId};
use semver::Version;
use signers::Survey;
pub(crate) use table::NodeTable;
use table::Table;
use time::OffsetDateTime;
use tokio::sync::Semaphore;

use crate::context::Context;
use crate::directory::{Derived, Directory, Document};
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::workers::Busy;

/// The first published release of nym-api that signs its status. Published checks take earlier ones for outdated.
pub(crate) const COMPATIBLE_RELEASE: Version = Version::new(1, 1, 64);
/// A chain whose latest block is older stands still.
const STALLED: Duration = Duration::from_secs(5 * 60);
/// How long a health probe waits for the chain: it must answer also when that does not.
const CHAIN_PATIENCE: Duration = Duration::from_secs(3);
/// Accounts and lists of delegations that are looked up at the same time.
const ACCOUNTS_AT_ONCE: usize = 4;

/// Answers questions about the state of things.
pub(crate) struct Status {
    context: Arc<Context>,
    directory: Arc<Directory>,
    /// `None` where the service was started over a ledger alone.
    chain_node: Option<(Network, QueryClient)>,
    rpc_tag: Option<String>,
    started: Instant,
    latest_block: Cached<ChainDetails>,
    signers: Cached<Survey>,
    contracts: Cached<Contracts>,
    releases: Cached<Releases>,
    supply: Cached<Supply>,
    table: Cached<Table>,
    pending: Cached<Document>,
    members: Cached<Document>,
    pub(crate) profiles: Derived,
    pub(crate) scores: Derived,
    accounts: Semaphore,
}

impl Status {
    pub(crate) fn new(
        context: Arc<Context>,
        directory: Arc<Directory>,
        chain_node: Option<(Network, QueryClient)>,
    ) -> Self {
        let (briefly, for_minutes) = (Duration::from_secs(10), Duration::from_secs(150));
        let rpc_url = chain_node.as_ref().map(|(_, node)| &node.config().rpc_url);
        let rpc_tag = rpc_url.map(|url| crate::health::rpc_tag(&context.identity, url));
        Self {
            rpc_tag,
            context,
            directory,
            chain_node,
            started: Instant::now(),
            latest_block: Cached::new(briefly),
            signers: Cached::new(briefly),
            contracts: Cached::new(for_minutes),
            releases: Cached::new(for_minutes),
            supply: Cached::new(for_minutes),
            table: Cached::new(briefly),
            pending: Cached::new(briefly),
            members: Cached::new(briefly),
            profiles: Derived::default(),
            scores: Derived::default(),
            accounts: Semaphore::new(ACCOUNTS_AT_ONCE),
        }
    }

    pub(crate) async fn health(&self) -> Health {
        let chain_status = self.unsigned_blocks().await.chain_status;
        Health { status: ApiStatus::Up, chain_status, uptime: self.uptime() }
    }

    /// In seconds.
    pub(crate) fn uptime(&self) -> u64 {
        self.started.elapsed().as_secs()
    }

    pub(crate) fn checks(&self) -> Report {
        Report { rpc: self.rpc_tag.clone(), ..self.context.health.report() }
    }

    pub(crate) fn signer_information(&self) -> ApiResult<SignerInformation> {
        let generation = self.context.in_service()?;
        let index = self.context.own_share(&generation)?.index;
        let signer = generation.public.signers.iter().find(|signer| signer.index == index);
        let signer = signer.expect("a share is this signer's own only if the chain lists it");
        Ok(SignerInformation {
            cosmos_address: signer.owner.clone(),
            identity: self.context.identity_text(),
            announce_address: signer.api.to_string(),
            verification_key: Some(signer.key.to_base58()),
        })
    }

    /// The endpoint that it names is the network's: the signer's own is nobody else's business.
    pub(crate) async fn chain(&self) -> ApiResult<ChainStatusResponse> {
        let (network, node) = self.chain_node()?;
        let read = || {
            let node = node.clone();
            async move { Ok(ChainDetails::new(node.application().await?, node.block(None).await?)) }
        };
        let status = (*self.latest_block.get(read).await?).clone();
        let connected_nyxd =
            network.public_details().first_endpoint().map(|one| one.nyxd_url.to_string()).unwrap_or_default();
        Ok(ChainStatusResponse { connected_nyxd, status })
    }

    pub(crate) async fn blocks(&self) -> SignedMessage<BlocksStatus> {
        SignedMessage::sign(self.unsigned_blocks().await, &self.context.identity)
    }

    pub(crate) async fn signers(&self) -> ApiResult<Arc<Survey>> {
        self.signers.get(|| signers::survey(self.context.clone())).await
    }

    pub(crate) async fn contracts(&self) -> ApiResult<Arc<Contracts>> {
        let (network, node) = self.chain_node()?;
        self.contracts.get(|| contracts::read(network.clone(), node.clone())).await
    }

    pub(crate) async fn releases(&self) -> ApiResult<Arc<Releases>> {
        let mixnet = self.directory.mixnet()?;
        self.releases.get(|| contracts::releases(mixnet.clone())).await
    }

    pub(crate) async fn supply(&self) -> ApiResult<Arc<Supply>> {
        let ((network, node), mixnet) = (self.chain_node()?, self.directory.mixnet()?);
        self.supply.get(|| contracts::supply(network.clone(), node.clone(), mixnet.clone())).await
    }

    pub(crate) async fn table(&self, roles: Arc<Roles>) -> ApiResult<Arc<Table>> {
        let (_, node) = self.chain_node()?;
        self.table.get(|| table::read(roles, node.clone())).await
    }

    pub(crate) async fn pending(&self) -> ApiResult<Arc<Document>> {
        let governance = self.governance()?;
        self.pending.get(|| quorum::pending(governance)).await
    }

    pub(crate) async fn members(&self) -> ApiResult<Arc<Document>> {
        let governance = self.governance()?;
        self.members.get(|| quorum::members(governance, self.context.clone())).await
    }

    pub(crate) fn unit(&self) -> ApiResult<Unit> {
        Ok(Unit::of(&self.chain_node()?.0.details.chain_details))
    }

    #[allow(clippy::cast_precision_loss, reason = "trackers ask for a JSON number")]
    pub(crate) fn in_display_units(&self, coin: &Coin) -> ApiResult<f64> {
        let exponent = self.chain_node()?.0.details.chain_details.mix_denom.display_exponent;
        Ok(coin.amount.u128() as f64 / 10_f64.powf(exponent.into()))
    }

    pub(crate) async fn account(&self, address: &str) -> ApiResult<AccountSummary> {
        let address = self.chain_node()?.1.address(address);
        let address = address.map_err(|error| ApiError::refused(ErrorCode::UnknownAccount, error.to_string()))?;
        let _turn = self.accounts.try_acquire().map_err(|_| Busy)?;
        account::read(self.directory.mixnet()?, self.directory.snapshot()?.registry(), &address).await
    }

    pub(crate) async fn node_delegations(&self, node_id: NodeId) -> ApiResult<Vec<Delegation>> {
        if self.directory.snapshot()?.registry().node(node_id).is_none() {
            return Err(ApiError::refused(ErrorCode::UnknownNode, format!("node {node_id} is not bonded")));
        }
        let _turn = self.accounts.try_acquire().map_err(|_| Busy)?;
        account::delegations_to(self.directory.mixnet()?, node_id).await
    }

    async fn unsigned_blocks(&self) -> BlocksStatus {
        let latest = tokio::time::timeout(CHAIN_PATIENCE, self.chain()).await;
        let latest_cached_block = latest.ok().and_then(Result::ok).map(|answer| answer.status);
        let now = self.context.now().await;
        let chain_status = match latest_cached_block.as_ref().map(|block| age(block.block_time(), now)) {
            None => ChainStatus::Unknown,
            Some(approximate_amount) if approximate_amount > STALLED => ChainStatus::Stalled { approximate_amount },
            Some(_) => ChainStatus::Synced,
        };
        BlocksStatus { current_time: moment(now), latest_cached_block, chain_status }
    }

    fn governance(&self) -> ApiResult<Governance> {
        let (network, node) = self.chain_node()?;
        Ok(Governance::new(node.clone(), network)?)
    }

    fn chain_node(&self) -> ApiResult<&(Network, QueryClient)> {
        self.chain_node.as_ref().ok_or_else(|| self.directory.no_mixnet())
    }
}

/// Of something that happened `then`; both in Unix seconds.
fn age(then: i64, now: i64) -> Duration {
    Duration::from_secs(now.saturating_sub(then).try_into().unwrap_or(0))
}

fn moment(unix_seconds: i64) -> OffsetDateTime {
    OffsetDateTime::from_unix_timestamp(unix_seconds).unwrap_or(OffsetDateTime::UNIX_EPOCH)
}
