//! One of every message of a contract, made from its schema, so that tests of "every" forget none.

use cosmwasm_std::Addr;
use serde_json::{Value, json};

use crate::mixnet::NodeIdentity;

/// The JSON of each `"execute"` or `"query"` message of the contract in a folder of `schema/`, with the members that are
/// required. Numbers are 1, bytes are empty, keys are the identity 1, and all other texts are `account`.
#[must_use]
pub fn samples(folder: &str, entry_point: &str, account: &Addr) -> Vec<String> {
    let file = format!("{}/../../schema/{folder}/api.json", env!("CARGO_MANIFEST_DIR"));
    let api: Value =
        serde_json::from_slice(&std::fs::read(file).expect("the schema is committed")).expect("it is JSON");
    let root = &api[entry_point];
    let variants = root["oneOf"].as_array().expect("messages are enumerations");
    variants.iter().map(|variant| sample(root, variant, "", account).to_string()).collect()
}

/// `name` is that of the member or of the definition that `schema` describes.
fn sample(root: &Value, schema: &Value, name: &str, account: &Addr) -> Value {
    if let Some(defined) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
        return sample(root, &root["definitions"][defined], defined, account);
    }
    if let Some(first) = schema["allOf"].get(0).or(schema["oneOf"].get(0)) {
        return sample(root, first, name, account);
    }
    if let Some(first) = schema["enum"].get(0) {
        return first.clone();
    }
    match schema["type"].as_str() {
        Some("object") => {
            let required = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
            required.map(|name| (name, sample(root, &schema["properties"][name], name, account))).collect()
        }
        Some("array") => json!([]),
        Some("boolean") => json!(false),
        Some("integer") => json!(1),
        _ if name.ends_with("Binary") => json!(""),
        _ if name != "Addr" && name.starts_with(char::is_uppercase) => json!("1"),
        _ if name.contains("identity") || name.ends_with("bs58") => json!(NodeIdentity::number(1).to_base58()),
        _ => json!(account),
    }
}
