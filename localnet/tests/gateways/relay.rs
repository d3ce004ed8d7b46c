//! A client's requests to the chain and to a signer, through a gateway.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::Ordering;

use localnet::{Localnet, Setup, free_port};
use nym_api_requests::NymApiClient;
use nym_net::RelayOptions;
use nym_network::ListedGateway;
use nym_node::{Config, Mode, Node, NodeKeys};
use nym_topology::Entries;
use nyxd_client::QueryClient;
use rand::rngs::OsRng;
use test_support::{Interference, eventually};
use tokio::net::TcpListener;
use url::Host;

#[tokio::test(flavor = "multi_thread")]
async fn gateways_with_and_without_tickets_relay_to_the_chain_and_to_a_new_signer() {
    let mut network = Localnet::deploy(Setup { signers: 1, nodes: Some(0), ..Setup::default() }).await.unwrap();
    // Only the chain will name the signer.
    let mut details = network.details().unwrap().with_nym_api_urls(Vec::new());
    details.endpoints[0].api_url = None;
    let mut gateways = Vec::new();
    for tickets in [None, Some(super::tickets(&network, &network.accounts.providers[0]))] {
        let clients_address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port().unwrap()));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let front = test_support::Relay::start(listener, clients_address, Interference::None).unwrap();
        let listed = ListedGateway::new([1; 32], Host::Ipv4(Ipv4Addr::LOCALHOST), front.address.port(), false);
        let details = details.clone().with_gateways(&[listed]);
        let config =
            Config { clients_address, tickets, network: Some(details.clone()), ..Config::local(Mode::EntryGateway) };
        let node = Node::start(config, NodeKeys::generate(&mut OsRng)).await.unwrap();
        gateways.push((node, details, front));
    }
    network.start_signers().await.unwrap();

    let mut apis = Vec::new();
    for (_, details, front) in &gateways {
        let relay = Entries::default().route(details, RelayOptions::default());
        let chain = QueryClient::from_network_via(&details.clone().into(), &relay).unwrap();
        assert!(chain.height().await.unwrap() > 0 && front.bytes().load(Ordering::SeqCst) > 0);
        let api = NymApiClient::new(network.signers[0].url().clone(), &relay).unwrap();
        let refusal = api.time().await.unwrap_err().to_string();
        assert!(refusal.contains("not one of the network's servers"), "{refusal}");
        apis.push(api);
    }
    network.make_keys().await.unwrap();
    for api in apis {
        eventually("the signer's key", async || api.master_verification_key(None).await.is_ok()).await;
    }
    drop(gateways);
    network.discard().await.unwrap();
}
