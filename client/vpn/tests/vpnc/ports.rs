//! Exits that lack the usual ports.

use mixnet_rig::vpn::{Gateways, gateway};
use nym_exits::Policy;

use crate::vpnc::person::Person;
use crate::vpnc::{identity, world};

/// An entry in CH, and an exit in JP for each of these port ranges.
async fn exits_with(ports: &[&str]) -> (Gateways, Person) {
    let mut configs = vec![gateway("CH")];
    for ports in ports {
        let mut config = gateway("JP");
        config.vpn.as_mut().unwrap().policy =
            Some(Policy::new(format!("ExitPolicy accept *:{ports}").parse().unwrap()));
        configs.push(config);
    }
    let addresses = Vec::from_iter(configs[1..].iter().map(|config| config.http_address));
    let (gateways, person) = world(configs, None).await;
    gateways.network.directory.publish_ports(&addresses).await;
    (gateways, person)
}

/// The exit that a new user gets, and its warning.
async fn drawn(gateways: &Gateways) -> (String, Option<String>) {
    let person = Person::new(env!("CARGO_BIN_EXE_nym-vpnc").into(), |folder| gateways.network.env_file(folder), None);
    let exit = person.connects().await.exit.unwrap();
    person.types("disconnect").await;
    (exit.identity, exit.warning)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restricted_exit_is_shown_and_avoided_unless_it_is_named() {
    let (gateways, person) = exits_with(&["*", "443", "80-443"]).await;
    // A draw by stake alone passes this once in 6,561 runs.
    for _ in 0..8 {
        assert_eq!(drawn(&gateways).await, (identity(&gateways, 1), None));
    }

    let listed = person.types("gateway list").await;
    let shown = |number: usize| {
        let one = listed.as_array().unwrap().iter().find(|one| one["identity"] == identity(&gateways, number)).unwrap();
        (one["exit_ports"].as_str(), one["is_restricted"].as_bool().unwrap())
    };
    assert_eq!([0, 1, 2].map(shown), [(None, false), (Some("1-65535"), false), (Some("443"), true)]);
    person.types(&format!("gateway set --exit-id {}", identity(&gateways, 3))).await;
    assert_eq!(
        person.connects().await.exit.unwrap().warning.unwrap(),
        "this exit is restricted (no port 22, 587, 993)"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_exit_with_under_a_third_of_the_stake_does_not_get_all_users() {
    let (gateways, _) = exits_with(&["*", "443", "443", "443"]).await;
    for _ in 0..15 {
        if drawn(&gateways).await.0 != identity(&gateways, 1) {
            return;
        }
    }
    panic!("a quarter of the stake has got all users");
}
