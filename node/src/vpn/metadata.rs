//! Balance and top-ups, over HTTP inside the tunnel (`docs/protocol/clients-and-exit.md` 5.7). Who asks is known by the tunnel's key,
//! not by an address.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::http::header::CONNECTION;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use nym_exits::tunnels::MetadataConnection;
use nym_vpn_requests::Refusal;
use nym_vpn_requests::metadata::{
    AVAILABLE_PATH, MAX_BODY, Question, Request, TOP_UP_PATH, UPGRADE_MODE_PATH, VERSION, VERSION_PATH,
};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::desk::Desk;
use super::registry::{Key, Unserved};

/// Answers until the tunnels end. It is they that bound the connections.
pub(super) async fn serve(mut connections: mpsc::Receiver<MetadataConnection>, desk: Arc<Desk>) {
    let router = Router::new()
        .route(VERSION_PATH, get(async || Json(VERSION)))
        .route(AVAILABLE_PATH, post(answer))
        .route(TOP_UP_PATH, post(answer))
        .route(UPGRADE_MODE_PATH, post(answer))
        .layer(DefaultBodyLimit::max(MAX_BODY));
    let mut served = JoinSet::new();
    while let Some(MetadataConnection { peer, stream, .. }) = connections.recv().await {
        while served.try_join_next().is_some() {}
        served.spawn(crate::http::serve(stream, router.clone().with_state((desk.clone(), peer.to_bytes())), ()));
    }
}

async fn answer(State((desk, peer)): State<(Arc<Desk>, Key)>, body: Bytes) -> Response {
    let request = match Request::from_json(&body) {
        Ok(request) => request,
        Err(error) => return refuse(error.to_string()),
    };
    let balance = match &request.question {
        Question::TopUp(ticket) => desk.top_up(peer, ticket).await,
        Question::Available | Question::UpgradeMode => desk.peers.balance(peer).ok_or(Unserved::Unknown.into()),
    };
    match balance {
        Ok(balance) => Json(request.answer(balance)).into_response(),
        Err(refusal) => refuse(Refusal::from(refusal).to_string()),
    }
}

fn refuse(reason: String) -> Response {
    (StatusCode::BAD_REQUEST, [(CONNECTION, "close")], reason).into_response()
}
