//! The properties of `fuzz/` on inputs that are nearly right. `PROPTEST_CASES` makes the run longer.

#[path = "../../fuzz/fuzz_targets/properties.rs"]
mod properties;

use axum::http::Request;
use nyxlet::faces::grpc::frame;
use nyxlet::faces::methods;
use nyxlet::index::query::Query;
use nyxlet::{Config, Nyxlet};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::services::grpc::{Connection, field};
use crate::support::{account, puppet};

/// Well-formed protobuf with small field numbers.
fn protobuf() -> impl Strategy<Value = Vec<u8>> {
    let owner = account(0).address;
    let words = [&owner, puppet::ADDRESS, "unym", "/cosmos.tx.v1beta1.Tx", "tx.height>0", "-5", "2", r#"1,"a":{"#];
    let leaf = prop_oneof![vec(any::<u8>(), 0..8), select(words.map(Vec::from).to_vec())];
    leaf.prop_recursive(5, 40, 3, |inner| {
        let number = (1..7_u32, select(vec![0, 1, 2, u64::MAX >> 1, 1 << 63, u64::MAX])).prop_map(|(tag, value)| {
            let mut bytes = Vec::new();
            prost::encoding::uint64::encode(tag, &value, &mut bytes);
            bytes
        });
        let string = (1..5_u32, inner).prop_map(|(tag, bytes)| field(tag, bytes));
        vec(prop_oneof![number, string], 0..3).prop_map(|fields| fields.concat())
    })
}

fn members() -> impl Strategy<Value = Value> {
    let names = vec!["sender", "msg", "funds", "codeId", "salt", "fix_msg", "amount", "@type"];
    let leaves = select(vec![json!(null), json!(true), json!(-1), json!(1e99), json!("AAAA"), json!("7")]);
    leaves.prop_recursive(3, 20, 3, move |inner| {
        let object = vec((select(names.clone()), inner.clone()), 0..3).prop_map(Value::from_iter);
        prop_oneof![object, vec(inner, 0..3).prop_map(Value::from)]
    })
}

proptest! {
    #[test]
    fn rest_paths(
        method: u8,
        text in r"([0-9]{0,21}|[a-z%/=+_0-9-]{0,9})\?((pagination\.?(key|limit|countTotal|)|denoms|order_by)=[0-9tA%+-]{0,4}&){0,3}",
    ) {
        properties::rest_request(method, &text);
    }

    #[test]
    fn rest_bodies(mut message in members()) {
        if let Some(message) = message.as_object_mut() {
            message.entry("@type").or_insert("/cosmwasm.wasm.v1.MsgInstantiateContract2".into());
        }
        let simulate = methods().position(|(path, _)| path.ends_with("/Simulate")).unwrap().try_into().unwrap();
        properties::rest_request(simulate, &json!({ "tx": { "body": { "messages": [message] } } }).to_string());
    }

    #[test]
    fn rest_answers(method: u8, bytes in protobuf()) {
        properties::rest_answer(method, &bytes);
    }

    #[test]
    fn grpc_bodies(piece in 0..20_u8, messages in vec(protobuf(), 0..3), rest in vec(0..3_u8, 0..9)) {
        let body: Vec<u8> = messages.iter().flat_map(|message| frame(message).unwrap()).chain(rest).collect();
        properties::grpc_body(piece, &body);
    }

    #[test]
    fn event_queries(
        text in r"a\.[bé] ?(=|<=|>|CONTAINS|EXISTS) ?('[a1é]{0,3}'?|[0-9.]{0,45}|DATE [0-9]{4}-0[0-9]-[0-3]1)( AND c\.d>1)?\n[0-9.aé-]{0,45}",
    ) {
        properties::event_query(&text);
    }
}

#[test]
fn no_message_makes_a_method_of_the_chain_panic() {
    let chain = Nyxlet::start(Config::default()).unwrap();
    puppet::deploy(chain.address());
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let config = ProptestConfig::with_cases(ProptestConfig::default().cases / 16);
    proptest!(config, |(calls in vec((any::<u8>(), protobuf()), 32))| runtime.block_on(async {
        let mut connection = Connection::to(&chain).await;
        for (method, message) in calls {
            let path = properties::method(method).0;
            let ended = connection.call(path, frame(&message).unwrap()).await;
            assert!(!ended.message.contains("panicked"), "{path}: {}", ended.message);
        }
    }));
}
