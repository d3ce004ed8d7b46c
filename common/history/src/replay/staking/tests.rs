//! Conversions of vested stake on upstream's contract, which no longer lets a test create such stake.

use serde_json::json;

use super::*;
use crate::batch::{Batch, Progress};
use crate::stakes::Stakes;
use crate::{Call, Contracts};

const NODE_ID: NodeId = 7;

/// One node, whose pledge and delegations have these principals.
fn replay(positions: &[(Key, i128)]) -> Replay {
    let contracts = Contracts {
        denom: "unym".into(),
        mixnet: "mixnet".into(),
        vesting: "vesting".into(),
        ecash: String::new(),
        fee_collector: String::new(),
        distribution: String::new(),
    };
    let mut replay = Replay {
        contracts,
        progress: Progress::default(),
        stakes: Stakes::default(),
        batch: Batch::default(),
        commits: 0,
    };
    for (key, principal) in positions {
        let add = if key.is_operator { Node::pledge } else { Node::delegate };
        assert!(replay.change(key, |node, position| add(node, position, *principal)).is_some());
    }
    replay
}

/// `merges` has an item for each delegation that the contract has converted.
fn send(replay: &mut Replay, sender: &str, request: &Value, merges: &[bool]) {
    let event = |merges: &bool| {
        let attributes = [
            ("_contract_address", "mixnet".into()),
            (MIX_ID, NODE_ID.to_string()),
            ("existing_liquid", merges.to_string()),
        ];
        let attributes = attributes.map(|(key, value)| (key.to_owned(), value)).to_vec();
        Event { kind: format!("wasm-{DELEGATION_MIGRATION}"), attributes }
    };
    let events = Vec::from_iter(merges.iter().map(event));
    let call = Call { sender: sender.into(), contract: "mixnet".into(), message: request.to_string().into_bytes() };
    replay.apply_message(&mut Message::new(&events, Some(&call), &replay.contracts.clone()));
    assert_eq!(replay.progress.coverage.differences, 0, "{request}");
}

fn delegation(owner: &str, is_vested: bool) -> Key {
    Key::delegator(NODE_ID, owner, is_vested)
}

fn principals(replay: &Replay, owner: &str) -> [i128; 2] {
    [false, true].map(|is_vested| replay.stakes.position(&delegation(owner, is_vested)).principal)
}

#[test]
fn converting_a_delegation_that_does_not_exist_changes_nothing() {
    let mut replay = replay(&[(delegation("a", false), 100), (delegation("b", true), 20)]);
    send(&mut replay, "a", &json!({"migrate_vested_delegation": {"mix_id": NODE_ID, "owner": "b"}}), &[]);
    assert_eq!([principals(&replay, "a"), principals(&replay, "b")], [[100, 0], [0, 20]]);
    assert!(replay.batch.rows.is_empty());
}

#[test]
fn the_admin_converts_the_stake_of_the_owners_that_it_names() {
    let pledge = |is_vested| Key::operator(NODE_ID, "operator", is_vested);
    let mut replay = replay(&[
        (pledge(true), 500),
        (delegation("a", true), 10),
        (delegation("b", true), 20),
        (delegation("b", false), 100),
        (delegation("c", true), 30),
    ]);
    let entry = |owner| json!({"mix_id": NODE_ID, "owner": owner});
    send(
        &mut replay,
        "admin",
        &json!({BATCH_CONVERSION: {"entries": (["none", "a", "a", "b"].map(entry))}}),
        &[false, true],
    );
    send(&mut replay, "admin", &json!({"admin_migrate_vested_delegation": entry("c")}), &[false]);
    send(&mut replay, "admin", &json!({"admin_migrate_vested_mix_node": {"owner": "operator"}}), &[]);
    assert_eq!(["a", "b", "c"].map(|owner| principals(&replay, owner)), [[10, 0], [120, 0], [30, 0]]);
    assert_eq!([false, true].map(|is_vested| replay.stakes.position(&pledge(is_vested)).principal), [500, 0]);
}
