//! A user keeps one entry, leaves it only while it is down, and never gets it as an exit unasked.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use mixnet_rig::vpn::{Gateways, gateway};
use nym_node::Config;
use nym_vpnc::{State, Status};
use serde_json::Value;

use crate::vpnc::person::Person;
use crate::vpnc::tap::{Cut, Tap};
use crate::vpnc::{ENTRY, give, identity, paid, world};

/// A user with the default choice, and a tap in front of each gateway.
async fn user(mut configs: Vec<Config>) -> (Gateways, Vec<Tap>, Person) {
    let mut taps = Vec::new();
    for config in &mut configs {
        taps.push(Tap::before(config).await);
    }
    let (gateways, person) = world(configs, None).await;
    person.home.store(&nym_vpnc::Settings { gateways: Default::default(), ..person.home.settings().unwrap() }).unwrap();
    (gateways, taps, person)
}

/// Connects once, and returns the numbers of the entry and the exit.
async fn visit(gateways: &Gateways, person: &Person) -> [usize; 2] {
    let Status { entry, exit, .. } = person.connects().await;
    person.types("disconnect").await;
    [entry, exit].map(|hop| {
        let hop = hop.unwrap();
        assert_eq!(hop.warning, None);
        (0..gateways.described.len()).find(|number| identity(gateways, *number) == hop.identity).unwrap()
    })
}

fn list_file(person: &Person) -> PathBuf {
    let mut files = person.home.path(".nym/entries").read_dir().unwrap().map(|file| file.unwrap().path());
    files.find(|file| file.extension().is_some_and(|extension| extension == "json")).unwrap()
}

fn read(file: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

fn entries(person: &Person) -> Vec<String> {
    let stored = read(&list_file(person));
    let entries = stored["list"]["entries"].as_array().unwrap().iter();
    entries.map(|entry| entry["identity"].as_str().unwrap().to_owned()).collect()
}

/// Moves all times in the user's files into the past.
fn let_hours_pass(person: &Person, hours: i64) {
    fn shift(value: &mut Value, seconds: i64) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| shift(item, seconds)),
            Value::Object(fields) => fields.values_mut().for_each(|field| shift(field, seconds)),
            _ => {
                if let Some(time) = value.as_i64().filter(|time| *time > 1_700_000_000) {
                    *value = (time - seconds).into();
                }
            }
        }
    }
    for file in [person.home.path("sessions.json"), list_file(person)] {
        let mut stored = read(&file);
        shift(&mut stored, hours * 3600);
        std::fs::write(file, stored.to_string()).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn twelve_days_show_the_address_to_one_entry_which_is_never_an_exit() {
    let (gateways, _taps, person) = user(["CH"; 7].map(gateway).into()).await;
    let (mut seen, mut exits) = (BTreeSet::new(), BTreeSet::new());
    for _ in 0..12 {
        let [entry, exit] = visit(&gateways, &person).await;
        seen.insert(entry);
        exits.insert(exit);
        let_hours_pass(&person, 27);
    }
    assert!(seen.len() == 1 && seen.is_disjoint(&exits), "{seen:?} and {exits:?}");
    // Twelve draws among five agree once in 49 million runs.
    assert!(exits.len() > 1, "no day has passed");
    assert_eq!(entries(&person).len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_entry_is_replaced_for_one_ticket_until_the_key_at_the_second_ends() {
    let (gateways, taps, person) = user(Vec::from_iter((0..5).map(|_| paid("CH", None)))).await;
    give(&person, [50, 50]).await;
    let [first, exit] = visit(&gateways, &person).await;
    taps[first].cut(Cut::Port);
    let [second, same_exit] = visit(&gateways, &person).await;
    assert_eq!((same_exit, person.left().await), (exit, [48, 49]));
    assert_eq!(entries(&person), [first, second].map(|number| identity(&gateways, number)));

    taps[first].cut(Cut::Nowhere);
    let_hours_pass(&person, 1);
    assert_eq!(visit(&gateways, &person).await, [second, exit]);
    let_hours_pass(&person, 27);
    let [entry, exit] = visit(&gateways, &person).await;
    assert!(entry == first && exit != second, "{entry} and {exit}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_machine_that_was_offline_keeps_its_entry_and_its_exit() {
    let (gateways, taps, person) = user(["CH"; 6].map(gateway).into()).await;
    let pair = visit(&gateways, &person).await;
    taps.iter().for_each(|tap| tap.cut(Cut::Port));
    person.types("connect").await;
    person.sees(|status| status.avoided.len() >= 2).await;
    // The entry first, or it would really be down for a moment.
    taps[pair[0]].cut(Cut::Nowhere);
    taps.iter().for_each(|tap| tap.cut(Cut::Nowhere));
    assert_eq!(visit(&gateways, &person).await, pair);
    assert_eq!(entries(&person), [identity(&gateways, pair[0])]);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_users_connect_while_a_third_of_the_gateways_is_down() {
    let (gateways, taps, _) = user(["CH"; 6].map(gateway).into()).await;
    taps[..2].iter().for_each(|tap| tap.cut(Cut::Port));
    let newcomer = async |_| {
        let person =
            Person::new(env!("CARGO_BIN_EXE_nym-vpnc").into(), |folder| gateways.network.env_file(folder), None);
        person.types("gateway set --entry-random --exit-random").await;
        person.connects().await;
        person.types("disconnect").await;
    };
    futures::future::join_all((0..6).map(newcomer)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_that_reaches_no_exit_is_told_of_two_however_often_it_is_tried() {
    let (_gateways, taps, person) = user(["CH", "JP", "JP", "JP", "JP", "JP"].map(gateway).into()).await;
    person.types("gateway set --entry-country CH").await;
    let exits = &taps[1..];
    exits.iter().for_each(|tap| tap.cut(Cut::Port));
    let tried = || exits.iter().filter(|tap| tap.connections_seen() > 0).count();
    for _ in 0..2 {
        taps[ENTRY].cut(Cut::Nowhere);
        person.types("connect").await;
        let is_limited =
            |status: &Status| matches!(&status.state, State::Waiting { reason } if reason.contains("two exits"));
        person.sees(|status| is_limited(status) && taps[ENTRY].connections_seen() >= 5).await;
        person.types("disconnect").await;
        assert_eq!(tried(), 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paid_entry_of_a_release_without_the_list_serves_until_its_key_ends() {
    let (gateways, _taps, person) = user(Vec::from_iter((0..6).map(|_| paid("CH", None)))).await;
    give(&person, [50, 50]).await;
    let pair = visit(&gateways, &person).await;
    for _ in 0..3 {
        std::fs::remove_file(list_file(&person)).unwrap();
        assert_eq!(visit(&gateways, &person).await, pair);
    }
    assert_eq!(person.left().await, [49; 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_becomes_the_exit_at_once_if_the_user_names_it() {
    let (gateways, _taps, person) = user(["CH"; 5].map(gateway).into()).await;
    let entry = identity(&gateways, visit(&gateways, &person).await[0]);
    person.types(&format!("gateway set --exit-id {entry}")).await;
    let exit = person.connects().await.exit.unwrap();
    assert!(exit.identity == entry && exit.warning.unwrap().contains("both entry and exit"));
    assert!(!entries(&person).contains(&entry));
}

#[tokio::test(flavor = "multi_thread")]
async fn gateways_of_one_operator_are_a_pair_only_if_the_user_allows_it() {
    let mut configs = ["CH", "JP"].map(gateway);
    for (config, name) in configs.iter_mut().zip(["acme", "ACME"]) {
        config.vpn.as_mut().unwrap().operator = Some(name.to_owned());
    }
    let (_gateways, person) = world(configs.into(), None).await;
    person.fails("connect --wait", 9, "have the same operator").await;
    person.types("gateway set --allow-related").await;
    person.connects().await;
    person.fails("gateway set --exit-country CH", 9, "are the same node").await;
}
