//! The node's HTTP interface (5.1): what it says of itself, and what it has counted.
//!
//! Every route of the published node is there, and `/health/checks`, `/standing` and `/topology`. What this node does not have it says in the published form: an empty value, or
//! a refusal with 501.

mod about;
mod answer;
pub(crate) mod days;
mod landing;
mod machine;
mod metrics;
mod prometheus;
mod services;
pub(crate) mod topology;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use axum::Router;
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::Redirect;
use axum::routing::get;
use nym_files::Secret;
use nym_io::accept::Listener;
use nym_io::http::Limits;
use nym_io::net::TcpStream;
use nym_node_requests::SystemInfo;
use nym_topology::{Cache, Topology};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tower_http::cors::{Any, CorsLayer};
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use utoipa_swagger_ui::SwaggerUi;

use crate::accept::accept;
use crate::counters::Counters;
use crate::data_plane::DataPlane;
use crate::description::Description;
use crate::gateway::ledger::SharedLedger;
use crate::keys::is_same;
use crate::standing::Standing;
use crate::verloc;

/// Connections at a time.
const MOST_CONNECTIONS: usize = 256;
/// For the header of a request, and for the next request on an idle connection.
const HEADER_PATIENCE: Duration = Duration::from_secs(10);
/// A connection ends after it: all answers are short.
const LIFETIME: Duration = Duration::from_secs(60);
/// Where people read about the routes.
const PAGE: &str = "/api/v1/swagger";
/// Upstream's older routes, with those that replaced them.
const OLD_ROUTES: [(&str, &str); 5] = [
    ("/hardware", "/api/v1/system-info"),
    ("/description", "/api/v1/description"),
    ("/stats", "/api/v1/metrics/mixing"),
    ("/verloc", "/api/v1/metrics/verloc"),
    ("/metrics", "/api/v1/metrics/prometheus"),
];

/// All but the routes.
#[derive(OpenApi)]
#[openapi(
    info(title = "nym-node", description = "Identity, addresses, roles and metrics of a Nym node."),
    // The default of a type parameter does not bring its schema along.
    components(schemas(nym_node_requests::HostKeys))
)]
struct Document;

/// What the routes tell.
pub(crate) struct Told {
    pub(crate) description: Description,
    pub(crate) release: crate::release::AnnouncedRelease,
    pub(crate) counters: Arc<Counters>,
    pub(crate) ledger: SharedLedger,
    /// What the network thinks of the node, once it has said so.
    pub(crate) standing: watch::Receiver<Option<Standing>>,
    pub(crate) health: Arc<crate::health::Health>,
    pub(crate) topology: watch::Receiver<Option<Arc<Topology>>>,
    /// Empty in a node without clients.
    pub(crate) cache: Arc<Cache>,
    /// Who has it may read the live metrics.
    pub(crate) access_token: Option<Secret>,
    pub(crate) started: Instant,
    pub(crate) days: parking_lot::Mutex<days::Days>,
    /// Read once, because the processors' frequencies follow the load.
    pub(crate) system: OnceLock<SystemInfo>,
    pub(crate) rates: prometheus::Rates,
    pub(crate) data_plane: Weak<DataPlane>,
    pub(crate) distances: Arc<parking_lot::Mutex<verloc::Distances>>,
    /// The attestation URL and the attester's key.
    pub(crate) upgrade_mode: Option<(String, String)>,
}

impl Told {
    fn has_token(&self, headers: &HeaderMap) -> bool {
        let given = headers.get(header::AUTHORIZATION).and_then(|given| given.to_str().ok()?.strip_prefix("Bearer "));
        given
            .zip(self.access_token.as_ref())
            .is_some_and(|(given, token)| is_same(given.as_bytes(), token.expose().as_bytes()))
    }
}

type State = axum::extract::State<Arc<Told>>;

/// Answers for ever.
pub(crate) async fn listen(listener: impl Listener<Stream = TcpStream>, router: Router) {
    accept(listener, MOST_CONNECTIONS, std::future::pending(), |stream, _| serve(stream, router.clone(), ())).await;
}

/// Answers on one connection, for a minute at most.
pub(crate) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    router: Router,
    extension: impl Clone + Send + Sync + 'static,
) {
    let limits =
        Limits { header_timeout: HEADER_PATIENCE, max_header: None, lifetime: LIFETIME, grace: Duration::ZERO };
    nym_io::http::serve(stream, router, extension, limits, std::future::pending()).await;
}

/// Answers every request with 503 and this reason.
pub(crate) fn unavailable(reason: &'static str) -> Router {
    Router::new()
        .fallback(async move || (StatusCode::SERVICE_UNAVAILABLE, axum::Json(serde_json::json!({ "message": reason }))))
}

/// All routes.
pub(crate) fn router(told: Arc<Told>, landing_page: Option<PathBuf>) -> Router {
    let mut router = landing::routes(&told.description, landing_page);
    let (api, document) = api().with_state(told).split_for_parts();
    for (old, new) in OLD_ROUTES {
        router = router.route(old, get(async move || Redirect::to(new)));
    }
    router
        .merge(SwaggerUi::new(PAGE).url("/api/v1/openapi.json", document))
        .merge(api)
        // Pages of explorers ask nodes from people's browsers.
        .layer(CorsLayer::new().allow_origin(Any).allow_methods([Method::GET]))
}

/// The OpenAPI document, as JSON.
pub fn openapi_json() -> String {
    api().into_openapi().to_pretty_json().unwrap_or_default()
}

fn api() -> OpenApiRouter<Arc<Told>> {
    let routes = OpenApiRouter::default()
        .routes(routes!(about::health))
        .routes(routes!(about::checks))
        .routes(routes!(about::host_information))
        .routes(routes!(about::announcement))
        .routes(routes!(about::build_information))
        .routes(routes!(about::roles))
        .routes(routes!(about::auxiliary_details))
        .routes(routes!(about::description))
        .routes(routes!(about::standing))
        .routes(routes!(topology::whole))
        .routes(routes!(topology::diff))
        .routes(routes!(machine::load))
        .routes(routes!(machine::system_info))
        .routes(routes!(services::mixnode))
        .routes(routes!(services::gateway))
        .routes(routes!(services::client_interfaces))
        .routes(routes!(services::mixnet_websockets))
        .routes(routes!(services::wireguard))
        .routes(routes!(services::network_requester))
        .routes(routes!(services::exit_policy))
        .routes(routes!(services::exit_ports))
        .routes(routes!(services::ip_packet_router))
        .routes(routes!(services::authenticator))
        .routes(routes!(services::lewes_protocol))
        .routes(routes!(services::upgrade_mode_status))
        .routes(routes!(services::bridges))
        .routes(routes!(services::declaration))
        .routes(routes!(metrics::packets_stats))
        .routes(routes!(metrics::mixing))
        .routes(routes!(metrics::wireguard_stats))
        .routes(routes!(metrics::sessions))
        .routes(routes!(metrics::verloc))
        .routes(routes!(prometheus::prometheus));
    OpenApiRouter::with_openapi(Document::openapi())
        .nest("/api/v1", routes)
        .routes(routes!(about::auxiliary_details_v2))
}
