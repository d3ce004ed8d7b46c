//! No failure makes one gateway see both the client's address and its traffic.

use mixnet_rig::vpn::gateway;
use nym_vpnc::State;

use crate::vpnc::person::Person;
use crate::vpnc::tap::{Cut, Tap};
use crate::vpnc::{ENTRY, EXIT, identity, world};

const OTHER: usize = 2;

/// Waits for enough attempts to have tried every pair, and returns the status.
async fn keeps_failing(person: &Person, dead: &Tap) -> String {
    dead.cut(Cut::Port);
    person.types("connect").await;
    // Four attempts, each in two versions.
    let status = person.sees(|now| dead.connections_seen() >= 8 || matches!(now.state, State::Connected { .. })).await;
    assert_eq!(status.exit, None);
    let status = person.sees(|now| matches!(now.state, State::Waiting { .. })).await;
    person.types("disconnect").await;
    status.to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_former_exit_does_not_replace_a_dead_entry_unless_the_user_names_it() {
    let mut configs = vec![gateway("CH"), gateway("JP"), gateway("US")];
    let entry = Tap::before(&mut configs[ENTRY]).await;
    let (gateways, person) = world(configs, None).await;
    person.connects().await;
    person.types("gateway set --exit-country US").await;
    person.connects().await;
    person.types("disconnect").await;
    person.types("gateway set --entry-random --exit-random").await;
    person.types("gateway pardon").await;
    keeps_failing(&person, &entry).await;

    person.types(&format!("gateway set --entry-id {}", identity(&gateways, EXIT))).await;
    let status = person.connects().await;
    assert!(status.entry.unwrap().warning.unwrap().contains("both entry and exit"));
    assert_eq!(status.exit.unwrap().identity, identity(&gateways, OTHER));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_that_has_failed_does_not_replace_a_dead_exit_unless_the_user_chooses_it() {
    let mut configs = vec![gateway("CH"), gateway("JP"), gateway("US")];
    let (entry, exit) = (Tap::before(&mut configs[ENTRY]).await, Tap::before(&mut configs[EXIT]).await);
    let (gateways, person) = world(configs, None).await;
    // It answers, and so joins the list. No key is used at it.
    keeps_failing(&person, &exit).await;
    keeps_failing(&person, &entry).await;
    entry.cut(Cut::Nowhere);
    person.types(&format!("gateway set --entry-id {} --exit-random", identity(&gateways, OTHER))).await;
    assert!(keeps_failing(&person, &exit).await.contains("only if you name it"));
    assert_eq!(entry.connections_seen(), 0);

    person.types("gateway set --exit-country CH").await;
    for _ in 0..2 {
        assert!(person.connects().await.exit.unwrap().warning.unwrap().contains("both entry and exit"));
        person.types("disconnect").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn exits_that_were_never_reached_can_replace_the_entry() {
    let mut configs = vec![gateway("CH"), gateway("JP"), gateway("JP")];
    let mut taps = Vec::new();
    for config in &mut configs {
        taps.push(Tap::before(config).await);
    }
    let (_gateways, person) = world(configs, None).await;
    taps[OTHER].cut(Cut::Port);
    taps[EXIT].cut(Cut::Port);
    person.types("connect").await;
    tokio::join!(taps[EXIT].has_cut(), taps[OTHER].has_cut());
    taps.iter().zip([Cut::Port, Cut::Nowhere, Cut::Nowhere]).for_each(|(tap, cut)| tap.cut(cut));
    person.types("gateway set --entry-random").await;
    assert_eq!(person.connects().await.entry.unwrap().warning, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_exit_does_not_show_the_address_to_further_entries() {
    let mut configs = vec![gateway("CH"), gateway("JP"), gateway("CH"), gateway("CH")];
    let mut taps = Vec::new();
    for config in &mut configs {
        taps.push(Tap::before(config).await);
    }
    let (_gateways, person) = world(configs, None).await;
    keeps_failing(&person, &taps.remove(EXIT)).await;
    assert_eq!(taps.iter().filter(|tap| tap.connections_seen() > 0).count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recent_entry_does_not_replace_an_exit_that_has_left_the_list() {
    for exit in ["--exit-random", "--exit-country JP"] {
        let (mut gateways, person) = world(vec![gateway("JP"), gateway("JP"), gateway("US")], None).await;
        let former = identity(&gateways, ENTRY);
        for entry in [&format!("--entry-id {former}"), "--entry-country US", "--entry-random"] {
            let exit = if entry.contains(&former) { "--exit-country JP" } else { exit };
            person.types(&format!("gateway set {entry} {exit}")).await;
            assert_eq!(person.connects().await.exit.unwrap().identity, identity(&gateways, EXIT));
            person.types("disconnect").await;
        }
        let mut remaining: Vec<_> = gateways.network.nodes.iter().map(nym_node::Node::http_address).collect();
        remaining.extend([ENTRY, OTHER].map(|number| gateways.configs[number].http_address));
        gateways.network.directory.describe(&remaining).await;
        person.fails("connect --wait", 10, "gateway set --exit-id").await;
        person.types("gateway set --entry-country US").await;
        person.fails("connect --wait", 10, "gateway set --exit-id").await;

        person.types(&format!("gateway set --exit-id {former}")).await;
        assert!(person.connects().await.exit.unwrap().warning.unwrap().contains("both entry and exit"));
    }
}
