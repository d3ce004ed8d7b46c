//! A state in the shape of the live network's migrates to our wasm (`docs/protocol/mixnet-contract.md` §5.3).

mod layout;

use cosmrs::AccountId;
use cosmwasm_std::Addr;
use engines::engine::OnChain;
use engines::local::Local;
use nym_contract_scenarios::mixnet::{Mixnet, nym, percent};
use nym_contract_scenarios::vesting::Vesting;
use nym_contract_scenarios::{Contract, Engine, samples};
use nyxd_client::mixnet::contract::msg::{ExecuteMsg, MigrateMsg, QueryMsg, SolvencyResponse, UnbondedNodeResponse};
use nyxd_client::mixnet::contract::types::Totals;
use nyxd_client::vesting::contract::msg::ExecuteMsg as VestingMsg;
use serde_json::json;

use self::layout::{DELEGATED, EARNED, Layout, Node, PLEDGE, POOL, costs, key, node};
use crate::contract_scenarios::gas::gas_of;
use crate::contract_scenarios::insolvency::assert_recovers;
use crate::contract_scenarios::on_nyxlet;
use crate::contract_scenarios::planting::{blank, plant, stored};

const OPERATOR: u128 = PLEDGE + EARNED;
const DELEGATOR: u128 = DELEGATED + DELEGATED / 10;
/// What requests in the queue add or take.
const QUEUED: u128 = 3_000_000;
/// What belongs to the delegator, who has the number 0, and to the owner of each node.
const CLAIMS: [u128; 12] = [
    3 * DELEGATOR + QUEUED,
    OPERATOR,
    OPERATOR + QUEUED,
    OPERATOR + DELEGATOR,
    OPERATOR,
    OPERATOR + QUEUED,
    OPERATOR,
    PLEDGE,
    PLEDGE + DELEGATOR,
    PLEDGE + DELEGATOR,
    0,
    PLEDGE,
];
/// Those who have staked through the vesting contract.
const VESTED: [usize; 3] = [3, 8, 9];
/// The one of them whose tokens are locked for centuries yet.
const LOCKED: usize = 3;

#[test]
fn old_nodes_are_nym_nodes_and_every_question_is_answered() {
    let mut engine = on_nyxlet();
    let (mut vesting, owners) = migrated(&mut engine, POOL + CLAIMS.iter().sum::<u128>());
    for owner in VESTED {
        samples("vesting", "query", &owners[owner]).iter().for_each(|question| drop(vesting.ask_json(question)));
    }
    let mixnet = &mut vesting.mixnet;
    for id in [0, 1, 2, 3, 7] {
        for question in samples("mixnet", "query", &owners[id]) {
            mixnet.ask_json(&question.replace(r#"_id":1"#, &format!(r#"_id":{}"#, id.max(1))));
        }
    }
    for (id, owner) in (0..).zip(&owners).skip(1) {
        let left: UnbondedNodeResponse = mixnet.ask(&QueryMsg::GetUnbondedNymNode { node_id: id });
        let found = (mixnet.details(id).map(|node| node.bond_information.owner), left.details.map(|node| node.owner));
        let owner = Some(owner.clone());
        assert_eq!(found, if [5, 9, 10].contains(&id) { (None, owner) } else { (owner, None) }, "node {id}");
    }
    for (id, host, port) in [(2, "node2.example", Some(8000)), (6, "", Some(8000)), (7, "node7.example", None)] {
        let node = mixnet.details(id).unwrap().bond_information.node;
        assert_eq!((node.host.as_str(), node.custom_http_port), (host, port));
    }
    assert_eq!(mixnet.details(2).unwrap().pending_changes.pledge_change, Some(901));
    assert_eq!(mixnet.ask_json(r#"{"get_key_rotation_id":{}}"#), r#"{"rotation_id":96}"#);
    assert_eq!(mixnet.checked_totals().nodes, 8);

    let once = stored(mixnet.engine, &mixnet.contract);
    for old in ["mnn", "mno", "mni", "mns", "pmc", "ubm", "umo", "umi", "gt", "gto", "lgidr"] {
        assert!(!once.keys().any(|left| left.starts_with(&key(&[old.as_bytes(), b""]))), "{old}");
    }
    mixnet.migrate(&MigrateMsg::default()).unwrap();
    assert_eq!(stored(mixnet.engine, &mixnet.contract), once);

    // The epoch that was in progress pays a mixnode and a gateway, and executes the old queue.
    mixnet.begin();
    for id in [2, 7] {
        let before = mixnet.rewarding(id).operator;
        mixnet.reward(id, "1", "0.004");
        assert!(mixnet.rewarding(id).operator > before);
    }
    mixnet.finish(&[]);
    let pledges = [2, 4, 6].map(|id| mixnet.details(id).map(|node| node.bond_information.original_pledge));
    assert_eq!(pledges, [Some(nym(PLEDGE + QUEUED)), None, Some(nym(PLEDGE - QUEUED))]);
    assert_eq!(mixnet.rewarding(2).cost_params.profit_margin_percent, percent("0.3"));
}

#[test]
fn everybody_leaves_with_exactly_what_was_theirs() {
    let mut engine = on_nyxlet();
    let (mut vesting, owners) = migrated(&mut engine, POOL + CLAIMS.iter().sum::<u128>());
    let solvency: SolvencyResponse = vesting.mixnet.ask(&QueryMsg::GetSolvency {});
    assert_eq!(solvency.balance, nym(POOL + solvency.owed.amount.u128()));
    vesting.mixnet.turn(&[]);
    for id in [1, 2, 6, 7, 11] {
        vesting.mixnet.takes(&owners[id], &ExecuteMsg::UnbondNymNode {}, &[]);
    }
    for node_id in [2, 5, 10] {
        vesting.mixnet.takes(&owners[0], &ExecuteMsg::Undelegate { node_id }, &[]);
    }
    vesting.takes(&owners[3], &VestingMsg::UnbondMixnode {});
    vesting.takes(&owners[8], &VestingMsg::UnbondGateway {});
    for id in VESTED {
        vesting.takes(&owners[id], &VestingMsg::UndelegateFromMixnode { mix_id: 1, on_behalf_of: None });
    }
    vesting.mixnet.turn(&[]);
    let mut free = CLAIMS;
    free[LOCKED] -= PLEDGE + DELEGATED;
    let withdraw = |amount| VestingMsg::WithdrawVestedCoins { amount: nym(amount) };
    for id in VESTED {
        vesting.refuses(&owners[id], &withdraw(free[id] + 1), &[], "can be spent now");
        vesting.takes(&owners[id], &withdraw(free[id]));
        assert_eq!(vesting.standing(&owners[id]), [0, CLAIMS[id] - free[id], 0, free[id]]);
    }
    let Vesting { mut mixnet, contract } = vesting;
    assert_eq!(owners.map(|owner| mixnet.balance(&owner)), free);
    assert_eq!(
        [mixnet.contract.clone(), contract].map(|contract| mixnet.balance(&contract)),
        [POOL, PLEDGE + DELEGATED]
    );
    assert_eq!(mixnet.checked_totals(), Totals::default());
}

/// Even the refunds that the migration itself makes fail here, and stay owed.
#[test]
fn an_insolvent_state_migrates_and_recovers() {
    let mut engine = on_nyxlet();
    let (Vesting { mut mixnet, .. }, owners) = migrated(&mut engine, 1);
    assert_recovers(&mut mixnet, CLAIMS.iter().sum::<u128>() - 1);
    mixnet.takes(&owners[5], &ExecuteMsg::WithdrawUnpaid { owner: None }, &[]);
    assert_eq!(mixnet.balance(&owners[5]), CLAIMS[5]);
}

/// All of it is one transaction, so whoever migrates has to know what it needs.
#[test]
#[allow(clippy::print_stdout, reason = "the figure, for who asks with --nocapture")]
fn six_hundred_old_records_migrate_within_the_gas_that_is_documented() {
    let mut engine = on_nyxlet();
    let mut mixnet = blank_mixnet(&mut engine);
    let mut layout = Layout::mixnet(&mixnet.admin, &mixnet.admin, 600);
    for (id, add) in (1..=600u32).zip([Layout::mixnode, Layout::gateway, Layout::unbonded_mixnode].iter().cycle()) {
        let owner = Addr::unchecked(AccountId::new("n", &id.to_be_bytes().repeat(5)).unwrap());
        add(&mut layout, &node(id, &owner));
    }
    plant(mixnet.engine, &mixnet.admin, &mixnet.contract, &layout.0);
    let gas = gas_of(&mut mixnet, |mixnet| mixnet.migrate(&MigrateMsg::default()).unwrap());
    println!("{gas} gas");
    assert!(gas < 600 * 100_000, "{gas}");
    assert_eq!(mixnet.ask::<Totals>(&QueryMsg::GetTotals {}).nodes, 400);
}

fn blank_mixnet(engine: &mut OnChain<Local>) -> Mixnet<'_, OnChain<Local>> {
    let admin = engine.account("admin", &[nym(2 * POOL)]);
    let (contract, code) = (blank(engine, &admin), engine.store(Contract::Mixnet));
    Mixnet { engine, contract, code, validator: admin.clone(), treasury: admin.clone(), admin }
}

/// Both contracts after their migration, and the owners of [`CLAIMS`].
fn migrated(engine: &mut OnChain<Local>, balance: u128) -> (Vesting<'_, OnChain<Local>>, [Addr; 12]) {
    let owners = std::array::from_fn(|id| engine.account(&format!("owner {id}"), &[]));
    let mut mixnet = blank_mixnet(engine);
    let contract = blank(mixnet.engine, &mixnet.admin);
    let mut accounts = Layout::vesting(&mixnet.admin, &mixnet.contract);
    for ((id, owner), pledges) in (1..).zip(VESTED).zip([b"bnd", b"gtw", b"gtw"]) {
        accounts.account(id, &owners[owner], pledges, if owner == LOCKED { 10_000_000_000 } else { 7_776_000 });
    }
    plant(mixnet.engine, &mixnet.admin, &contract, &accounts.0);
    plant(mixnet.engine, &mixnet.admin, &mixnet.contract, &registry(&mixnet.admin, &contract, &owners).0);
    mixnet.fund(balance);
    let code = mixnet.engine.store(Contract::Vesting);
    mixnet.engine.migrate(&mixnet.admin, &contract, code, b"{}").unwrap();
    mixnet.migrate(&MigrateMsg::default()).unwrap();
    (Vesting { mixnet, contract }, owners)
}

fn registry(admin: &Addr, vesting: &Addr, owners: &[Addr; 12]) -> Layout {
    let (mut layout, proxy) = (Layout::mixnet(admin, vesting, 10), Some(vesting));
    let node = |id: u8| node(id.into(), &owners[usize::from(id)]);
    layout.nym_node(&node(1));
    layout.mixnode(&node(2));
    layout.mixnode(&Node { proxy, ..node(3) });
    layout.mixnode(&Node { is_unbonding: true, ..node(4) });
    layout.mixnode(&Node { identity: node(1).identity, ..node(5) });
    layout.mixnode(&Node { host: "a".repeat(5000), ..node(6) });
    layout.gateway(&node(7));
    layout.gateway(&Node { proxy, ..node(8) });
    layout.gateway(&Node { proxy, identity: node(2).identity, ..node(9) });
    layout.unbonded_mixnode(&node(10));
    // No number was set aside for this one.
    layout.gateway(&node(11));
    layout.0.remove(&key(&[b"lgidr", node(11).identity.as_bytes()]));
    layout.stakes(1, OPERATOR, &VESTED.map(|id| (&owners[id], proxy)));
    for (id, operator) in [(2, OPERATOR), (5, OPERATOR), (10, 0)] {
        layout.stakes(id, operator, &[(&owners[0], None)]);
    }

    let queue = [
        json!({"mixnode_pledge_more": {"mix_id": 2, "amount": nym(QUEUED)}}),
        json!({"mixnode_pledge_more": {"mix_id": 5, "amount": nym(QUEUED)}}),
        json!({"mixnode_decrease_pledge": {"mix_id": 6, "decrease_by": nym(QUEUED)}}),
        json!({"unbond_mixnode": {"mix_id": 4}}),
        json!({"delegate": {"owner": owners[0], "node_id": 2, "amount": nym(QUEUED), "proxy": null}}),
    ];
    for (id, kind) in (901u32..).zip(queue) {
        layout.put(&[b"pee", &id.to_be_bytes()], &json!({"created_at": 9, "kind": kind}));
        layout.put(&[b"eic"], &json!(id));
    }
    for (id, event) in [(2u32, 901), (5, 902), (6, 903)] {
        layout.put(&[b"pmc", &id.to_be_bytes()], &json!({"pledge_change": event}));
    }
    let kind = json!({"change_mix_cost_params": {"mix_id": 2, "new_costs": costs("0.3")}});
    layout.put(&[b"pie", &41u32.to_be_bytes()], &json!({"created_at": 9, "kind": kind}));
    layout.put(&[b"iic"], &json!(41));
    layout
}
