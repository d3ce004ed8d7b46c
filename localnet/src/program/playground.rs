//! Serves what `scripts/browser` has built, and tells it of this network.

use std::io;
use std::net::Ipv4Addr;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use axum::extract::State;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::http::header::CONTENT_TYPE;
use axum::http::{StatusCode, Uri};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::error::LocalnetError;
use crate::network::Localnet;

const INDEX: &str = "index.html";
const EXAMPLE: &str = "<h1>Hello, whoever you are</h1>\n";
/// Of the example download, which then has 128 KiB.
const DOWNLOAD_LINES: u32 = 16_384;
const LONGEST_ECHO: usize = 64 << 10;
const ECHO_PATIENCE: Duration = Duration::from_secs(300);
const NOT_BUILT: &str = "The browser client is not built. See docs/sdk.md for how to build it.\n";

/// A web server on this machine, until it is dropped.
pub struct Playground {
    pub url: String,
    /// Whether the page existed at the start.
    pub is_built: bool,
    _serving: JoinSet<io::Result<()>>,
}

impl Playground {
    /// Files are read when they are asked for, so they may be built later. They lie beside the contracts, in a
    /// checkout and in the release archive.
    pub async fn start(network: &Localnet) -> Result<Self, LocalnetError> {
        let failed =
            |error: io::Error| LocalnetError::Start { name: "the playground".into(), reason: error.to_string() };
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(failed)?;
        let url = format!("http://{}/", listener.local_addr().map_err(failed)?);
        let options = json!({
            "nymApiUrl": network.signers.iter().map(|signer| signer.url().as_str()).collect::<Vec<_>>(),
            "nyxdUrl": network.chain.rpc_url(),
            "mixnetContract": network.contracts.get("mixnet"),
            "forceTls": false,
        });
        let site = network.setup.contracts.with_file_name("browser").join("site");
        let is_built = site.join(INDEX).exists();
        let description = json!({
            "options": options,
            "example": format!("{url}hello"),
            "download": format!("{url}numbers.txt"),
            "echo": format!("{}echo", url.replacen("http", "ws", 1)),
        });
        let routes = Router::new()
            .route("/network.json", get(Json(description)))
            .route("/hello", get(Html(EXAMPLE)))
            .route("/numbers.txt", get(numbers))
            .route("/echo", get(echo))
            .fallback(get(file))
            .with_state(site);
        let mut serving = JoinSet::new();
        serving.spawn(axum::serve(listener, routes).into_future());
        Ok(Self { url, is_built, _serving: serving })
    }
}

async fn numbers() -> String {
    (0..DOWNLOAD_LINES).map(|line| format!("{line:07}\n")).collect()
}

async fn echo(upgrade: WebSocketUpgrade) -> Response {
    upgrade.max_message_size(LONGEST_ECHO).max_frame_size(LONGEST_ECHO).on_upgrade(send_back)
}

async fn send_back(mut socket: WebSocket) {
    while let Ok(Some(Ok(message))) = timeout(ECHO_PATIENCE, socket.recv()).await {
        if matches!(message, Message::Text(_) | Message::Binary(_))
            && !matches!(timeout(ECHO_PATIENCE, socket.send(message)).await, Ok(Ok(())))
        {
            break;
        }
    }
}

async fn file(State(site): State<PathBuf>, uri: Uri) -> Response {
    let path = Path::new(uri.path().strip_prefix('/').filter(|path| !path.is_empty()).unwrap_or(INDEX));
    let is_inside = path.components().all(|part| matches!(part, Component::Normal(_)));
    let kind = match path.extension().and_then(|extension| extension.to_str()).filter(|_| is_inside) {
        Some("html") => "text/html; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css",
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    match tokio::fs::read(site.join(path)).await {
        Ok(content) => ([(CONTENT_TYPE, kind)], content).into_response(),
        Err(_) if path == Path::new(INDEX) => (StatusCode::NOT_FOUND, NOT_BUILT).into_response(),
        Err(_) => StatusCode::NOT_FOUND.into_response(),
    }
}
