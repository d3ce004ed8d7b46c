//! What keeps one caller from using up the service: bounds on requests, bodies and answers at a time, an address's share of
//! each, and deadlines. A body is read before its request counts as handled, so that those who send theirs slowly or never
//! take nobody's turn.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use nym_admission::{Peer, Places, Taken};
use nym_api_requests::error::{CONSUMED_HEADER, ERROR_CODE_HEADER};
use nym_api_requests::{Consumed, ErrorCode};

use super::lanes::{Lane, Lanes};
use super::refusals::{refuse, shortened};
use super::{MAX_BODY, longest_body};
use crate::error::ApiError;
use crate::metrics::Metrics;
use crate::workers::Busy;

/// From the end of its body to the answer. Clients give up after 30 seconds.
const DEADLINE: Duration = Duration::from_secs(25);
/// Of a body that is too long, so much is read and thrown away: who is cut off in the middle does not hear why.
const READ_ON: u64 = 4 << 20;
/// From the end of the header to that of the body.
const BODY_PATIENCE: Duration = Duration::from_secs(10);
/// Where a proxy says for whom it speaks.
const FORWARDED_FOR: &str = "x-forwarded-for";
/// A proxy sets it on requests from a gateway's relay. It is believed of anybody, since it only leads away from the gateways' lanes.
const RELAYED: &str = "nym-relayed";

/// Why a request is not even handled, and the status for that.
type Refused = (StatusCode, ApiError);

/// Shared by all requests.
pub(super) struct Limits {
    lanes: Lanes,
    metrics: Metrics,
}

impl Limits {
    pub(super) fn new(lanes: Lanes, metrics: Metrics) -> Arc<Self> {
        Arc::new(Self { lanes, metrics })
    }
}

/// The request with its whole body, and a place for a long one; or why it is refused.
async fn receive(
    request: Request,
    longest: usize,
    lane: &Lane,
    peer: Peer,
) -> Result<(Request, Option<Taken>), Refused> {
    if request.body().is_end_stream() {
        return Ok((request, None));
    }
    let (parts, body) = request.into_parts();
    match tokio::time::timeout(BODY_PATIENCE, read(body, longest, &lane.long_bodies, peer)).await {
        Ok(arrived) => arrived.map(|(bytes, place)| (Request::from_parts(parts, Body::from(bytes)), place)),
        Err(_) => {
            let reason = format!("the body did not arrive within {} s: send it again", BODY_PATIENCE.as_secs());
            Err((StatusCode::REQUEST_TIMEOUT, ApiError::refused(ErrorCode::Timeout, reason)))
        }
    }
}

/// Who asks: behind a proxy, whom it names last.
fn peer(request: &Request) -> Peer {
    let forwarded_for = request.headers().get_all(FORWARDED_FOR).iter().next_back().map(HeaderValue::as_bytes);
    request.extensions().get::<Peer>().unwrap_or(&Peer::Proxy).forwarding(forwarded_for)
}

/// The place is held for as long as a long body is in memory.
async fn read(body: Body, longest: usize, long_bodies: &Places, peer: Peer) -> Result<(Bytes, Option<Taken>), Refused> {
    let malformed = |status: StatusCode, reason: String| (status, ApiError::refused(ErrorCode::Malformed, reason));
    let too_long = || malformed(StatusCode::PAYLOAD_TOO_LARGE, format!("the body is longer than {longest} bytes"));
    let cut_off = |error| malformed(StatusCode::BAD_REQUEST, format!("the body did not arrive: {error}"));
    if body.size_hint().lower() > READ_ON {
        return Err(too_long());
    }
    let (mut whole, mut length, mut parts, mut place) = (Vec::new(), 0, body.into_data_stream(), None);
    while let Some(part) = parts.next().await {
        let part = part.map_err(cut_off)?;
        length += part.len();
        if length as u64 > READ_ON {
            return Err(too_long());
        }
        if length > longest {
            whole = Vec::new();
            continue;
        }
        if length > MAX_BODY && place.is_none() {
            let taken = long_bodies.take(peer, 1);
            place = Some(taken.ok_or_else(|| (StatusCode::SERVICE_UNAVAILABLE, Busy.into()))?);
        }
        whole.extend_from_slice(&part);
    }
    if length > longest { Err(too_long()) } else { Ok((whole.into(), place)) }
}

/// Bounds a request, and counts and logs it.
pub(super) async fn bound(State(limits): State<Arc<Limits>>, request: Request, next: Next) -> Response {
    let started = Instant::now();
    let method = request.method().clone();
    let route = request.extensions().get::<MatchedPath>().map_or("other".to_owned(), |path| path.as_str().to_owned());
    let peer = peer(&request);
    let lane = limits.lanes.of(&route, peer, request.headers().contains_key(RELAYED));
    let response = match receive(request, longest_body(&route), lane, peer).await {
        Err((status, error)) => refuse(status, error.with_consumed(Consumed::No)),
        Ok((request, _place)) => handle(lane, &route, peer, request, next).await,
    };
    let status = response.status();
    limits
        .metrics
        .requests
        .with_label_values(&[route.as_str(), status.as_str()])
        .observe(started.elapsed().as_secs_f64());
    tracing::debug!(%method, route, status = status.as_u16(), elapsed = ?started.elapsed(), "request");
    response
}

async fn handle(lane: &Lane, route: &str, peer: Peer, mut request: Request, next: Next) -> Response {
    let Some(_place) = lane.requests.take(peer, 1) else {
        return ApiError::from(Busy).with_consumed(Consumed::No).into_response();
    };
    request.extensions_mut().insert(lane.caller.clone());
    match tokio::time::timeout(DEADLINE, next.run(request)).await {
        // Files of the program itself take no memory.
        Ok(response) if route.starts_with("/swagger") => response,
        Ok(response) => match lane.answers.bound(shortened(response).await, peer).await {
            Ok(response) => response,
            Err(busy) => ApiError::from(busy).into_response(),
        },
        Err(_) => ApiError::refused(
            ErrorCode::Timeout,
            "the request took too long; it may still take effect, and the same request can be sent again",
        )
        .with_consumed(Consumed::Unknown)
        .into_response(),
    }
}

/// Has every refusal about a ticket or deposit say whether it is used up, also where the request was not even read.
pub(super) async fn say_consumed(request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let status = response.status();
    if !status.is_success() && !response.headers().contains_key(CONSUMED_HEADER) {
        // Refused requests change nothing, nor do those that fail at the chain, which is asked before anything is done.
        let is_at_the_chain =
            response.headers().get(ERROR_CODE_HEADER).is_some_and(|code| code == ErrorCode::ChainUnavailable.name());
        let consumed = if status.is_client_error() || is_at_the_chain { Consumed::No } else { Consumed::Unknown };
        response.headers_mut().insert(CONSUMED_HEADER, HeaderValue::from_static(consumed.name()));
    }
    response
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn only_a_proxy_says_for_whom_it_asks() {
        let at = |address: &str| Peer::at(address.parse().unwrap());
        let asked = |from: Peer, forwarded: &[&str]| {
            let mut request = Request::builder();
            for value in forwarded {
                request = request.header(FORWARDED_FOR, *value);
            }
            let mut request = request.body(Body::empty()).unwrap();
            request.extensions_mut().insert(from);
            peer(&request)
        };
        // What the asker wrote itself comes first, what the proxy added last.
        assert_eq!(asked(Peer::Proxy, &["10.0.0.1, 203.0.113.9"]), at("203.0.113.9"));
        assert_eq!(asked(Peer::Proxy, &["10.0.0.1", "203.0.113.9"]), at("203.0.113.9"));
        assert_eq!(asked(Peer::Proxy, &["203.0.113.9:4711"]), at("203.0.113.9"));
        assert_eq!(asked(Peer::Proxy, &["unknown"]), Peer::Proxy);
        assert_eq!(asked(Peer::Proxy, &[]), Peer::Proxy);
        assert_eq!(asked(at("203.0.113.1"), &["203.0.113.9"]), at("203.0.113.1"));
    }
}
