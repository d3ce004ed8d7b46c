//! Every question in a contract's committed schema, so that none is forgotten.

use std::collections::BTreeMap;
use std::fs;
use std::sync::LazyLock;

use cosmwasm_std::Addr;
use nym_contract_scenarios::leases::address_of;
use nym_contract_scenarios::mixnet::NodeIdentity;
use nym_contract_scenarios::{Engine, MultiTest};
use serde_json::{Value, json};

static SCHEMAS: LazyLock<BTreeMap<&str, Value>> = LazyLock::new(|| {
    let read = |name| fs::read_to_string(format!("{}/../../schema/{name}/api.json", env!("CARGO_MANIFEST_DIR")));
    ["mixnet", "vesting", "names", "services"].map(|name| (name, read(name).unwrap().parse().unwrap())).into()
});

/// Questions for one thing, and the words with which they say that it is not there.
const ABSENT: [(&str, &str); 4] = [
    ("name_id", "name not found"),
    ("by_name", "name not found"),
    ("service_id", "service not found"),
    ("get_delegation", "has delegated nothing"),
];

/// Asks about an account, and about whatever has this number.
pub fn ask_all(engine: &mut MultiTest, schema: &str, contract: &Addr, account: &Addr, number: u32) {
    for variant in SCHEMAS[schema]["query"]["oneOf"].as_array().unwrap() {
        let (question, form) = variant["properties"].as_object().unwrap().iter().next().unwrap();
        let required = form["required"].as_array().into_iter().flatten().map(|member| member.as_str().unwrap());
        let mut arguments: Value =
            required.map(|member| (member, argument(question, member, account, number))).collect();
        let mut ask = |arguments: &Value| match engine
            .query(contract, json!({question: arguments}).to_string().as_bytes())
        {
            Ok(answer) => serde_json::from_slice(&answer).unwrap(),
            Err(refusal) if ABSENT.iter().any(|(one, words)| one == question && refusal.contains(words)) => Value::Null,
            Err(refusal) => panic!("{schema} refuses {question} {arguments}: {refusal}"),
        };
        let whole = ask(&arguments);
        let cursor = ["start_after", "start_next_after"].into_iter().find(|one| form["properties"].get(one).is_some());
        let Some(cursor) = cursor else { continue };
        arguments["limit"] = json!(1);
        let mut paged = Vec::new();
        let ends = (0..200).any(|_| {
            let page = ask(&arguments);
            assert!(items(&page).len() <= 1, "{question}: {page}");
            paged.extend_from_slice(items(&page));
            arguments[cursor] = page["start_next_after"].clone();
            arguments[cursor].is_null()
        });
        assert!(ends, "{question} of {schema} has no last page");
        assert_eq!(paged, items(&whole), "{question} of {schema}");
    }
}

fn items(page: &Value) -> &[Value] {
    let members = page.as_object().unwrap().iter();
    members.filter(|(member, _)| *member != "start_next_after").find_map(|(_, value)| value.as_array()).unwrap()
}

fn argument(question: &str, member: &str, account: &Addr, number: u32) -> Value {
    let key = || NodeIdentity::number(u8::try_from(number).unwrap()).to_base58();
    match member {
        "address" if question == "by_address" => {
            json!({"nym_address": {"client_id": key(), "client_enc": "", "gateway_id": ""}})
        }
        "address" | "owner" | "announcer" | "delegator" | "vesting_account_address" => json!(account),
        "nym_address" => json!({"address": address_of(1)}),
        "node_ids" => json!([number]),
        "name" => json!("shop"),
        "role" => json!("eg"),
        "estimated_performance" => json!("0.9"),
        _ if member.contains("identity") => json!(key()),
        _ => json!(number),
    }
}
