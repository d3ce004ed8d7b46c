//! What the usual messages cost stands in `contracts/gas.json`, so that a commit shows what it changes. After a change run these
//! tests with `NYM_WRITE_GAS=1`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use cosmrs::AccountId;
use cosmwasm_std::{Addr, Empty, SubMsg, wasm_execute};
use engines::engine::OnChain;
use engines::local::Local;
use nym_contract_scenarios::Engine;
use nym_contract_scenarios::mixnet::{Mixnet, NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::quorum::{PRICE, QuorumDeployment};
use nyxd_client::ecash::contract::msg::ExecuteMsg as EcashMsg;
use nyxd_client::mixnet::contract::msg::{DelegatorOnBehalf, ExecuteMsg};
use nyxd_client::mixnet::contract::types::{NodeId, Role};
use serde_json::json;

use crate::contract_scenarios::gas::gas_of;
use crate::contract_scenarios::on_nyxlet;

const PLEDGE: u128 = 100_000_000;

/// Gas of whole transactions, by what they do.
type Record = BTreeMap<String, u64>;

#[test]
fn the_recorded_gas_is_that_of_the_code() {
    let measured = measure(0);
    if std::env::var_os("NYM_WRITE_GAS").is_some() {
        fs::write(repository().join("contracts/gas.json"), format!("{:#}\n", json!(measured))).unwrap();
    }
    // Another compiler makes other instructions.
    assert_recorded(&measured, 1);
}

#[test]
fn five_hundred_delegations_on_a_node_change_no_gas() {
    assert_recorded(&measure(500), 2);
}

/// Sums and counters have more digits, which are paid for. One step for each delegation would cost three million gas.
#[test]
#[ignore = "takes minutes; scripts/test --all runs it"]
fn a_hundred_thousand_delegations_on_a_node_change_no_gas() {
    assert_recorded(&measure(100_000), 2);
}

/// The limit is that of upstream's chain. Our `nyxd` takes more, but above about 1,320 KiB the compressed code no longer fits into a
/// request for a simulation.
#[test]
fn contracts_keep_to_their_sizes() {
    let files = fs::read_dir(repository().join("target/contracts")).unwrap().map(|entry| entry.unwrap().path());
    let contracts: Vec<_> = files.filter(|file| file.extension().is_some_and(|ending| ending == "wasm")).collect();
    assert!(contracts.len() >= 7, "run scripts/contracts first");
    for file in contracts {
        let size = file.metadata().unwrap().len();
        assert!(size <= 1_286_144, "{} has {size} bytes, which upstream's chain refuses", file.display());
    }
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

#[allow(clippy::print_stdout, reason = "the figures, for who asks with --nocapture")]
fn assert_recorded(measured: &Record, percent: u64) {
    println!("{measured:?}");
    let recorded: Record = serde_json::from_slice(&fs::read(repository().join("contracts/gas.json")).unwrap()).unwrap();
    assert!(recorded.keys().eq(measured.keys()));
    for ((what, now), before) in measured.iter().zip(recorded.into_values()) {
        assert!(
            now.abs_diff(before) * 100 <= before * percent,
            "{what} costs {now} gas, not {before}: NYM_WRITE_GAS=1 records it"
        );
    }
}

/// Everything is done to node 1, which has a hundred delegations and `more`.
fn measure(more: u32) -> Record {
    let mut engine = on_nyxlet();
    let (funder, code) = (engine.account("funder", &[]), engine.store_artefact("foreign/probe"));
    let proxy = engine.instantiate(&funder, code, br#"{"steps":[]}"#, &[], None).unwrap();
    let mut deployed = Mixnet::deploy_with(&mut engine, |message| message.vesting_contract_address = proxy.to_string());
    let mixnet = &mut deployed;
    let (_, node_id) = mixnet.bond(1, PLEDGE, usual_costs());
    for batch in 1..=more / 100 {
        queue_a_hundred(mixnet, &proxy, batch);
        if batch.is_multiple_of(5) {
            mixnet.turn(&[]);
        }
    }

    let mut record = Record::new();
    let mut note = |what: &str, gas| record.insert(what.to_owned(), gas);
    queue_a_hundred(mixnet, &proxy, 0);
    mixnet.begin();
    note("reconcile 100", gas_of(mixnet, |mixnet| drop(mixnet.reconcile())));
    assert_eq!(mixnet.rewarding(node_id).unique_delegations, 100 + more);
    let (sizes, mut numbers) = (mixnet.params().rewarded_set, 1..=240);
    let lists: [(Role, Vec<NodeId>); 6] = Role::IN_ORDER_OF_ASSIGNMENT
        .map(|role| (role, (0..sizes.maximum_role_count(role)).map(|_| numbers.next().unwrap()).collect()));
    assert_eq!(numbers.next(), None);
    note(
        "assign 240",
        lists.iter().map(|(role, nodes)| gas_of(mixnet, |mixnet| drop(mixnet.assign(*role, nodes)))).sum(),
    );

    let user = mixnet.account("user", 3 * PLEDGE);
    let (bond, _) = mixnet.bond_message(&user, 2, PLEDGE, usual_costs());
    for (what, message) in [("bond", bond), ("delegate", ExecuteMsg::Delegate { node_id })] {
        note(what, gas_of(mixnet, |mixnet| drop(mixnet.takes(&user, &message, &[nym(PLEDGE)]))));
    }
    mixnet.begin();
    note("reward_node", gas_of(mixnet, |mixnet| drop(mixnet.reward(node_id, "0.97", "0.0087719298245614"))));
    mixnet.reward(240, "0", "0");
    mixnet.finish(&[]);
    note("undelegate", gas_of(mixnet, |mixnet| drop(mixnet.takes(&user, &ExecuteMsg::Undelegate { node_id }, &[]))));
    mixnet.begin();
    note("reconcile an undelegation", gas_of(mixnet, |mixnet| drop(mixnet.reconcile())));

    let mut quorum = QuorumDeployment::deploy(&mut engine, 1);
    let (before, identity_key) = (quorum.engine.gas_used(), NodeIdentity::number(1).to_base58());
    quorum.ecash_takes(&user, &EcashMsg::DepositTicketBookFunds { identity_key }, &[nym(PRICE)]);
    note("deposit", engine.gas_used() - before);
    record
}

/// Delegations of a hundred owners in one transaction, through a contract that stands in the vesting contract's place.
fn queue_a_hundred(mixnet: &mut Mixnet<'_, OnChain<Local>>, proxy: &Addr, batch: u32) {
    let steps = (batch * 100..).take(100).map(|number| {
        let delegate = AccountId::new("n", &number.to_be_bytes().repeat(5)).unwrap().to_string();
        let message = ExecuteMsg::DelegateToMixnodeOnBehalf(DelegatorOnBehalf { mix_id: 1, delegate });
        json!({"sub": {"sub": SubMsg::<Empty>::new(wasm_execute(&mixnet.contract, &message, vec![nym(PLEDGE)]).unwrap())}})
    });
    let script = json!({"steps": steps.collect::<Vec<_>>()}).to_string();
    mixnet.engine.execute(&mixnet.treasury, proxy, script.as_bytes(), &[nym(100 * PLEDGE)]).unwrap();
}
