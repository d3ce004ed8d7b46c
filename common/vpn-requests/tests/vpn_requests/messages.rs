//! The authenticator, the metadata service, and refusals.

use nym_ecash::TicketType;
use nym_vpn_requests::authenticator::{Answer, Proof, Question, Request, Response};
use nym_vpn_requests::{Error, Refusal, Result, metadata};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, duplex};

use crate::{client, gateway, registered, ticket, vector};

const NONCE: u64 = 0x0102_0304_0506_0708;
const BALANCE: u32 = 500_000_000;

#[test]
fn the_authenticators_bytes_are_the_published_ones() {
    let (key, addresses, id) = ((&client()).into(), registered().addresses, 300);
    for (version, kind) in [(5, None), (6, Some(TicketType::V1WireguardExit))] {
        let proof = Proof::new(&client(), &registered().gateway, addresses, NONCE);
        for (name, question) in [
            ("initial", Question::Begin(key)),
            ("final", Question::Finish { proof, ticket: Some(ticket()), kind }),
            ("query", Question::Available(key)),
            ("top_up", Question::TopUp(key, ticket())),
        ] {
            let (request, bytes) = (Request { version, id, question }, vector(&format!("v{version}_{name}")));
            assert_eq!(Request::from_bytes(&bytes).unwrap(), request);
            assert_eq!(request.to_bytes(), bytes, "{name}");
        }
        let proof = Proof::new(&gateway(), &key, addresses, NONCE);
        for (name, answer) in [
            ("pending", Answer::Pending { nonce: NONCE, proof, port: registered().port }),
            ("registered", Answer::Registered(registered())),
            ("remaining", Answer::Available(Some(BALANCE.into()))),
            ("topped_up", Answer::ToppedUp(BALANCE.into())),
        ] {
            let (response, bytes) = (Response { version, id, answer }, vector(&format!("v{version}_{name}")));
            assert_eq!(Response::from_bytes(&bytes).unwrap(), response);
            assert_eq!(response.to_bytes(), bytes, "{name}");
        }
    }
    assert!(matches!(Request::from_bytes(&[4, 2, 0]), Err(Error::Unsupported(_))));
}

#[test]
fn a_proof_is_for_one_gateway_nonce_and_place() {
    let make = |own| Proof::new(&own, &registered().gateway, registered().addresses, NONCE);
    let mut proof = make(client());
    assert!(proof.holds(&gateway(), NONCE));
    assert!(!proof.holds(&gateway(), NONCE + 1) && !proof.holds(&[4; 32].into(), NONCE));
    proof.addresses.ipv4 = [10, 1, 0, 2].into();
    assert!(!proof.holds(&gateway(), NONCE));
    // What a gateway sends to whoever names the gateway's own key.
    assert!(!make(gateway()).holds(&gateway(), NONCE));
}

#[test]
fn the_metadata_services_bytes_are_the_published_ones() {
    for (number, version) in [(1, metadata::Version::V1), (2, metadata::Version::V2)] {
        for (name, question) in
            [("available", metadata::Question::Available), ("top_up", metadata::Question::TopUp(ticket()))]
        {
            let name = format!("metadata{number}_{name}");
            let request = metadata::Request::from_json(body(number, &vector(&name)).as_bytes()).unwrap();
            assert_eq!(request, metadata::Request { version, question });
            let answer = serde_json::to_string(&request.answer(BALANCE.into())).unwrap();
            assert_eq!(answer, body(number, &vector(&format!("{name}_answer"))));
        }
    }
}

#[tokio::test]
async fn a_top_up_tells_a_refusal_from_no_answer() {
    let http = |status, body: &str| format!("HTTP/1.1 {status} \r\ncontent-length: {}\r\n\r\n{body}", body.len());
    let good = http(200, &body(2, &vector("metadata2_top_up_answer")));
    assert_eq!(top_up(&good).await.unwrap(), u64::from(BALANCE));
    assert!(matches!(top_up(&http(400, &Refusal::Spent.to_string())).await, Err(Error::Refused(Refusal::Spent))));
    assert!(matches!(top_up(&good[..good.len() - 1]).await, Err(Error::Io(_))));
    assert!(matches!(top_up(&http(400, &" ".repeat(metadata::MAX_BODY + 1))).await, Err(Error::Io(_))));
    for other in [http(500, ""), http(200, &body(2, &vector("metadata2_available_answer")))] {
        assert!(matches!(top_up(&other).await, Err(Error::Malformed(_))));
    }
}

#[test]
fn refusals_keep_their_kind_and_cannot_steer_a_terminal() {
    let with_reasons = [Refusal::Ticket, Refusal::Later, Refusal::Other].map(|kind| kind("why".into()));
    for refusal in with_reasons.into_iter().chain([Refusal::Spent, Refusal::KeyTaken]) {
        assert_eq!(Refusal::from(refusal.to_string().as_str()), refusal);
    }
    assert_eq!(Refusal::from("\x1b[2J\n"), Refusal::Other(r"\u{1b}[2J\n".into()));
}

proptest! {
    #[test]
    fn a_damaged_message_is_an_error_or_a_message(
        name in select(&["v5_final", "v6_final", "v6_initial", "v6_top_up", "v6_pending", "metadata2_top_up"][..]),
        place: Index,
        // The second is the longest length that bincode can announce.
        damage in prop_oneof![prop::collection::vec(any::<u8>(), 0..3), Just([&[253][..], &[255; 8]].concat())],
    ) {
        let mut bytes = vector(name);
        let place = place.index(bytes.len());
        let is_read = |bytes: &[u8]| match name {
            "v6_pending" => Response::from_bytes(bytes).is_ok(),
            "metadata2_top_up" => metadata::Request::from_json(body(2, bytes).as_bytes()).is_ok(),
            _ => Request::from_bytes(bytes).is_ok(),
        };
        prop_assert!(!is_read(&bytes[..place]));
        bytes.splice(place..=place, damage);
        if is_read(&bytes) {
            bytes.push(0);
            prop_assert!(!is_read(&bytes));
        }
    }
}

fn body(version: u8, inner: &[u8]) -> String {
    format!(r#"{{"version":"V{version}","inner":{inner:?}}}"#).replace(' ', "")
}

/// At a server that expects the published client's body, and sends these bytes.
async fn top_up(response: &str) -> Result<u64> {
    let ((near, mut far), ticket) = (duplex(1 << 20), ticket());
    let server = async move {
        let mut request = Vec::new();
        BufReader::new(&mut far).read_until(b'}', &mut request).await?;
        assert!(request.starts_with(b"POST /v1/bandwidth/topup "));
        assert!(request.ends_with(body(2, &vector("metadata2_top_up")).as_bytes()));
        far.write_all(response.as_bytes()).await
    };
    tokio::join!(metadata::top_up(near, &ticket), server).0
}
