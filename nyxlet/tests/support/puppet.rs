//! The contract that does what it is told, as the first of a new chain.

use std::net::SocketAddr;

use cosmrs::Any;
use nym_network::LOCAL_CHAIN_ID;
use nyxlet::wasm::service::proto::{MsgExecuteContract, MsgInstantiateContract, MsgStoreCode};
use prost::Message;

use super::{account, signed, succeed};

/// The address of the first contract of the first code.
pub const ADDRESS: &str = "n14hj2tavq8fpesdwxxcu44rty3hh90vhujrvcmstl4zr3txmfvw9sjyvg3g";

/// Uploads and instantiates it and has it store something, with the sequences 0 to 2 of account 0.
pub fn deploy(chain: SocketAddr) {
    let sender = account(0).address;
    let wasm_byte_code = wat::parse_str(include_str!("../../src/wasm/tests/puppet.wat")).unwrap();
    let store = MsgStoreCode { sender: sender.clone(), wasm_byte_code, instantiate_permission: None };
    succeed(chain, &transaction("MsgStoreCode", &store, 0));
    // Not as a writer of JSON would put it.
    let (msg, label) = (br#"[{"z": 1e2, "a": "<"}]"#.to_vec(), "puppet".into());
    let instantiate =
        MsgInstantiateContract { admin: sender.clone(), sender, code_id: 1, label, msg, funds: Vec::new() };
    succeed(chain, &transaction("MsgInstantiateContract", &instantiate, 1));
    succeed(chain, &execute("5", 2));
}

/// A call by account 0.
pub fn execute(message: &str, sequence: u64) -> Vec<u8> {
    let (sender, contract) = (account(0).address, ADDRESS.into());
    let execute = MsgExecuteContract { sender, contract, msg: message.into(), funds: Vec::new() };
    transaction("MsgExecuteContract", &execute, sequence)
}

fn transaction(kind: &str, message: &impl Message, sequence: u64) -> Vec<u8> {
    let message = Any { type_url: format!("/cosmwasm.wasm.v1.{kind}"), value: message.encode_to_vec() };
    signed(LOCAL_CHAIN_ID, 0, sequence, message, 1_000_000)
}
