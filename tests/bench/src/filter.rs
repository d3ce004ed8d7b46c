//! A gateway's first download of a week's spent tickets from one signer, behind the shipped nginx file with its limits. The lists,
//! their signatures and the reader are real; the tickets are random numbers.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Result, ensure};
use axum::Router;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use ed25519_dalek::SigningKey;
use nym_api_requests::NymApiClient;
use nym_api_requests::filter::{MergedAggregates, ShardKind, ShardLog, fingerprint, segment_headers};
use nym_ecash::{EcashDay, VALIDITY_DAYS};
use nym_net::Route;
use rand::rngs::StdRng;
use rand::{RngCore as _, SeedableRng as _};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::nginx::Nginx;
use crate::row::{Goal, Row};

const UNSPENT_TICKETS: u32 = 1_000_000;

type Week = Arc<(SigningKey, BTreeMap<EcashDay, ShardLog>)>;

/// All rows.
pub async fn measure() -> Result<Vec<Row>> {
    let mut rows = Vec::new();
    let (small, large) = (download(1, &mut rows).await?, download(10, &mut rows).await?);
    // The first 100 requests pass the rate limit at once, which shortens the small download by an eighth.
    rows.push(Row::new("bytes with ten times the tickets", large.0 / small.0, "times", Goal::AtMost(10.5)));
    rows.push(Row::new("time with ten times the tickets", large.1 / small.1, "times", Goal::AtMost(12.0)));
    Ok(rows)
}

/// Returns the bytes and seconds.
async fn download(millions: u32, rows: &mut Vec<Row>) -> Result<(f64, f64)> {
    tracing::info!("downloading a week of {millions} million tickets a day, about {millions} min");
    let (key, today, mut random) =
        (SigningKey::from_bytes(&[1; 32]), EcashDay::containing(1_700_000_000)?, StdRng::seed_from_u64(1));
    let (identity, mut logs) = (key.verifying_key(), BTreeMap::new());
    let days = 0..u8::try_from(VALIDITY_DAYS)?;
    for back in days.clone() {
        let day = today.minus_days(back.into())?;
        let mut log = ShardLog::new(ShardKind::Aggregate, day, &identity);
        (1..millions * 1_000_000).for_each(|_| log.append(random.next_u64() >> 24));
        log.append(fingerprint(&[back; 48]));
        logs.insert(day, log);
    }
    let (listener, mut server) = (TcpListener::bind("127.0.0.1:0").await?, JoinSet::new());
    let upstream = format!("http://{}", listener.local_addr()?).parse()?;
    let router = Router::new().route("/v1/ecash/spent-tickets/{day}/aggregate", axum::routing::get(segment));
    server.spawn(axum::serve(listener, router.with_state(Arc::new((key, logs)))).into_future());
    let nginx = Nginx::with_limits(include_str!("../../../deploy/nginx/nym-api.conf"), &upstream).await?;

    let (api, mut gateway, started) =
        (NymApiClient::new(nginx.url.clone(), &Route::direct())?, MergedAggregates::default(), Instant::now());
    while gateway.is_loading() || !gateway.is_suspect(&[0; 48]) {
        ensure!(gateway.refresh(&[(identity, api.clone())], today).await? > 0, "the download makes no progress");
    }
    let (seconds, traffic) = (started.elapsed().as_secs_f64(), nginx.take_traffic().await?);
    ensure!(days.clone().all(|back| gateway.is_suspect(&[back; 48])), "a day's last ticket is missing");
    api.spent_tickets_segment(ShardKind::Aggregate, today, 0).await?;
    ensure!(nginx.take_traffic().await?.passed_on < 1.0, "nginx does not cache whole blocks");

    let (mut serial, mut suspects) = ([0; 48], 0);
    for _ in 0..UNSPENT_TICKETS {
        random.fill_bytes(&mut serial);
        suspects += u32::from(gateway.is_suspect(&serial));
    }
    rows.extend([
        Row::figure(format!("a week of {millions} million tickets a day, from one signer"), seconds, "s"),
        Row::figure("  its traffic", traffic.bytes / 1e6, "MB"),
        Row::new("  false positives in a million lookups", suspects.into(), "", Goal::AtMost(1000.0)),
    ]);
    Ok((traffic.bytes, seconds))
}

async fn segment(
    State(week): State<Week>,
    Path(day): Path<EcashDay>,
    Query(query): Query<HashMap<String, u64>>,
) -> Result<Response, StatusCode> {
    let segment =
        week.1.get(&day).zip(query.get("from")).and_then(|(log, from)| log.segment(*from, usize::MAX, &week.0));
    segment.map(|bytes| (segment_headers(&bytes), bytes).into_response()).ok_or(StatusCode::BAD_REQUEST)
}
