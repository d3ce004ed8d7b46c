//! The OrderAPI: the routes for buyers. All but the public ones are reached only with the token of the account that they name.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use nym_ecash::TICKETBOOK_SIZE;
use nym_files::format_time;
use nyxd_client::machine_time;
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::backends::{Included, Which, partial_keys, with_public_data};
use super::{Shared, parse};
use crate::database::DAY;
use crate::error::{Error, Result};
use crate::messages::{TicketbookRequest, base58};
use crate::orders::{Order, Owner, found};
use crate::service::Proxy;

const BASE: &str = "/api/public/v1";

#[derive(Deserialize, IntoParams)]
struct AccountPath {
    account: String,
}

#[derive(Deserialize, IntoParams)]
struct DevicePath {
    account: String,
    /// An Ed25519 key in base58.
    device: String,
}

#[derive(Deserialize, IntoParams)]
struct OrderPath {
    account: String,
    device: String,
    id: i64,
}

#[derive(Deserialize, ToSchema)]
struct Voucher {
    code: String,
}

#[derive(Deserialize, ToSchema)]
struct Transfer {
    hash: String,
}

#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Device {
    device_identity_key: String,
}

pub(super) fn public_routes() -> OpenApiRouter<Arc<Proxy>> {
    OpenApiRouter::new()
        .nest(BASE, OpenApiRouter::new().routes(routes!(health)).routes(routes!(checks)).routes(routes!(public_keys)))
}

pub(super) fn routes() -> OpenApiRouter<Arc<Proxy>> {
    let routes = OpenApiRouter::new()
        .routes(routes!(account))
        .routes(routes!(summary))
        .routes(routes!(super::backends::public_signatures))
        .routes(routes!(redeem_voucher))
        .routes(routes!(claim_transfer))
        .routes(routes!(add_device))
        .routes(routes!(place))
        .routes(routes!(available))
        .routes(routes!(fetch, confirm));
    OpenApiRouter::new().nest(BASE, routes)
}

/// The proxy's time, and where and at which price it takes transfers.
#[utoipa::path(get, path = "/health", security(()), responses((status = 200, description = "`{status, timestampUtc, transfers}`")))]
async fn health(State(proxy): Shared) -> Json<Value> {
    let offer =
        |price| json!({"address": proxy.address, "bookPrice": format!("{}{}", proxy.units(price), proxy.denom)});
    let transfers = proxy.config.book_price.filter(|_| proxy.offers_transfers.load(Ordering::Relaxed)).map(offer);
    Json(json!({"status": "ok", "timestampUtc": format_time(machine_time()), "transfers": transfers}))
}

/// What this process has observed about itself, with the cause of each failure.
#[utoipa::path(get, path = "/health/checks", security(()), responses((status = 200, description = "`{ok, process, checks}`")))]
async fn checks(State(proxy): Shared) -> Json<Value> {
    Json(json!(proxy.health.report()))
}

/// The signers' keys.
#[utoipa::path(
    get,
    path = "/directory/zk-nyms/ticketbook/partial-verification-keys",
    security(()),
    params(Which),
    responses((status = 200, description = "`{epochId, keys}`"))
)]
async fn public_keys(proxy: Shared, which: Query<Which>) -> Result<Json<Value>> {
    partial_keys(proxy, which).await
}

/// An account is active while it has credit.
#[utoipa::path(get, path = "/account/{account}", params(AccountPath), responses((status = 200, description = "`{account_addr, status}`")))]
async fn account(proxy: Shared, path: Path<AccountPath>) -> Result<Json<Value>> {
    Ok(Json(summary(proxy, path).await?.0["account"].take()))
}

/// The credit, in ticketbooks.
#[utoipa::path(get, path = "/account/{account}/summary", params(AccountPath), responses((status = 200, description = "`{credit, account, …}`")))]
async fn summary(State(proxy): Shared, Path(AccountPath { account }): Path<AccountPath>) -> Result<Json<Value>> {
    let (credit, created) = proxy.database.account(&account).await?.unwrap_or((0, machine_time()));
    let (status, created) = (if credit > 0 { "active" } else { "inactive" }, format_time(created));
    Ok(Json(json!({
        "credit": credit,
        "account": {"account_addr": account, "status": status, "created_on_utc": created, "last_updated_utc": created},
        "subscription": {"isActive": credit > 0, "active": null},
        // Devices are not counted, so there is always room for another.
        "devices": {"active": 0, "max": 1, "remaining": 1},
        "fairUsage": {"usedGb": null, "limitGb": null, "resetsOnUtc": null},
    })))
}

/// Adds a voucher's credit, once.
#[utoipa::path(post, path = "/account/{account}/freepass", params(AccountPath), request_body = Voucher, responses((status = 200, description = "The summary")))]
async fn redeem_voucher(proxy: Shared, path: Path<AccountPath>, body: Bytes) -> Result<Json<Value>> {
    proxy.database.redeem_voucher(&parse::<Voucher>(&body)?.code, &path.account).await?;
    summary(proxy, path).await
}

/// Adds the credit for a transfer of NYM, once.
#[utoipa::path(post, path = "/account/{account}/transfer", params(AccountPath), request_body = Transfer, responses((status = 200, description = "The summary")))]
async fn claim_transfer(proxy: Shared, path: Path<AccountPath>, body: Bytes) -> Result<Json<Value>> {
    proxy.claim_transfer(&parse::<Transfer>(&body)?.hash, &path.account).await?;
    summary(proxy, path).await
}

/// For upstream's clients. Nothing is stored: the account's token decides alone.
#[utoipa::path(post, path = "/account/{account}/device", params(AccountPath), request_body = Device, responses((status = 200, description = "`{device_identity_key, status}`")))]
async fn add_device(body: Bytes) -> Result<Json<Value>> {
    let (key, now) = (device_key(parse::<Device>(&body)?.device_identity_key)?, format_time(machine_time()));
    Ok(Json(json!({"device_identity_key": key, "status": "active", "created_on_utc": now, "last_updated_utc": now})))
}

/// Orders a ticketbook for one unit of credit. The same request is the same order.
#[utoipa::path(post, path = "/account/{account}/device/{device}/zknym", params(DevicePath), request_body = TicketbookRequest, responses((status = 200, description = "The order")))]
async fn place(
    State(proxy): Shared,
    Path(DevicePath { account, device }): Path<DevicePath>,
    body: Bytes,
) -> Result<Json<Value>> {
    let owner = Owner { account: Some(account), device: Some(device_key(device)?), ..Owner::default() };
    let (order, reason) = proxy.advance(proxy.place(parse(&body)?, &owner).await?).await?;
    Ok(Json(describe(&order, reason)))
}

/// An order, with all public data once it is signed.
#[utoipa::path(get, path = "/account/{account}/device/{device}/zknym/{id}", params(OrderPath), responses((status = 200, description = "The order")))]
async fn fetch(State(proxy): Shared, Path(path): Path<OrderPath>) -> Result<Json<Value>> {
    let (order, reason) = proxy.advance(own(&proxy, path).await?).await?;
    let mut answer = describe(&order, reason);
    if order.shares.is_some() {
        answer["blinded_shares"] = json!(with_public_data(&proxy, &order, Included::ALL).await?);
    }
    Ok(Json(answer))
}

/// Confirms that an order's shares have arrived.
#[utoipa::path(delete, path = "/account/{account}/device/{device}/zknym/{id}", params(OrderPath), responses((status = 200, description = "`{status}`")))]
async fn confirm(State(proxy): Shared, Path(path): Path<OrderPath>) -> Result<Json<Value>> {
    proxy.database.note_delivery(own(&proxy, path).await?.id, true).await?;
    Ok(Json(json!({"status": "ok"})))
}

/// The signed orders that are not confirmed, up to 100.
#[utoipa::path(get, path = "/account/{account}/device/{device}/zknym/available", params(DevicePath), responses((status = 200, description = "`{totalItems, page, pageSize, items}`")))]
async fn available(
    State(proxy): Shared,
    Path(DevicePath { account, device }): Path<DevicePath>,
) -> Result<Json<Value>> {
    let items: Vec<_> =
        proxy.database.available(&account, &device).await?.iter().map(|order| describe(order, None)).collect();
    Ok(Json(json!({"totalItems": items.len(), "page": 1, "pageSize": items.len(), "items": items})))
}

async fn own(proxy: &Proxy, OrderPath { account, device, id }: OrderPath) -> Result<Order> {
    let owner = Owner { account: Some(account), device: Some(device), ..Owner::default() };
    found(Some(proxy.database.order(id).await?).filter(|order| order.owner == owner))
}

fn device_key(text: String) -> Result<String> {
    let is_key = base58(&text).is_some_and(|key| key.len() == 32);
    is_key.then_some(text).ok_or_else(|| Error::refused(400, "a device is named by an Ed25519 key in base58"))
}

fn describe(order: &Order, pending_because: Option<String>) -> Value {
    let TicketbookRequest { expiration_date, ticketbook_type, .. } = order.request;
    json!({
        "id": order.id.to_string(),
        "status": order.shares.as_ref().map(|_| "active").or(order.failure.map(|_| "error")).unwrap_or("pending"),
        "message": order.failure.map(|failure| failure.error().to_string()).or(pending_because),
        "ticketbook_type": ticketbook_type,
        "valid_from_utc": format_time(order.created),
        "valid_until_utc": format_time(i64::from(expiration_date.timestamp()) + DAY - 1),
        "issued_bandwidth_in_gb": TICKETBOOK_SIZE * ticketbook_type.bandwidth() / 1_000_000_000,
        "blinded_shares": order.shares,
        "created_on_utc": format_time(order.created),
        "last_updated_utc": format_time(order.updated),
    })
}
