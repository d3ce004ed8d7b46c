//! A raised limit for uploads, all the way from the RPC to the disk.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cosmrs::crypto::secp256k1::SigningKey;
use cosmrs::tx::{Body, Fee, SignDoc, SignerInfo};
use cosmrs::{Any, Coin};
use nym_network::LOCAL_CHAIN_ID;
use prost::Message;
use serde_json::{Value, json};

use super::chain::puppet;
use super::contracts::gzip;
use crate::wasm::service::proto::MsgStoreCode;
use crate::{Config, Handle, Nyxlet, WasmLimit};

const GAS: u64 = 40_000_000;

#[tokio::test]
async fn a_raised_limit_admits_a_larger_contract() {
    // A custom section of 1,310,720 bytes with an empty name.
    let wasm = [puppet(), vec![0, 0x80, 0x80, 0x50], vec![0; 0x50 << 14]].concat();
    let (limit, larger) = (wasm.len(), [wasm.as_slice(), &[0]].concat());
    let home = tempfile::tempdir().unwrap();
    let config = Config { home: Some(home.path().to_owned()), ..Config::default() };
    let chain = Nyxlet::start(Config { wasm_limit: WasmLimit::new(limit).unwrap(), ..config.clone() }).unwrap();

    for (account, code) in [(0, wasm.clone()), (1, gzip(&wasm))] {
        let answer = upload(&chain, account, code).await;
        assert_eq!(answer["result"]["check_tx"]["code"], 0, "{answer}");
        assert_eq!(answer["result"]["tx_result"]["code"], 0, "{answer}");
    }
    let answer = upload(&chain, 2, gzip(&larger)).await.to_string();
    assert!(answer.contains(&format!("max {limit} bytes")), "{answer}");
    let answer = upload(&chain, 3, larger).await.to_string();
    assert!(answer.contains(&format!("cannot be longer than {limit} bytes")), "{answer}");
    drop(chain);

    // With the default limit the code stays, and nothing of its size is added.
    let chain = Nyxlet::start(config).unwrap();
    let first_code = chain.chain().app().query("/cosmwasm.wasm.v1.Query/Code", &[8, 1]);
    assert!(first_code.value.ends_with(&wasm), "{}", first_code.log);
    let answer = upload(&chain, 4, wasm).await.to_string();
    assert!(answer.contains("Max size is 1048576"), "{answer}");
    assert_eq!([0, WasmLimit::HIGHEST + 1].map(WasmLimit::new), [None, None]);
}

/// The RPC's answer to the first transaction of a funded account.
async fn upload(chain: &Handle, account: u8, wasm_byte_code: Vec<u8>) -> Value {
    let sender = &chain.accounts()[usize::from(account)];
    let store = MsgStoreCode { sender: sender.address.clone(), wasm_byte_code, instantiate_permission: None };
    let message = Any { type_url: "/cosmwasm.wasm.v1.MsgStoreCode".into(), value: store.encode_to_vec() };
    let key = SigningKey::from_slice(sender.secret.as_slice()).unwrap();
    let fee = Fee::from_amount_and_gas(Coin::new(u128::from(GAS / 40), "unym").unwrap(), GAS);
    let auth = SignerInfo::single_direct(Some(key.public_key()), 0).auth_info(fee);
    let (body, chain_id) = (Body::new(vec![message], "", 0_u32), LOCAL_CHAIN_ID.parse().unwrap());
    let document = SignDoc::new(&body, &auth, &chain_id, u64::from(account)).unwrap();
    let tx = BASE64.encode(document.sign(&key).unwrap().to_bytes().unwrap());
    let request = json!({ "jsonrpc": "2.0", "id": 1, "method": "broadcast_tx_commit", "params": { "tx": tx } });
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let answer = client.post(chain.rpc_url()).body(request.to_string()).send().await.unwrap();
    serde_json::from_str(&answer.text().await.unwrap()).unwrap()
}
