//! Going back.

use std::net::SocketAddr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use nym_network::LOCAL_CHAIN_ID;
use nyxlet::chain::Mining;
use nyxlet::{Config, Nyxlet};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite;

use crate::support::process::Process;
use crate::support::{account, balance, broadcast, call, post, puppet, refusal, succeed, transfer};

fn snapshot(chain: SocketAddr) -> Value {
    call(chain, "nyxlet_snapshot", json!([]))
}

/// The height afterwards.
fn revert(chain: SocketAddr, id: &Value) -> Value {
    call(chain, "nyxlet_revert", json!([id]))["height"].take()
}

/// State, blocks and both indexes.
fn everything(chain: SocketAddr) -> [Value; 5] {
    [
        call(chain, "nyxlet_dumpState", json!({})),
        call(chain, "abci_info", json!({})),
        call(chain, "blockchain", json!({})),
        call(chain, "tx_search", json!({ "query": "message.action EXISTS" })),
        call(chain, "block_search", json!({ "query": "transfer.amount EXISTS" })),
    ]
}

#[test]
fn a_revert_takes_back_state_blocks_index_and_clock() {
    let folder = tempfile::tempdir().unwrap();
    for home in [None, Some(folder.path().to_owned())] {
        let running = Nyxlet::start(Config { home, ..Config::default() }).unwrap();
        let (chain, receiver) = (running.address(), account(11).address);
        succeed(chain, &transfer(LOCAL_CHAIN_ID, 1, 11, 5, 0));
        let (before, then) = (everything(chain), running.chain().now());
        for amount in [10, 20, 30] {
            let id = snapshot(chain);
            let sent = succeed(chain, &transfer(LOCAL_CHAIN_ID, 1, 11, amount, 1));
            // The very same transactions each time, as a suite of tests sends them.
            puppet::deploy(chain);
            call(chain, "nyxlet_warp", json!([604_800]));
            assert_eq!([1, 2, 3].map(|height| balance(chain, &receiver, height)), [0, 5, 5 + amount]);
            assert!(everything(chain).iter().zip(&before).all(|(now, before)| now != before));

            assert_eq!(revert(chain, &id), "2");
            assert_eq!(everything(chain), before);
            let hash = BASE64.encode(hex::decode(sent["hash"].as_str().unwrap()).unwrap());
            assert!(refusal(chain, "tx", json!({ "hash": hash })).contains("not found"));
            assert!(running.chain().app().query_at(3, "/app/version", &[]).is_none());
            assert!((then..then.after(Duration::from_secs(86_400))).contains(&running.chain().now()));
        }
    }
}

#[test]
fn snapshots_nest_and_a_revert_outlasts_a_kill() {
    let folder = tempfile::tempdir().unwrap();
    let process = Process::start(folder.path(), "--port 0 --home h");
    let (chain, before) = (process.address, everything(process.address));
    let [first, second, third] = [0, 1, 2].map(|sequence| {
        let id = snapshot(chain);
        succeed(chain, &transfer(LOCAL_CHAIN_ID, 0, 1, 1, sequence));
        id
    });
    assert_eq!(revert(chain, &second), "2");
    snapshot(chain);
    for used_up in [second, third] {
        assert!(refusal(chain, "nyxlet_revert", json!([used_up])).starts_with("there is no snapshot"));
    }
    // Further than the states that are kept for queries.
    call(chain, "nyxlet_mine", json!([101]));
    assert_eq!(revert(chain, &first), "1");
    drop(process);

    let process = Process::start(folder.path(), "--port 0 --home h");
    assert_eq!(everything(process.address), before);
    assert_eq!(succeed(process.address, &transfer(LOCAL_CHAIN_ID, 0, 1, 1, 0))["height"], "2");
}

#[test]
fn a_revert_throws_out_what_waits_and_subscribers_hear_on() {
    let running = Nyxlet::start(Config { mining: Mining::Manual, ..Config::default() }).unwrap();
    let chain = running.address();
    let (mut socket, _) = tungstenite::connect(running.websocket_url()).unwrap();
    let subscribe = json!({ "id": 1, "method": "subscribe", "params": ["tm.event='Tx'"] });
    socket.send(subscribe.to_string().into()).unwrap();
    socket.read().unwrap();
    for amount in [1, 2] {
        let (id, tx) = (snapshot(chain), transfer(LOCAL_CHAIN_ID, 0, 1, amount, 0));
        assert_eq!(broadcast(chain, &tx)["code"], 0);
        call(chain, "nyxlet_mine", json!([]));
        let heard: Value = serde_json::from_slice(&socket.read().unwrap().into_data()).unwrap();
        let heard = &heard["result"]["data"]["value"]["TxResult"];
        assert_eq!((&heard["height"], &heard["tx"]), (&json!("2"), &json!(BASE64.encode(tx))));

        assert_eq!(broadcast(chain, &transfer(LOCAL_CHAIN_ID, 1, 0, 1, 0))["code"], 0);
        revert(chain, &id);
        assert_eq!(running.chain().waiting(), (0, 0));
    }
}

#[test]
fn snapshots_are_bounded_and_a_batch_keeps_its_order() {
    let running = Nyxlet::start(Config::default()).unwrap();
    let chain = running.address();
    let request = |method: &str| json!({ "id": 1, "method": method });
    post(chain, "/", &json!(vec![request("nyxlet_snapshot"); 1_000]).to_string());
    assert!(refusal(chain, "nyxlet_snapshot", json!([])).starts_with("1000 snapshots are kept already"));
    revert(chain, &json!(1_000));
    assert_eq!(snapshot(chain), "1001");

    let (_, answers) = post(chain, "/", &json!([request("nyxlet_mine"), request("header")]).to_string());
    assert_eq!(serde_json::from_str::<Value>(&answers).unwrap()[1]["result"]["header"]["height"], "2");
}

#[test]
fn a_home_does_not_grow_with_what_is_reverted() {
    let folder = tempfile::tempdir().unwrap();
    let running = Nyxlet::start(Config { home: Some(folder.path().to_owned()), ..Config::default() }).unwrap();
    let chain = running.address();
    call(chain, "nyxlet_mine", json!([]));
    let size_after = |rounds: u32| {
        for _ in 0..rounds {
            let id = snapshot(chain);
            call(chain, "nyxlet_mine", json!([]));
            revert(chain, &id);
        }
        folder.path().join("state.redb").metadata().unwrap().len()
    };
    // The file grows by doubling.
    let (early, late) = (size_after(50), size_after(250));
    assert!(late <= 2 * early, "{early} bytes became {late}");
}
