//! Requests that no client makes.

use nym_ecash::{SecretKeyUser, TicketType};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use rand::rngs::OsRng;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpSocket;

use crate::quorum::network::{DealtQuorum, eventually, ticket};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn malformed_and_oversized_bodies_are_refused_and_the_service_goes_on() {
    let network = DealtQuorum::start(1).await;
    let base = network.signer(1).url();
    let http = reqwest::Client::new();
    let post = async |path: &str, content_type: &str, body: Vec<u8>| {
        let request = http.post(base.join(path).unwrap()).header("content-type", content_type).body(body);
        request.send().await.unwrap().status().as_u16()
    };
    let json = "application/json";
    for path in ["v1/ecash/blind-sign", "v1/ecash/verify-ecash-ticket", "v1/ecash/issued-ticketbooks-data"] {
        assert_eq!(post(path, json, b"{".to_vec()).await, 400, "{path}");
        assert_eq!(post(path, json, b"{}".to_vec()).await, 422, "{path}");
        assert!(matches!(post(path, json, b"[[[[[[[[".repeat(4000)).await, 400 | 422), "{path}");
        assert_eq!(post(path, "text/plain", b"{}".to_vec()).await, 415, "{path}");
        assert_eq!(post(path, json, vec![b' '; 70_000]).await, 413, "{path}");
    }
    let serials: Vec<String> = (0..40_000).map(|_| "1".repeat(48)).collect();
    let body = serde_json::json!({
        "digest": "1".repeat(32), "included_serial_numbers": serials, "proposal_id": 1, "gateway_cosmos_addr": "n1"
    });
    let path = "v1/ecash/batch-redeem-ecash-tickets";
    assert_eq!(post(path, json, body.to_string().into_bytes()).await, 413);
    let long = serde_json::json!({
        "digest": "2".repeat(100_000), "included_serial_numbers": [], "proposal_id": 1, "gateway_cosmos_addr": "n1"
    });
    assert_eq!(post(path, json, long.to_string().into_bytes()).await, 422);

    let get = async |path: &str| http.get(base.join(path).unwrap()).send().await.unwrap().status().as_u16();
    for path in [
        "v1/ecash/master-verification-key?epoch_id=-1",
        "v1/ecash/master-verification-key?epoch_id=18446744073709551615",
        "v1/ecash/master-verification-key?output=xml",
        "v1/ecash/aggregated-expiration-date-signatures?expiration_date=2026-13-01",
        "v1/ecash/aggregated-expiration-date-signatures?expiration_date=1990-01-01",
        "v1/ecash/partial-expiration-date-signatures?expiration_date=2106-02-07",
        "v1/ecash/issued-ticketbooks-for/yesterday",
        "v1/ecash/issued-ticketbooks-for/1971-01-01",
        "v1/ecash/spent-tickets/0000-00-00/shard",
        "v1/ecash/spent-tickets/2026-11-24/shard?from=5",
        "v1/ecash/spent-tickets/2026-11-24/aggregate?from=-5",
    ] {
        assert_eq!(get(path).await, 400, "{path}");
    }
    assert_eq!(get("v1/ecash/double-spending-filter-v1").await, 410);
    assert_eq!(get("v1/ecash/nothing").await, 404);
    let served = http.get(base.join("api-docs/openapi.json").unwrap()).send().await.unwrap();
    assert_eq!(served.status().as_u16(), 200);
    let printed: serde_json::Value = serde_json::from_str(&nym_api::openapi_json()).unwrap();
    assert_eq!(served.json::<serde_json::Value>().await.unwrap(), printed);
    let page = http.get(base.join("swagger/swagger-initializer.js").unwrap()).send().await.unwrap();
    assert!(page.text().await.unwrap().contains("/api-docs/openapi.json"));
    assert_eq!(get("swagger/").await, 200);
    assert_eq!(network.get_with_token(1, "metrics").await.status(), 200);

    let user = SecretKeyUser::random(&mut OsRng);
    network.buy(&user, TicketType::V1MixnetEntry).await;
}

/// Points are checked while they are read: a body full of them would cost more than ten tickets.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn more_points_than_a_payment_holds_are_not_read() {
    let network = DealtQuorum::start(1).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TicketType::V1MixnetEntry).await;
    let good = serde_json::to_value(ticket(&book.spend(network.today()))).unwrap();
    let url = network.signer(1).url().join("v1/ecash/verify-ecash-ticket").unwrap();
    for (list, count) in [("ss", 580), ("kappa_k", 300)] {
        let mut body = good.clone();
        let point = body["credential"]["payment"][list][0].clone();
        body["credential"]["payment"][list] = vec![point; count].into();
        let answer = reqwest::Client::new().post(url.clone()).header("content-type", "application/json");
        let answer = answer.body(body.to_string()).send().await.unwrap();
        assert_eq!((answer.status().as_u16(), answer.headers()["nym-consumed"].to_str().unwrap()), (422, "no"));
        let words = answer.text().await.unwrap();
        assert!(words.contains("at most 50"), "{words}");
    }
}

/// Connections that ask a dozen times for the longest answer there is, and read none of them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_does_not_read_leaves_room_for_others_and_is_hung_up_on() {
    let network = DealtQuorum::start(1).await;
    let (address, metrics) = (network.signer(1).address(), network.signer(1).metrics().clone());
    let questions = b"GET /swagger/swagger-ui-bundle.js HTTP/1.1\r\nhost: x\r\n\r\n".repeat(12);
    let mut held = Vec::new();
    while metrics.refused_connections.get() == 0 {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_recv_buffer_size(1024).unwrap();
        // Not from 127.0.0.1: there a proxy would be, which speaks for many.
        socket.bind("127.0.0.2:0".parse().unwrap()).unwrap();
        let mut stream = socket.connect(address).await.unwrap();
        // One that is refused may be closed already.
        let _ = stream.write_all(&questions).await;
        held.push(stream);
        assert!(held.len() < 2048, "one address has taken all connections");
    }
    let user = SecretKeyUser::random(&mut OsRng);
    network.buy(&user, TicketType::V1MixnetEntry).await;
    // Nobody reads, and nobody hangs up at this end.
    eventually("the end of the connections", async || metrics.connections.get() < 10).await;
    assert!(held.len() > 10);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_changed_ticket_is_never_accepted() {
    let network = DealtQuorum::start(1).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TicketType::V1MixnetEntry).await;
    let good = serde_json::to_value(ticket(&book.spend(network.today()))).unwrap();
    let text = good.to_string();
    let http = reqwest::Client::new();
    let url = network.signer(1).url().join("v1/ecash/verify-ecash-ticket").unwrap();
    let mut runner = proptest::test_runner::TestRunner::deterministic();
    for _ in 0..120 {
        let change = (any::<prop::sample::Index>(), prop::sample::select(b"0123456789abcdef\"}],x".to_vec()));
        let (at, byte) = change.new_tree(&mut runner).unwrap().current();
        let mut changed = text.clone().into_bytes();
        let at = at.index(changed.len());
        changed[at] = byte;
        let reads_the_same = serde_json::from_slice::<serde_json::Value>(&changed)
            .is_ok_and(|value| value["credential"] == good["credential"] && value["gateway_cosmos_addr"].is_string());
        if reads_the_same {
            continue;
        }
        let request = http.post(url.clone()).header("content-type", "application/json").body(changed);
        let response = request.send().await.unwrap();
        let (status, text) = (response.status().as_u16(), response.text().await.unwrap());
        assert!(status != 500 && !text.contains("\"Ok\""), "byte {at} set to {}: {status} {text}", char::from(byte));
    }
    let response = http.post(url).header("content-type", "application/json").body(text).send().await.unwrap();
    assert_eq!(response.text().await.unwrap(), r#"{"verified":{"Ok":null}}"#);
}
