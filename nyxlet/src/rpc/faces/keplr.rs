//! `/keplr.json`: what a page hands to a wallet's `experimentalSuggestChain` (`docs/protocol/faces.md`, 4.1).

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde_json::json;

use crate::address::PREFIX;
use crate::config::DENOMS;
use crate::rpc::Rpc;

/// The chain under the name by which the request has reached it. Without a `stakeCurrency` no wallet offers staking.
pub(in crate::rpc) async fn suggestion(State(rpc): State<Arc<Rpc>>, headers: HeaderMap) -> Response {
    let chain_id = &rpc.chain.genesis().chain_id;
    if let Some(warning) = nym_network::warning_of_live_id(chain_id) {
        return (StatusCode::CONFLICT, warning).into_response();
    }
    let host = headers.get("host").and_then(|host| Authority::try_from(host.as_bytes()).ok());
    let host = host.map_or_else(|| rpc.address.to_string(), |host| host.to_string());
    let secure = headers.get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
    let url = format!("{}://{host}", if secure { "https" } else { "http" });
    let currencies = DENOMS
        .map(|denom| json!({ "coinDenom": denom[1..].to_uppercase(), "coinMinimalDenom": denom, "coinDecimals": 6 }));
    let mut fees = currencies[0].clone();
    fees["gasPriceStep"] = json!({ "low": 0.025, "average": 0.03, "high": 0.05 });
    Json(json!({
        "chainId": chain_id,
        "chainName": "nyxlet",
        "rpc": url,
        "rest": url,
        "bip44": { "coinType": 118 },
        "bech32Config": {
            "bech32PrefixAccAddr": PREFIX,
            "bech32PrefixAccPub": format!("{PREFIX}pub"),
            "bech32PrefixValAddr": format!("{PREFIX}valoper"),
            "bech32PrefixValPub": format!("{PREFIX}valoperpub"),
            "bech32PrefixConsAddr": format!("{PREFIX}valcons"),
            "bech32PrefixConsPub": format!("{PREFIX}valconspub"),
        },
        "currencies": currencies,
        "feeCurrencies": [fees],
        "features": ["cosmwasm", "wasmd_0.24+", "query:/cosmos/bank/v1beta1/spendable_balances"],
    }))
    .into_response()
}
