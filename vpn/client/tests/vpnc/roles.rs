//! No failure makes one gateway see both the client's address and its traffic.

use mixnet_rig::vpn::gateway;
use nym_vpnc::State;

use crate::person::Person;
use crate::tap::{Cut, Tap};
use crate::{ENTRY, EXIT, identity, world};

const OTHER: usize = 2;

/// Enough attempts to have tried every pair.
async fn keeps_failing(person: &Person, dead: &Tap) {
    dead.cut(Cut::Port);
    person.types("connect").await;
    let status = person.sees(|now| dead.connections_seen() >= 4 || matches!(now.state, State::Connected { .. })).await;
    assert_eq!(status.exit, None);
    person.types("disconnect").await;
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
    keeps_failing(&person, &entry).await;
    entry.cut(Cut::Nowhere);
    person.types(&format!("gateway set --entry-id {} --exit-random", identity(&gateways, OTHER))).await;
    keeps_failing(&person, &exit).await;
    assert_eq!(entry.connections_seen(), 0);

    person.types("gateway set --exit-country CH").await;
    assert!(person.connects().await.exit.unwrap().warning.unwrap().contains("both entry and exit"));
}
