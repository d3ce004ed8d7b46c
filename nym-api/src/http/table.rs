//! Handler of the table of nodes.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Query, State};
use axum::response::Response;
use serde::Deserialize;
use utoipa::IntoParams;

use super::history::permit;
use super::openapi::Refusal;
use super::wanted::Wanted;
use crate::error::ApiResult;
use crate::service::Roles;
use crate::status::Status;
use crate::tasks;
use crate::workers::Busy;

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct TableQuery {
    /// The new delegation that the expected yields are for, in base units. By default it is 1,000 NYM.
    amount: Option<u64>,
    /// Lists only this node, or none if it is not bonded.
    node_id: Option<u32>,
}

/// Every bonded node with its stake, role, score, and expected and realised yields. The chain is read at most every 10 seconds.
#[utoipa::path(get, path = "/v1/nym-nodes/table", tag = "nodes", params(TableQuery),
    responses((status = 200, body = ref("#/components/schemas/chain.NodeTable")), Refusal))]
pub(super) async fn node_table(
    State(roles): State<Arc<Roles>>,
    status: Extension<Arc<Status>>,
    Query(query): Query<TableQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let table = status.table(roles).await?;
    let TableQuery { amount, node_id } = query;
    if amount.is_none() && node_id.is_none() {
        return Ok(wanted.answer(&table.usual));
    }
    let permit = permit().await?;
    let answer = move || (wanted.answer(&table.reading.document(amount.map(u128::from), node_id)), permit);
    Ok(tasks::blocking(answer).await.map_err(|_| Busy)?.0)
}
