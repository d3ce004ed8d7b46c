//! A founded network's files for the Cosmos chain registry and for Keplr. Those of the local chain are the templates.

use std::path::Path;

use nym_files::write_public;
use nym_network::Network;
use serde_json::{Value, json};
use url::Url;

use crate::CliError;
use crate::args::Ran;
use crate::output::Output;

const TEMPLATES: [(&str, &str); 3] = [
    ("chain.json", include_str!("../../../../deploy/registry/chain.json")),
    ("assetlist.json", include_str!("../../../../deploy/registry/assetlist.json")),
    ("keplr.json", include_str!("../../../../deploy/registry/keplr.json")),
];

pub(super) fn write(network: &Network, rest: &Url, is_testnet: bool, folder: &Path) -> Ran {
    if !matches!(rest.scheme(), "http" | "https") || !rest.username().is_empty() || rest.password().is_some() {
        let reason = "give a public URL that begins with http:// or https:// and has no credentials";
        return Err(CliError::value("the REST endpoint", nyxd_client::redacted(rest), reason));
    }
    let name = &network.details.network_name;
    // The registry allows only lower-case letters and digits, and wants test networks to be named as such.
    let mut key: String = name.to_lowercase().chars().filter(char::is_ascii_alphanumeric).collect();
    if is_testnet && !key.ends_with("testnet") {
        key.push_str("testnet");
    }
    // Wallets append paths that begin with a slash.
    let address = |url: &Url| url.as_str().trim_end_matches('/').to_owned();
    let rpcs: Vec<String> = network.details.endpoints.iter().map(|endpoint| address(&endpoint.nyxd_url)).collect();
    let listed: Vec<Value> = rpcs.iter().map(|address| json!({"address": address})).collect();
    let changes = [
        json!({
            "chain_name": key,
            "pretty_name": name,
            "chain_id": network.chain_id,
            "network_type": if is_testnet { "testnet" } else { "mainnet" },
            "apis": {"rpc": listed, "rest": [{"address": address(rest)}]},
        }),
        json!({"chain_name": key}),
        json!({"chainId": network.chain_id, "chainName": name, "rpc": rpcs.first(), "rest": address(rest)}),
    ];
    let mut written = Vec::new();
    for ((file, template), changes) in TEMPLATES.into_iter().zip(changes) {
        let mut document: Value = serde_json::from_str(template).expect("the templates are JSON");
        for (key, value) in changes.as_object().into_iter().flatten() {
            document[key] = value.clone();
        }
        let path = folder.join(file);
        write_public(&path, format!("{document:#}\n").as_bytes())?;
        written.push(path.display().to_string());
    }
    Ok(Output::json(&json!({"files": written}))?.with_text(format!("wrote {}", written.join(", "))))
}
