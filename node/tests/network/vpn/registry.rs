//! The rules of the registry that take hours, or a client that proves nothing.

use std::time::Duration;

use nym_exits::tunnels::{Kind, Usage};
use nym_node::machines::{Applicant, Place, Proof, Registry, Unserved};
use rand::rngs::OsRng;

const NOW: Duration = Duration::ZERO;
const HOUR: Duration = Duration::from_secs(3600);

#[test]
fn of_two_who_register_one_key_it_belongs_to_who_proves_it() {
    let mut registry = Registry::new(1);
    let mut admit =
        |proof, idle| registry.admit(&applicant(1, proof), idle, &mut OsRng).map(|peer| peer.psk.unwrap()[0]);
    assert_eq!(admit(Proof::None, NOW), Err(Unserved::Unknown));
    assert_eq!([admit(Proof::Psk([1; 32]), NOW), admit(Proof::Psk([1; 32]), NOW)], [Ok(1); 2]);
    assert_eq!(admit(Proof::Psk([2; 32]), NOW), Err(Unserved::KeyTaken));
    assert_eq!(admit(Proof::Psk([2; 32]), HOUR), Ok(2));
    assert_eq!(admit(Proof::PrivateKey { psk: Some([3; 32]), offered: None }, NOW), Ok(3));
    assert_eq!(admit(Proof::None, NOW), Ok(3));
    assert_eq!(admit(Proof::Psk([2; 32]), HOUR), Err(Unserved::KeyTaken));
}

#[test]
fn a_place_has_one_peer_and_none_is_the_gateways() {
    let mut registry = Registry::new(3);
    let mut gets = |key, place| {
        let applicant = applicant(key, Proof::PrivateKey { psk: None, offered: Some(Place(place)) });
        registry.admit(&applicant, NOW, &mut OsRng).map(|peer| peer.place == Place(place))
    };
    assert_eq!([gets(1, 7), gets(2, 7), gets(3, 1), gets(4, 8)], [Ok(true), Ok(false), Ok(false), Err(Unserved::Full)]);
}

#[test]
fn a_balance_waits_a_week_for_its_peer_and_gives_way_to_nobody() {
    let mut registry = Registry::new(3);
    for key in 1..=3 {
        registry.admit(&applicant(key, Proof::Psk([0; 32])), NOW, &mut OsRng).unwrap();
    }
    registry.note([1; 32], 1000);
    let usage = |(key, idle)| ([key; 32], Usage { balance: 0, received: 1, sent: 1, idle });
    let usages = || Vec::from([(1, 2 * HOUR), (2, HOUR), (3, NOW)].map(usage));
    assert_eq!(registry.dispensable(usages()), [[2; 32]]);
    let mut forgotten = Vec::new();
    for hour in 1..1000 {
        for key in registry.grow_old(usages()) {
            registry.remove(key);
            forgotten.push((key[0], hour));
        }
    }
    assert_eq!(forgotten, [(2, 24), (1, 168)]);
    assert!(registry.dispensable(usages()).is_empty());
}

fn applicant(key: u8, proof: Proof) -> Applicant {
    Applicant { key: [key; 32], kind: Kind::Entry, proof }
}
