//! Servers of the topology that forge or thin it.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use futures::TryStreamExt as _;
use localnet::Localnet;
use nym_api_requests::directory::AnnouncedNode;
use nym_mixnet_contract::directory::encode_scores;
use nym_mixnet_contract::types::{NodeId, NymNode, RoleAssignment};
use nym_topology::{Cache, Sources};
use tokio::net::TcpListener;
use url::Url;

use super::{network, nodes, read, sources};

struct Contents {
    bonds: BTreeMap<NodeId, NymNode>,
    roles: Vec<RoleAssignment>,
    scores: Vec<u8>,
    announced: Vec<AnnouncedNode>,
}

/// A server with the network's topology, changed like this.
async fn serve(network: &Localnet, change: fn(&mut Contents)) -> Url {
    let set = network.mixnet.rewarded_set().await.unwrap();
    let mut contents = Contents {
        bonds: network.mixnet.nodes().map_ok(|bond| (bond.node_id, bond.node)).try_collect().await.unwrap(),
        roles: set.by_role().map(|(role, nodes)| RoleAssignment { role, nodes: nodes.clone() }).collect(),
        scores: Vec::new(),
        announced: network.signers[0].api().announced_nodes().await.unwrap(),
    };
    change(&mut contents);
    let epoch = network.mixnet.current_interval().await.unwrap().interval.current_epoch_absolute_id();
    let (cache, at) = (Arc::new(Cache::default()), (epoch, network.queries().height().await.unwrap()));
    cache.publish(at, contents.bonds, contents.roles, contents.scores, &contents.announced, &BTreeMap::new());
    let file = async |State(cache): State<Arc<Cache>>, Path(path): Path<String>| {
        cache.file(&path).map(|file| file.bytes).ok_or(StatusCode::NOT_FOUND)
    };
    let router = Router::new().route("/v1/topology/{*path}", axum::routing::get(file)).with_state(cache);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(axum::serve(listener, router).into_future());
    url
}

/// A client whose only server lies gets the true topology, or an error that names the server.
pub async fn no_server_steers_a_client(network: &mut Localnet, honest: Sources) {
    let through = |server| Sources { nym_apis: vec![server], ..honest.clone() };
    let truth = read(honest.clone()).await.unwrap();
    let thin: fn(&mut Contents) = |contents| contents.announced.truncate(2);
    let lies: [fn(&mut Contents); 6] = [
        |contents| contents.bonds.get_mut(&2).unwrap().identity_key = contents.bonds[&1].identity_key.clone(),
        |contents| contents.bonds.retain(|node_id, _| *node_id < 4),
        |contents| contents.roles.iter_mut().for_each(|list| list.nodes = vec![1]),
        |contents| contents.scores = encode_scores(&[(1, 100), (2, 0), (3, 0)].into()),
        |contents| contents.announced.clear(),
        thin,
    ];
    for (number, lie) in lies.into_iter().enumerate() {
        let told = read(through(serve(network, lie).await)).await.unwrap();
        // Roles are drawn anew in each epoch.
        if told.status.epoch == truth.status.epoch {
            assert_eq!(nodes(&told), nodes(&truth), "lie {number}");
        }
        assert!(told.nodes.len() == 5 && told.nodes.iter().all(|node| node.performance.round_to_integer() == 100));
    }

    let (thinned, whole) = (serve(network, thin).await, serve(network, |_| {}).await);
    for node in network.nodes.drain(..) {
        node.stop().await;
    }
    let error = read(through(thinned.clone())).await.unwrap_err().to_string();
    assert!(
        error.contains("over a third of the nodes") && error.contains(&thinned.port().unwrap().to_string()),
        "{error}"
    );
    assert_eq!(read(through(whole)).await.unwrap().nodes.len(), 5, "a client needs no node for an honest list");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_forges_or_thins_the_body_is_detected() {
    let mut network = network().await;
    let honest = sources(&network, &[network.signers[0].url()], &[&network.queries().config().rpc_url]);
    no_server_steers_a_client(&mut network, honest).await;
    network.discard().await.unwrap();
}
