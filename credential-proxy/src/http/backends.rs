//! The routes for the operator's own servers: upstream's, and those that give credit.

use std::sync::Arc;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use nym_api_requests::KeyGeneration;
use nym_ecash::EcashDay;
use nym_ticketbooks::TicketbookError;
use nyxd_client::parse_address;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::{Shared, parse};
use crate::error::{Error, Result};
use crate::issuing::compute;
use crate::messages::{Shares, TicketbookRequest};
use crate::orders::{Order, Owner};
use crate::service::Proxy;

/// Of one payment or voucher.
pub(crate) const MOST_BOOKS: u32 = 100_000;

/// The public data that is wanted beside the shares.
#[derive(Clone, Copy, Default, Deserialize, IntoParams)]
#[serde(default, rename_all = "kebab-case")]
#[into_params(parameter_in = Query)]
pub(crate) struct Included {
    include_master_verification_key: bool,
    include_coin_index_signatures: bool,
    include_expiration_date_signatures: bool,
}

#[derive(Deserialize, IntoParams)]
#[serde(rename_all = "kebab-case")]
#[into_params(parameter_in = Query)]
pub(super) struct Which {
    /// By default the keys in service.
    epoch_id: Option<u64>,
    /// By default that of a ticketbook that is bought today.
    #[param(value_type = Option<String>)]
    expiration_date: Option<EcashDay>,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SharesResponse {
    #[serde(flatten)]
    shares: Shares,
    master_verification_key: Option<Value>,
    aggregated_coin_index_signatures: Option<Value>,
    aggregated_expiration_date_signatures: Option<Value>,
}

#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct AsyncRequest {
    #[serde(flatten)]
    request: TicketbookRequest,
    device_id: String,
    credential_id: String,
    /// Is passed to the webhook.
    secret: String,
}

#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Payment {
    /// The backend's own; each counts once.
    payment_id: String,
    account: String,
    books: u32,
}

impl Included {
    pub(crate) const ALL: Self = Self {
        include_master_verification_key: true,
        include_coin_index_signatures: true,
        include_expiration_date_signatures: true,
    };
}

pub(super) fn routes() -> OpenApiRouter<Arc<Proxy>> {
    let ticketbook = OpenApiRouter::new()
        .routes(routes!(obtain))
        .routes(routes!(obtain_async))
        .routes(routes!(shares))
        .routes(routes!(named_shares))
        .routes(routes!(deposit_amount))
        .routes(routes!(current_epoch))
        .routes(routes!(master_key))
        .routes(routes!(partial_keys))
        .routes(routes!(coin_indices))
        .routes(routes!(expiration_dates));
    OpenApiRouter::new().nest("/api/v1/ticketbook", ticketbook).routes(routes!(add_credit))
}

/// Has a ticketbook signed. After any failure, repeat the same request: it gets the same deposit.
#[utoipa::path(post, path = "/obtain", params(Included), request_body = TicketbookRequest, responses((status = 200, body = SharesResponse)))]
async fn obtain(State(proxy): Shared, Query(included): Query<Included>, body: Bytes) -> Result<Json<SharesResponse>> {
    let order = proxy.place(parse(&body)?, &Owner::default()).await?;
    finish(&proxy, order, included).await
}

/// The same without waiting. The result goes to the webhook, and can be fetched.
#[utoipa::path(post, path = "/obtain-async", request_body = AsyncRequest, responses((status = 200, description = "`{id, uuid}`")))]
async fn obtain_async(State(proxy): Shared, body: Bytes) -> Result<Json<Value>> {
    let AsyncRequest { request, device_id, credential_id, secret } = parse(&body)?;
    let owner = Owner { account: None, device: Some(device_id), credential: Some(credential_id), secret: Some(secret) };
    let order = proxy.place(request, &owner).await?;
    let digits = hex::encode(order.request.digest());
    let uuid = [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &digits[part]).join("-");
    let answer = json!({"id": order.id, "uuid": uuid});
    proxy.tasks.clone().spawn(async move {
        let _goes_on_later = proxy.advance(order).await;
        proxy.finished.notify_one();
    });
    Ok(Json(answer))
}

/// The shares of an order, by its id.
#[utoipa::path(get, path = "/shares/{id}", params(("id" = i64, Path), Included), responses((status = 200, body = SharesResponse)))]
async fn shares(
    State(proxy): Shared,
    Path(id): Path<i64>,
    Query(included): Query<Included>,
) -> Result<Json<SharesResponse>> {
    finish(&proxy, proxy.database.order(id).await?, included).await
}

/// The shares of an order, by the names that the backend gave it.
#[utoipa::path(
    get,
    path = "/shares/device/{device}/credential/{credential}",
    params(("device" = String, Path), ("credential" = String, Path), Included),
    responses((status = 200, body = SharesResponse))
)]
async fn named_shares(
    State(proxy): Shared,
    Path((device, credential)): Path<(String, String)>,
    Query(included): Query<Included>,
) -> Result<Json<SharesResponse>> {
    finish(&proxy, proxy.database.order_named(&device, &credential).await?, included).await
}

/// What a deposit costs the proxy.
#[utoipa::path(get, path = "/deposit-amount", responses((status = 200, description = "`{currentDepositAmount, currentDepositDenom}`")))]
async fn deposit_amount(State(proxy): Shared) -> Result<Json<Value>> {
    Ok(Json(json!({"currentDepositAmount": proxy.price().await?, "currentDepositDenom": proxy.denom})))
}

/// The DKG epoch of the keys in service.
#[utoipa::path(get, path = "/current-epoch", responses((status = 200, description = "`{epochId}`")))]
async fn current_epoch(State(proxy): Shared) -> Result<Json<Value>> {
    Ok(Json(json!({"epochId": proxy.generation().await?.epoch_id})))
}

/// The quorum's key. A buyer who can reach the chain should read it there.
#[utoipa::path(get, path = "/master-verification-key", params(Which), responses((status = 200, description = "`{epochId, bs58EncodedKey}`")))]
async fn master_key(State(proxy): Shared, Query(which): Query<Which>) -> Result<Json<Value>> {
    Ok(Json(master(&*keys(&proxy, which.epoch_id).await?)))
}

/// The signers' keys.
#[utoipa::path(
    get,
    path = "/partial-verification-keys",
    params(Which),
    responses((status = 200, description = "`{epochId, keys: [{nodeIndex, bs58EncodedKey}]}`"))
)]
pub(super) async fn partial_keys(State(proxy): Shared, Query(which): Query<Which>) -> Result<Json<Value>> {
    let generation = keys(&proxy, which.epoch_id).await?;
    let keys = generation
        .signers
        .iter()
        .map(|signer| json!({"nodeIndex": signer.index, "bs58EncodedKey": signer.key.to_base58()}));
    Ok(Json(json!({"epochId": generation.epoch_id, "keys": Vec::from_iter(keys)})))
}

/// The quorum's signatures on ticket numbers.
#[utoipa::path(get, path = "/aggregated-coin-indices-signatures", params(Which), responses((status = 200, description = "`{signatures}`")))]
async fn coin_indices(State(proxy): Shared, Query(which): Query<Which>) -> Result<Json<Value>> {
    Ok(Json(signatures(&proxy, which).await?.0))
}

/// The quorum's signatures on the days of an expiration date.
#[utoipa::path(get, path = "/aggregated-expiration-date-signatures", params(Which), responses((status = 200, description = "`{signatures}`")))]
async fn expiration_dates(State(proxy): Shared, Query(which): Query<Which>) -> Result<Json<Value>> {
    Ok(Json(signatures(&proxy, which).await?.1))
}

/// Gives an account credit. Repeat it until it succeeds.
#[utoipa::path(post, path = "/api/v1/credit", request_body = Payment, responses((status = 200, description = "`{credit}`")))]
async fn add_credit(State(proxy): Shared, body: Bytes) -> Result<Json<Value>> {
    let Payment { payment_id, account, books } = parse(&body)?;
    let account = parse_address(&account, proxy.chain.prefix()).map_err(|error| Error::refused(400, error))?;
    if payment_id.is_empty() || !(1..=MOST_BOOKS).contains(&books) {
        return Err(Error::refused(400, format_args!("give a paymentId, and from 1 to {MOST_BOOKS} books")));
    }
    let account = account.as_ref().to_ascii_lowercase();
    proxy.database.credit_backend_payment(&payment_id, &account, books).await?;
    Ok(Json(json!({"credit": proxy.database.account(&account).await?.unwrap_or_default().0})))
}

async fn finish(proxy: &Arc<Proxy>, order: Order, included: Included) -> Result<Json<SharesResponse>> {
    match proxy.advance(order).await? {
        (_, Some(reason)) => {
            Err(Error::refused(503, format_args!("the order is pending ({reason}): repeat this request")))
        }
        (order, None) => with_public_data(proxy, &order, included).await.map(Json),
    }
}

pub(crate) async fn with_public_data(proxy: &Arc<Proxy>, order: &Order, included: Included) -> Result<SharesResponse> {
    let unsigned =
        || order.failure.map_or_else(|| Error::refused(503, "the order is pending"), |failure| failure.error());
    let shares = order.shares.clone().ok_or_else(unsigned)?;
    let which = Which { epoch_id: Some(shares.epoch_id), expiration_date: Some(order.request.expiration_date) };
    let key = if included.include_master_verification_key {
        Some(master(&*keys(proxy, which.epoch_id).await?))
    } else {
        None
    };
    let wants_signatures = included.include_coin_index_signatures || included.include_expiration_date_signatures;
    let (indices, dates) = if wants_signatures { Some(signatures(proxy, which).await?) } else { None }.unzip();
    Ok(SharesResponse {
        shares,
        master_verification_key: key,
        aggregated_coin_index_signatures: indices.filter(|_| included.include_coin_index_signatures),
        aggregated_expiration_date_signatures: dates.filter(|_| included.include_expiration_date_signatures),
    })
}

async fn keys(proxy: &Proxy, epoch_id: Option<u64>) -> Result<Arc<KeyGeneration>> {
    let current = proxy.generation().await?;
    if epoch_id.is_none_or(|wanted| wanted == current.epoch_id) {
        return Ok(current);
    }
    let accepted = KeyGeneration::accepted(&proxy.buyer.dkg).await.map_err(TicketbookError::from)?;
    let wanted = accepted.into_iter().find(|generation| Some(generation.epoch_id) == epoch_id);
    wanted.map(Arc::new).ok_or_else(|| Error::refused(404, "the chain accepts no tickets of this epoch"))
}

fn master(generation: &KeyGeneration) -> Value {
    json!({"epochId": generation.epoch_id, "bs58EncodedKey": generation.master().key().to_base58()})
}

/// The quorum's public signatures, so that a buyer need not contact a signer.
#[utoipa::path(
    get,
    path = "/account/{account}/signatures/{epoch}/{expiration}",
    params(("account" = String, Path), ("epoch" = u64, Path), ("expiration" = String, Path, format = Date)),
    responses((status = 200, description = "`{coin_indices, expiration_dates}`"))
)]
pub(super) async fn public_signatures(
    State(proxy): Shared,
    Path((_, epoch_id, date)): Path<(String, u64, EcashDay)>,
) -> Result<Json<Value>> {
    let (indices, dates) = signatures(&proxy, Which { epoch_id: Some(epoch_id), expiration_date: Some(date) }).await?;
    Ok(Json(json!({"coin_indices": indices["signatures"], "expiration_dates": dates["signatures"]})))
}

/// On ticket numbers and on days, verified.
async fn signatures(proxy: &Arc<Proxy>, which: Which) -> Result<(Value, Value)> {
    let (epoch_id, today) = (keys(proxy, which.epoch_id).await?.epoch_id, proxy.today().await?);
    let (last, fetcher) = (today.default_expiration()?, proxy.clone());
    let date = Some(which.expiration_date.unwrap_or(last)).filter(|date| (today..=last).contains(date));
    let date = date.ok_or_else(|| Error::refused(400, format_args!("the date must be from {today} to {last}")))?;
    compute(
        move || Ok(tokio::runtime::Handle::current().block_on(fetcher.buyer.fetch_public_data_of(epoch_id, date))?),
    )
    .await?;
    let indices = proxy.buyer.store.coin_indices(epoch_id).await?.map(|kept| kept.item);
    let dates = proxy.buyer.store.expiration_dates(epoch_id, date).await?.map(|kept| kept.item);
    Ok((json!({"signatures": indices}), json!({"signatures": dates})))
}
