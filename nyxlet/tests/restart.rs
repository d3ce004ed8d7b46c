//! A chain in a home folder: it goes on where it stood, however it ended.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod released;

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use nym_network::LOCAL_CHAIN_ID;
use nyxlet::chain::ChainError;
use nyxlet::{Config, Nyxlet, NyxletError};
use serde_json::{Value, json};

use crate::support::process::Process;
use crate::support::{broadcast, call, commit, transfer};

fn config(home: &Path) -> Config {
    Config { home: Some(home.to_owned()), ..Config::default() }
}

#[test]
fn a_stopped_chain_goes_on() {
    let home = tempfile::tempdir().unwrap();
    let first = Nyxlet::start(config(home.path())).unwrap();
    commit(first.address(), &transfer(LOCAL_CHAIN_ID, 0, 1, 5, 0));
    call(first.address(), "nyxlet_warp", json!({ "seconds": 1_000_000 }));
    let (before, genesis) = (call(first.address(), "status", json!({})), call(first.address(), "genesis", json!({})));
    let block = call(first.address(), "block", json!({}));
    drop(first);

    let second = Nyxlet::start(config(home.path())).unwrap();
    let after = call(second.address(), "status", json!({}));
    assert_eq!(after["sync_info"], before["sync_info"]);
    assert_eq!(after["validator_info"], before["validator_info"]);
    assert_eq!(call(second.address(), "genesis", json!({})), genesis);
    assert_eq!(call(second.address(), "block", json!({})), block);
    // The warp lasts, the sequence goes on.
    commit(second.address(), &transfer(LOCAL_CHAIN_ID, 0, 1, 5, 1));
    let ahead = second.chain().clock_offset();
    assert!(ahead > 999_000 * 1_000_000_000, "{ahead}");
}

#[test]
fn a_home_of_another_chain_and_a_home_in_use() {
    let home = tempfile::tempdir().unwrap();
    let running = Nyxlet::start(config(home.path())).unwrap();
    let error = Nyxlet::start(config(home.path())).err().unwrap();
    assert!(error.to_string().contains("is in use by another process"), "{error}");
    drop(running);
    let error = Nyxlet::start(Config { chain_id: Some("other".into()), ..config(home.path()) }).err().unwrap();
    let text = error.to_string();
    assert!(text.contains("holds chain nyx-local-1, not other"), "{text}");
    assert!(text.contains("--chain-id nyx-local-1"), "{text}");
    assert!(matches!(error, NyxletError::Chain(ChainError::OtherChain { .. })));
}

/// Homes from before chains on one machine had an id of their own.
#[test]
fn a_home_of_a_chain_called_nyx_goes_on_as_nyx() {
    let home = tempfile::tempdir().unwrap();
    let live = Config { chain_id: Some("nyx".into()), ..config(home.path()) };
    commit(Nyxlet::start(live).unwrap().address(), &transfer("nyx", 0, 1, 5, 0));

    let process = Process::start(home.path(), "--port 0 --home .");
    commit(process.address, &transfer("nyx", 0, 1, 5, 1));
    let said = process.said();
    assert!(said.contains("resuming chain nyx from the home folder"), "{said}");
    assert!(said.contains("the id of the public network mainnet"), "{said}");
}

/// The accounts of a loaded state have the numbers that they have on the chain it comes from.
#[test]
fn a_loaded_state_of_a_public_network_gets_an_id_of_its_own() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("export.json");
    let params = json!({
        "max_memo_characters": "256", "tx_sig_limit": "7", "tx_size_cost_per_byte": "10",
        "sig_verify_cost_ed25519": "590", "sig_verify_cost_secp256k1": "1000",
    });
    for (exported, given, expected) in [
        ("nyx", None, LOCAL_CHAIN_ID),
        ("sandbox", None, LOCAL_CHAIN_ID),
        ("my-chain", None, "my-chain"),
        ("nyx", Some("nyx"), "nyx"),
        ("my-chain", Some("another"), "another"),
    ] {
        let state = json!({
            "genesis_time": "2026-11-24T16:23:29Z", "chain_id": exported, "initial_height": 96,
            "app_state": {
                "auth": { "params": params, "accounts": [] },
                "bank": { "params": {}, "balances": [] },
            },
        });
        std::fs::write(&file, state.to_string()).unwrap();
        let (load_state, chain_id) = (Some(file.clone()), given.map(str::to_owned));
        let chain = Nyxlet::start(Config { load_state, chain_id, ..Config::default() }).unwrap();
        assert_eq!(chain.chain().genesis().chain_id, expected, "{exported}, {given:?}");
    }
}

/// `SIGKILL` while transactions stream in: everything that a client was told is committed is there afterwards.
#[test]
fn a_killed_chain_has_everything_it_acknowledged() {
    let home = tempfile::tempdir().unwrap();
    let mut sequence = 0;
    // What was asked, how, and the answer: transactions, and headers with the hash of the state before them.
    let mut acknowledged: Vec<(&str, Value, Value)> = Vec::new();
    let mut newest = json!("0");
    for round in 0..4_u64 {
        let mut process = Process::start(home.path(), "--port 0 --home .");
        let status = call(process.address, "status", json!({}));
        let height = |value: &Value| value.as_str().unwrap().parse::<u64>().unwrap();
        assert!(height(&status["sync_info"]["latest_block_height"]) >= height(&newest), "{status}");
        for (method, params, answer) in &acknowledged {
            assert_eq!(&call(process.address, method, params.clone()), answer);
        }
        // A transaction may have been committed without its acknowledgement having arrived.
        sequence = next_sequence(process.address, sequence);

        let address = process.address;
        let killer = std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(150 + 70 * round));
            process.child.kill().unwrap();
            process.child.wait().unwrap();
        });
        while let Some(tx) = try_commit(address, sequence) {
            let hash = base64_of_hex(tx["hash"].as_str().unwrap());
            newest = tx["height"].clone();
            for (method, params) in
                [("tx", json!({ "hash": hash, "prove": false })), ("header", json!({ "height": newest }))]
            {
                if let Some(found) = try_call(address, method, params.clone()) {
                    acknowledged.push((method, params, found));
                }
            }
            sequence += 1;
        }
        killer.join().unwrap();
    }
    assert!(!acknowledged.is_empty());
}

/// The first sequence from `sequence` on that is still free.
fn next_sequence(address: SocketAddr, sequence: u64) -> u64 {
    let mut sequence = sequence;
    loop {
        let answer = broadcast(address, &transfer(LOCAL_CHAIN_ID, 0, 1, 1, sequence));
        sequence += 1;
        match answer["code"].as_u64().unwrap() {
            0 => return sequence,
            32 => {}
            _ => panic!("{answer}"),
        }
    }
}

fn try_commit(address: SocketAddr, sequence: u64) -> Option<Value> {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD as BASE64;
    let tx = BASE64.encode(transfer(LOCAL_CHAIN_ID, 0, 1, 1, sequence));
    try_call(address, "broadcast_tx_commit", json!({ "tx": tx }))
}

/// The result of a call, `None` when the process is gone.
fn try_call(address: SocketAddr, method: &str, params: Value) -> Option<Value> {
    std::panic::catch_unwind(|| call(address, method, params)).ok()
}

fn base64_of_hex(hash: &str) -> String {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD as BASE64;
    BASE64.encode(hex::decode(hash).unwrap())
}
