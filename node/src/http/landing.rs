//! The page at `/`, for people who come across the node's address: the operator's own files, or a short notice.

use std::path::PathBuf;

use axum::Router;
use axum::response::Html;
use axum::routing::get;
use tower_http::services::ServeDir;

use super::PAGE;
use crate::description::Description;

const EXIT_NOTICE: &str = "<p>It is an exit. Connections from this address are made on behalf of anonymous users, and the node \
                           keeps no record of them.</p>";

pub(super) fn routes(description: &Description, assets: Option<PathBuf>) -> Router {
    if let Some(folder) = assets {
        return Router::new().fallback_service(ServeDir::new(folder));
    }
    let page = page(description);
    Router::new().route("/", get(async move || Html(page)))
}

fn page(description: &Description) -> String {
    let (words, identity) = (&description.words, description.host.information().data.keys.ed25519_identity);
    let identity = bs58::encode(identity).into_string();
    let facts = [
        ("Name", &words.moniker),
        ("Identity", &identity),
        ("Website", &words.website),
        ("Contact", &words.security_contact),
        ("Details", &words.details),
    ];
    let given = facts.into_iter().filter(|(_, text)| !text.is_empty());
    let facts =
        given.map(|(name, text)| format!("<dt>{name}</dt><dd>{}</dd>", escape(text))).collect::<Vec<_>>().concat();
    let is_exit =
        description.exits().next().is_some() || description.vpn.as_ref().is_some_and(|vpn| vpn.announced.is_exit);
    format!(
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
         <title>Nym node</title><h1>Nym node</h1><p>This server is part of a Nym network, which protects the privacy of \
         internet traffic.</p>{}<dl>{facts}</dl><p><a href=\"{PAGE}\">HTTP API</a></p></html>\n",
        if is_exit { EXIT_NOTICE } else { "" },
    )
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
