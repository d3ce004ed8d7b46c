//! What a user of cw-orch writes; `../cw-orch.test.mjs` runs it.

use std::{env::var, error::Error};

use cw_orch_core::{
    contract::{WasmPath, interface_traits::Uploadable},
    environment::{ChainInfoOwned, ChainKind, IndexResponse, NetworkInfoOwned, QueryHandler, TxHandler},
};
use cw_orch_daemon::DaemonBuilder;
use serde_json::{Value, json};

struct Group;

impl Uploadable for Group {
    fn wasm(_: &ChainInfoOwned) -> WasmPath {
        WasmPath::new(var("GROUP").unwrap_or_default()).expect("the test names a wasm file")
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let chain = ChainInfoOwned {
        chain_id: var("CHAIN_ID")?,
        gas_denom: "unym".into(),
        gas_price: 0.025,
        grpc_urls: vec![var("GRPC")?],
        network_info: NetworkInfoOwned { chain_name: "nyxlet".into(), pub_address_prefix: "n".into(), coin_type: 118 },
        kind: ChainKind::Local,
        ..ChainInfoOwned::default()
    };
    let daemon = DaemonBuilder::new(chain).mnemonic(var("WORDS")?).build()?;
    let me = daemon.sender_addr();
    let code = daemon.upload(&Group)?.uploaded_code_id()?;
    let made = daemon.instantiate(code, &json!({ "admin": me, "members": [] }), Some("a group"), None, &[])?;
    let group = made.instantiated_contract_address()?;
    daemon.execute(
        &json!({ "update_members": { "add": [{ "addr": me, "weight": 5 }], "remove": [] } }),
        &[],
        &group,
    )?;
    println!("{}", daemon.query::<_, Value>(&json!({ "total_weight": {} }), &group)?);
    Ok(())
}
