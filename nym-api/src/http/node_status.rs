//! The routes of upstream's node-status API (`docs/protocol/history.md` §5). A field for which there is no data is null.

mod dvpn;

use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::response::Response;
use axum::{Extension, Json};
use nym_api_requests::ErrorCode;
use nym_files::{format_date, format_time};
use nym_history::{HistoryError, NetworkDay, Period, Store, parse_date};
use nym_io::clock::SECONDS_PER_DAY;
use serde::{Deserialize, Serialize};
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;

use super::handler::route;
use super::history::{RECENT_MAX_AGE, Turn, store};
use super::openapi::Refusal;
use super::wanted::Wanted;
use crate::directory::Document;
use crate::directory::node_status::{
    DailyStats, DailySummary, ExplorerNode, Listed, NetworkSummary, NodeDelegation, SkinnyGateway, StatusGateway,
    StatusPage, Summary, Uptime,
};
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::status::Status;

/// Every route here begins with one of these, except the health route, which must answer under load.
pub(super) const PREFIXES: [&str; 5] = ["/explorer/v3/", "/v2/summary", "/v2/gateways", "/v2/mixnodes", "/dvpn/"];
/// As upstream's.
const DEFAULT_PAGE_SIZE: usize = 10;
const MAX_PAGE_SIZE: usize = 200;
const DAYS: i64 = 30;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct Paging {
    /// Items of a page: 10 by default, and at most 200.
    size: Option<usize>,
    /// The first is 0.
    page: Option<usize>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct Offset {
    /// How many of the latest days to leave out.
    #[param(maximum = 65535)]
    offset: Option<u16>,
}

pub(super) fn routes() -> OpenApiRouter<Arc<Roles>> {
    OpenApiRouter::default()
        .routes(route!(explorer_nodes))
        .routes(route!(node_delegations))
        .routes(route!(status_gateways))
        .routes(route!(skinny_gateways))
        .routes(route!(status_gateway))
        .routes(route!(summary))
        .routes(route!(summary_history))
        .routes(route!(mixnode_stats))
        .routes(route!(status_health))
        .merge(dvpn::routes())
}

/// Bonded nodes with their stake and description.
#[utoipa::path(get, path = "/explorer/v3/nym-nodes", tag = "node status", params(Paging),
    responses((status = 200, body = StatusPage<ExplorerNode>), Refusal))]
async fn explorer_nodes(
    State(roles): State<Arc<Roles>>,
    Query(paging): Query<Paging>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let (turn, snapshot) = (Turn::wait(&roles).await?, roles.directory.snapshot()?);
    turn.respond(wanted, RECENT_MAX_AGE, move || paging.page(snapshot.listed().collect(), Listed::for_explorer)).await
}

/// The delegations to a bonded node, by ascending owner.
#[utoipa::path(get, path = "/explorer/v3/nym-nodes/{node_id}/delegations", tag = "node status", params(("node_id" = u32, Path)),
    responses((status = 200, body = Vec<NodeDelegation>), Refusal))]
async fn node_delegations(
    State(roles): State<Arc<Roles>>,
    status: Extension<Arc<Status>>,
    Path(node_id): Path<u32>,
    wanted: Wanted,
) -> ApiResult<Response> {
    store(&roles)?;
    // The chain is read before the turn is taken, so that a slow node holds up no other response.
    let delegations = status.node_delegations(node_id).await?;
    let document = move || Document::json_only(&Vec::from_iter(delegations.into_iter().map(NodeDelegation::from)));
    Turn::wait(&roles).await?.respond(wanted, RECENT_MAX_AGE, document).await
}

/// Bonded gateways with their scores.
#[utoipa::path(get, path = "/v2/gateways", tag = "node status", params(Paging),
    responses((status = 200, body = StatusPage<StatusGateway>), Refusal))]
async fn status_gateways(
    State(roles): State<Arc<Roles>>,
    Query(paging): Query<Paging>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let (turn, snapshot) = (Turn::wait(&roles).await?, roles.directory.snapshot()?);
    turn.respond(wanted, RECENT_MAX_AGE, move || {
        paging.page(snapshot.listed().filter(Listed::is_gateway).collect(), Listed::as_gateway)
    })
    .await
}

/// The same without their operators' descriptions.
#[utoipa::path(get, path = "/v2/gateways/skinny", tag = "node status", params(Paging),
    responses((status = 200, body = StatusPage<SkinnyGateway>), Refusal))]
async fn skinny_gateways(
    State(roles): State<Arc<Roles>>,
    Query(paging): Query<Paging>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let (turn, snapshot) = (Turn::wait(&roles).await?, roles.directory.snapshot()?);
    turn.respond(wanted, RECENT_MAX_AGE, move || {
        paging.page(snapshot.listed().filter(Listed::is_gateway).collect(), Listed::as_skinny_gateway)
    })
    .await
}

/// One bonded gateway with its scores.
#[utoipa::path(get, path = "/v2/gateways/{identity}", tag = "node status", params(("identity" = String, Path)),
    responses((status = 200, body = StatusGateway), Refusal))]
async fn status_gateway(
    State(roles): State<Arc<Roles>>,
    Path(identity): Path<String>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let (turn, snapshot) = (Turn::wait(&roles).await?, roles.directory.snapshot()?);
    let found =
        snapshot.listed().find(|node| node.is_gateway() && node.identity() == identity).map(|node| node.as_gateway());
    let gateway =
        found.ok_or_else(|| ApiError::refused(ErrorCode::UnknownNode, "no listed gateway has this identity key"))?;
    turn.respond(wanted, RECENT_MAX_AGE, move || Document::json_only(&gateway)).await
}

/// How many nodes there are now.
#[utoipa::path(get, path = "/v2/summary", tag = "node status", responses((status = 200, body = NetworkSummary), Refusal))]
async fn summary(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    let (turn, snapshot) = (Turn::wait(&roles).await?, roles.directory.snapshot()?);
    turn.respond(wanted, RECENT_MAX_AGE, move || Document::json_only(&NetworkSummary::from(snapshot.summary()))).await
}

/// The same for each of the last 30 days, newest first.
#[utoipa::path(get, path = "/v2/summary/history", tag = "node status", responses((status = 200, body = Vec<DailySummary>), Refusal))]
async fn summary_history(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let days = last_days(turn.store, 0).await?.into_iter().rev().map(|NetworkDay { date, figures, .. }| {
        let (time, roles) = (parse_date(&date).unwrap_or(0), [figures.mixnodes, figures.entries, figures.exits]);
        let summary = Summary { time, nodes: figures.nodes, described: None, gateways: None, roles };
        DailySummary { date, value_json: summary.into(), timestamp_utc: format_time(time) }
    });
    turn.respond(wanted, RECENT_MAX_AGE, move || Document::json_only(&Vec::from_iter(days))).await
}

/// The total stake on each of 30 days, oldest first. Packets are not counted.
#[utoipa::path(get, path = "/v2/mixnodes/stats", tag = "node status", params(Offset),
    responses((status = 200, body = Vec<DailyStats>), Refusal))]
async fn mixnode_stats(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<Offset>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let days = last_days(turn.store, query.offset.unwrap_or(0)).await?.into_iter().map(
        |NetworkDay { date, figures, .. }| {
            let total_stake = i64::try_from(figures.sums.pledged + figures.sums.delegated).ok();
            DailyStats { date_utc: date, total_stake, ..DailyStats::default() }
        },
    );
    turn.respond(wanted, RECENT_MAX_AGE, move || Document::json_only(&Vec::from_iter(days))).await
}

/// That this API runs. It needs no history role.
#[utoipa::path(get, path = "/v2/status/health", tag = "node status", responses((status = 200, body = Uptime), Refusal))]
async fn status_health(status: Extension<Arc<Status>>) -> Json<Uptime> {
    Json(Uptime { uptime: status.uptime() })
}

async fn last_days(store: &Store, offset: u16) -> ApiResult<Vec<NetworkDay>> {
    let now = store.coverage().await?.time;
    let before =
        |days: i64| Some(format_date((now - (days + i64::from(offset)) * SECONDS_PER_DAY.cast_signed()).max(0)));
    match store.network_days(&Period { since: before(DAYS - 1), until: before(0), cursor: None }).await {
        Err(HistoryError::NotRecorded(_)) => Ok(Vec::new()),
        page => Ok(page?.rows),
    }
}

impl Paging {
    /// A page beyond the end is the last one, as in upstream's.
    fn page<'a, T: Serialize>(&self, nodes: Vec<Listed<'a>>, item: fn(&Listed<'a>) -> T) -> Document {
        let size = self.size.unwrap_or(DEFAULT_PAGE_SIZE).clamp(1, MAX_PAGE_SIZE);
        let page = self.page.unwrap_or(0).min(nodes.len() / size);
        let items: Vec<T> = nodes.iter().skip(page * size).take(size).map(item).collect();
        Document::json_only(&StatusPage { page, size, total: nodes.len(), items })
    }
}
