#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::extract::{Path, Query};
use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use ed25519_dalek::SigningKey;
use nym_net::Route;

use super::*;
use crate::filter::ShardLog;

const SPENT: [u8; 48] = [1; 48];
const UNSPENT: [u8; 48] = [2; 48];

fn today() -> EcashDay {
    EcashDay::containing(1_700_000_000).unwrap()
}

/// An API whose aggregate of today has so many blocks and then `last`. It refuses every `period`th request with `status`, or never
/// answers it if that is 0.
async fn api(seed: u8, blocks: usize, last: u64, (period, status): (usize, u16)) -> (VerifyingKey, NymApiClient) {
    let (key, requests) = (SigningKey::from_bytes(&[seed; 32]), Arc::new(AtomicUsize::new(1)));
    let identity = key.verifying_key();
    let mut log = ShardLog::new(ShardKind::Aggregate, today(), &identity);
    (0..(blocks * BLOCK) as u64).map(|entry| entry << 24).chain([last]).for_each(|entry| log.append(entry));
    let log = Arc::new(log);
    let serve = move |Path(day): Path<String>, Query(query): Query<HashMap<String, u64>>| async move {
        if requests.fetch_add(1, Ordering::Relaxed) % period == 0 {
            if status == 0 {
                std::future::pending::<()>().await;
            }
            return (StatusCode::from_u16(status).unwrap(), [("retry-after", "0")]).into_response();
        }
        let day = day.parse().unwrap();
        let empty = ShardLog::new(ShardKind::Aggregate, day, &identity);
        let log = if day == today() { &*log } else { &empty };
        log.segment(query["from"], BLOCK, &key).unwrap().into_response()
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    let router = axum::Router::new().route("/v1/ecash/spent-tickets/{day}/aggregate", axum::routing::get(serve));
    tokio::spawn(async { axum::serve(listener, router).await });
    (identity, NymApiClient::over(crate::client::http_client(10 * READ_TIMEOUT, &Route::direct()).unwrap(), url))
}

const RELIABLE: (usize, u16) = (usize::MAX, 500);

#[tokio::test]
async fn a_download_waits_when_the_server_is_busy() {
    let (apis, mut merged) = ([api(1, 5, fingerprint(&SPENT), (3, 503)).await], MergedAggregates::default());
    merged.refresh(&apis, today()).await.unwrap();
    assert!(merged.is_suspect(&SPENT) && !merged.is_suspect(&UNSPENT));
}

#[tokio::test]
async fn a_download_keeps_its_progress_and_suspects_every_ticket_until_it_has_ended() {
    let (apis, mut merged) = ([api(1, 6, fingerprint(&SPENT), (12, 500)).await], MergedAggregates::default());
    let lookups = merged.clone();
    merged.refresh(&apis, today()).await.unwrap_err();
    assert!(lookups.is_suspect(&UNSPENT));
    merged.refresh(&apis, today()).await.unwrap();
    assert!(lookups.is_suspect(&SPENT) && !lookups.is_suspect(&UNSPENT));
}

#[tokio::test]
async fn one_signer_cannot_hide_a_ticket() {
    let (hiding, broken) = (api(1, 0, 7, RELIABLE).await, api(2, 0, 7, (1, 500)).await);
    let mut merged = MergedAggregates::default();
    merged.refresh(&[hiding, broken, api(3, 0, fingerprint(&SPENT), RELIABLE).await], today()).await.unwrap();
    assert!(merged.is_suspect(&SPENT));
}

#[tokio::test]
async fn a_signer_that_stalls_does_not_keep_the_filter_loading() {
    let apis = [api(1, 0, 7, (1, 0)).await, api(2, 1, fingerprint(&SPENT), RELIABLE).await];
    let mut merged = MergedAggregates::default();
    merged.refresh(&apis, today()).await.unwrap();
    assert!(!merged.is_loading() && merged.is_suspect(&SPENT) && !merged.is_suspect(&UNSPENT));
}
