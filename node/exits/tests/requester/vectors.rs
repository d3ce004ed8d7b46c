//! The bytes of published programs.

use nym_exits::policy::ExitPolicy;
use nym_exits::{Exit, Link, Policy};
use nym_service_providers_common::interface::ProviderInterfaceVersion::Legacy;
use nym_service_providers_common::interface::{Request, Response};
use nym_service_providers_common::socks5::{
    Connect, QueryResponse, Socks5Request, Socks5RequestContent as Question, Socks5ResponseContent as Answer, Versions,
};
use serde_json::Value;

use crate::rig::data;

const LEGACY: Versions = Versions { interface: Legacy, protocol: Legacy };

fn vector(name: &str) -> Value {
    let files = [
        include_str!("../../../../docs/protocol/vectors/exit-services.json"),
        include_str!("../../../../docs/protocol/vectors/clients-and-exit.json"),
    ];
    let files = files.map(|file| serde_json::from_str::<Value>(file).unwrap());
    let groups = ["provider_envelope", "network_requester", "exit_policy", "addresses"];
    files.iter().find_map(|file| groups.iter().find_map(|group| file[group].get(name))).expect(name).clone()
}

fn text(name: &str) -> String {
    vector(name).as_str().unwrap().to_owned()
}

pub fn bytes(name: &str) -> Vec<u8> {
    hex::decode(text(name)).unwrap()
}

#[test]
fn messages_are_written_and_read_as_published() {
    let anonymous = Connect { connection: 7, target: text("target"), return_address: None, is_extended: false };
    let named =
        Connect { return_address: Some(Box::new(text("recipient_text").parse().unwrap())), ..anonymous.clone() };
    let versions = |name: &str| if name.starts_with("legacy") { LEGACY } else { Versions::CURRENT };
    for (name, question) in [
        ("socks5_connect", Question::Connect(anonymous)),
        ("connect_with_return_address", Question::Connect(named.clone())),
        ("legacy_connect_with_return_address", Question::Connect(named)),
        ("socks5_send", Question::Segment(7, data(0, b"GET", false))),
        ("legacy_send", Question::Segment(7, data(0, b"GET", false))),
        ("send_last", Question::Segment(7, data(5, b"", true))),
    ] {
        assert_eq!(versions(name).request(question), bytes(name), "{name}");
        assert_eq!(Request::<Socks5Request>::try_from_bytes(&bytes(name)).unwrap().into_bytes(), bytes(name));
    }
    let again = |name| Response::<Socks5Request>::try_from_bytes(&bytes(name)).unwrap().into_bytes();
    for (name, answer) in [
        ("socks5_network_data", Answer::Segment(7, data(0, b"OK", false))),
        ("legacy_network_data", Answer::Segment(7, data(0, b"OK", false))),
        ("network_data_closed", Answer::Segment(7, data(6, b"", true))),
        ("connection_error", Answer::ConnectionError(7, "refused".into())),
        ("legacy_connection_error", Answer::ConnectionError(7, "refused".into())),
        ("answer_description", Answer::Query(QueryResponse::Description("foo".into()))),
        ("answer_error", Answer::Query(QueryResponse::Error { message: "no".into() })),
    ] {
        assert_eq!([versions(name).response(answer), again(name)], [bytes(name), bytes(name)], "{name}");
    }
    for name in ["control_error", "versions_answer", "query_answer_enabled_no_upstream"] {
        assert_eq!(again(name), bytes(name), "{name}");
    }
}

#[tokio::test]
async fn questions_get_the_published_answers() {
    let (link, direct) = Link::direct();
    tokio::spawn(Exit::network_requester(Policy::new(text("text").parse().unwrap())).serve_link(link));
    let client = direct.client();
    for (question, answer) in [
        ("health_request", "health_response"),
        ("versions_request", "versions_answer"),
        ("query_open_proxy", "answer_open_proxy_false"),
        ("socks5_query_exit_policy", "query_answer_enabled_no_upstream"),
    ] {
        client.send(bytes(question)).await;
        assert_eq!(client.receive().await, bytes(answer), "{question}");
    }
    client.send(vec![4, 0, 0]).await;
    assert_eq!(client.receive().await, [4, 0, 0]);
}

#[test]
fn policies_are_read_written_and_applied_as_published() {
    let policy: ExitPolicy = text("text").parse().unwrap();
    assert_eq!((policy.to_string(), serde_json::to_value(&policy).unwrap()), (text("normal_text"), vector("json")));
    let decisions: Vec<(std::net::IpAddr, u16, Option<bool>)> = serde_json::from_value(vector("decisions")).unwrap();
    for (address, port, decision) in decisions {
        let rule = policy.matching(address, (port > 0).then_some(port)).next();
        assert_eq!(rule.map(|rule| rule.accepts()), decision, "{address} {port}");
    }
    for line in vector("refused_lines").as_array().unwrap() {
        let error = format!("\n{}", line.as_str().unwrap()).parse::<ExitPolicy>().unwrap_err();
        assert!(error.to_string().starts_with("line 2 "), "{error}");
    }
}
