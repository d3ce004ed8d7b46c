//! Serves the explorer, which is the folder `web/` as it is. The page asks the chain from the browser: nothing here does.

use std::collections::HashMap;
use std::io::Read;
use std::sync::LazyLock;

use axum::Router;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use flate2::Compression;
use flate2::read::GzEncoder;
use rust_embed::Embed;

/// Where [`router`] has the page.
pub const PATH: &str = "/explorer/";

/// What else the server is, and so where the page begins to ask.
#[derive(Clone, Copy, Debug)]
pub enum Host {
    /// A node of the chain: contracts and signers are found on it.
    Chain,
    /// A nym-api: it names the network's node and contracts.
    Api,
}

/// The routes below [`PATH`]. All addresses are relative, so that a proxy may serve them below a path of its own.
pub fn router(host: Host) -> Router {
    let settings = match host {
        Host::Chain => r#"{"rpc":"../"}"#,
        Host::Api => r#"{"api":"../"}"#,
    };
    Router::new()
        .route("/explorer", get(async || Redirect::to("explorer/")))
        .route("/explorer/explorer.json", get(async move || ([(header::CONTENT_TYPE, "application/json")], settings)))
        .route(PATH, get(file))
        .route("/explorer/{*name}", get(file))
}

#[derive(Embed)]
#[folder = "web"]
struct Web;

struct File {
    content_type: &'static str,
    etag: String,
    plain: Vec<u8>,
    gzip: Vec<u8>,
}

static FILES: LazyLock<HashMap<String, File>> =
    LazyLock::new(|| Web::iter().filter_map(|name| Some((name.to_string(), File::named(&name)?))).collect());

async fn file(uri: Uri, request: HeaderMap) -> Response {
    let name = uri.path().strip_prefix(PATH).filter(|name| !name.is_empty()).unwrap_or("index.html");
    let Some(file) = FILES.get(name) else {
        return (StatusCode::NOT_FOUND, "the explorer has no such file: its pages are under /explorer/#/\n")
            .into_response();
    };
    let said = |name: header::HeaderName| request.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let headers = [
        (header::CONTENT_TYPE, file.content_type),
        (header::ETAG, file.etag.as_str()),
        // Modules of two releases must not meet in a browser.
        (header::CACHE_CONTROL, "no-cache"),
        (header::VARY, "accept-encoding"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        // The rest of the policy stands in the page, where this cannot.
        (header::CONTENT_SECURITY_POLICY, "frame-ancestors 'none'"),
    ];
    if said(header::IF_NONE_MATCH).contains(&file.etag) {
        (StatusCode::NOT_MODIFIED, headers).into_response()
    } else if said(header::ACCEPT_ENCODING).split(',').any(|encoding| encoding.trim() == "gzip") {
        (headers, [(header::CONTENT_ENCODING, "gzip")], file.gzip.as_slice()).into_response()
    } else {
        (headers, file.plain.as_slice()).into_response()
    }
}

impl File {
    /// `None` for what is no part of a page, such as an editor's backup.
    fn named(name: &str) -> Option<Self> {
        let content_type = match name.rsplit_once('.')?.1 {
            "html" => "text/html; charset=utf-8",
            "js" => "text/javascript; charset=utf-8",
            "css" => "text/css; charset=utf-8",
            "svg" => "image/svg+xml",
            _ => return None,
        };
        let embedded = Web::get(name)?;
        let mut gzip = Vec::new();
        GzEncoder::new(&*embedded.data, Compression::default()).read_to_end(&mut gzip).expect("memory can be read");
        let etag = format!("W/\"{}\"", hex::encode(&embedded.metadata.sha256_hash()[..12]));
        Some(Self { content_type, etag, plain: embedded.data.into_owned(), gzip })
    }
}
