//! What clients of the live network read of the chain: requests and answers of `tendermint-rpc` over HTTP and websocket in
//! the 0.38 dialect, and the light client's verifier.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::time::Duration;

use futures::{SinkExt as _, StreamExt as _};
use nym_network::LOCAL_CHAIN_ID;
use nyxd_client::HttpClient;
use nyxlet::{Config, Nyxlet};
use serde_json::json;
use tendermint::block;
use tendermint_light_client_verifier::options::Options;
use tendermint_light_client_verifier::types::{LightBlock, TrustThreshold};
use tendermint_light_client_verifier::{ProdVerifier, Verdict, Verifier as _};
use tendermint_rpc::client::{Client as _, CompatMode};
use tendermint_rpc::endpoint::status;
use tendermint_rpc::event::v0_38::DeEvent;
use tendermint_rpc::event::{Event, EventData};
use tendermint_rpc::query::{EventType, Query};
use tendermint_rpc::response::Wrapper;
use tendermint_rpc::{Order, Paging, Response as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};

use crate::support::{commit, transfer};

/// Far more than an answer takes.
const WAIT: Duration = Duration::from_secs(60);

fn http(chain: &nyxlet::Handle) -> HttpClient {
    HttpClient::new(chain.rpc_url().parse().unwrap(), WAIT).unwrap()
}

#[tokio::test]
async fn every_method_of_the_http_client() {
    let chain = Nyxlet::start(Config::default()).unwrap();
    let client = http(&chain);
    let tx = transfer(LOCAL_CHAIN_ID, 0, 1, 7, 0);
    let committed = client.broadcast_tx_commit(tx.clone()).await.unwrap();
    assert!(committed.check_tx.code.is_ok() && committed.tx_result.code.is_ok(), "{committed:?}");
    let height = committed.height;

    let status = client.status().await.unwrap();
    assert_eq!(CompatMode::from_version(status.node_info.version.clone()).unwrap(), CompatMode::V0_38);
    assert_eq!(status.sync_info.latest_block_height, height);
    assert_eq!(status.node_info.network.as_str(), LOCAL_CHAIN_ID);
    assert!(!status.sync_info.catching_up);
    client.health().await.unwrap();
    assert_eq!(client.abci_info().await.unwrap().last_block_height, height);
    assert_eq!(client.net_info().await.unwrap().n_peers, 0);
    client.latest_consensus_params().await.unwrap();
    client.consensus_params(height).await.unwrap();
    let genesis: tendermint::Genesis<serde_json::Value> = client.genesis().await.unwrap();
    assert_eq!(genesis.app_state["bank"]["balances"].as_array().unwrap().len(), 10);

    let validators = client.validators(height, Paging::All).await.unwrap();
    assert_eq!(validators.validators.len(), 1);
    let block = client.block(height).await.unwrap();
    assert_eq!(block.block.data, vec![tx.clone()]);
    assert_eq!(client.block_by_hash(block.block_id.hash).await.unwrap().block, Some(block.block.clone()));
    assert_eq!(client.latest_block().await.unwrap().block_id, block.block_id);
    assert_eq!(client.header(height).await.unwrap().header, block.block.header);
    assert_eq!(client.header_by_hash(block.block_id.hash).await.unwrap().header, Some(block.block.header.clone()));
    let results = client.block_results(height).await.unwrap();
    assert_eq!(results.txs_results.unwrap(), vec![committed.tx_result.clone()]);
    client.latest_block_results().await.unwrap();
    let signed = client.commit(height).await.unwrap();
    assert_eq!(signed.signed_header.header, block.block.header);
    assert!(!signed.canonical);
    assert!(client.commit(1_u32).await.unwrap().canonical);
    let chain_blocks = client.blockchain(block::Height::from(1_u32), height).await.unwrap();
    assert_eq!(chain_blocks.block_metas.len(), usize::try_from(height.value()).unwrap());

    let found = client.tx(committed.hash, true).await.unwrap();
    assert_eq!((found.height, &found.tx), (height, &tx));
    let proof = found.proof.unwrap();
    assert_eq!(proof.root_hash, block.block.header.data_hash.unwrap());
    let query = Query::from(EventType::Tx).and_eq("message.action", "/cosmos.bank.v1beta1.MsgSend");
    let search = client.tx_search(query, true, 1, 10, Order::Descending).await.unwrap();
    assert_eq!((search.total_count, search.txs[0].hash), (1, committed.hash));
    let blocks = client.block_search(Query::gte("block.height", 1), 1, 10, Order::Ascending).await.unwrap();
    assert_eq!(blocks.blocks[0].block.header.height.value(), 1);

    let second = client.broadcast_tx_sync(transfer(LOCAL_CHAIN_ID, 0, 1, 8, 1)).await.unwrap();
    assert!(second.code.is_ok(), "{second:?}");
    client.broadcast_tx_async(transfer(LOCAL_CHAIN_ID, 1, 0, 8, 0)).await.unwrap();
}

type Websocket = WebSocketStream<MaybeTlsStream<TcpStream>>;

async fn ask(websocket: &mut Websocket, id: u32, method: &str, params: serde_json::Value) {
    let request = json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params});
    websocket.send(Message::text(request.to_string())).await.unwrap();
}

async fn answer(websocket: &mut Websocket) -> Message {
    timeout(WAIT, websocket.next()).await.unwrap().unwrap().unwrap()
}

#[tokio::test]
async fn subscriptions_over_websocket() {
    let chain = Nyxlet::start(Config::default()).unwrap();
    let (mut websocket, _) = connect_async(chain.websocket_url()).await.unwrap();
    let sent = Query::from(EventType::Tx).and_eq("transfer.recipient", crate::support::account(1).address);
    for (id, query) in [(1, EventType::NewBlock.into()), (2, sent)] {
        ask(&mut websocket, id, "subscribe", json!({"query": query.to_string()})).await;
        let subscribed: serde_json::Value = serde_json::from_slice(&answer(&mut websocket).await.into_data()).unwrap();
        assert_eq!((&subscribed["id"], &subscribed["result"]), (&json!(id), &json!({})));
    }
    let address = chain.address();
    let sending = tokio::task::spawn_blocking(move || {
        commit(address, &transfer(LOCAL_CHAIN_ID, 0, 2, 1, 0));
        commit(address, &transfer(LOCAL_CHAIN_ID, 0, 1, 2, 1));
    });

    // Two blocks, and one of the two transactions.
    let (mut heights, mut txs) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        match Event::from(DeEvent::from_string(answer(&mut websocket).await.into_data()).unwrap()).data {
            EventData::NewBlock { block: Some(block), .. } => heights.push(block.header.height.value()),
            EventData::Tx { tx_result } => txs.push((tx_result.height, tx_result.tx)),
            other => panic!("{other:?}"),
        }
    }
    assert_eq!((heights, txs), (vec![2, 3], vec![(3, transfer(LOCAL_CHAIN_ID, 0, 1, 2, 1))]));
    sending.await.unwrap();

    // Every other method works on a websocket, too.
    ask(&mut websocket, 3, "status", json!({})).await;
    let status: Wrapper<status::Response> = serde_json::from_slice(&answer(&mut websocket).await.into_data()).unwrap();
    assert_eq!(status.into_result().unwrap().node_info.network.as_str(), LOCAL_CHAIN_ID);
    websocket.close(None).await.unwrap();
}

#[tokio::test]
async fn the_light_client_verifies_every_block() {
    let chain = Nyxlet::start(Config::default()).unwrap();
    let client = http(&chain);
    let address = chain.address();
    tokio::task::spawn_blocking(move || {
        for sequence in 0..5 {
            commit(address, &transfer(LOCAL_CHAIN_ID, 0, 1, 1, sequence));
        }
    })
    .await
    .unwrap();

    let peer = client.status().await.unwrap().node_info.id;
    let mut blocks = Vec::new();
    for height in 1..=6_u32 {
        let signed = client.commit(height).await.unwrap().signed_header;
        let validators = client.validators(height, Paging::All).await.unwrap().validators;
        let next = client.validators(height + 1, Paging::All).await.unwrap().validators;
        let set = |members| tendermint::validator::Set::with_proposer(members, signed.header.proposer_address).unwrap();
        blocks.push(LightBlock::new(signed.clone(), set(validators), set(next), peer));
    }
    let options = Options {
        trust_threshold: TrustThreshold::TWO_THIRDS,
        trusting_period: Duration::from_secs(3_600),
        clock_drift: Duration::from_secs(60),
    };
    let verifier = ProdVerifier::default();
    for trusted in &blocks {
        for untrusted in blocks.iter().filter(|block| block.height() > trusted.height()) {
            let now = tendermint::Time::now();
            let verdict = verifier.verify_update_header(
                untrusted.as_untrusted_state(),
                trusted.as_trusted_state(),
                &options,
                now,
            );
            assert_eq!(verdict, Verdict::Success, "{} after {}", untrusted.height(), trusted.height());
        }
    }

    // The check is one: a changed header does not pass.
    let mut forged = blocks[3].clone();
    forged.signed_header.header.app_hash = vec![0; 32].try_into().unwrap();
    let verdict = verifier.verify_update_header(
        forged.as_untrusted_state(),
        blocks[1].as_trusted_state(),
        &options,
        tendermint::Time::now(),
    );
    assert_ne!(verdict, Verdict::Success);
}
