//! What the tests of the chain's face share: plain HTTP, JSON-RPC calls, signed transfers.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

pub mod process;
pub mod puppet;

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::LazyLock;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cosmos_sdk_proto::cosmos::bank::v1beta1::{QueryBalanceRequest, QueryBalanceResponse};
use cosmrs::bank::MsgSend;
use cosmrs::crypto::secp256k1::SigningKey;
use cosmrs::tx::{Body, Fee, Msg as _, SignDoc, SignerInfo};
use cosmrs::{Any, Coin};
use nyxlet::mnemonic::{DerivedAccount, PUBLIC_MNEMONIC, derive_accounts};
use prost::Message;
use serde_json::{Value, json};

/// The address and key of an account of the public mnemonic.
pub fn account(index: usize) -> DerivedAccount {
    static FUNDED: LazyLock<Vec<DerivedAccount>> = LazyLock::new(|| derive_accounts(PUBLIC_MNEMONIC, 10).unwrap());
    let count = u32::try_from(index + 1).unwrap();
    FUNDED.get(index).cloned().unwrap_or_else(|| derive_accounts(PUBLIC_MNEMONIC, count).unwrap().pop().unwrap())
}

/// A signed transfer of `amount` unym from one account of the public mnemonic, whose account number is its index, to
/// another.
pub fn transfer(chain_id: &str, from: usize, to: usize, amount: u128, sequence: u64) -> Vec<u8> {
    signed(chain_id, from, sequence, send(&account(from).address, &account(to).address, amount), 200_000)
}

/// The message of a transfer of unym.
pub fn send(from: &str, to: &str, amount: u128) -> Any {
    let amount = vec![Coin::new(amount, "unym").unwrap()];
    MsgSend { from_address: from.parse().unwrap(), to_address: to.parse().unwrap(), amount }.to_any().unwrap()
}

/// A message with the signature of an account of the public mnemonic, and the least fee for its gas, rounded down.
pub fn signed(chain_id: &str, from: usize, sequence: u64, message: Any, gas: u64) -> Vec<u8> {
    let key = SigningKey::from_slice(account(from).secret.as_slice()).unwrap();
    let body = Body::new(vec![message], "", 0_u32);
    let fee = Fee::from_amount_and_gas(Coin::new(u128::from(gas / 40), "unym").unwrap(), gas);
    let auth = SignerInfo::single_direct(Some(key.public_key()), sequence).auth_info(fee);
    let chain_id = chain_id.parse().unwrap();
    let document = SignDoc::new(&body, &auth, &chain_id, u64::try_from(from).unwrap()).unwrap();
    document.sign(&key).unwrap().to_bytes().unwrap()
}

/// Sends bytes and reads until the server closes or nothing comes for a while.
pub fn exchange(address: SocketAddr, request: &[u8]) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
    // The server may refuse before it has read everything.
    let _ = stream.write_all(request);
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer);
    String::from_utf8_lossy(&answer).into_owned()
}

/// Status and body of an answer.
pub fn split(answer: &str) -> (u16, String) {
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or((answer, ""));
    let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).unwrap_or_default();
    (status, body.to_owned())
}

/// POSTs a body.
pub fn post(address: SocketAddr, path: &str, body: &str) -> (u16, String) {
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: chain\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    split(&exchange(address, format!("{head}{body}").as_bytes()))
}

/// GETs a path.
pub fn get(address: SocketAddr, path: &str) -> (u16, String) {
    split(&exchange(address, format!("GET {path} HTTP/1.1\r\nHost: chain\r\nConnection: close\r\n\r\n").as_bytes()))
}

/// The whole answer to a JSON-RPC call.
pub fn call_raw(address: SocketAddr, method: &str, params: Value) -> Value {
    let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
    let (_, body) = post(address, "/", &request.to_string());
    serde_json::from_str(&body).unwrap_or_else(|error| panic!("{error}: {body}"))
}

/// The result of a JSON-RPC call that must succeed.
pub fn call(address: SocketAddr, method: &str, params: Value) -> Value {
    let mut answer = call_raw(address, method, params);
    assert!(answer.get("error").is_none(), "{method}: {answer}");
    answer["result"].take()
}

/// Sends a transaction and returns the answer of its check.
pub fn broadcast(address: SocketAddr, tx: &[u8]) -> Value {
    call(address, "broadcast_tx_sync", json!({ "tx": BASE64.encode(tx) }))
}

/// Sends a transaction and waits for its block.
pub fn commit(address: SocketAddr, tx: &[u8]) -> Value {
    let answer = call(address, "broadcast_tx_commit", json!({ "tx": BASE64.encode(tx) }));
    assert_eq!(answer["check_tx"]["code"], 0, "{answer}");
    answer
}

/// As [`commit`], of a transaction that must succeed.
pub fn succeed(address: SocketAddr, tx: &[u8]) -> Value {
    let answer = commit(address, tx);
    assert_eq!(answer["tx_result"]["code"], 0, "{answer}");
    answer
}

/// Why a JSON-RPC call fails that must fail.
pub fn refusal(address: SocketAddr, method: &str, params: Value) -> String {
    let answer = call_raw(address, method, params);
    answer["error"]["data"].as_str().unwrap_or_else(|| panic!("{method}: {answer}")).to_owned()
}

/// The answer of a service after the block of this height; 0 is the last.
pub fn query<T: Message + Default>(address: SocketAddr, path: &str, request: &impl Message, height: u64) -> T {
    let params = json!({ "path": path, "data": hex::encode(request.encode_to_vec()), "height": height.to_string() });
    let answer = call(address, "abci_query", params)["response"].take();
    assert_eq!(answer["code"], 0, "{answer}");
    T::decode(&BASE64.decode(answer["value"].as_str().unwrap_or_default()).unwrap()[..]).unwrap()
}

/// The unym of an address after the block of this height; 0 is the last.
pub fn balance(address: SocketAddr, owner: &str, height: u64) -> u128 {
    let request = QueryBalanceRequest { address: owner.into(), denom: "unym".into() };
    let answer: QueryBalanceResponse = query(address, "/cosmos.bank.v1beta1.Query/Balance", &request, height);
    answer.balance.unwrap().amount.parse().unwrap()
}
