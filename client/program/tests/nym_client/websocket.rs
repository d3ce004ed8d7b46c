//! Programs at the websocket.

use futures::{SinkExt, StreamExt};
use mixnet_rig::quiet;
use nym_sdk::mixnet::{MixnetMessageSender, Recipient};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::{ClientRequestBuilder, Error, Message as Frame};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};

use crate::{User, soon};

const RUN: &str = "nym-client -c network.env websocket run -p 0 --no-cover";

#[tokio::test]
async fn messages_wait_for_a_program_and_go_to_all_that_are_there() {
    let user = User::new(1).await;
    let client = user.starts(RUN).await;
    let (url, address) = (client.said("url"), client.said("address"));
    let stranger = user.network.connect(quiet()).await.unwrap();
    stranger.send_plain_message(address.parse().unwrap(), "early").await.unwrap();
    stranger.disconnect().await;
    let mut first = Program::connect(&format!("{url}/?form=text"), &[]).await.unwrap();
    assert_eq!(first.json().await["message"], "early");

    let mut second = Program::connect(url, &[]).await.unwrap();
    assert_eq!(second.ask(json!({"type": "selfAddress"})).await, json!({"type": "selfAddress", "address": address}));
    let question =
        first.ask(json!({"type": "sendAnonymous", "recipient": address, "message": "ü?", "replySurbs": 20})).await;
    assert!(question["message"] == "ü?" && second.json().await == question, "{question}");
    let reply = json!({"type": "reply", "senderTag": question["senderTag"], "messageBase64": "/w==", "id": 5});
    let both = [second.ask(reply).await, second.json().await];
    let answer = json!({"type": "received", "message": "\u{fffd}", "messageBase64": "/w==", "senderTag": null});
    assert!(both.contains(&answer) && both.contains(&json!({"type": "accepted", "id": 5})), "{both:?}");

    for (mut request, kind) in [
        (json!({"type": "dance"}), "unknown request"),
        (json!({"type": "send", "recipient": address, "message": "", "withReplySurb": true}), "malformed request"),
        (json!({"type": "send", "recipient": 1}), "malformed request"),
        (json!({"type": "send", "recipient": address}), "malformed request"),
        (json!({"type": "reply", "senderTag": "z".repeat(1 << 20), "message": ""}), "malformed request"),
        (json!({"type": "sendAnonymous", "recipient": address, "message": "", "replySurbs": u32::MAX}), "other"),
    ] {
        request["id"] = 6.into();
        let refusal = second.ask(request).await;
        assert!(refusal["id"] == 6 && refusal["message"].as_str().unwrap().starts_with(kind), "{refusal}");
    }
    let lane = second.ask(json!({"type": "getLaneQueueLength", "connectionId": 7})).await;
    assert_eq!(lane, json!({"type": "laneQueueLength", "lane": 7, "queue_length": 0}));
    client.stop().await;
}

#[tokio::test]
async fn binary_frames_are_those_of_the_vectors() {
    let user = User::new(1).await;
    let client = user.starts(RUN).await;
    let vectors: Value =
        serde_json::from_str(include_str!("../../../../docs/protocol/vectors/clients-and-exit.json")).unwrap();
    let published = |name: &str| vectors["websocket_client"][name].as_str().unwrap();
    let address = hex::encode(client.said("address").parse::<Recipient>().unwrap().to_bytes());
    let vector = |name| published(name).replace(&published("answer_self_address")[2..], &address);
    let mut program = Program::connect(client.said("url"), &[]).await.unwrap();

    assert_eq!(program.ask_hex(&vector("self_address")).await, vector("answer_self_address"));
    let received = program.ask_hex(&vector("send_anonymous_20_surbs_no_connection")).await;
    let with_tag = |name| published(name).replace(&published("received")[4..36], &received[4..36]);
    assert_eq!(received, with_tag("received"));
    let lane = published("answer_lane_queue_length_3").trim_end_matches('3');
    for request in [vector("send"), with_tag("reply")] {
        let mut both = [program.ask_hex(&request).await, program.hex().await];
        both.sort();
        assert!(both[0] == vector("received_without_tag") && both[1].starts_with(lane), "{both:?}");
    }
    let number = "400000000000000009";
    assert_eq!(program.ask_hex(&format!("{number}{}", vector("closed_connection"))).await, number);
    assert_eq!(program.ask_hex(&vector("get_lane_queue_length")).await, format!("{lane}0"));

    let send = vector("send");
    for (request, kind) in [("", 1), (&send[..200], 2), ("4000", 2), ("77", 3), (&send[..send.len() - 2], 4)] {
        let refusal = program.ask_hex(request).await;
        assert_eq!(refusal[..20], format!("00{kind:02x}{:016x}", refusal.len() / 2 - 10));
    }
}

#[tokio::test]
async fn strangers_and_web_pages_stay_outside() {
    let user = User::new(1).await;
    let open = user.starts(RUN).await;
    let guarded = user.starts(&format!("{RUN} --token-file token --allow-origin https://mine.example")).await;
    let token = std::fs::read_to_string(user.home.path().join("token")).unwrap();
    let (itself, bearer) = (format!("http://{}", open.said("listening")), format!("Bearer {token}"));
    for (client, token, headers, refusal) in [
        (&open, "", &[("Origin", "https://evil.example")][..], Some(403)),
        (&open, "", &[("Origin", "null")], Some(403)),
        (&open, "", &[("Origin", "http://localhost:1")], Some(403)),
        (&open, "", &[("Origin", &itself)], None),
        (&guarded, "", &[], Some(401)),
        (&guarded, &token[1..], &[("Origin", "https://mine.example")], Some(401)),
        (&guarded, &token, &[("Origin", "https://mine.example.evil.example")], Some(403)),
        (&guarded, &token, &[("Origin", "https://mine.example")], None),
        (&guarded, "", &[("Authorization", &bearer)], None),
    ] {
        let url = format!("{}/?token={token}", client.said("url"));
        assert_eq!(Program::connect(&url, headers).await.err(), refusal, "{url} {headers:?}");
    }
    std::fs::write(user.home.path().join("token"), "\n").unwrap();
    user.fails(&format!("{RUN} --token-file token"), 9, "16 characters").await;
}

#[tokio::test]
async fn a_message_that_is_too_long_closes_the_connection_with_its_code() {
    let user = User::new(1).await;
    let client = user.starts(RUN).await;
    let mut program = Program::connect(client.said("url"), &[]).await.unwrap();
    program.0.send(Frame::binary(vec![0; 40 << 20])).await.unwrap();
    let Frame::Close(Some(close)) = soon(program.0.next()).await.unwrap().unwrap() else { panic!("no close code") };
    assert_eq!((u16::from(close.code), close.reason.as_str()), (1009, "a message may have at most 32 MiB"));
    let mut next = Program::connect(client.said("url"), &[]).await.unwrap();
    assert_eq!(next.ask(json!({"type": "selfAddress"})).await["address"], client.said("address"));
}

struct Program(WebSocketStream<MaybeTlsStream<TcpStream>>);

impl Program {
    /// The status of HTTP if it is refused.
    async fn connect(url: &str, headers: &[(&str, &str)]) -> Result<Self, u16> {
        let request = ClientRequestBuilder::new(url.parse().unwrap());
        let request = headers.iter().fold(request, |request, (name, value)| request.with_header(*name, *value));
        match soon(connect_async(request)).await {
            Err(Error::Http(refusal)) => Err(refusal.status().as_u16()),
            connected => Ok(Self(connected.unwrap().0)),
        }
    }

    async fn ask(&mut self, request: Value) -> Value {
        self.0.send(Frame::text(request.to_string())).await.unwrap();
        self.json().await
    }

    async fn json(&mut self) -> Value {
        let Frame::Text(text) = soon(self.0.next()).await.unwrap().unwrap() else { panic!("no text") };
        serde_json::from_str(&text).unwrap()
    }

    async fn ask_hex(&mut self, request: &str) -> String {
        self.0.send(Frame::binary(hex::decode(request).unwrap())).await.unwrap();
        self.hex().await
    }

    async fn hex(&mut self) -> String {
        let Frame::Binary(bytes) = soon(self.0.next()).await.unwrap().unwrap() else { panic!("not binary") };
        hex::encode(bytes)
    }
}
