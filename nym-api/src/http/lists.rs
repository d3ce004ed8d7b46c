//! Routes of the lists that clients and nodes route by (`docs/protocol/nym-api.md` §2.6, §2.9).

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::response::Response;
use axum::routing::get;
use nym_api_requests::directory::{
    NodeList, NodeListV1, SemiSkimmedNode, SemiSkimmedNodeV3, SkimmedNode, UnpagedNodeList,
};
use serde::{Deserialize, Serialize};
use utoipa::IntoParams;
use utoipa::openapi::path::{HttpMethod, PathItem, PathsBuilder};
use utoipa_axum::router::OpenApiRouter;

use super::ecash::OutputQuery;
use super::handler::route;
use super::openapi::Refusal;
use super::wanted::Wanted;
use crate::directory::Ability::{Any, Entry, Exit, Mix};
use crate::directory::Selection::{Active, All};
use crate::directory::{Form, Selection};
use crate::error::ApiResult;
use crate::service::Roles;

/// The lists that have some of the nodes, by their path below `/v{1,2}/unstable/nym-nodes`.
const SELECTIONS: [(Form, &str, Selection); 12] = [
    (Form::V2, "skimmed/mixnodes/all", All(Mix)),
    (Form::V2, "skimmed/mixnodes/active", Active(Mix)),
    (Form::V2, "skimmed/entry-gateways", All(Entry)),
    (Form::V2, "skimmed/exit-gateways", All(Exit)),
    (Form::V1, "skimmed/active", Active(Any)),
    (Form::V1, "skimmed/mixnodes/all", All(Mix)),
    (Form::V1, "skimmed/mixnodes/active", Active(Mix)),
    (Form::V1, "skimmed/entry-gateways/all", All(Entry)),
    (Form::V1, "skimmed/entry-gateways/active", Active(Entry)),
    (Form::V1, "skimmed/exit-gateways/all", All(Exit)),
    (Form::V1, "skimmed/exit-gateways/active", Active(Exit)),
    (Form::Unpaged, "gateways/skimmed", All(Entry)),
];

/// Which nodes of a list are wanted.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ListQuery {
    /// The epoch, counted within its interval, whose list the asker has: if it is still the current one, the answer is empty.
    epoch_id: Option<u32>,
    /// In the list of all nodes: only those able to be an `active-mixnode`, `entry-gateway` or `exit-gateway`.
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

/// Bonds from before nodes could take any role. The contract has none.
#[derive(Default, Serialize)]
struct LegacyBonds {
    count: usize,
    nodes: Vec<()>,
}

pub(super) fn routes() -> OpenApiRouter<Arc<Roles>> {
    let router = OpenApiRouter::default()
        .routes(route!(skimmed))
        .routes(route!(skimmed_v1))
        .routes(route!(unpaged))
        .routes(route!(semi_skimmed))
        .routes(route!(semi_skimmed_v3))
        .routes(route!(legacy_mixnodes))
        .routes(route!(legacy_gateways));
    SELECTIONS.into_iter().fold(router, with_selection)
}

/// Adds a list that is asked for and answered as the first one of its form is.
fn with_selection(
    router: OpenApiRouter<Arc<Roles>>,
    (form, path, selection): (Form, &str, Selection),
) -> OpenApiRouter<Arc<Roles>> {
    let (version, model) = match form {
        Form::V2 => ("v2", "skimmed"),
        Form::V1 => ("v1", "skimmed"),
        Form::Unpaged => ("v1", "mixnodes/skimmed"),
    };
    let whole = |path| format!("/{version}/unstable/nym-nodes/{path}");
    let model = router.get_openapi().paths.get_path_operation(whole(model), HttpMethod::Get);
    let mut operation = model.expect("the first list of each form has a handler of its own").clone();
    operation.operation_id = Some(format!("{path}_{version}").replace(['/', '-'], "_"));
    operation.summary = Some(summary(selection));
    let paths = PathsBuilder::new().path(whole(path), PathItem::new(HttpMethod::Get, operation)).build();
    let handler = async move |State(roles): State<Arc<Roles>>, Query(query): Query<ListQuery>, wanted: Wanted| {
        list(&roles, form, selection, &query, &wanted)
    };
    router.routes((Vec::new(), paths, get(handler)))
}

fn summary(selection: Selection) -> String {
    let (All(ability) | Active(ability)) = selection;
    let ability = match ability {
        Any => "serve a self-description",
        Mix => "are able to mix",
        Entry => "can act as entry gateways",
        Exit => "can act as exit gateways",
    };
    let role = if matches!(selection, Active(_)) { " and have a role in this epoch" } else { "" };
    format!("Nodes that {ability}{role}.")
}

fn list(roles: &Roles, form: Form, selection: Selection, query: &ListQuery, wanted: &Wanted) -> ApiResult<Response> {
    let selection = match query.role.filter(|_| selection == All(Any)) {
        None => selection,
        Some(WantedRole::ActiveMixnode) => All(Mix),
        Some(WantedRole::EntryGateway) => All(Entry),
        Some(WantedRole::ExitGateway) => All(Exit),
    };
    Ok(wanted.answer(&roles.directory.snapshot()?.skimmed.get(form, selection, query.epoch_id)))
}

/// Every node that describes itself.
#[utoipa::path(get, path = "/v2/unstable/nym-nodes/skimmed", tag = "nodes", params(OutputQuery, ListQuery),
    responses((status = 200, body = NodeList<SkimmedNode>), Refusal))]
async fn skimmed(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<ListQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    list(&roles, Form::V2, All(Any), &query, &wanted)
}

/// Every node that describes itself, in the earlier form.
#[utoipa::path(get, path = "/v1/unstable/nym-nodes/skimmed", tag = "nodes", params(OutputQuery, ListQuery),
    responses((status = 200, body = NodeListV1), Refusal))]
async fn skimmed_v1(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<ListQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    list(&roles, Form::V1, All(Any), &query, &wanted)
}

/// Nodes that are able to mix and have a role in this epoch, without pages.
#[utoipa::path(get, path = "/v1/unstable/nym-nodes/mixnodes/skimmed", tag = "nodes", params(OutputQuery, ListQuery),
    responses((status = 200, body = UnpagedNodeList), Refusal))]
async fn unpaged(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<ListQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    list(&roles, Form::Unpaged, Active(Mix), &query, &wanted)
}

/// Every node, with its key for links between nodes.
#[utoipa::path(get, path = "/v2/unstable/nym-nodes/semi-skimmed", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = NodeList<SemiSkimmedNode>), Refusal))]
async fn semi_skimmed(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.semi_skimmed))
}

/// Every node, with its key for links and its release.
#[utoipa::path(get, path = "/v3/unstable/nym-nodes/semi-skimmed", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = NodeList<SemiSkimmedNodeV3>), Refusal))]
async fn semi_skimmed_v3(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.semi_skimmed_v3))
}

/// Legacy mixnodes: always empty.
#[utoipa::path(get, path = "/v1/legacy/mixnodes", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/LegacyBonds")), Refusal))]
async fn legacy_mixnodes(wanted: Wanted) -> Response {
    wanted.output.write(&LegacyBonds::default())
}

/// Legacy gateways: always empty.
#[utoipa::path(get, path = "/v1/legacy/gateways", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/LegacyBonds")), Refusal))]
async fn legacy_gateways(wanted: Wanted) -> Response {
    wanted.output.write(&LegacyBonds::default())
}
