//! The methods, their parameters, and who answers them.

use std::net::SocketAddr;
use std::sync::Arc;

use serde_json::value::RawValue;

use super::caller::Caller;
use super::jsonrpc::{Begun, RpcError};
use super::params::{ParamError, Params};
use super::{Rpc, blocks, control, info, query, txs};

type Handler = fn(&Arc<Rpc>, &Params<'_>) -> Begun;

/// A method.
pub(super) struct Method {
    name: &'static str,
    params: &'static [&'static str],
    pub(super) websocket_only: bool,
    /// What a control method does; `None` for those of a node.
    control: Option<&'static str>,
    handler: Handler,
}

/// A method that answers at once.
macro_rules! now {
    ($handler:path) => {
        |rpc, params| Begun::Done($handler(rpc, params))
    };
}

const fn method(name: &'static str, params: &'static [&'static str], handler: Handler) -> Method {
    Method { name, params, websocket_only: false, control: None, handler }
}

const fn control(name: &'static str, params: &'static [&'static str], does: &'static str, handler: Handler) -> Method {
    Method { name, params, websocket_only: false, control: Some(does), handler }
}

const fn subscription(name: &'static str, params: &'static [&'static str]) -> Method {
    Method {
        name,
        params,
        websocket_only: true,
        control: None,
        handler: |_, _| Begun::Done(Err(RpcError::method_not_found())),
    }
}

static METHODS: &[Method] = &[
    method("abci_info", &[], now!(info::abci_info)),
    method("abci_query", &["path", "data", "height", "prove"], now!(query::abci_query)),
    method("block", &["height"], now!(blocks::block)),
    method("block_by_hash", &["hash"], now!(blocks::block_by_hash)),
    method("block_results", &["height"], now!(blocks::block_results)),
    method("block_search", &["query", "page", "per_page", "order_by"], now!(blocks::block_search)),
    method("blockchain", &["minHeight", "maxHeight"], now!(blocks::blockchain)),
    method("broadcast_tx_async", &["tx"], now!(txs::broadcast_async)),
    method("broadcast_tx_commit", &["tx"], txs::broadcast_commit),
    method("broadcast_tx_sync", &["tx"], now!(txs::broadcast_sync)),
    method("commit", &["height"], now!(blocks::commit)),
    method("consensus_params", &["height"], now!(info::consensus_params)),
    method("genesis", &[], now!(info::genesis)),
    method("genesis_chunked", &["chunk"], now!(info::genesis_chunked)),
    method("header", &["height"], now!(blocks::header)),
    method("header_by_hash", &["hash"], now!(blocks::header_by_hash)),
    method("health", &[], now!(info::health)),
    method("net_info", &[], now!(info::net_info)),
    method("num_unconfirmed_txs", &[], now!(txs::num_unconfirmed)),
    control("nyxlet_dumpState", &[], "export the state for --load-state", now!(control::dump_state)),
    control("nyxlet_impersonateAccount", &["address"], "skip its signature checks", now!(control::impersonate)),
    control("nyxlet_mine", &["blocks", "interval"], "produce blocks now", now!(control::mine)),
    control("nyxlet_revert", &["id"], "go back to a snapshot, once", now!(control::revert)),
    control(
        "nyxlet_setBalance",
        &["address", "amount", "denom"],
        "in base units; unym by default",
        now!(control::set_balance),
    ),
    control("nyxlet_setBlockTime", &["time"], "set the clock, without a block", now!(control::set_block_time)),
    control("nyxlet_setInterval", &["seconds"], "between blocks; 0: on demand", now!(control::set_interval)),
    control("nyxlet_snapshot", &[], "take a snapshot; returns its id", now!(control::snapshot)),
    control("nyxlet_status", &[], "height, clock, mining, impersonated", now!(control::status)),
    control(
        "nyxlet_stopImpersonatingAccount",
        &["address"],
        "restore its signature checks",
        now!(control::stop_impersonating),
    ),
    control("nyxlet_warp", &["seconds", "to"], "advance time, produce a block", now!(control::warp)),
    method("status", &[], now!(info::status)),
    subscription("subscribe", &["query"]),
    method("tx", &["hash", "prove"], now!(txs::tx)),
    method("tx_search", &["query", "prove", "page", "per_page", "order_by"], now!(txs::tx_search)),
    method("unconfirmed_txs", &["limit"], now!(txs::unconfirmed)),
    subscription("unsubscribe", &["query"]),
    subscription("unsubscribe_all", &[]),
    method("validators", &["height", "page", "per_page"], now!(info::validators)),
];

/// The method of a name.
pub(super) fn find(name: &str) -> Option<&'static Method> {
    METHODS.binary_search_by(|method| method.name.cmp(name)).ok().and_then(|at| METHODS.get(at))
}

/// Begins the answer to a JSON-RPC request. Blocks the thread.
pub(super) fn begin(rpc: &Arc<Rpc>, caller: Caller, name: &str, params: Option<&RawValue>) -> Begun {
    let Some(method) = find(name).filter(|method| !method.websocket_only) else {
        return Begun::Done(Err(unknown(name)));
    };
    let params = match method.control {
        Some(_) => Params::exactly_from_json(method.params, params),
        None => Params::from_json(method.params, params),
    };
    begin_method(rpc, caller, method, params)
}

/// Begins the answer to `/method?query`. Blocks the thread.
pub(super) fn begin_uri(rpc: &Arc<Rpc>, caller: Caller, method: &Method, query: &str) -> Begun {
    let params = match method.control {
        Some(_) => Params::exactly_from_uri(method.params, query),
        None => Ok(Params::from_uri(method.params, query)),
    };
    begin_method(rpc, caller, method, params)
}

fn begin_method(rpc: &Arc<Rpc>, caller: Caller, method: &Method, params: Result<Params<'_>, ParamError>) -> Begun {
    let admitted = if method.control.is_some() { caller.may_control() } else { Ok(()) };
    match admitted.and(params.map_err(RpcError::invalid_params)) {
        Ok(params) => (method.handler)(rpc, &params),
        Err(error) => Begun::Done(Err(error)),
    }
}

/// Who looks for a control method is told ours; everybody else what a node says.
fn unknown(name: &str) -> RpcError {
    if !["nyxlet_", "anvil_", "evm_", "hardhat_"].iter().any(|family| name.starts_with(family)) {
        return RpcError::method_not_found();
    }
    let names: Vec<&str> = METHODS.iter().filter_map(|method| method.control.and(Some(method.name))).collect();
    RpcError::method_not_found().with_data(format!("call one of {}", names.join(", ")))
}

/// The control methods for a help text: a line for each, with its parameters and what it does.
pub fn control_methods() -> String {
    let line = |method: &Method| {
        let call = format!("{} {}", method.name, method.params.join(" "));
        Some(format!("  {call:41}{}\n", method.control?))
    };
    METHODS.iter().filter_map(line).collect()
}

/// The page a browser gets.
pub(super) fn list(address: SocketAddr) -> String {
    let link = |method: &Method| {
        let params: Vec<String> = method.params.iter().map(|param| format!("{param}=_")).collect();
        let query = if params.is_empty() { String::new() } else { format!("?{}", params.join("&")) };
        format!("<a href=\"//{address}/{name}{query}\">//{address}/{name}{query}</a></br>", name = method.name)
    };
    let methods = || METHODS.iter().filter(|method| !method.websocket_only);
    let plain: String = methods().filter(|method| method.params.is_empty()).map(link).collect();
    let with_params: String = methods().filter(|method| !method.params.is_empty()).map(link).collect();
    format!(
        "<html><body><br>Available endpoints:<br>{plain}<br>Endpoints that require arguments:<br>{with_params}</body></html>"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_method_is_found() {
        for method in METHODS {
            assert!(find(method.name).is_some_and(|found| found.name == method.name), "{}", method.name);
        }
        assert!(find("unknown").is_none());
    }
}
