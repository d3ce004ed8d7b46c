//! The server: limits, errors, metrics and the OpenAPI document, around the routes for `backends` and for `accounts`.

mod accounts;
pub(crate) mod backends;
mod tokens;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use axum::{Extension, Json, Router};
use nym_admission::{Peer, Places, holding};
use nym_io::http::Limits;
use nym_io::net::TcpListener;
use nym_server::health::Cause;
use prometheus::{Gauge, Registry, TextEncoder};
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use utoipa::OpenApi;
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::error::{Error, Result};
use crate::service::Proxy;

type Shared = State<Arc<Proxy>>;

const LONGEST_BODY: usize = 8 << 10;
const BODY_PATIENCE: Duration = Duration::from_secs(10);
/// With the proxy's other files, this fits into the usual limit of 1024.
const MAX_CONNECTIONS: usize = 900;
/// The grace period lets an order finish that waits for a deposit and for the signers.
const LIMITS: Limits = Limits {
    header_timeout: Duration::from_secs(75),
    max_header: None,
    lifetime: Duration::from_secs(600),
    grace: Duration::from_secs(300),
};
const DOCUMENT: &str = "/api/v1/openapi.json";

/// Ticketbooks for people without tokens. Errors are `{"message", "status", "uuid"}`, with the statuses of
/// `docs/protocol/credential-proxy.md`.
#[derive(OpenApi)]
#[openapi(info(title = "nym-credential-proxy"))]
struct Document;

/// Serves until `stop`, and then lets requests under way finish.
pub(crate) async fn serve(listener: TcpListener, proxy: Arc<Proxy>, stop: CancellationToken) {
    let router = router(proxy);
    let max_connections = nym_server::open_files::max_connections(MAX_CONNECTIONS);
    let places = Places::new(max_connections);
    nym_io::accept::serve(listener, max_connections, stop.cancelled(), |stream, address, _| {
        let address = address.ip().to_canonical();
        // A reverse proxy on this machine names its client.
        let peer = if address.is_loopback() { Peer::Proxy } else { Peer::at(address) };
        let served = nym_io::http::serve(stream, router.clone(), peer, LIMITS, stop.clone().cancelled_owned());
        Some(holding(places.take(peer, 1)?, served))
    })
    .await;
}

fn router(proxy: Arc<Proxy>) -> Router {
    let for_backends = backends::routes().routes(routes!(metrics));
    let (routes, mut document) = OpenApiRouter::with_openapi(Document::openapi())
        .merge(for_backends.route_layer(from_fn_with_state(proxy.clone(), tokens::of_backend)))
        .merge(accounts::routes().route_layer(from_fn_with_state(proxy.clone(), tokens::of_account)))
        .merge(accounts::public_routes())
        .split_for_parts();
    let bearer = SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer));
    document.components.get_or_insert_default().add_security_scheme("bearer", bearer);
    document.security = Some(vec![SecurityRequirement::new("bearer", [""; 0])]);
    routes
        .route(DOCUMENT, get(Json(document)))
        .route("/", get(Redirect::temporary(DOCUMENT)))
        .fallback(async || Error::refused(404, "there is no such route: check the proxy's URL"))
        .layer(from_fn_with_state(proxy.clone(), limit))
        .with_state(proxy)
}

/// Also reads the body, and passes it on as an extension too.
async fn limit(
    State(proxy): Shared,
    Extension(peer): Extension<Peer>,
    request: Request,
    next: Next,
) -> Result<Response> {
    let (mut head, body) = request.into_parts();
    let peer = peer.forwarding(head.headers.get_all("x-forwarded-for").iter().next_back().map(HeaderValue::as_bytes));
    let now = proxy.began.elapsed().as_millis().try_into().unwrap_or(u64::MAX);
    if !tokens::is_backend(&proxy, &head.headers) && proxy.rate.take(peer, now).is_err() {
        return Err(Error::refused(429, "too many requests from this address: try again in a moment"));
    }
    let body = timeout(BODY_PATIENCE, to_bytes(body, LONGEST_BODY)).await;
    let body = body.map_err(|_| Error::refused(408, "the body came too slowly"))?;
    let body = body.map_err(|_| Error::refused(413, format_args!("a body has {LONGEST_BODY} bytes at most")))?;
    let _place = proxy.requests.try_acquire().map_err(|_| Error::refused(503, "too many requests at once"))?;
    head.extensions.insert(body.clone());
    Ok(next.run(Request::from_parts(head, Body::from(body))).await)
}

fn parse<T: DeserializeOwned>(body: &Bytes) -> Result<T> {
    serde_json::from_slice(body).map_err(|error| Error::refused(400, format_args!("the body cannot be used: {error}")))
}

/// Figures for Prometheus.
#[utoipa::path(get, path = "/metrics", responses((status = 200, body = String)))]
async fn metrics(State(proxy): Shared) -> Result<String> {
    let counts = sqlx::query_as(
        "SELECT count(shares), count(failure), count(*), (SELECT coalesce(sum(credit), 0) FROM account) FROM book_order",
    );
    let ((issued, failed, all, credit), stock): ((u64, u64, u64, u64), _) =
        (counts.fetch_one(&proxy.database.0).await?, proxy.database.stock().await?);
    let is_suspended = proxy.config.book_price.is_some() && !proxy.offers_transfers.load(Ordering::Relaxed);
    let is_disk_low = proxy.health.has(Cause::DiskLow) || proxy.health.has(Cause::Disk);
    let figures = [
        ("deposits", "Deposits in stock", stock.free.into()),
        ("spent", "Base units spent in 24 hours", stock.spent),
        ("daily_limit", "Base units that may be spent in 24 hours", proxy.units(proxy.config.daily_limit)),
        ("shortage", "1 while no deposit can be bought", proxy.stocked.borrow().is_some().into()),
        ("transfers_suspended", "1 while --book-price is set but no transfers are offered", is_suspended.into()),
        ("disk_low", "1 while the disk is full or nearly so", is_disk_low.into()),
        ("task_stalled", "1 while a task makes no progress", proxy.health.has(Cause::TaskStalled).into()),
        ("credit", "Ticketbooks that accounts can still order", credit),
        ("orders_issued", "Stored orders that are signed", issued),
        ("orders_failed", "Stored orders that have failed", failed),
        ("orders_pending", "Orders that are neither", all - issued - failed),
    ];
    Ok(encode(&figures).expect("the names are valid and differ"))
}

fn encode(figures: &[(&str, &str, u64)]) -> prometheus::Result<String> {
    let registry = Registry::new();
    for &(name, help, value) in figures {
        let gauge = Gauge::new(format!("nym_credential_proxy_{name}"), help)?;
        gauge.set(value as f64);
        registry.register(Box::new(gauge))?;
    }
    TextEncoder::new().encode_to_string(&registry.gather())
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        let (status, message) = self.public();
        let body = json!({"message": message, "status": status.as_str(), "uuid": null, "messageId": null, "codeReferenceId": null});
        let passes = [StatusCode::TOO_MANY_REQUESTS, StatusCode::SERVICE_UNAVAILABLE].contains(&status);
        (status, passes.then_some([(header::RETRY_AFTER, "5")]), Json(body)).into_response()
    }
}
