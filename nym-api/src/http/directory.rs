//! Handlers of everything that is known of the network and its nodes: clients and nodes ask for it at their start.

use std::collections::BTreeMap;
use std::net::IpAddr;

use axum::Json;
use axum::extract::{FromRequestParts, Path, Query, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use nym_api_requests::ErrorCode;
use nym_api_requests::directory::{
    AnnotationResponse, AnnouncedNode, CheckedPort, DescribedNode, KeyRotationInfo, NodeList, Paged,
    PerformanceResponse, PortCheckRequest, RefreshRequest, RewardedSet, SemiSkimmedNode, SkimmedNode,
};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ecash::OutputQuery;
use super::openapi::{BodyRefusal, Refusal};
use super::output::Output;
use crate::directory::{Document, Snapshot};
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;

/// Addresses that may be asked about at once.
const MOST_ADDRESSES: usize = 100;

/// In which form an answer is wanted, and which one the asker has already.
pub(super) struct Wanted {
    output: Output,
    headers: HeaderMap,
}

/// Which nodes of a list are wanted.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ListQuery {
    /// The epoch, counted within its interval, whose list the asker has: if it is still the current one, the answer is empty.
    epoch_id: Option<u32>,
}

/// Which nodes of the list of all are wanted.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct RoleQuery {
    /// What they are able to do.
    #[param(value_type = Option<String>)]
    role: Option<WantedRole>,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum WantedRole {
    ActiveMixnode,
    #[serde(alias = "entry", alias = "gateway")]
    EntryGateway,
    #[serde(alias = "exit")]
    ExitGateway,
}

/// Addresses that somebody has connections from.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct AddressesBody {
    #[schema(value_type = Vec<String>)]
    addresses: Vec<IpAddr>,
}

/// Whose they are.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct AddressesResponse {
    /// The number of the node at each address; null where there is none.
    #[schema(value_type = Object)]
    existence: BTreeMap<IpAddr, Option<u32>>,
}

impl<S: Send + Sync> FromRequestParts<S> for Wanted {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let query = Query::<OutputQuery>::from_request_parts(parts, state).await;
        let Query(OutputQuery { output }) = query.map_err(IntoResponse::into_response)?;
        Ok(Self { output: output.unwrap_or_default(), headers: parts.headers.clone() })
    }
}

impl ListQuery {
    fn has(&self, snapshot: &Snapshot) -> bool {
        self.epoch_id.is_some_and(|epoch_id| snapshot.is_current(epoch_id))
    }
}

impl Wanted {
    fn answer(&self, document: &Document) -> Response {
        let tag = [(header::ETAG, document.tag.as_str())];
        let known = self.headers.get_all(header::IF_NONE_MATCH).iter().filter_map(|known| known.to_str().ok());
        let mut known = known.flat_map(|known| known.split(','));
        // Proxies that compress an answer mark its tag as weak.
        if known.any(|known| known.trim().trim_start_matches("W/") == document.tag) {
            return (StatusCode::NOT_MODIFIED, tag).into_response();
        }
        match self.output {
            Output::Json => (tag, [(header::CONTENT_TYPE, "application/json")], document.json.clone()).into_response(),
            Output::Yaml => (tag, [(header::CONTENT_TYPE, "application/yaml")], document.json.clone()).into_response(),
            Output::Bincode => match &document.bincode {
                Some(bincode) => {
                    (tag, [(header::CONTENT_TYPE, "application/bincode")], bincode.clone()).into_response()
                }
                None => {
                    let reason = "this answer has no bincode form: ask for output=json";
                    (StatusCode::INTERNAL_SERVER_ERROR, reason).into_response()
                }
            },
        }
    }
}

/// The interval and its current epoch.
#[utoipa::path(get, path = "/current", tag = "epochs", params(OutputQuery), responses((status = 200, body = Value), Refusal))]
pub(super) async fn epoch(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.interval))
}

/// Parameters of rewarding.
#[utoipa::path(get, path = "/reward_params", tag = "epochs", params(OutputQuery),
    responses((status = 200, body = Value), Refusal))]
pub(super) async fn reward_params(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.rewarding_params))
}

/// Which packet keys are in use.
#[utoipa::path(get, path = "/key-rotation-info", tag = "epochs", params(OutputQuery),
    responses((status = 200, body = KeyRotationInfo), Refusal))]
pub(super) async fn key_rotation_info(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.key_rotation))
}

/// Name, chain, endpoints and contracts.
#[utoipa::path(get, path = "/details", tag = "network", params(OutputQuery),
    responses((status = 200, body = Value), Refusal))]
pub(super) async fn network_details(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(roles.directory.details()?))
}

/// Every bonded node with its stake, as the contract has it.
#[utoipa::path(get, path = "/bonded", tag = "nodes", params(OutputQuery), responses((status = 200, body = Value), Refusal))]
pub(super) async fn bonded(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.bonded))
}

/// What nodes say of themselves.
#[utoipa::path(get, path = "/described", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = Paged<DescribedNode>), Refusal))]
pub(super) async fn described(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.described))
}

/// What nodes have signed of themselves, for those who know from the chain whose word counts.
#[utoipa::path(get, path = "/announced", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = Paged<AnnouncedNode>), Refusal))]
pub(super) async fn announced(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.announced))
}

/// The same without what was added since.
#[utoipa::path(get, path = "/described", tag = "nodes", params(OutputQuery), responses((status = 200, body = Value), Refusal))]
pub(super) async fn described_v1(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.described_v1))
}

/// The nodes that have a role in this epoch.
#[utoipa::path(get, path = "/rewarded-set", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = RewardedSet), Refusal))]
pub(super) async fn rewarded_set(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.rewarded_set))
}

/// What is thought of a node.
#[utoipa::path(get, path = "/annotation/{node_id}", tag = "nodes", params(("node_id" = u32, Path), OutputQuery),
    responses((status = 200, body = AnnotationResponse), Refusal))]
pub(super) async fn annotation(
    State(roles): State<Roles>,
    Path(node_id): Path<u32>,
    Query(query): Query<OutputQuery>,
) -> ApiResult<Response> {
    let annotation = roles.directory.snapshot()?.annotation(node_id);
    Ok(query.output.unwrap_or_default().write(&AnnotationResponse { node_id, annotation }))
}

/// How much of what it is given a node delivers.
#[utoipa::path(get, path = "/performance/{node_id}", tag = "nodes", params(("node_id" = u32, Path), OutputQuery),
    responses((status = 200, body = PerformanceResponse), Refusal))]
pub(super) async fn performance(
    State(roles): State<Roles>,
    Path(node_id): Path<u32>,
    Query(query): Query<OutputQuery>,
) -> ApiResult<Response> {
    let annotation = roles.directory.snapshot()?.annotation(node_id);
    let performance = annotation.map(|annotation| annotation.detailed_performance.performance_score);
    Ok(query.output.unwrap_or_default().write(&PerformanceResponse { node_id, performance }))
}

/// Asks the node that has signed this what it says of itself.
#[utoipa::path(post, path = "/refresh-described", tag = "nodes", request_body = RefreshRequest,
    responses((status = 200, body = Value), Refusal, BodyRefusal))]
pub(super) async fn refresh_described(
    State(roles): State<Roles>,
    Json(request): Json<RefreshRequest>,
) -> ApiResult<Json<()>> {
    roles.directory.refresh(&request).await.map(Json)
}

/// Tries to connect to the announced ports of the node that has signed this.
#[utoipa::path(post, path = "/check-ports", tag = "nodes", request_body = PortCheckRequest,
    responses((status = 200, body = Vec<CheckedPort>), Refusal, BodyRefusal))]
pub(super) async fn check_ports(
    State(roles): State<Roles>,
    Json(request): Json<PortCheckRequest>,
) -> ApiResult<Json<Vec<CheckedPort>>> {
    roles.directory.check_ports(&request).await.map(Json)
}

/// Every node that describes itself.
#[utoipa::path(get, path = "/skimmed", tag = "nodes", params(OutputQuery, RoleQuery),
    responses((status = 200, body = NodeList<SkimmedNode>), Refusal))]
pub(super) async fn skimmed(
    State(roles): State<Roles>,
    Query(RoleQuery { role }): Query<RoleQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let snapshot = roles.directory.snapshot()?;
    Ok(wanted.answer(match role {
        None => &snapshot.skimmed,
        Some(WantedRole::ActiveMixnode) => &snapshot.mixnodes,
        Some(WantedRole::EntryGateway) => &snapshot.entry_gateways,
        Some(WantedRole::ExitGateway) => &snapshot.exit_gateways,
    }))
}

/// The same with keys for links between nodes.
#[utoipa::path(get, path = "/semi-skimmed", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = NodeList<SemiSkimmedNode>), Refusal))]
pub(super) async fn semi_skimmed(State(roles): State<Roles>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.semi_skimmed))
}

/// Nodes that are able to mix.
#[utoipa::path(get, path = "/skimmed/mixnodes/all", tag = "nodes", params(OutputQuery, ListQuery),
    responses((status = 200, body = NodeList<SkimmedNode>), Refusal))]
pub(super) async fn mixnodes(
    State(roles): State<Roles>,
    Query(query): Query<ListQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let snapshot = roles.directory.snapshot()?;
    Ok(wanted.answer(if query.has(&snapshot) { &snapshot.no_updates } else { &snapshot.mixnodes }))
}

/// Nodes that are able to mix and have a role in this epoch.
#[utoipa::path(get, path = "/skimmed/mixnodes/active", tag = "nodes", params(OutputQuery, ListQuery),
    responses((status = 200, body = NodeList<SkimmedNode>), Refusal))]
pub(super) async fn active_mixnodes(
    State(roles): State<Roles>,
    Query(query): Query<ListQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let snapshot = roles.directory.snapshot()?;
    Ok(wanted.answer(if query.has(&snapshot) { &snapshot.no_updates } else { &snapshot.active_mixnodes }))
}

/// Nodes that clients can connect to.
#[utoipa::path(get, path = "/skimmed/entry-gateways", tag = "nodes", params(OutputQuery, ListQuery),
    responses((status = 200, body = NodeList<SkimmedNode>), Refusal))]
pub(super) async fn entry_gateways(
    State(roles): State<Roles>,
    Query(query): Query<ListQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let snapshot = roles.directory.snapshot()?;
    Ok(wanted.answer(if query.has(&snapshot) { &snapshot.no_updates } else { &snapshot.entry_gateways }))
}

/// Nodes that take traffic out of the mixnet.
#[utoipa::path(get, path = "/skimmed/exit-gateways", tag = "nodes", params(OutputQuery, ListQuery),
    responses((status = 200, body = NodeList<SkimmedNode>), Refusal))]
pub(super) async fn exit_gateways(
    State(roles): State<Roles>,
    Query(query): Query<ListQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let snapshot = roles.directory.snapshot()?;
    Ok(wanted.answer(if query.has(&snapshot) { &snapshot.no_updates } else { &snapshot.exit_gateways }))
}

/// Which nodes are at some addresses.
#[utoipa::path(post, path = "/by-addresses", tag = "nodes", request_body = AddressesBody,
    responses((status = 200, body = AddressesResponse), Refusal, BodyRefusal))]
pub(super) async fn by_addresses(
    State(roles): State<Roles>,
    Json(AddressesBody { addresses }): Json<AddressesBody>,
) -> ApiResult<Json<AddressesResponse>> {
    if addresses.len() > MOST_ADDRESSES {
        let reason = format!("{} addresses are too many: ask for {MOST_ADDRESSES} at a time", addresses.len());
        return Err(ApiError::refused(ErrorCode::Malformed, reason));
    }
    let snapshot = roles.directory.snapshot()?;
    let existence = addresses.into_iter().map(|address| (address, snapshot.node_at(address))).collect();
    Ok(Json(AddressesResponse { existence }))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn who_has_an_answer_already_gets_none() {
        let (old, new) = (Document::new(&[1, 2, 3]), Document::new(&[1, 2, 4]));
        let ask = |output, known: &str| {
            let headers = HeaderMap::from_iter([(header::IF_NONE_MATCH, known.parse().unwrap())]);
            Wanted { output, headers }.answer(&new)
        };
        for known in [new.tag.clone(), format!("\"x\", W/{}", new.tag)] {
            assert_eq!(ask(Output::Json, &known).status(), StatusCode::NOT_MODIFIED);
        }
        let answer = ask(Output::Bincode, &old.tag);
        assert_eq!((answer.status(), &answer.headers()[header::ETAG]), (StatusCode::OK, &new.tag.parse().unwrap()));
        assert_eq!(answer.headers()[header::CONTENT_TYPE], "application/bincode");
    }
}
