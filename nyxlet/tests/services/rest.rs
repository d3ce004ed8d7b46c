//! REST. That its answers are a node's is shown by `tests/engines/faces`.

use axum::http::Request;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cosmrs::AccountId;
use nym_network::LOCAL_CHAIN_ID;
use nyxlet::faces::rest::Call;
use nyxlet::faces::{Answer, Status};
use nyxlet::{Config, Nyxlet, address};
use serde_json::{Value, json};

use crate::services::grpc::field;
use crate::support::{account, exchange, get, post, puppet, succeed, transfer};

#[test]
fn keplr_finds_what_it_reads() {
    replay(include_str!("keplr.txt"));
}

#[test]
fn ping_pub_finds_what_it_reads() {
    replay(include_str!("ping-pub.txt"));
}

fn replay(list: &str) {
    let chain = Nyxlet::start(Config::default()).unwrap();
    puppet::deploy(chain.address());
    let validator = chain.chain().validator();
    let list = list
        .replace("$ME", &account(0).address)
        .replace("$NOBODY", &address::encode(&[7; 20]))
        .replace("$CONTRACT", puppet::ADDRESS)
        .replace("$VALIDATOR", AccountId::new("nvaloper", &validator.address()).unwrap().as_ref())
        .replace("$KEY", &BASE64.encode(validator.public_key()))
        .replace("$TX", &BASE64.encode(transfer(LOCAL_CHAIN_ID, 0, 1, 9, 3)));
    for line in list.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let mut words = line.split(' ').peekable();
        let (expected, path) = (words.next().unwrap(), words.next().unwrap());
        let (status, page) = match words.next_if(|word| word.starts_with('{')) {
            Some(body) => post(chain.address(), path, body),
            None => get(chain.address(), path),
        };
        assert_eq!(status.to_string(), expected, "{path}: {page}");
        let page = parse(&page);
        let at = |member: &str| page.pointer(&format!("/{}", member.replace('.', "/")));
        for word in words {
            match word.split_once('=') {
                Some((member, value)) => assert_eq!(at(member), Some(&parse(value)), "{member} of {page}"),
                None => assert!(at(word).is_some_and(|value| !value.is_null()), "{word} of {page}"),
            }
        }
    }
}

#[test]
fn a_page_of_another_origin_chooses_and_reads_the_height() {
    let chain = Nyxlet::start(Config::default()).unwrap();
    succeed(chain.address(), &transfer(LOCAL_CHAIN_ID, 0, 1, 9, 0));
    let path = format!("/cosmos/bank/v1beta1/balances/{}/by_denom?denom=unym", account(1).address);
    for (verb, header, expected) in [
        ("OPTIONS", "Access-Control-Request-Method: GET", ["200 OK", "allow-headers: *"]),
        ("HEAD", "Accept: */*", ["200 OK", "expose-headers: *"]),
        ("GET", "Accept: */*", ["\nx-cosmos-block-height: 2", "\"1000000000000009\""]),
        ("GET", "x-cosmos-block-height: 1", ["\nx-cosmos-block-height: 1", "\"1000000000000000\""]),
        ("GET", "x-cosmos-block-height: 3", ["500 Internal", "height in the future"]),
        ("PUT", "Accept: */*", ["501 Not", "\"code\":12"]),
    ] {
        let request =
            format!("{verb} {path} HTTP/1.1\r\nConnection: close\r\nOrigin: https://a.example\r\n{header}\r\n\r\n");
        let answer = exchange(chain.address(), request.as_bytes());
        assert!(answer.contains("allow-origin: *") && expected.iter().all(|part| answer.contains(part)), "{answer}");
    }
}

#[test]
fn a_wallet_is_told_the_chain_unless_it_would_take_it_for_the_live_one() {
    let ask = |id: &str| {
        let chain = Nyxlet::start(Config { chain_id: Some(id.into()), ..Config::default() }).unwrap();
        get(chain.address(), "/keplr.json")
    };
    let (told, registry) = (parse(&ask(LOCAL_CHAIN_ID).1), parse(include_str!("../../../deploy/registry/keplr.json")));
    for member in ["chainId", "bip44", "bech32Config", "currencies", "feeCurrencies"] {
        assert_eq!(told[member], registry[member]);
    }
    assert_eq!((&told["rest"], told.get("stakeCurrency")), (&json!("http://chain"), None));
    assert_eq!([ask("nyx").0, ask("nyx-1").0], [409; 2]);
}

#[test]
fn a_transaction_as_it_is_shown_reads_back_to_its_bytes() {
    let tx = puppet::execute(r#"{"z": 1e2, "a": 340282366920938463463374607431768211455}"#, 1);
    let shown = page("/cosmos/tx/v1beta1/txs/00", field(1, tx.clone()));
    assert_eq!(simulation(&shown).unwrap().question.request, field(1, tx));
}

#[test]
fn hostile_messages_spoil_no_page() {
    let tx_with = |kind: &str, content: Vec<u8>| field(1, field(1, [field(1, kind), field(2, content)].concat()));
    let shown = |kind, content| {
        parse(&page("/cosmos/tx/v1beta1/txs/00", field(1, tx_with(kind, content))))["tx"]["body"]["messages"][0].take()
    };
    for (kind, content) in [
        ("/no.Such", vec![8, 1]),
        ("/cosmos.bank.v1beta1.MsgSend", vec![255]),
        ("/cosmos.staking.v1beta1.QueryValidatorsResponse", field(1, "").repeat(1_000)),
    ] {
        assert_eq!(shown(kind, content.clone()), json!({ "@type": kind, "value": BASE64.encode(content) }));
    }
    let forged = [field(1, "thief"), field(3, r#"{},"sender":"victim""#)].concat();
    assert_eq!(shown("/cosmwasm.wasm.v1.MsgExecuteContract", forged)["sender"], "thief");
    let deep = (0..2_000).fold(Vec::new(), |inner, _| tx_with("/cosmos.tx.v1beta1.Tx", inner));
    assert!(shown("/cosmos.tx.v1beta1.Tx", deep)["body"].is_object());
}

#[test]
fn bodies_are_bounded_in_depth_and_width() {
    let level = r#"{"@type":"/cosmos.tx.v1beta1.TxBody","messages":["#;
    let deep = format!(r#"{{"tx":{{"body":{}{}}}}}"#, level.repeat(1_000), "]}".repeat(1_000));
    let wide = format!(r#"{{"tx":{{"auth_info":{{"signer_infos":[{}{{}}]}}}}}}"#, "{},".repeat(100_000));
    for (body, reason) in [(deep, "32 deep"), (wide, "too many values")] {
        assert!(simulation(&body).is_err_and(|status| status.message.contains(reason)), "{reason}");
    }
}

#[test]
fn decimals_get_their_point() {
    for (wire, shown) in
        [("130000205962323400", "0.130000205962323400"), ("-12000000000000000005", "-12.000000000000000005")]
    {
        assert_eq!(parse(&page("/cosmos/mint/v1beta1/inflation", field(1, wire)))["inflation"], shown);
    }
}

fn simulation(body: &str) -> Result<Call, Status> {
    Call::read(&Request::post("/cosmos/tx/v1beta1/simulate").body(()).unwrap().into_parts().0, body.as_bytes())
}

fn page(path: &str, response: Vec<u8>) -> String {
    let call = Call::read(&Request::get(path).body(()).unwrap().into_parts().0, b"").unwrap();
    String::from_utf8(call.respond(Answer { response: response.into(), height: 1 }).unwrap().into_body()).unwrap()
}

fn parse(json: &str) -> Value {
    serde_json::from_str(json).unwrap_or_else(|error| panic!("{error}: {json}"))
}
