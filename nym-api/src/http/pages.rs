//! Pages for people: the explorer, and `/scores`, which leads into it.

use axum::Router;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::Redirect;
use axum::routing::get;

/// Without the explorer they say how it is switched on.
pub(super) fn routes(with_explorer: bool) -> Router {
    let explorer = if with_explorer {
        nym_explorer::router(nym_explorer::Host::Api)
    } else {
        let advice =
            "this nym-api serves no explorer: its operator can set base.explorer; scores are at /v1/scores/nodes\n";
        Router::new().route(nym_explorer::PATH, get((StatusCode::NOT_FOUND, advice)))
    };
    // Relative, for APIs that a proxy serves below a path.
    explorer.route("/scores", get(async || Redirect::to("explorer/#/nodes"))).route("/scores/{node_id}", get(node))
}

async fn node(Path(node_id): Path<u32>) -> Redirect {
    Redirect::to(&format!("../explorer/#/node/{node_id}"))
}
