//! Names, countries and scores of all nodes in one answer, so that a list needs no request for each node.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use nym_api_requests::ErrorCode;
use nym_epochs::scores::Hundredths;
use nym_node_requests::NodeDescription;
use nym_topology::Ports;
use serde::Serialize;
use utoipa::ToSchema;

use super::openapi::Refusal;
use super::wanted::Wanted;
use crate::directory::Document;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::status::Status;

/// Every bonded node, by ascending ID.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct NodeProfiles {
    /// The UTC days of each `history`, the oldest first; 30 at most.
    days: Vec<String>,
    nodes: Vec<NodeProfile>,
}

/// Name and country are the operator's words, which nobody has checked.
#[derive(Debug, Serialize, ToSchema)]
struct NodeProfile {
    node_id: u32,
    /// The first 64 characters of its moniker.
    name: Option<String>,
    /// Two letters of ISO 3166.
    country: Option<String>,
    /// Null if it is not measured.
    score: Option<Hundredths>,
    /// What it is paid by: its score, or the value for nodes without one.
    performance: Hundredths,
    /// Its last score of each day; null where it was not measured.
    history: Vec<Option<Hundredths>>,
    /// The ports that an exit has stated, like `22,80-81`.
    #[serde(skip_serializing_if = "Option::is_none")]
    exit_ports: Option<String>,
    /// The usual ports that are not among them. An exit is restricted if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    missing_ports: Option<Vec<u16>>,
}

/// Every bonded node's name, country, score and daily scores.
#[utoipa::path(get, path = "/profiles", tag = "nodes", responses((status = 200, body = NodeProfiles), Refusal))]
pub(super) async fn profiles(
    State(roles): State<Arc<Roles>>,
    status: Extension<Arc<Status>>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let (snapshot, scores, days) = (roles.directory.snapshot()?, roles.directory.scores(), roles.scores.all_days());
    let nodes = snapshot.registry().bonds().map(|bond| {
        let (node_id, said) = (bond.node_id, snapshot.description(bond.node_id));
        let ports = said.and_then(|said| said.exit_ports.as_ref()).map(|signed| signed.data.ports());
        NodeProfile {
            node_id,
            name: said.and_then(|said| said.name.clone()),
            country: said.and_then(|said| said.country()),
            score: scores.nodes().get(&node_id).map(|node| node.score),
            performance: scores.listing(node_id),
            history: days.values().map(|nodes| nodes.get(&node_id).map(|[score, _]| *score)).collect(),
            exit_ports: ports.map(Ports::to_string),
            missing_ports: ports.map(Ports::missing_usual),
        }
    });
    let make = || Document::json_only(&NodeProfiles { days: days.keys().cloned().collect(), nodes: nodes.collect() });
    Ok(wanted.answer(&status.profiles.get(&[snapshot.clone(), scores.clone(), days.clone()], make)))
}

/// The `moniker`, `website`, `security_contact` and `details` that a node's operator states. Nobody has checked them.
#[utoipa::path(get, path = "/profiles/{node_id}", tag = "nodes", params(("node_id" = u32, Path)), responses((status = 200, body = ref("#/components/schemas/OperatorText")), Refusal))]
pub(super) async fn profile(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
) -> ApiResult<Json<NodeDescription>> {
    let unknown = || {
        ApiError::refused(ErrorCode::UnknownNode, format!("node {node_id} is not bonded, or has not described itself"))
    };
    Ok(Json(roles.directory.snapshot()?.description(node_id).ok_or_else(unknown)?.profile.clone()))
}
