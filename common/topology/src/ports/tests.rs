#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use ed25519_dalek::SigningKey;
use nym_client_core::Stakes;
use nym_client_core::topology::HopKind;
use serde_json::json;

use super::*;
use crate::approved::DescriptionList;

const DAY: u64 = 24 * 3600;
const NOON: u64 = 20_000 * DAY + DAY / 2;

fn key(number: u16) -> SigningKey {
    let mut bytes = [7; 32];
    bytes[..2].copy_from_slice(&number.to_be_bytes());
    SigningKey::from_bytes(&bytes)
}

fn identity(number: u16) -> [u8; 32] {
    key(number).verifying_key().to_bytes()
}

fn ports(text: &str) -> Ports {
    text.to_owned().try_into().unwrap()
}

fn signed(number: u16, text: &str, at: u64) -> Signed<PortStatement> {
    PortStatement::renewed(None, ports(text), &key(number), at)
}

/// Exits 1 and 2 are listed.
fn merged(held: &ExitPorts, served: &[Signed<PortStatement>], now: u64) -> ExitPorts {
    held.merged(&compress(served), &[identity(1), identity(2)], now)
}

fn stated(held: &ExitPorts, number: u16) -> Option<String> {
    held.of(&identity(number)).map(Ports::to_string)
}

#[test]
fn a_statement_has_the_specified_bytes_and_changes_with_the_ports_and_the_day() {
    let first = signed(1, "22,80-81", NOON);
    let exit = bs58::encode(identity(1)).into_string();
    let expected = format!(r#"{{"exit":"{exit}","open_ports":"22,80-81","signed_at":1728043200}}"#);
    assert_eq!(serde_json::to_string(&first.data).unwrap(), expected);
    let renewed = |text, now| PortStatement::renewed(Some(first.clone()), ports(text), &key(1), now);
    assert_eq!(renewed("22,80-81", NOON + 60), first);
    assert_eq!(renewed("22", NOON + 60), signed(1, "22", NOON + 60));
    assert_eq!(renewed("22,80-81", NOON + DAY / 2), signed(1, "22,80-81", NOON + DAY / 2));
}

#[test]
fn a_server_cannot_forge_a_statement_or_move_it_to_another_exit() {
    let changed = |member: &str, value| {
        let mut text = json!(signed(1, "443", NOON));
        text["data"][member] = value;
        serde_json::from_value(text).unwrap()
    };
    let forgeries = [
        changed("open_ports", json!("80")),
        changed("signed_at", json!(NOON + 1)),
        changed("exit", json!(bs58::encode(identity(2)).into_string())),
        Signed::new(signed(2, "443", NOON).data, &key(1)),
        signed(3, "443", NOON),
    ];
    for forged in forgeries {
        assert_eq!(merged(&ExitPorts::default(), &[forged], NOON), ExitPorts::default());
    }
    assert!(!PortStatement::is_valid(&Signed::new(signed(2, "443", NOON).data, &key(1)), &identity(1), NOON));

    let held = merged(&ExitPorts::default(), &[signed(1, "443", NOON)], NOON);
    assert_eq!([443, 22].map(|port| held.allows(&identity(1), port)), [true, false]);
    assert_eq!(held.of(&identity(1)).unwrap().missing_usual(), [22, 80, 587, 993]);
    assert!(held.allows(&identity(2), 22), "it has stated nothing");
}

#[test]
fn a_held_statement_gives_way_only_to_a_later_one_and_expires() {
    let held = merged(&ExitPorts::default(), &[signed(1, "443", NOON)], NOON);
    assert_eq!(merged(&held, &[], NOON + 2 * DAY), held, "withheld");
    assert_eq!(merged(&held, &[signed(1, "80", NOON - 1)], NOON), held, "replayed");
    assert_eq!(merged(&held, &[signed(1, "80", NOON + DAY)], NOON), held, "from a wrong clock");
    assert_eq!(held.merged(b"no gzip", &[identity(1)], NOON), held);
    assert_eq!(stated(&merged(&held, &[signed(1, "80", NOON + 1)], NOON), 1).unwrap(), "80");
    assert_eq!(stated(&merged(&held, &[signed(1, "443", NOON)], NOON + 2 * DAY + 1), 1), None);
}

#[test]
fn statements_have_a_size_limit_and_a_bad_line_spoils_no_other() {
    let longest = Ports::new((0..1000).map(|number| 10_000 + 3 * number..=10_001 + 3 * number));
    assert!(longest.contains(10_000 + 3 * 127) && !longest.contains(10_000 + 3 * 128));
    for text in ["0", "80,22", "22,22", "9-8", "65536", "a", ",", "1-2-3", &format!("{longest},65000")] {
        assert!(Ports::try_from(text.to_owned()).is_err(), "{text}");
    }
    let valid = [signed(1, &longest.to_string(), NOON), signed(2, "", NOON)].map(|signed| json!(signed));
    let mut file = GzEncoder::new(Vec::new(), Compression::fast());
    file.write_all(b"\xff\n").unwrap();
    writeln!(file, "{}\n{{\"signature\":\"{}\"}}\n{}", valid[0], "z".repeat(1 << 20), valid[1]).unwrap();
    let held = ExitPorts::default().merged(&file.finish().unwrap(), &[identity(1), identity(2)], NOON);
    assert_eq!([stated(&held, 1), stated(&held, 2)], [Some(longest.to_string()), Some(String::new())]);
}

#[test]
fn a_long_line_is_not_held() {
    let mut text = BufReader::new(std::io::repeat(b'z').take(1 << 20).chain(&b"\nnext\nlast"[..]));
    let lines = Vec::from_iter(std::iter::from_fn(|| next_line(&mut text)));
    assert!(lines[0].capacity() <= 2 * MAX_LINE_LENGTH, "{}", lines[0].capacity());
    assert_eq!(lines[1..], [b"next\n".to_vec(), b"last".to_vec()]);
}

#[tokio::test]
async fn a_file_that_no_network_needs_is_not_downloaded() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    for (length, is_taken) in [(160 * MOST_NODES, true), (9 << 20, false)] {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
        tokio::spawn(async move {
            let (mut socket, _) = listener.accept().await.unwrap();
            assert_ne!(socket.read(&mut [0; 4096]).await.unwrap(), 0);
            let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {length}\r\n\r\n");
            let _has_left = socket.write_all(&[head.into_bytes(), vec![0; length]].concat()).await;
        });
        let http = reqwest::Client::builder().no_proxy().build().unwrap();
        let file = crate::mirror::Mirror::new(http, &url).ports().await;
        let expected = if is_taken { Ok(length) } else { Err("its answer is too long".to_owned()) };
        assert_eq!(file.map(|file| file.len()).map_err(|error| error.to_string()), expected);
    }
}

#[test]
fn five_hundred_exits_with_a_common_policy_take_under_80_kb() {
    let policy = Ports::new((1..=100).map(|number| 97 * number..=97 * number + 1)).to_string();
    let statements = Vec::from_iter((0..500).map(|number| signed(number, &policy, NOON + u64::from(number))));
    let length = compress(&statements).len();
    assert!(length < 80_000, "{length}");
}

#[test]
fn a_third_of_the_stake_is_sufficient_and_many_cheap_bonds_are_not() {
    let share = |stakes: &[u64], included: usize| {
        let nodes = || (0..stakes.len()).map(|index| (index, [u8::try_from(index).unwrap(); 32], ()));
        let weights = Stakes::reported(nodes().map(|(index, identity, ())| (identity, stakes[index])));
        let share = StakeShare::of(&weights.pool(HopKind::Exit, nodes(), ()), |index| *index < included);
        (share.is_sufficient(), share.percent())
    };
    assert_eq!(share(&[100, 200], 1), (true, 33));
    assert_eq!(share(&[100, 201], 1), (false, 33));
    assert_eq!(share(&[1, 1, 1, 1, 96], 4), (false, 4));
    assert_eq!([share(&[0; 3], 1), share(&[0; 4], 1)], [(true, 33), (false, 25)]);
    assert_eq!(share(&[], 0), (false, 0));
}

/// A signer of 0.3.0 stored this list under its hash. That release serialises a description again to verify it, so a new member
/// in a description or in a list would make its clients drop the exit.
#[test]
fn descriptions_are_signed_and_hashed_as_released() {
    let released = DescriptionList::from_bytes(include_bytes!("../../tests/released/931a5f76/descriptions.gz"));
    let contents = released.unwrap().contents;
    let (bonds, list) = (&contents.committed.bonds, &contents.list);
    let written = DescriptionList::new(bonds.clone(), list.announced.clone(), &list.unsigned);
    assert_eq!(hex::encode(written.hash()), "ba6236df8e305ffc576fdfa88420b45f7b147280434024b1d77577543845a9cf");
    assert_eq!(list.announced.len(), 5);
    for node in &list.announced {
        let identity = crate::asking::identity(&bonds[&node.node_id].identity_key).unwrap();
        assert!(node.said.verified(&identity).unwrap().exits.network_requester.is_some());
    }
}
