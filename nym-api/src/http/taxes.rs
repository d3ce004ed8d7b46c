//! An account's tax file, as `nym-cli mixnet statement --csv` writes it (`docs/history.md`).

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Query, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use nym_api_requests::ErrorCode;
use nym_files::{format_date, quote};
use nym_history::export::{Basis, Days, MAX_TIME, Span, holes, lack, parse_zone, tax_file};
use nym_history::{Period, Statement, parse_date};
use nyxd_client::machine_time;
use serde::Deserialize;
use utoipa::IntoParams;

use super::history::{Turn, account, permit};
use super::openapi::Refusal;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::status::Status;
use crate::tasks;
use crate::workers::Busy;

/// A longer statement is refused. `nym-cli` joins more pages, on its user's machine.
const MAX_ROWS: usize = 20_000;
const MAX_PAGES: usize = 50;
/// Gaps, and complete parts, that a refusal lists.
const MAX_LISTED: usize = 4;

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct TaxQuery {
    /// The first day. By default it is where the history begins.
    #[param(format = Date)]
    since: Option<String>,
    /// The last day, which is included. By default it is today.
    #[param(format = Date)]
    until: Option<String>,
    /// The zone of these days: a name like `Europe/Berlin`, or an offset like `-05:00`. By default it is UTC.
    time_zone: Option<String>,
    /// When rewards count as income. By default it is when they are paid.
    #[param(inline)]
    rewards: Option<Basis>,
}

/// An account's rows in Koinly's universal format. The status is 404 unless the history has all of these days.
#[utoipa::path(get, path = "/v1/history/accounts/{address}/tax.csv", tag = "history",
    params(("address" = String, Path), TaxQuery),
    responses((status = 200, body = String, content_type = "text/csv"), Refusal))]
pub(super) async fn tax_csv(
    State(roles): State<Arc<Roles>>,
    status: Extension<Arc<Status>>,
    Path(address): Path<String>,
    Query(query): Query<TaxQuery>,
) -> ApiResult<Response> {
    let account = account(&roles, &address)?;
    let unit = status.unit()?;
    let basis = query.rewards.unwrap_or_default();
    let days = in_turn(move || days(&query)).await??;
    let mut statement = whole_statement(&roles, &account, &days).await?;
    let write = move || {
        days.cut(&mut statement);
        tax_file(&statement, basis, &unit, None).expect("a vector takes all bytes")
    };
    let file = in_turn(write).await?;
    Ok(([(CONTENT_TYPE, "text/csv; charset=utf-8"), (CACHE_CONTROL, "no-store")], file).into_response())
}

async fn in_turn<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> ApiResult<T> {
    let permit = permit().await?;
    Ok(tasks::blocking(move || (work(), permit)).await.map_err(|_| Busy)?.0)
}

/// It may read the system's time zones from disk.
fn days(query: &TaxQuery) -> ApiResult<Days> {
    let since = query.since.as_deref().map(|text| parsed("since", text, parse_date)).transpose()?;
    let until = query.until.as_deref().map(|text| parsed("until", text, parse_date)).transpose()?;
    if until.is_some() && since > until {
        return Err(ApiError::refused(ErrorCode::Malformed, "since is later than until"));
    }
    Ok(Days { since, until, zone: parsed("time_zone", query.time_zone.as_deref().unwrap_or("UTC"), parse_zone)? })
}

fn parsed<T>(name: &str, text: &str, parse: fn(&str) -> Result<T, &'static str>) -> ApiResult<T> {
    parse(text)
        .map_err(|advice| ApiError::refused(ErrorCode::Malformed, format!("{name} is {}: {advice}", quote(text))))
}

/// All pages of the UTC days that `days` touch. Each page waits for its turn, so other requests come in between.
async fn whole_statement(roles: &Roles, account: &str, days: &Days) -> ApiResult<Statement> {
    let (since, until) = days.span().ends();
    let date = |time: i64| format_date(time.clamp(0, MAX_TIME));
    let mut period = Period { since: since.map(date), until: until.map(date), cursor: None };
    let mut whole = page(roles, account, &period).await?;
    require_complete(&whole, days)?;
    let mut pages = 1;
    while let Some(cursor) = whole.next.take() {
        if pages >= MAX_PAGES || whole.rows.len() > MAX_ROWS {
            let advice = "the statement is too long: choose fewer days, or use `nym-cli mixnet statement --csv`";
            return Err(ApiError::refused(ErrorCode::Malformed, advice));
        }
        period.cursor = Some(cursor);
        let next = page(roles, account, &period).await?;
        whole = whole.followed_by(next);
        pages += 1;
    }
    if !whole.adds_up() {
        return Err(ApiError::refused(ErrorCode::Busy, "the history changed while it was read: try again"));
    }
    Ok(whole)
}

async fn page(roles: &Roles, account: &str, period: &Period) -> ApiResult<Statement> {
    let turn = Turn::wait(roles).await?;
    let page = turn.store.statement(account, period).await?;
    drop(turn);
    Ok(page)
}

/// A file with missing days would understate the income, and could not say so.
fn require_complete(statement: &Statement, days: &Days) -> ApiResult<()> {
    let coverage = &statement.coverage;
    let mut missing = holes(coverage, machine_time().max(coverage.time));
    missing.retain(|hole| hole.overlap(days.span()).is_some());
    if missing.is_empty() {
        return Ok(());
    }
    let mut reason = Vec::from_iter(missing.iter().take(MAX_LISTED).copied().map(lack)).join("; ");
    let mut parts = days.complete_parts(&missing, Span { from: coverage.first_time, to: coverage.time }, "");
    parts.truncate(MAX_LISTED);
    if !parts.is_empty() {
        reason = format!("{reason}: it has all days {}", parts.join(", and "));
    }
    Err(ApiError::refused(ErrorCode::NotArchived, reason))
}
