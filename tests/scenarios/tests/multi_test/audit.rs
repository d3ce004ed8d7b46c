//! The 19 findings of Oak Security's audit of the reference's mixnet and vesting contracts (March 2023), each tried on ours.
//! Each has a test here, an entry in [`SCENARIOS`], or both.

use cosmwasm_std::Addr;
use nym_contract_scenarios::mixnet::{self, Mixnet, NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::vesting::{self, Vesting};
use nym_contract_scenarios::{Engine, MultiTest, samples};
use nym_mixnet_contract::msg::{DelegatorOnBehalf, ExecuteMsg};
use nym_mixnet_contract::signing::SigningPayload;
use nym_mixnet_contract::types::{ActiveSetUpdate, MixNode};
use nym_vesting_contract::msg::ExecuteMsg as VestingMsg;

const PLEDGE: u128 = 100_000_000;

/// Numbers of findings, and the scenarios that cover them. Those run with all other scenarios, on every engine.
const SCENARIOS: &[(u8, &str)] = &[
    // Keys of owner and proxy do not collide.
    (6, "delegations::two_delegations_of_one_owner"),
    // The owner controls a bond made by proxy.
    (8, "nodes::a_bonded_node"),
    // A long queue does not exhaust an epoch.
    (11, "epochs::reconciling_in_steps"),
    (11, "delegations::one_account_cannot_fill_the_queue"),
    // No nym-api is a single point of failure.
    (13, "rewarders::members_take_turns"),
    (13, "rewarders::a_rewarder_that_crawls_is_relieved"),
    (13, "rewarders::rewards_and_roles_are_checked"),
    // Lengths of zero are refused.
    (14, "refusals::of_instantiation"),
    // Ownership can be transferred.
    (15, "admin::handover_in_two_steps"),
    (15, "changes::another_owner_and_identity"),
];

#[test]
fn the_scenarios_that_cover_findings_exist() {
    let all = mixnet::scenarios::<MultiTest>().into_iter().chain(vesting::scenarios());
    let names: Vec<_> = all.map(|scenario| scenario.name).collect();
    for (finding, name) in SCENARIOS {
        assert!(names.contains(name), "finding {finding} has lost its scenario {name}");
    }
}

/// Finding 1: a failing event blocks no epoch.
#[test]
fn a_vesting_contract_that_refuses_payments_stops_no_epoch() {
    vesting::a_refused_message_stops_no_epoch(&mut MultiTest::default(), |vesting, mixnet| {
        vesting.mixnet.engine.set_raw(&vesting.contract, b"mix", &serde_json::to_vec(mixnet).unwrap());
    });
}

/// Both contracts, node 1 with its operator, and the owner of a vesting account.
fn with_a_node(test: impl FnOnce(&mut Vesting<MultiTest>, &Addr, &Addr)) {
    let mut engine = MultiTest::default();
    let mut vesting = Vesting::deploy(&mut engine);
    let (operator, _) = vesting.mixnet.bond(1, PLEDGE, usual_costs());
    let owner = vesting.create("owner", 2 * PLEDGE);
    test(&mut vesting, &operator, &owner);
}

fn delegate(amount: u128) -> VestingMsg {
    VestingMsg::DelegateToMixnode { mix_id: 1, amount: nym(amount), on_behalf_of: None }
}

fn is_unknown(mixnet: &mut Mixnet<MultiTest>, sender: &Addr, name: &str) -> bool {
    mixnet.execute_json(sender, &format!(r#"{{"{name}":{{}}}}"#), &[]).unwrap_err().contains("unknown variant")
}

/// There are no families. What else binds two accounts, a handover, needs both.
#[test]
fn oak_02_no_node_is_forced_into_a_family() {
    with_a_node(|Vesting { mixnet, .. }, operator, other| {
        assert!(is_unknown(mixnet, other, "join_family") && is_unknown(mixnet, other, "join_family_on_behalf"));
        mixnet.execute(other, &ExecuteMsg::AcceptNode { node_id: 1 }, &[]).unwrap_err();
        mixnet.takes(operator, &ExecuteMsg::OfferNode { to: Some(other.to_string()) }, &[]);
        assert_eq!(mixnet.details(1).unwrap().bond_information.owner, *operator);
    });
}

#[test]
fn oak_03_tracking_an_undelegation_is_bounded() {
    with_a_node(|vesting, _, owner| {
        let taken = (0..40).filter(|_| {
            vesting.mixnet.engine.advance_time(1);
            vesting.execute(owner, &delegate(1), &[]).is_ok()
        });
        assert_eq!(taken.count(), 25);
    });
}

#[test]
fn oak_04_a_bond_on_behalf_cannot_be_front_run() {
    with_a_node(|vesting, _, owner| {
        let (thief, seen) = (vesting.create("thief", PLEDGE), vesting.bond_message(owner, 2, PLEDGE));
        vesting.refuses(&thief, &seen, &[], "signature");
        for part in 0..3 {
            let mut altered = seen.clone();
            let VestingMsg::BondNymNode { node, cost_params, amount, .. } = &mut altered else { unreachable!() };
            match part {
                0 => node.host.push('0'),
                1 => cost_params.interval_operating_cost = nym(1),
                _ => *amount = nym(PLEDGE + 1),
            }
            vesting.refuses(owner, &altered, &[], "signature");
        }
        vesting.takes(owner, &seen);
    });
}

#[test]
fn oak_05_signatures_cannot_be_replayed() {
    with_a_node(|Vesting { mixnet, .. }, _, _| {
        let (sender, identity, funds) = (mixnet.account("sender", PLEDGE), NodeIdentity::number(2), [nym(PLEDGE)]);
        let (node, cost_params) = (identity.node(), usual_costs());
        let (host, identity_key) = (node.host.clone(), identity.to_base58());
        let (sphinx_key, version) = Default::default();
        let old = MixNode { host, mix_port: 1, verloc_port: 2, http_api_port: 3, sphinx_key, identity_key, version };
        let of_another_type = SigningPayload::mixnode_bonding(0, sender.clone(), nym(PLEDGE), old, usual_costs());
        let owner_signature = identity.sign(&of_another_type);
        mixnet.refuses(&sender, &ExecuteMsg::BondNymNode { node, cost_params, owner_signature }, &funds, "signature");

        let (bond, _) = mixnet.bond_message(&sender, 2, PLEDGE, usual_costs());
        mixnet.takes(&sender, &bond, &funds);
        mixnet.takes(&sender, &ExecuteMsg::UnbondNymNode {}, &[]);
        mixnet.turn(&[]);
        mixnet.refuses(&sender, &bond, &funds, "signature");
    });
}

/// The key is still the XOR of both, but nobody chooses the proxy: owner and proxy swapped would give the same one.
#[test]
fn oak_06_keys_of_owner_and_proxy_do_not_collide() {
    with_a_node(|vesting, _, owner| {
        vesting.takes(owner, &delegate(5));
        vesting.mixnet.turn(&[]);
        let swapped = DelegatorOnBehalf { mix_id: 1, delegate: vesting.contract.to_string() };
        vesting.mixnet.refuses(
            owner,
            &ExecuteMsg::UndelegateFromMixnodeOnBehalf(swapped),
            &[],
            "only the vesting contract",
        );
    });
}

#[test]
fn oak_07_delegations_of_one_block_do_not_overwrite_each_other() {
    with_a_node(|vesting, _, owner| {
        vesting.takes(owner, &delegate(5));
        vesting.takes(owner, &delegate(7));
        let second = vesting.mixnet.engine.block_time();
        let question =
            format!(r#"{{"get_delegation":{{"address":"{owner}","mix_id":1,"block_timestamp_secs":{second}}}}}"#);
        assert!(vesting.ask_json(&question).contains(r#""amount":"12""#));
    });
}

/// Through the vesting contract at any time, and without it once nothing is locked.
#[test]
fn oak_08_the_owner_controls_a_bond_made_by_proxy() {
    with_a_node(|vesting, _, owner| {
        vesting.takes(owner, &vesting.bond_message(owner, 2, PLEDGE));
        vesting.mixnet.wait(5);
        vesting.mixnet.takes(owner, &ExecuteMsg::MigrateVestedMixNode {}, &[]);
        vesting.mixnet.takes(owner, &ExecuteMsg::UnbondNymNode {}, &[]);
        vesting.mixnet.turn(&[]);
        assert_eq!(vesting.mixnet.balance(owner), PLEDGE);
    });
}

/// There are no families; the members that a node does have, its delegators, leave in bounded parts.
#[test]
fn oak_09_leaving_does_not_iterate_all_members() {
    with_a_node(|Vesting { mixnet, .. }, operator, _| {
        assert!(is_unknown(mixnet, operator, "leave_family"));
        (0..103).for_each(|number| drop(mixnet.delegate(&number.to_string(), 1, 1)));
        mixnet.turn(&[]);
        mixnet.takes(operator, &ExecuteMsg::UnbondNymNode {}, &[]);
        mixnet.turn(&[]);
        mixnet.takes(operator, &ExecuteMsg::ReturnDelegations { node_id: 1, limit: Some(u32::MAX) }, &[]);
        assert_eq!(mixnet.rewarding(1).unique_delegations, 3);
    });
}

#[test]
fn oak_10_reordering_transactions_extracts_no_reward() {
    with_a_node(|Vesting { mixnet, .. }, _, _| {
        let patient = mixnet.delegate("patient", 1, 1000 * PLEDGE);
        mixnet.turn(&[1]);
        mixnet.wait(1);
        let hasty = mixnet.delegate("hasty", 1, 1000 * PLEDGE);
        mixnet.begin();
        let early = ExecuteMsg::ReconcileEpochEvents { limit: None };
        mixnet.execute(&mixnet.validator.clone(), &early, &[]).unwrap_err();
        mixnet.reward(1, "1", "0.1");
        mixnet.finish(&[]);
        let nothing = [patient, hasty].map(|who| mixnet.delegator_reward(&who, 1).amount_earned.unwrap() == nym(0));
        assert_eq!(nothing, [false, true]);
    });
}

#[test]
fn oak_12_both_contracts_store_their_cw2_version() {
    with_a_node(|Vesting { mixnet, contract }, _, _| {
        for (address, name) in [(&mixnet.contract, "mixnet"), (&*contract, "vesting")] {
            let stored = mixnet.engine.query_raw(address, b"contract_info").unwrap();
            let version: cw2::ContractVersion = cosmwasm_std::from_json(stored).unwrap();
            assert_eq!(version.contract, format!("crate:nym-{name}-contract"));
        }
    });
}

#[test]
fn oak_14_lengths_of_zero_are_refused() {
    with_a_node(|Vesting { mixnet, .. }, _, _| {
        for (epochs_in_interval, epoch_duration_secs) in [(0, 1), (1, 0)] {
            let update =
                ExecuteMsg::UpdateIntervalConfig { epochs_in_interval, epoch_duration_secs, force_immediately: false };
            mixnet.refuses(&mixnet.admin.clone(), &update, &[], "at least one");
        }
    });
}

/// A rewarder may still leave a layer empty: the epochs of a network with two nodes have to end as well.
#[test]
fn oak_16_no_setting_leaves_a_layer_empty() {
    with_a_node(|Vesting { mixnet, .. }, _, _| {
        for mixnodes in 0..=3 {
            let update = ActiveSetUpdate { entry_gateways: 1, exit_gateways: 1, mixnodes };
            let message = ExecuteMsg::UpdateActiveSetDistribution { update, force_immediately: true };
            assert_eq!(mixnet.execute(&mixnet.admin.clone(), &message, &[]).is_ok(), mixnodes == 3);
        }
    });
}

#[test]
fn oak_17_contracts_are_built_with_overflow_checks() {
    let (_, profile) = include_str!("../../../../Cargo.toml").split_once("[profile.contract]").unwrap();
    assert!(profile.lines().take_while(|line| !line.starts_with('[')).any(|line| line == "overflow-checks = true"));
    assert!(include_str!("../../../../scripts/contracts").contains("--profile contract"));
}

#[test]
fn oak_18_access_control_is_that_of_cw_controllers() {
    with_a_node(|vesting, stranger, _| {
        let (words, address) = (cw_controllers::AdminError::NotAdmin {}.to_string(), stranger.to_string());
        vesting.refuses(stranger, &VestingMsg::UpdateMixnetAddress { address: address.clone() }, &[], &words);
        vesting.mixnet.refuses(stranger, &ExecuteMsg::UpdateRewardingValidatorAddress { address }, &[], &words);
    });
}

/// Messages and questions pass through several `match`es, so the compiler does not notice one that none of them takes.
#[test]
fn oak_19_nothing_that_can_be_sent_is_not_implemented() {
    with_a_node(|Vesting { mixnet, .. }, operator, _| {
        let reached = |refusal: Option<String>| {
            let refusal = refusal.unwrap_or_default();
            for words in ["Error parsing", "nobody carries out", "has no answer"] {
                assert!(!refusal.contains(words), "{refusal}");
            }
        };
        for message in samples("mixnet", "execute", operator) {
            reached(mixnet.execute_json(operator, &message, &[]).err());
        }
        for question in samples("mixnet", "query", operator) {
            reached(mixnet.engine.query(&mixnet.contract, question.as_bytes()).err());
        }
    });
}
