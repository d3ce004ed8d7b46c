//! The packet routers that a nym-api tells of. It has to be believed: a connected client knows better, by
//! [`MixnetClient::exits`](crate::mixnet::MixnetClient::exits).

use std::collections::HashMap;

use nym_api_requests::NymApiClient;
use nym_api_requests::directory::DescribedNode;
use nym_http_api_client::{Client, ClientBuilder};
use nym_topology::{Entries, HopKind, reported_stakes};

use super::current::MIN_RELEASE_VERSION;
use crate::mixnet::relay::network_with;
use crate::mixnet::{ApiUrl, Recipient, ed25519};
use crate::{Error, Result, config};

/// A router and how well its node works.
#[derive(Clone, Debug)]
pub struct IprWithPerformance {
    /// Where it is reached.
    pub address: Recipient,
    /// Its node.
    pub identity: ed25519::PublicKey,
    /// In percent.
    pub performance: u8,
}

/// A client that asks these in turn until one answers.
///
/// # Errors
/// [`Error::NoNymAPIUrl`], also if one of them is no URL; [`Error::GatewayDirectoryError`].
pub fn create_nym_api_client(nym_api_urls: Vec<ApiUrl>) -> Result<Client> {
    let urls = nym_api_urls.iter().map(|api| api.url.parse().map_err(|_| Error::NoNymAPIUrl));
    let urls = urls.collect::<Result<Vec<_>>>()?;
    let others = urls.len().checked_sub(1).ok_or(Error::NoNymAPIUrl)?;
    Ok(ClientBuilder::new_with_urls(urls)?.with_retries(others).build()?)
}

/// All routers that speak version 9.
///
/// # Errors
/// [`Error::GatewayDirectoryError`].
pub async fn retrieve_exit_nodes_with_performance(client: Client) -> Result<Vec<IprWithPerformance>> {
    let lists = |api: NymApiClient| async move { Ok((api.nodes().await?.nodes.data, api.described_nodes().await?)) };
    let (nodes, described) = client.ask(lists).await?;
    let performances: HashMap<_, _> = nodes.iter().map(|node| (node.basic.node_id, node.basic.performance)).collect();
    let router = |DescribedNode { node_id, description: said, .. }| {
        (MIN_RELEASE_VERSION <= said.build_information.build_version.parse().ok()?).then_some(IprWithPerformance {
            address: said.ip_packet_router?.address.parse().ok()?,
            identity: ed25519::PublicKey::from_bytes(&said.host_information.keys.ed25519).ok()?,
            performance: performances.get(&node_id)?.round_to_integer(),
        })
    };
    Ok(described.into_iter().filter_map(router).collect())
}

/// One of them, drawn by the stake that the nym-api reports. Low scores exclude up to a third of them. If the client asks
/// the nym-apis of the environment's network, it is none of the user's entries.
///
/// # Errors
/// [`Error::NoGatewayAvailable`], [`Error::GatewayDirectoryError`].
pub async fn get_best_ipr(client: Client) -> Result<Recipient> {
    let entries = network_with(client.base_urls()).map(|network| Entries::of_user(&network)).unwrap_or_default();
    let stakes = client.ask(|api| async move { reported_stakes(&api).await }).await.unwrap_or_default();
    let routers = retrieve_exit_nodes_with_performance(client).await?.into_iter();
    let routers = routers.map(|router| (router.address, router.identity.to_bytes(), router.performance));
    let pool = stakes.pool(HopKind::Exit, routers, config::Topology::default().minimum_gateway_performance);
    pool.report().warning().inspect(|warning| tracing::warn!("{warning}"));
    entries.change(|list, now| {
        let pool = list.by_standing(pool, |router| router.gateway().to_bytes(), now);
        let router = **pool.order(&mut rand::thread_rng()).first().ok_or(Error::NoGatewayAvailable)?;
        list.note_exit(&router.gateway().to_bytes(), now);
        Ok(router)
    })
}
