//! `abci_query`: the chain's own gRPC services here, everything else by the application.

use std::sync::Arc;

use cosmos_sdk_proto::cosmos::base::tendermint::v1beta1::{AbciQueryRequest, AbciQueryResponse};
use prost::Message as _;
use tendermint_proto::v0_38::abci::ResponseQuery;

use super::answers::QueryResponse;
use super::jsonrpc::{Answer, RpcError, answer};
use super::params::Params;
use super::tx_service::{self, ServiceError};
use super::{Rpc, absent_modules};

pub(super) fn abci_query(rpc: &Arc<Rpc>, params: &Params<'_>) -> Answer {
    let path = params.text("path").map_err(RpcError::invalid_params)?.unwrap_or_default();
    let data = params.hex_bytes("data").map_err(RpcError::invalid_params)?.unwrap_or_default();
    let height = params.integer("height").map_err(RpcError::invalid_params)?.unwrap_or_default();
    let prove = params.boolean("prove").map_err(RpcError::invalid_params)?.unwrap_or_default();
    answer(&QueryResponse(respond(rpc, &path, &data, height, prove)))
}

pub(super) fn respond(rpc: &Rpc, path: &str, data: &[u8], height: i64, prove: bool) -> ResponseQuery {
    let last = i64::try_from(rpc.chain.tip().height()).unwrap_or(i64::MAX);
    if height < 0 {
        return refuse(18, "cannot query with height < 0; please provide a valid height: invalid request");
    }
    if height > last {
        return refuse(26, "cannot query with height in the future; please provide a valid height: invalid height");
    }
    if prove && path.starts_with("/store") {
        return refuse(18, "this chain gives no proofs of its state; query without prove: invalid request");
    }
    let own = match path {
        "/cosmos.base.tendermint.v1beta1.Service/ABCIQuery" => Some(wrapped(rpc, data)),
        _ => tx_service::answer(rpc, path, data).or_else(|| absent_modules::answer(rpc, path, data, height)),
    };
    let mut response = match own {
        Some(Ok(value)) => ResponseQuery { value: value.into(), height, ..ResponseQuery::default() },
        Some(Err(error)) => refuse(error.code(), &error.to_string()),
        None if height == 0 => rpc.chain.app().query(path, data),
        None => match rpc.chain.app().query_at(height.unsigned_abs(), path, data) {
            Some(response) => response,
            None => {
                let reason = "this chain keeps the last states only";
                return refuse(
                    18,
                    &format!(
                        "failed to load state at height {height}; {reason} (latest height: {last}): invalid request"
                    ),
                );
            }
        },
    };
    if response.height == 0 && response.code == 0 {
        response.height = last;
    }
    response
}

/// `abci_query` as a method of a service. It takes no service's path, and so not its own.
fn wrapped(rpc: &Rpc, request: &[u8]) -> Result<Vec<u8>, ServiceError> {
    let AbciQueryRequest { data, path, height, prove } = AbciQueryRequest::decode(request)?;
    if !matches!(path.trim_start_matches('/').split('/').next(), Some("app" | "store")) {
        return Err(ServiceError::InvalidArgument(format!("unsupported ABCI query path: {path}")));
    }
    let ResponseQuery { code, log, key, value, height, codespace, .. } = respond(rpc, &path, &data, height, prove);
    let (key, value) = (key.into(), value.into());
    Ok(AbciQueryResponse { code, log, key, value, height, codespace, ..Default::default() }.encode_to_vec())
}

fn refuse(code: u32, log: &str) -> ResponseQuery {
    ResponseQuery { code, log: log.to_owned(), codespace: "sdk".into(), ..ResponseQuery::default() }
}
