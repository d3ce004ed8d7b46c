//! Entries whose answers about tickets do not arrive.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use parking_lot::Mutex;

use super::begin;
use super::person::soon;

/// A query is longer than this, and a request for its token is not.
const TOKEN_REQUEST_LENGTH: usize = 48;

/// The client's HTTP proxy.
#[derive(Default)]
struct Link {
    /// Requests about tickets with at least this length are dropped, at so many gateways.
    drops: (usize, usize),
    silent: BTreeSet<String>,
    has_read_lists: bool,
}

async fn forward(
    State(link): State<Arc<Mutex<Link>>>,
    (method, uri, headers): (Method, Uri, HeaderMap),
    body: Bytes,
) -> Result<(StatusCode, HeaderMap, Bytes), StatusCode> {
    {
        let (mut link, url) = (link.lock(), uri.to_string());
        link.has_read_lists |= url.contains("spent-tickets");
        let is_affected = link.silent.contains(&url) || link.silent.len() < link.drops.1;
        if url.ends_with("spent-ticket") && body.len() >= link.drops.0 && is_affected {
            link.silent.insert(url);
            return Err(StatusCode::TOO_MANY_REQUESTS);
        }
    }
    let response = reqwest::Client::new().request(method, uri.to_string()).headers(headers).body(body).send().await;
    let response = response.map_err(|_| StatusCode::BAD_GATEWAY)?;
    Ok((response.status(), response.headers().clone(), response.bytes().await.unwrap()))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_entry_is_replaced_without_a_direct_request_and_its_successor_gets_another_exit_ticket() {
    let ((network, mut person), link) = (begin(None).await, Arc::new(Mutex::new(Link::default())));
    person.types("account obtain-ticketbooks").await;
    person.types("gateway set --entry-random").await;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    person.variables.push(("http_proxy", format!("http://{}", listener.local_addr().unwrap()).into()));
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(forward).with_state(link.clone())).into_future());

    for (case, drops, blamed, left, reads_lists) in [
        ("a flood", (0, 1), 1, [49, 49], false),
        ("silence after the serial number", (TOKEN_REQUEST_LENGTH + 1, 1), 1, [48, 47], false),
        ("a network that blocks the port", (0, usize::MAX), 3, [47, 46], true),
    ] {
        *link.lock() = Link { drops, ..Link::default() };
        let avoided = person.connects().await.avoided;
        person.types("disconnect").await;
        std::fs::remove_file(person.home.path("sessions.json")).unwrap();
        assert_eq!(avoided.values().filter(|reason| reason.contains("next ticket")).count(), blamed, "{case}");
        assert_eq!(person.left().await, left, "{case}");
        assert_eq!(link.lock().has_read_lists, reads_lists, "{case}");
    }
    soon(network.discard()).await.unwrap();
}
