//! DNS through a router.

use std::io::ErrorKind::{InvalidData, InvalidInput, NotFound};

use smolmix::Resolver;

use crate::direct::Router;
use crate::{LONG, servers};

#[tokio::test]
async fn names_are_resolved_and_wrong_answers_are_not_believed() {
    let stack = Router::new().sockets().await;
    let refusing = servers::udp(servers::V4, |asked| vec![[&asked[..2], &[0x81, 0x85], &asked[4..]].concat()]).await;
    let resolver = Resolver { servers: vec![refusing, servers::dns().await], timeout: LONG };
    for (name, expected) in [
        ("Example.ORG.", Ok("127.0.0.1")),
        ("[2001:db8::1]", Ok("2001:db8::1")),
        ("six.test", Ok("::1")),
        ("alias.test", Ok("::1")),
        ("long.test", Ok("192.0.2.9")),
        ("forged.test", Ok("127.0.0.1")),
        ("none.test", Err(NotFound)),
        ("stray.test", Err(NotFound)),
        ("circle.test", Err(InvalidData)),
        ("broken.test", Err(InvalidData)),
        ("two..dots", Err(InvalidInput)),
        (&"a.".repeat(128), Err(InvalidInput)),
    ] {
        let found = resolver.resolve(&stack, name).await.map(|found| found.addresses[0].to_string());
        assert_eq!(found.as_deref().map_err(|error| error.kind()), expected, "{name}");
    }
    // This server refuses whatever it is asked.
    let resolver = Resolver { servers: vec![refusing], timeout: LONG };
    for (name, expected) in [
        ("hidden.onion", NotFound),
        ("www.Hidden.ONION.", NotFound),
        ("onion", NotFound),
        ("onion.test", InvalidData),
        ("redonion", InvalidData),
    ] {
        assert_eq!(resolver.resolve(&stack, name).await.unwrap_err().kind(), expected, "{name}");
    }
}

#[test]
fn a_request_for_signatures_is_passed_on_and_confirmed_only_if_the_name_server_does() {
    const DNSSEC: [u8; 11] = [0, 0, 41, 4, 0, 0, 0, 0x80, 0, 0, 0];
    let question = b"\0\x07\x01\x10\0\x01\0\0\0\0\0\x01\x03org\0\0\x01\0\x01";
    let [plain, signed] =
        [&[][..], &DNSSEC].map(|options| nym_netstack::dns::Query::parse(&[question, options].concat()).unwrap());
    assert_eq!(signed.forwarded(7, |_| true).unwrap(), [&question[..], &DNSSEC].concat());
    assert!(!plain.forwarded(7, |_| true).unwrap().ends_with(&DNSSEC));
    for (server, has_signatures) in [(plain, false), (signed.clone(), true)] {
        let answer = signed.relay(&server.answer(&[[192, 0, 2, 1].into()]), |_| true);
        assert_eq!((answer.ends_with(&DNSSEC), answer[7], answer[11]), (has_signatures, 1, has_signatures.into()));
    }
}
