//! HTTP: routes, limits and the server (`docs/protocol/nym-api.md` §0, §2.11).

mod answer;
mod decoded;
mod directory;
mod ecash;
mod epochs;
mod governance;
mod handler;
mod history;
mod lanes;
mod legacy;
mod limits;
mod lists;
mod memory;
mod node_status;
mod openapi;
mod output;
mod pages;
mod payouts;
mod profiles;
mod progress;
mod refusals;
mod scores;
mod server;
mod status;
mod table;
mod taxes;
mod token;
mod topology;
mod utility;
mod wanted;

use std::sync::{Arc, LazyLock};

use axum::extract::DefaultBodyLimit;
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::Redirect;
use axum::routing::get;
use axum::{Extension, Router, middleware};
use handler::route;
use nym_admission::Peer;
pub(crate) use server::{Access, listen, serve};
use tower_http::cors::{Any, CorsLayer};
use utoipa::OpenApi;
use utoipa_axum::router::{OpenApiRouter, UtoipaMethodRouterExt};
use utoipa_swagger_ui::SwaggerUi;

use crate::config::Base;
use crate::metrics::Metrics;
use crate::service::Roles;
use crate::status::Status;

/// Longest body; a request for a ticketbook or with a ticket is below 8 KiB.
const MAX_BODY: usize = 64 << 10;
/// Longest body with a list: a batch of ten thousand serial numbers, or a challenge for a hundred thousand deposits.
const MAX_LIST_BODY: usize = 1 << 20;

const DOCUMENT_PATH: &str = "/api-docs/openapi.json";
/// The OpenAPI document, written once for the first who asks. As structures it would take two megabytes for ever.
static DOCUMENT: LazyLock<String> = LazyLock::new(|| openapi::complete(&api().into_openapi()).to_string());

/// Longest body of a route.
fn longest_body(route: &str) -> usize {
    let has_list = ["/batch-redeem-ecash-tickets", "/payouts/request", "-challenge-commitment"]
        .iter()
        .any(|end| route.ends_with(end));
    if has_list { MAX_LIST_BODY } else { MAX_BODY }
}

/// All routes; `/metrics` among them, for those with the token, unless it has an address of its own.
pub(crate) fn router(
    roles: Roles,
    status: Status,
    metrics: Metrics,
    with_metrics: bool,
    base: &Base,
    priority: Vec<Peer>,
) -> Router {
    let lanes = lanes::Lanes::new(roles.workers.clone(), priority);
    let configured = base.utility_routes_bearer.as_ref();
    let tokens = token::Tokens::new(configured, &roles.context.identity);
    let utility = if configured.is_some() { utility::routes(roles.directory.clone()) } else { Router::new() };
    let api = Router::from(api().with_state(Arc::new(roles)));
    let metrics_route = if with_metrics {
        metrics_router(metrics.clone()).route_layer(middleware::from_fn(token::require))
    } else {
        Router::new()
    };
    let cors = CorsLayer::new().allow_origin(Any).allow_methods([Method::GET, Method::POST]).allow_headers(Any);
    Router::new()
        .route("/", get(async || Redirect::to("/swagger")))
        .merge(SwaggerUi::new("/swagger").config(DOCUMENT_PATH.into()))
        .route(DOCUMENT_PATH, get(async || ([(CONTENT_TYPE, "application/json")], DOCUMENT.as_str())))
        .merge(metrics_route)
        .merge(pages::routes(base.explorer))
        .merge(utility)
        .merge(api.layer(Extension(Arc::new(status))))
        .layer(DefaultBodyLimit::max(MAX_BODY))
        .layer(middleware::from_fn_with_state(tokens, token::recognise))
        .layer(middleware::from_fn_with_state(limits::Limits::new(lanes, metrics), limits::bound))
        .layer(cors)
}

/// What the OpenAPI document describes.
fn api() -> OpenApiRouter<Arc<Roles>> {
    let ecash = OpenApiRouter::default()
        .routes(route!(ecash::master_verification_key))
        .routes(route!(ecash::aggregated_expiration_date_signatures))
        .routes(route!(ecash::aggregated_coin_indices_signatures))
        .routes(route!(ecash::partial_expiration_date_signatures))
        .routes(route!(ecash::partial_coin_indices_signatures))
        .routes(route!(ecash::blind_sign).layer(middleware::from_fn(limits::say_consumed)))
        .routes(route!(ecash::verify_ecash_ticket).layer(middleware::from_fn(limits::say_consumed)))
        .routes(route!(ecash::batch_redeem_ecash_tickets).layer(DefaultBodyLimit::max(MAX_LIST_BODY)))
        .routes(route!(ecash::payee_statement))
        .routes(route!(ecash::hold_transaction))
        .routes(route!(ecash::double_spending_filter_v1))
        .routes(route!(ecash::issued_ticketbooks_count))
        .routes(route!(ecash::issued_ticketbooks_for_count))
        .routes(route!(ecash::issued_ticketbooks_on_count))
        .routes(route!(ecash::issued_ticketbooks_for))
        .routes(route!(ecash::issued_ticketbooks_challenge_commitment).layer(DefaultBodyLimit::max(MAX_LIST_BODY)))
        .routes(route!(ecash::issued_ticketbooks_data))
        .routes(route!(ecash::signer_status))
        .routes(route!(ecash::spent_tickets))
        .routes(route!(ecash::spent_tickets_shard))
        .routes(route!(ecash::spent_tickets_aggregate))
        .routes(route!(memory::process))
        .routes(route!(memory::status))
        .routes(route!(memory::deposits))
        .routes(route!(memory::tickets))
        .routes(route!(payouts::payout_verdicts))
        .routes(route!(payouts::request_payout).layer(DefaultBodyLimit::max(MAX_LIST_BODY)))
        .routes(route!(payouts::unpaid_tickets));
    let epoch = OpenApiRouter::default()
        .routes(route!(directory::epoch))
        .routes(route!(directory::reward_params))
        .routes(route!(directory::key_rotation_info));
    let nodes = OpenApiRouter::default()
        .routes(route!(directory::bonded))
        .routes(route!(directory::described_v1))
        .routes(route!(directory::announced))
        .routes(route!(directory::gateway_features))
        .routes(route!(directory::hops))
        .routes(route!(profiles::profiles))
        .routes(route!(profiles::profile))
        .routes(route!(directory::noise))
        .routes(route!(directory::stake_saturation))
        .routes(route!(directory::rewarded_set))
        .routes(route!(directory::annotation))
        .routes(route!(directory::performance))
        .routes(route!(directory::check_ports))
        .routes(route!(directory::refresh_described));
    let nodes_v2 =
        OpenApiRouter::default().routes(route!(directory::described)).routes(route!(directory::annotation_v2));
    OpenApiRouter::with_openapi(openapi::ApiDocument::openapi())
        .merge(scores::routes())
        .nest("/v1/ecash", ecash)
        .nest("/v1/epoch", epoch)
        .routes(route!(epochs::validator_rewards))
        .nest("/v1/epochs", OpenApiRouter::default().routes(route!(epochs::audit)).routes(route!(epochs::sheet)))
        .nest("/v1/network", OpenApiRouter::default().routes(route!(directory::network_details)))
        .routes(route!(directory::network_details_v2))
        .nest("/v1/nym-nodes", nodes)
        .nest("/v2/nym-nodes", nodes_v2)
        .nest("/v1/unstable/nym-nodes", OpenApiRouter::default().routes(route!(directory::by_addresses)))
        .routes(route!(governance::governance_feed))
        .routes(route!(governance::pending_proposals))
        .routes(route!(governance::quorum_members))
        .routes(route!(table::node_table))
        .routes(route!(taxes::tax_csv))
        .routes(route!(topology::whole))
        .routes(route!(topology::diff))
        .merge(history::routes())
        .merge(node_status::routes())
        .merge(legacy::routes())
        .merge(lists::routes())
        .merge(status::routes())
}

/// What Prometheus reads.
pub(crate) fn metrics_router(metrics: Metrics) -> Router {
    Router::new().route("/metrics", get(async move || metrics.render()))
}

/// The OpenAPI document, as JSON.
pub fn openapi_json() -> String {
    format!("{:#}", openapi::complete(&api().into_openapi()))
}
