//! Storage that other code has left behind. A tiny contract writes it, and the chain then migrates that contract to ours.

use std::collections::BTreeMap;

use cosmrs::proto::cosmos::base::query::v1beta1::PageRequest;
use cosmrs::proto::cosmwasm::wasm::v1::{QueryAllContractStateRequest, QueryAllContractStateResponse};
use cosmrs::proto::traits::Message;
use cosmwasm_std::{Addr, BankMsg, ContractResult, Response, to_json_vec};
use engines::chain::Queries;
use engines::engine::OnChain;
use engines::local::Local;
use nym_contract_scenarios::mixnet::{Mixnet, nym};
use nym_contract_scenarios::{CodeId, Engine};

/// Keys and values of a contract.
pub(crate) type Storage = BTreeMap<Vec<u8>, Vec<u8>>;

/// Entries of one writer, which has to fit into what a chain takes as code.
const AT_ONCE: usize = 1000;

/// A contract with a code of its own and nothing stored.
pub(crate) fn blank(engine: &mut OnChain<Local>, admin: &Addr) -> Addr {
    let code = writer(engine, &[], &Response::new());
    engine.instantiate(admin, code, b"{}", &[], Some(admin)).unwrap()
}

/// Writes into a contract's storage.
pub(crate) fn plant(engine: &mut OnChain<Local>, admin: &Addr, contract: &Addr, storage: &Storage) {
    let texts: Vec<&[u8]> = storage.iter().flat_map(|(key, value)| [key.as_slice(), value.as_slice()]).collect();
    for part in texts.chunks(2 * AT_ONCE) {
        let code = writer(engine, part, &Response::new());
        engine.migrate(admin, contract, code, b"{}").unwrap();
    }
}

/// Takes coins out of the contract, as code that paid rewards from stakes did, and migrates it back to ours.
pub(crate) fn lose(mixnet: &mut Mixnet<'_, OnChain<Local>>, amount: u128) {
    let payment = BankMsg::Send { to_address: mixnet.treasury.to_string(), amount: vec![nym(amount)] };
    for code in [writer(mixnet.engine, &[], &Response::new().add_message(payment)), mixnet.code] {
        mixnet.engine.migrate(&mixnet.admin, &mixnet.contract, code, b"{}").unwrap();
    }
}

/// All that a contract stores.
pub(crate) fn stored(engine: &OnChain<Local>, contract: &Addr) -> Storage {
    let (mut storage, mut key) = (Storage::new(), Vec::new());
    loop {
        let pagination = Some(PageRequest { key, limit: 100, ..PageRequest::default() });
        let request = QueryAllContractStateRequest { address: contract.to_string(), pagination };
        let answer = engine.chain().query("/cosmwasm.wasm.v1.Query/AllContractState", &request.encode_to_vec());
        let page = QueryAllContractStateResponse::decode(answer.unwrap().value.as_slice()).unwrap();
        storage.extend(page.models.into_iter().map(|model| (model.key, model.value)));
        key = page.pagination.unwrap().next_key;
        if key.is_empty() {
            return storage;
        }
    }
}

/// Code that writes keys and values, given in turn, and returns `response` when a contract is migrated to it.
fn writer(engine: &mut OnChain<Local>, texts: &[&[u8]], response: &Response) -> CodeId {
    let done = to_json_vec(&ContractResult::Ok(response)).unwrap();
    let texts = [&[done.as_slice()], texts].concat();
    // From address 12 on: a region (offset, capacity, length) for each text, then the texts.
    let (mut memory, mut offset) = (Vec::new(), 12 + 12 * texts.len());
    for text in &texts {
        memory.extend(
            [offset, text.len(), text.len()].map(|number| u32::try_from(number).unwrap().to_le_bytes()).concat(),
        );
        offset += text.len();
    }
    memory.extend(texts.concat());
    let data = memory.iter().map(|byte| format!("\\{byte:02x}")).collect::<Vec<_>>().concat();
    let write = |index| format!("(call $write (i32.const {}) (i32.const {}))", 24 * index, 24 * index + 12);
    let writes = (1..=texts.len() / 2).map(write).collect::<Vec<_>>().concat();
    // Arguments are never read, so all of them share the region at 1 MiB.
    let module = format!(
        r#"(module
            (import "env" "db_write" (func $write (param i32 i32)))
            (memory (export "memory") 18)
            (data (i32.const 12) "{data}")
            (data (i32.const 0x100000) "\10\00\10\00" "\00\00\01\00")
            (func (export "interface_version_8"))
            (func (export "allocate") (param i32) (result i32) (i32.const 0x100000))
            (func (export "deallocate") (param i32))
            (func (export "instantiate") (param i32 i32 i32) (result i32) (i32.const 12))
            (func (export "migrate") (param i32 i32) (result i32) {writes} (i32.const 12)))"#
    );
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("writer.wasm");
    std::fs::write(&file, wat::parse_str(module).unwrap()).unwrap();
    engine.store_artefact(file.to_str().unwrap())
}
