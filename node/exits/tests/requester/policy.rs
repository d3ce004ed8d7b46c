//! What is open and what is closed.

use nym_exits::policy::ExitPolicy;
use nym_exits::{Policy, Refusal, open_ports};
use nym_service_providers_common::socks5::Failure;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::rig::{Rig, data, echo, server, until};

fn policy(rules: &[&str]) -> Policy {
    Policy::new(rules.iter().flat_map(|rule| ["ExitPolicy ", rule, "\n"]).collect::<String>().parse().unwrap())
}

fn check(policy: &Policy, address: &str) -> Result<(), Refusal> {
    policy.check(address.parse().unwrap(), Some(80))
}

#[test]
fn wildcards_open_nothing_local() {
    let open = policy(&["accept *:*", "accept *4:*", "accept *6:*", "accept 0.0.0.0/1:*"]);
    let open = open.on_machine(&[[8, 8, 4, 4].into(), "2001:4860:0:1::1".parse().unwrap()]);
    let local = "0.0.0.0 10.1.2.3 100.64.0.1 127.0.0.1 169.254.169.254 172.31.0.1 192.168.0.1 224.0.0.1 255.255.255.255 \
        168.63.129.16 8.8.4.4 2001:4860:0:1::2 :: ::1 ::ffff:8.8.8.8 ::10.0.0.1 64:ff9b::a00:1 2001::1 2002:a00:1:: fd00::1 fe80::1 ff02::1";
    for address in local.split(' ') {
        assert_eq!(check(&open, address), Err(Refusal::Local), "{address}");
        assert_eq!(check(&open.clone().allowing_local(true), address), Ok(()), "{address}");
    }
    assert_eq!(["8.8.8.8", "172.32.0.1", "2001:4860::1"].map(|address| check(&open, address)), [Ok(()); 3]);
}

#[test]
fn a_rule_opens_the_local_network_that_it_names() {
    let rules = policy(&["reject 10.0.0.1:*", "accept6 *:*", "accept 10.0.0.0/24:80", "accept ::ffff:0:0/96:*"]);
    let addresses = ["10.0.0.2", "::ffff:10.0.0.2", "10.0.0.1", "::ffff:10.0.0.1", "10.0.1.1", "8.8.8.8"];
    assert_eq!(addresses.map(|address| check(&rules, address).is_ok()), [true, true, false, false, false, false]);
    let no_mail = policy(&["reject *:25", "accept *:*"]);
    assert_eq!([None, Some(0), Some(25)].map(|port| no_mail.check([8; 4].into(), port).is_ok()), [true, false, false]);
}

#[test]
fn port_zero_stands_for_protocols_without_ports() {
    let open = |rules| [None, Some(0), Some(443)].map(|port| policy(&[rules]).check([8; 4].into(), port).is_ok());
    assert_eq!(open("accept *:0"), [true, false, false]);
    assert_eq!(open("reject *:0, accept *:443"), [false, false, true]);
}

#[test]
fn an_ipv6_rule_with_an_ipv4_address_only_closes() {
    let rules = policy(&["reject6 *:*", "reject6 8.8.8.8:*", "accept6 9.9.9.9:*", "accept 8.0.0.0/8:*"]);
    assert_eq!(["8.8.8.8", "9.9.9.9", "8.8.4.4"].map(|address| check(&rules, address).is_ok()), [false, false, true]);
}

#[test]
fn rules_may_share_a_line_as_in_tor() {
    let read: ExitPolicy = "\u{feff}# web\rexitpolicy Accept *:80,reject *:*\r\n".parse().unwrap();
    assert_eq!(read.to_string(), "ExitPolicy accept *:80\nExitPolicy reject *:*");
    let error = "\r\rExitPolicy accept *:80,443".parse::<ExitPolicy>().unwrap_err().to_string();
    assert!(error.starts_with("line 3 ") && error.contains("after a comma"), "{error}");
}

#[tokio::test]
async fn rules_from_elsewhere_are_awaited_and_open_nothing_local() {
    let upstream = server(|mut socket| async move {
        assert!(socket.read(&mut [0; 1024]).await.unwrap() > 0);
        let page = b"HTTP/1.0 200 OK\r\n\r\nExitPolicy accept 10.0.0.0/8:*\nExitPolicy accept *:80";
        socket.write_all(page).await.unwrap();
    });
    let policy = Policy::from_upstream(format!("http://me:secret@{upstream}/rules").parse().unwrap());
    assert_eq!(policy.upstream(), format!("http://{upstream}/rules"));
    assert_eq!(check(&policy, "8.8.8.8"), Err(Refusal::Rules));
    assert_eq!(open_ports([&policy]), None);
    tokio::spawn(policy.clone().follow());
    until(|| policy.rules().0 != ExitPolicy::default()).await;
    assert_eq!([check(&policy, "8.8.8.8"), check(&policy, "10.0.0.1")], [Ok(()), Err(Refusal::Local)]);
    assert_eq!(open_ports([&policy]), Some(vec![80..=80]));
}

#[tokio::test]
async fn the_chains_list_replaces_the_networks_url_and_the_operator_narrows_any_policy() {
    let upstream = server(|mut socket| async move {
        assert!(socket.read(&mut [0; 1024]).await.unwrap() > 0);
        socket.write_all(b"HTTP/1.0 200 OK\r\n\r\nExitPolicy accept *:25-26").await.unwrap();
    });
    let network = Policy::of_network(Some(format!("http://{upstream}/").parse().unwrap()));
    tokio::spawn(network.clone().follow());
    until(|| open_ports([&network]) == Some(vec![25..=26])).await;
    network.take_ports("n1list", &[20..=80]);
    assert_eq!((open_ports([&network]), network.upstream()), (Some(vec![20..=24, 26..=80]), "n1list".to_owned()));
    for local in ["10.0.0.1", "127.0.0.1", "::1"] {
        assert_eq!(check(&network, local), Err(Refusal::Local));
    }
    let on_loopback = network.allowing_loopback(true);
    assert_eq!([check(&on_loopback, "127.0.0.1"), check(&on_loopback, "10.0.0.1")], [Ok(()), Err(Refusal::Local)]);

    let narrowed = Policy::of_network(None).rejecting(&[22..=22]);
    assert_eq!((open_ports([&narrowed]), check(&narrowed, "8.8.8.8")), (None, Err(Refusal::Rules)));
    narrowed.take_ports("n1list", &[20..=80]);
    assert_eq!(open_ports([&narrowed]), Some(vec![20..=21, 23..=80]));
    narrowed.take_ports("n1list", &[]);
    assert_eq!(open_ports([&narrowed]), Some(vec![]));
    assert_eq!(open_ports([&policy(&["accept *:20-30"]).rejecting(&[1..=22])]), Some(vec![23..=30]));
}

#[tokio::test]
async fn closing_a_port_ends_its_connections_and_no_others() {
    let policy = Policy::of_network(None).allowing_loopback(true);
    policy.take_ports("n1list", &[1..=65535]);
    let rig = Rig::with_policy(Default::default(), policy.clone());
    let [closed, open] = [echo(), echo()];
    let [cut, kept] = [rig.client(), rig.client()];
    cut.open(1, closed).await;
    kept.open(1, open).await;
    policy.take_ports("n1list", &[open.port()..=open.port()]);
    assert_eq!(cut.read_to_end().await, Err(Failure::Forbidden));
    assert_eq!(cut.refusal(closed).await, Failure::Forbidden);
    kept.send(1, data(0, b"still there", true)).await;
    assert_eq!(kept.read_to_end().await.unwrap(), b"still there");
}

#[test]
fn the_stated_ports_are_those_that_the_policy_opens_on_the_internet() {
    let cases = [
        ("accept *:*", vec![1..=65535]),
        ("reject *:25, accept *:*", vec![1..=24, 26..=65535]),
        ("accept *:443, accept *4:53, accept *:444-450, reject *:*, accept *:80", vec![53..=53, 443..=450]),
        ("reject *:65535, accept *:65000-65535, accept *:0", vec![65000..=65534]),
        ("reject 9.9.9.9:*, reject6 *:*, reject *6:22, accept *:22, accept *:65535", vec![22..=22, 65535..=65535]),
        ("accept 10.0.5.7:8545, accept6 *:80, accept *6:81", vec![]),
    ];
    for (rules, expected) in cases {
        let policy = policy(&[rules]);
        assert_eq!(open_ports([&policy]).unwrap(), expected, "{rules}");
        let allowed = (0..=u16::MAX).filter(|port| policy.check([8; 4].into(), Some(*port)).is_ok());
        assert!(allowed.eq(expected.into_iter().flatten()), "{rules}");
    }
    assert_eq!(open_ports(&[policy(&["accept *:20-80"]), policy(&["accept *:80-90"])]), Some(vec![80..=80]));
    assert_eq!(open_ports([]), None);
}
