//! The network as it is today: the endpoints that the quorum has published, its signers, and a recent trust anchor
//! (`docs/protocol/founding.md` §5).

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use futures::future::join_all;
use nym_network::{ApiUrl, Network, TrustAnchor, ValidatorDetails};
use nyxd_client::multisig::contract::state::RPC_ENDPOINTS;
use nyxd_client::{ClientError, Config, Ledger, LightClient, ProofError, Proven, QueryClient, QuorumContracts};
use url::Url;

use crate::founding::error::Result;
use crate::founding::genesis::Founding;
use crate::founding::values::Reach;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Brings a founded network's description up to date. Everything is proved from the genesis, and confirmed by a second endpoint if
/// the genesis is older than the trusting period. Nym-apis and private endpoints that the operator has added stay.
///
/// # Errors
/// When no endpoint gives such an answer.
pub async fn renewed(founding: &Founding, mut network: Network, extra: Option<Url>) -> Result<Network> {
    let (genesis, mut urls) = (founding.anchor()?, endpoints(&network));
    urls.splice(..0, extra);
    // The founders' endpoints may be gone. Those that answer must agree on the list, and then the endpoints in it.
    let (published, _) = read(&network, &answering(&network, urls.clone()).await, genesis).await?;
    if !published.is_empty() {
        urls = endpoints(&network).into_iter().filter(|url| Reach::of_url(url) == Reach::Local).collect();
        urls.retain(|url| {
            !published.contains(url) && founding.operators().all(|founder| founder.rpc.as_ref() != Some(url))
        });
        urls.extend(published.clone());
    } else {
        urls = endpoints(&network);
    }
    let (confirmed, anchor) = read(&network, &urls, genesis).await?;
    if confirmed != published {
        return Err(ClientError::Disagreement { about: "the list of endpoints".to_owned() }.into());
    }

    let signers = signers(&network, &urls, anchor).await?;
    let founders: Vec<_> = founding.operators().filter_map(|operator| operator.signer.as_ref()).collect();
    let mut apis: Vec<Url> = network.details.nym_apis().cloned().collect();
    apis.retain(|url| !signers.contains(url) && (signers.is_empty() || !founders.contains(&url)));
    apis.splice(..0, signers);
    apis.dedup();

    // One endpoint cannot renew an anchor that has expired. That of the genesis then stays valid.
    let anchor = if urls.len() > 1 { Some(anchor) } else { network.details.trust_anchor() };
    let websocket_url = network.details.first_endpoint().filter(|_| endpoints(&network).first() == urls.first());
    let (mut websocket_url, mut api_url) =
        (websocket_url.and_then(|first| first.websocket_url.clone()), apis.first().cloned());
    let endpoint =
        |nyxd_url| ValidatorDetails { nyxd_url, websocket_url: websocket_url.take(), api_url: api_url.take() };
    let gateways = network.details.gateways();
    network.details.endpoints = urls.into_iter().map(endpoint).collect();
    network.details = network.details.with_gateways(&gateways);
    network.details = network.details.with_nym_api_urls(apis.into_iter().map(ApiUrl::plain).collect());
    if let Some(anchor) = anchor {
        network.details = network.details.with_trust_anchor(anchor);
    }
    Ok(network)
}

fn endpoints(network: &Network) -> Vec<Url> {
    network.details.clone().without_trust_anchor().endpoints.into_iter().map(|endpoint| endpoint.nyxd_url).collect()
}

fn connect(network: &Network, urls: &[Url]) -> std::result::Result<QueryClient, ClientError> {
    let config = Config::from_network(network)?;
    let rpc_url = urls.first().unwrap_or(&config.rpc_url).clone();
    QueryClient::connect_with_fallbacks(Config { rpc_url, request_timeout: REQUEST_TIMEOUT, ..config }, urls.to_vec())
}

/// All of them if none answers, so that the next request gives the reason.
async fn answering(network: &Network, urls: Vec<Url>) -> Vec<Url> {
    let answers = async |url: &Url| connect(network, std::slice::from_ref(url)).ok()?.latest_block().await.ok();
    let blocks = join_all(urls.iter().map(answers)).await;
    let live: Vec<_> = urls.iter().zip(blocks).filter_map(|(url, block)| block.and(Some(url.clone()))).collect();
    if live.is_empty() { urls } else { live }
}

/// The published endpoints and the latest block, from the first endpoint that proves them.
async fn read(
    network: &Network,
    urls: &[Url],
    genesis: TrustAnchor,
) -> std::result::Result<(Vec<Url>, TrustAnchor), ClientError> {
    let pool = connect(network, urls)?;
    let (multisig, nodes) = (QuorumContracts::of(network, pool.clone())?.multisig, pool.single_clients());
    let light = LightClient::new(genesis, None).with_witnesses(nodes.clone());
    let mut failure = ClientError::NoEndpoint { network: network.details.network_name.clone() };
    for node in &nodes {
        let read = async {
            let (state, anchor) = light.last_state(node).await?;
            state.block().ensure_recent()?;
            let stored = state.stored(multisig.address(), RPC_ENDPOINTS.as_slice()).await?;
            Ok::<_, ProofError>((serde_json::from_slice::<Vec<String>>(&stored).unwrap_or_default(), anchor))
        };
        match read.await {
            Ok((urls, anchor)) => return Ok((urls.iter().filter_map(|url| url.parse().ok()).collect(), anchor)),
            Err(error @ ProofError::Fork { .. }) => return Err(error.at(node)),
            Err(error) => failure = error.at(node),
        }
    }
    Err(failure)
}

/// The addresses of the signers in service; none before the deployment or the first key.
async fn signers(network: &Network, urls: &[Url], anchor: TrustAnchor) -> std::result::Result<Vec<Url>, ClientError> {
    let pool = connect(network, urls)?;
    let proven = Proven::new(Arc::new(pool.clone()), pool, LightClient::new(anchor, None), network)?;
    let dkg = QuorumContracts::of(network, Arc::new(proven) as Arc<dyn Ledger>)?.dkg;
    if dkg.ledger().stored(dkg.address(), b"contract_info").await?.is_empty() {
        return Ok(Vec::new());
    }
    let Some(keys) = dkg.in_service().await? else { return Ok(Vec::new()) };
    let shares: Vec<_> = dkg.verification_keys(keys.epoch_id).try_collect().await?;
    let addresses =
        shares.iter().filter(|share| share.verified).filter_map(|share| share.announce_address.parse().ok());
    Ok(addresses.filter(|url: &Url| matches!(url.scheme(), "http" | "https")).collect())
}
