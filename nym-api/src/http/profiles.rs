//! Names, countries and scores of all nodes in one answer, so that a list needs no request for each node.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use nym_api_requests::scores::Hundredths;
use serde::Serialize;
use utoipa::ToSchema;

use super::openapi::Refusal;
use crate::error::ApiResult;
use crate::service::Roles;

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
}

/// Every bonded node's name, country, score and daily scores.
#[utoipa::path(get, path = "/profiles", tag = "nodes", responses((status = 200, body = NodeProfiles), Refusal))]
pub(super) async fn profiles(State(roles): State<Arc<Roles>>) -> ApiResult<Json<NodeProfiles>> {
    let (snapshot, scores, days) = (roles.directory.snapshot()?, roles.directory.scores(), roles.scores.all_days());
    let is_country = |code: &String| code.len() == 2 && code.bytes().all(|letter| letter.is_ascii_alphabetic());
    let nodes = snapshot.registry().bonds().map(|bond| {
        let (node_id, said) = (bond.node_id, snapshot.description(bond.node_id));
        let country = said.and_then(|said| said.details.location.as_ref()).filter(|code| is_country(code));
        NodeProfile {
            node_id,
            name: said.and_then(|said| said.name.clone()),
            country: country.map(|code| code.to_ascii_uppercase()),
            score: scores.nodes().get(&node_id).map(|node| node.score),
            performance: scores.listing(node_id),
            history: days.values().map(|nodes| nodes.get(&node_id).map(|[score, _]| *score)).collect(),
        }
    });
    Ok(Json(NodeProfiles { days: days.keys().cloned().collect(), nodes: nodes.collect() }))
}
