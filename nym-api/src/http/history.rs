//! Handlers of `/v1/history` (`docs/protocol/history.md` §4).

use std::sync::{Arc, LazyLock};
use std::thread::available_parallelism;

use axum::extract::{Path, Query, State};
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse as _, Response};
use nym_api_requests::ErrorCode;
use nym_history::{
    Coverage, LowestStakes, NetworkDay, NetworkEpoch, NodeDay, NodeEpoch, Period, RowOrder, Series, Statement, Store,
    TicketIncomes, Yields, parse_date,
};
use nym_io::clock::SECONDS_PER_DAY;
use nyxd_client::parse_address;
use serde::Deserialize;
use tokio::sync::{Semaphore, SemaphorePermit};
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;

use super::handler::route;
use super::openapi::Refusal;
use super::wanted::Wanted;
use crate::directory::Document;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::tasks;
use crate::workers::Busy;

/// Seconds for which a cache may keep a response about today, and one about days that have ended.
pub(super) const RECENT_MAX_AGE: u32 = 2;
const PAST_MAX_AGE: u32 = 3600;

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct StatementQuery {
    /// The first UTC day, such as `2026-01-01`. By default it is the history's first.
    #[param(format = Date)]
    since: Option<String>,
    /// The last UTC day. By default it is the day of the last block.
    #[param(format = Date)]
    until: Option<String>,
    /// The `next` of the previous page, whose `since`, `until` and `order` must be repeated.
    cursor: Option<String>,
    /// Which rows come first. By default it is the oldest.
    #[param(inline)]
    order: Option<RowOrder>,
    /// The most rows of a page.
    #[param(minimum = 1, maximum = 1000)]
    limit: Option<usize>,
}

pub(super) fn routes() -> OpenApiRouter<Arc<Roles>> {
    OpenApiRouter::default()
        .routes(route!(history_status))
        .routes(route!(statement))
        .routes(route!(node_yields))
        .routes(route!(lowest_stakes))
        .routes(route!(ticket_incomes))
        .routes(route!(node_days))
        .routes(route!(node_epochs))
        .routes(route!(network_days))
        .routes(route!(network_epochs))
}

/// The right to compute one response. These take at most half of the cores, which leaves the others to a signer.
pub(super) struct Turn<'a> {
    pub(super) store: &'a Store,
    permit: SemaphorePermit<'static>,
}

impl<'a> Turn<'a> {
    pub(super) async fn wait(roles: &'a Roles) -> ApiResult<Self> {
        Ok(Self { store: store(roles)?, permit: permit().await? })
    }

    pub(super) async fn respond(
        self,
        wanted: Wanted,
        max_age: u32,
        document: impl FnOnce() -> Document + Send + 'static,
    ) -> ApiResult<Response> {
        let (response, _) =
            tasks::blocking(move || (wanted.answer(&document()), self.permit)).await.map_err(|_| Busy)?;
        Ok(([(CACHE_CONTROL, format!("public, max-age={max_age}"))], response).into_response())
    }
}

/// A [`Turn`] for work that needs no history.
pub(super) async fn permit() -> ApiResult<SemaphorePermit<'static>> {
    static TURNS: LazyLock<Semaphore> =
        LazyLock::new(|| Semaphore::new(available_parallelism().map_or(1, |cores| (cores.get() / 2).max(1))));
    Ok(TURNS.acquire().await.map_err(|_| Busy)?)
}

/// In the form that the history has.
pub(super) fn account(roles: &Roles, address: &str) -> ApiResult<String> {
    let account = parse_address(address, roles.issuance.chain.ledger().prefix());
    Ok(account.map_err(|error| ApiError::refused(ErrorCode::Malformed, error.to_string()))?.to_string())
}

/// Fails if the role is off.
pub(super) fn store(roles: &Roles) -> ApiResult<&Store> {
    let advice = "this nym-api keeps no history: use one that runs with --enable-history";
    roles.history.as_ref().ok_or_else(|| ApiError::refused(ErrorCode::NotArchived, advice))
}

fn max_age(period: &Period, coverage: &Coverage) -> u32 {
    let until = period.until.as_deref().and_then(|until| parse_date(until).ok());
    if until.is_some_and(|until| until.saturating_add_unsigned(SECONDS_PER_DAY) <= coverage.time) {
        PAST_MAX_AGE
    } else {
        RECENT_MAX_AGE
    }
}

/// Which blocks the history covers. The status is 404 if this API keeps none.
#[utoipa::path(get, path = "/v1/history/status", tag = "history", responses((status = 200, body = Coverage), Refusal))]
async fn history_status(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let coverage = turn.store.coverage().await?;
    turn.respond(wanted, 0, move || Document::json_only(&coverage)).await
}

/// An account's movements and daily earnings, with opening and closing totals.
#[utoipa::path(get, path = "/v1/history/accounts/{address}/statement", tag = "history", params(("address" = String, Path), StatementQuery),
    responses((status = 200, body = Statement), Refusal))]
async fn statement(
    State(roles): State<Arc<Roles>>,
    Path(address): Path<String>,
    Query(query): Query<StatementQuery>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let account = account(&roles, &address)?;
    let period = Period { since: query.since, until: query.until, cursor: query.cursor };
    let turn = Turn::wait(&roles).await?;
    let page = turn.store.statement_in_order(&account, &period, query.order.unwrap_or_default(), query.limit).await?;
    turn.respond(wanted, max_age(&period, &page.coverage), move || Document::json_only(&page)).await
}

/// Every node's realised yield, share of epochs in a role and changes of costs, over 7, 30 and 365 days.
#[utoipa::path(get, path = "/v1/history/nodes/yields", tag = "history", responses((status = 200, body = Yields), Refusal))]
async fn node_yields(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    let (yields, left) = roles.yields.get(store(&roles)?).await?;
    let max_age = left.as_secs().min(PAST_MAX_AGE.into());
    Ok(([(CACHE_CONTROL, format!("public, max-age={max_age}"))], wanted.answer(&yields.document)).into_response())
}

/// Every node's lowest stake of the last 30 days.
#[utoipa::path(get, path = "/v1/history/nodes/lowest-stakes", tag = "history",
    responses((status = 200, body = LowestStakes), Refusal))]
async fn lowest_stakes(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let stakes = turn.store.lowest_stakes().await?;
    turn.respond(wanted, RECENT_MAX_AGE, move || Document::json_only(&stakes)).await
}

/// What each node's owner was paid for tickets in the last 30 days.
#[utoipa::path(get, path = "/v1/history/nodes/tickets", tag = "history",
    responses((status = 200, body = TicketIncomes), Refusal))]
async fn ticket_incomes(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let incomes = turn.store.ticket_incomes().await?;
    turn.respond(wanted, RECENT_MAX_AGE, move || Document::json_only(&incomes)).await
}

/// A node's stake, roles, rewards and tickets by day.
#[utoipa::path(get, path = "/v1/history/nodes/{node_id}/days", tag = "history", params(("node_id" = u32, Path), Period),
    responses((status = 200, body = Series<NodeDay>), Refusal))]
async fn node_days(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    Query(period): Query<Period>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let page = turn.store.node_days(node_id, &period).await?;
    turn.respond(wanted, max_age(&period, &page.coverage), move || Document::json_only(&page)).await
}

/// A node's stake and rewards in each epoch in which it had a role.
#[utoipa::path(get, path = "/v1/history/nodes/{node_id}/epochs", tag = "history", params(("node_id" = u32, Path), Period),
    responses((status = 200, body = Series<NodeEpoch>), Refusal))]
async fn node_epochs(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    Query(period): Query<Period>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let page = turn.store.node_epochs(node_id, &period).await?;
    turn.respond(wanted, max_age(&period, &page.coverage), move || Document::json_only(&page)).await
}

/// The network's nodes, stake, rewards and tickets by day.
#[utoipa::path(get, path = "/v1/history/network/days", tag = "history", params(Period),
    responses((status = 200, body = Series<NetworkDay>), Refusal))]
async fn network_days(
    State(roles): State<Arc<Roles>>,
    Query(period): Query<Period>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let page = turn.store.network_days(&period).await?;
    turn.respond(wanted, max_age(&period, &page.coverage), move || Document::json_only(&page)).await
}

/// The network's nodes, stake, rewards and tickets by epoch.
#[utoipa::path(get, path = "/v1/history/network/epochs", tag = "history", params(Period),
    responses((status = 200, body = Series<NetworkEpoch>), Refusal))]
async fn network_epochs(
    State(roles): State<Arc<Roles>>,
    Query(period): Query<Period>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let turn = Turn::wait(&roles).await?;
    let page = turn.store.network_epochs(&period).await?;
    turn.respond(wanted, max_age(&period, &page.coverage), move || Document::json_only(&page)).await
}
