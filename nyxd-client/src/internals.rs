//! For this project's programs alone. These items may change in any release.

mod amounts;
mod chain_proposals;
mod time_bounds;
mod upstream_ledger;
mod watcher;

pub use amounts::display_amount;
pub use chain_proposals::ChainProposal;
use cosmrs::proto::traits::Message;
use cosmwasm_std::Decimal;
use nym_network::TrustAnchor;
use tendermint::validator::{Info, Set};
pub use time_bounds::{MAX_CLOCK_SKEW, TimeBounds};
pub use upstream_ledger::UpstreamLedger;
pub use watcher::{Changes, Watcher};

pub use crate::agreement::{Answer, Doubt, Evidence, Policy, Round};
use crate::proofs::light;
pub use crate::proofs::light::relayed::RelayedProof;
pub use crate::relay::{
    MAX_RELAY_MESSAGE, RELAY_HEADER, RELAY_PATH, Relay, RelayOptions, SocketHook, is_local_network, listed_servers,
};
use crate::rpc::gas;
use crate::{ClientError, LightClient, ProofError, ProvedState, QueryClient};

/// A client of each of the pool's endpoints, without failover.
pub fn single_clients(pool: &QueryClient) -> Vec<QueryClient> {
    pool.single_clients()
}

/// Makes a client and its clones refuse answers from earlier blocks on loopback too, where a development chain may have been reverted.
pub fn refuse_reverts(chain: &QueryClient) {
    chain.rpc().refuse_reverts();
}

/// One query of a module of the chain.
///
/// # Errors
/// When the node does not answer, or refuses.
pub async fn query_module<Answer: Message + Default>(
    chain: &QueryClient,
    path: &'static str,
    request: &impl Message,
) -> Result<Answer, ClientError> {
    chain.service(path, request).await
}

/// A request through [`QueryClient::rpc`], with the deadline and the errors of the typed ones. The library's own errors hide the
/// node's text.
///
/// # Errors
/// When the node does not answer, or refuses.
pub async fn request<T>(
    chain: &QueryClient,
    what: &'static str,
    request: impl Future<Output = Result<T, tendermint_rpc::Error>>,
) -> Result<T, ClientError> {
    chain.within(what, request).await
}

/// Whether the node is the development chain.
///
/// # Errors
/// When it does not answer.
pub async fn is_nyxlet(chain: &QueryClient) -> Result<bool, ClientError> {
    Ok(chain.application().await?.data == "nyxlet")
}

/// Reads a gas price that a user has typed. It must not be above the limit on gas prices.
///
/// # Errors
/// What to write instead.
pub fn gas_price(text: &str, chain: &QueryClient) -> Result<Decimal, String> {
    let (denom, limit) = (chain.mix_denom(), chain.max_gas_price.unwrap_or(gas::DEFAULT_MAX_PRICE));
    match gas::parse_price(text, denom)? {
        price if price > limit => Err(format!(
            "it is the price of one unit of gas, not the fee, and the limit is {limit}{denom}; NYXD_MAX_GAS_PRICE raises that"
        )),
        price => Ok(price),
    }
}

/// The same client, which never pays more than its configured gas price.
pub fn with_fixed_gas_price(mut chain: QueryClient) -> QueryClient {
    chain.max_gas_price = Some(chain.config().gas.price);
    chain
}

/// The trust anchor of a genesis with these ed25519 consensus keys, which all have the same voting power.
pub fn genesis_anchor<'a>(chain_id: &str, keys: impl Iterator<Item = &'a [u8]>, power: u64) -> Option<TrustAnchor> {
    let validator = |key: &[u8]| Some(Info::new(tendermint::PublicKey::from_raw_ed25519(key)?, power.try_into().ok()?));
    let set = Set::without_proposer(keys.map(validator).collect::<Option<_>>()?);
    Some(TrustAnchor::new(0, light::genesis_hash(chain_id, set.hash())))
}

/// Makes a light client compare each new header with one of these single endpoints. They can also renew an expired anchor.
pub fn with_witnesses(mut light: LightClient, witnesses: Vec<QueryClient>) -> LightClient {
    light.witnesses = witnesses;
    light
}

/// The latest state that the node can prove, however old it is, and its block as a new anchor.
///
/// # Errors
/// [`ProofError`].
pub async fn last_state(light: &LightClient, node: &QueryClient) -> Result<(ProvedState, TrustAnchor), ProofError> {
    let header = light.offered_header(node).await?;
    let hash = header.hash().as_bytes().try_into().map_err(|_| ProofError::Invalid("a block has no hash".into()))?;
    Ok((ProvedState::new(node.clone(), &header), TrustAnchor::new(header.height.value(), hash)))
}

/// Refuses a state that is more than an hour old.
///
/// # Errors
/// [`ProofError::Stale`].
pub fn ensure_recent(block: crate::Block) -> Result<(), ProofError> {
    light::ensure_recent(block.time.cast_signed())
}
