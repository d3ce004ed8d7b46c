//! Refusals that no scenario meets. Some need storage that only other code, or billions of messages, could leave.

use std::fmt::Debug;
use std::time::Duration;

use cosmwasm_std::testing::{message_info, mock_dependencies, mock_env};
use cosmwasm_std::{Addr, Coin, Decimal, coin, to_json_vec};
use nym_contract_scenarios::mixnet::{Mixnet, NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::quorum::{PRICE, QuorumDeployment};
use nym_contract_scenarios::vesting::Vesting;
use nym_contract_scenarios::{Contract, Engine, Executed, HOUR, MultiTest, Refusal};
use nym_dkg_contract::msg::ExecuteMsg as DkgMsg;
use nym_ecash_contract::msg::ExecuteMsg as EcashMsg;
use nym_mixnet_contract::msg::ExecuteMsg as MixnetMsg;
use nym_mixnet_contract::state::{REWARDING, bonds};
use nym_mixnet_contract::types::{Interval, Rewarders};
use nym_vesting_contract::msg::ExecuteMsg as VestingMsg;
use serde_json::{Value, json};

const PLEDGE: u128 = 200_000_000;

#[track_caller]
fn refused<T: Debug, E: ToString>(result: Result<T, E>, words: &str) {
    let refusal = result.expect_err(words).to_string();
    assert!(refusal.contains(words), "refused with '{refusal}', not '{words}'");
}

#[track_caller]
fn reports(executed: &Executed, words: &str) {
    let mut attributes = executed.events.iter().flat_map(|event| &event.attributes);
    assert!(attributes.any(|attribute| attribute.value.contains(words)), "no '{words}' in {:?}", executed.events);
}

fn instantiate(engine: &mut MultiTest, contract: Contract, message: &Value, funds: &[Coin]) -> Result<Addr, Refusal> {
    let (sender, code) = (engine.account("admin", funds), engine.store(contract));
    engine.instantiate(&sender, code, message.to_string().as_bytes(), funds, None)
}

#[test]
fn contracts_that_would_keep_coins_are_made_without() {
    let any = MultiTest::address("any");
    let dkg = json!({"group_addr": any, "multisig_addr": any, "mix_denom": "unym", "key_size": 2});
    let ecash = json!({"group_addr": any, "multisig_addr": any, "holding_account": any, "deposit_amount": nym(PRICE)});
    for (contract, message, words) in [
        (Contract::Dkg, dkg, "this contract takes no coins"),
        (Contract::Ecash, ecash, "this message takes no coins"),
        (Contract::Vesting, json!({"mixnet_contract_address": any, "mix_denom": "unym"}), "accept funds"),
    ] {
        refused(instantiate(&mut MultiTest::default(), contract, &message, &[nym(1)]), words);
    }
}

#[test]
fn a_resharing_needs_keys_in_service() {
    const WORDS: &str = "no keys are in service that could be reshared";
    let mut engine = MultiTest::default();
    let mut quorum = QuorumDeployment::with_keys(&mut engine, 3);
    let (admin, member, key) = (quorum.admin.clone(), quorum.signers[0].clone(), b"keys_in_service");
    // A migration in the middle of a ceremony names no keys.
    let in_service = quorum.engine.query_raw(&quorum.dkg, key).unwrap();
    quorum.engine.remove_raw(&quorum.dkg, key);
    for sender in [&admin, &member] {
        quorum.dkg_refuses(sender, &DkgMsg::TriggerResharing {}, WORDS);
    }
    quorum.engine.set_raw(&quorum.dkg, key, &in_service);
    quorum.trigger(true);
    quorum.register_all(true);
    quorum.engine.remove_raw(&quorum.dkg, key);
    let metadata = DkgMsg::CommitDealingsMetadata { dealing_index: 0, chunks: vec![], resharing: true };
    quorum.dkg_refuses(&member, &metadata, WORDS);
    quorum.engine.advance_time(HOUR + 1);
    quorum.dkg_refuses(&member, &DkgMsg::AdvanceEpochState {}, WORDS);
}

#[test]
fn a_verification_key_has_to_be_readable() {
    let mut engine = MultiTest::default();
    let mut quorum = QuorumDeployment::deploy(&mut engine, 3);
    quorum.initiate();
    quorum.register_all(false);
    quorum.deal_all(3, false);
    let dealer = quorum.signers[0].clone();
    for share in [String::new(), "0OIl".to_owned(), "2".repeat(4097)] {
        let message = DkgMsg::CommitVerificationKeyShare { share, resharing: false };
        quorum.dkg_refuses(&dealer, &message, "base58 text of 1 to 4096 characters");
    }
}

#[test]
fn numbers_of_deposits_and_nodes_do_not_wrap() {
    let (mut engine, last) = (MultiTest::default(), u32::MAX.to_string());
    let mut quorum = QuorumDeployment::with_keys(&mut engine, 3);
    quorum.engine.set_raw(&quorum.ecash, b"deposit_ids", last.as_bytes());
    let buyer = quorum.engine.account("buyer", &[nym(PRICE)]);
    let identity_key = NodeIdentity::number(1).to_base58();
    let deposit = EcashMsg::DepositTicketBookFunds { identity_key };
    quorum.ecash_refuses(&buyer, &deposit, &[nym(PRICE)], "all numbers of deposits are used");

    let mut mixnet = Mixnet::deploy(&mut engine);
    mixnet.engine.set_raw(&mixnet.contract, b"nic", last.as_bytes());
    let owner = mixnet.account("owner", PLEDGE);
    let (bond, pledge) = mixnet.bond_message(&owner, 1, PLEDGE, usual_costs());
    mixnet.refuses(&owner, &bond, &[pledge], "all node numbers have been given");
}

#[test]
fn the_multisig_takes_its_deposit_and_no_other_coins() {
    let mut engine = MultiTest::default();
    let QuorumDeployment { admin, group, .. } = QuorumDeployment::deploy(&mut engine, 3);
    let message = json!({
        "group_addr": group, "coconut_bandwidth_contract_address": admin, "coconut_dkg_contract_address": admin,
        "threshold": {"absolute_percentage": {"percentage": "0.67"}}, "max_voting_period": {"time": HOUR},
        "proposal_deposit": {"amount": "5", "denom": {"native": "unym"}, "refund_failed_proposals": false},
    });
    let multisig = instantiate(&mut engine, Contract::Multisig, &message, &[]).unwrap();
    let propose = br#"{"propose":{"title":"","description":"","msgs":[]}}"#;
    refused(engine.execute(&admin, &multisig, propose, &[]), "No funds sent");

    let close = nym_multisig_contract::msg::ExecuteMsg::Close { proposal_id: 1 };
    let (mut deps, info) = (mock_dependencies(), message_info(&admin, &[nym(1)]));
    refused(nym_multisig_contract::contract::execute(deps.as_mut(), mock_env(), info, close), "accept funds");
}

#[test]
fn approvals_have_a_form_and_a_proposal() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    let (member, (_, node_id)) = (mixnet.admin.clone(), mixnet.bond(1, PLEDGE, usual_costs()));
    mixnet.turn(&[node_id]);
    let members = json!({"members": [{"addr": member, "weight": 1}]});
    let group = Some(instantiate(mixnet.engine, Contract::Group, &members, &[]).unwrap());
    mixnet.takes(&member, &MixnetMsg::UpdateRewarders(Rewarders { group, stagger_secs: HOUR, term_secs: HOUR }), &[]);
    mixnet.wait(1);
    let send =
        |mixnet: &mut Mixnet<MultiTest>, message: &Value| mixnet.execute_json(&member, &message.to_string(), &[]);

    let list = |byte: &str, bytes| json!({"approve_descriptions": {"epoch": 1, "hash": byte.repeat(bytes)}});
    refused(send(&mut mixnet, &list("01", 31)), "each with a hash of 32 bytes");
    for byte in ["01", "02"] {
        send(&mut mixnet, &list(byte, 32)).unwrap();
    }
    refused(send(&mut mixnet, &list("03", 32)), "may propose two lists in an epoch");

    let propose = json!({"propose_epoch": {"epoch": 1, "sheet": "5e".repeat(32), "height": 1, "performances": "ZA=="}});
    send(&mut mixnet, &propose).unwrap();
    let advance = json!({"advance_epoch": {"epoch": 1, "limit": 10}});
    let key = [b"\0\x0fepoch_proposals".as_slice(), member.as_bytes()].concat();
    let proposal = mixnet.engine.query_raw(&mixnet.contract, &key).unwrap();
    mixnet.engine.remove_raw(&mixnet.contract, &key);
    refused(send(&mut mixnet, &advance), "the approved proposal is missing");
    mixnet.engine.set_raw(&mixnet.contract, &key, &proposal);
    for _ in 0..2 {
        send(&mut mixnet, &advance).unwrap();
    }
    let no_roles = json!({"approve_roles": {"epoch": 1, "roles": [], "scores": ""}});
    refused(send(&mut mixnet, &no_roles), "needs all six roles in order");
}

#[test]
fn the_mixnet_contract_refuses_strangers_and_misshapen_questions() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    let (stranger, (_, node_id)) = (mixnet.account("stranger", 1), mixnet.bond(1, PLEDGE, usual_costs()));
    let (_, new_identity) = mixnet.identity_message(node_id, 2).unwrap();
    mixnet.refuses(&stranger, &new_identity, &[], "has bonded no node");
    for question in
        [r#"{"get_all_delegations":{"start_after":[1,"n1",2]}}"#, r#"{"get_role_assignment":{"role":{"l1":1}}}"#]
    {
        refused(mixnet.engine.query(&mixnet.contract, question.as_bytes()), "Invalid type");
    }
    let too_many = json!({"get_nodes_by_id": {"node_ids": vec![node_id; 101]}}).to_string();
    refused(mixnet.engine.query(&mixnet.contract, too_many.as_bytes()), "too many nodes");
}

#[test]
fn a_request_for_a_bond_that_is_gone_stops_no_epoch() {
    for (request, funds) in [(MixnetMsg::PledgeMore {}, vec![nym(PLEDGE)]), (MixnetMsg::UnbondNymNode {}, vec![])] {
        let mut engine = MultiTest::default();
        let mut mixnet = Mixnet::deploy(&mut engine);
        let (owner, node_id) = mixnet.bond(1, PLEDGE, usual_costs());
        mixnet.account("operator 1", PLEDGE);
        mixnet.takes(&owner, &request, &funds);
        mixnet.engine.remove_raw(&mixnet.contract, &bonds().key(node_id));
        mixnet.begin();
        reports(&mixnet.reconcile(), "no node 1 is bonded");
    }
}

#[test]
fn a_pledge_without_a_minimum_does_not_shrink_below_zero() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    let (owner, node_id) = mixnet.bond(1, PLEDGE, usual_costs());
    let update = json!({"update_contract_state_params": {"update": {"operators_params": {"minimum_pledge": nym(0)}}}});
    mixnet.execute_json(&mixnet.admin.clone(), &update.to_string(), &[]).unwrap();
    mixnet.turn(&[node_id]);
    mixnet.takes(&owner, &MixnetMsg::DecreasePledge { decrease_by: nym(PLEDGE + 1) }, &[]);
    mixnet.begin();
    // With the reward, the operator's stake covers the amount.
    mixnet.reward(node_id, "1", "0.1");
    reports(&mixnet.reconcile(), "overflows");
    assert_eq!(mixnet.details(node_id).unwrap().bond_information.original_pledge, nym(PLEDGE));
}

#[test]
fn numbers_out_of_range_are_named() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    let (_, node_id) = mixnet.bond(1, PLEDGE, usual_costs());
    mixnet.delegate("delegator", node_id, PLEDGE);
    mixnet.turn(&[node_id]);

    let all: Value = serde_json::from_str(&mixnet.ask_json(r#"{"get_all_delegations":{}}"#)).unwrap();
    let delegation = serde_json::from_value(all["delegations"][0].clone()).unwrap();
    let [mut full, mut empty, mut node] = [u32::MAX, 0, 1].map(|count| {
        let mut node = mixnet.rewarding(node_id);
        node.unique_delegations = count;
        node
    });
    refused(full.add_delegation(1u128.into()), "overflows");
    refused(empty.undelegate(&delegation), "overflows");

    (node.unit_delegation, node.total_unit_reward) = (Decimal::MAX, Decimal::one());
    mixnet.engine.set_raw(&mixnet.contract, &REWARDING.key(node_id), &to_json_vec(&node).unwrap());
    mixnet.begin();
    reports(&mixnet.reward(node_id, "1", "0.1"), "out_of_range");

    let mut params = mixnet.params();
    params.rewarded_set.standby = u32::MAX;
    mixnet.engine.set_raw(&mixnet.contract, b"rparams", &to_json_vec(&params).unwrap());
    let update = json!({"entry_gateways": 1, "exit_gateways": 1, "mixnodes": 3});
    let divide = json!({"update_active_set_distribution": {"update": update, "force_immediately": true}});
    refused(mixnet.execute_json(&mixnet.admin.clone(), &divide.to_string(), &[]), "fit in 32 bits");

    refused(Interval::beginning(1, Duration::from_secs(HOUR), u64::MAX), "an epoch cannot start");
}

#[test]
fn vested_stakes_do_not_migrate_while_their_node_changes() {
    let mut engine = MultiTest::default();
    let mut vesting = Vesting::deploy(&mut engine);
    let owner = vesting.create("owner", 5 * PLEDGE);
    vesting.takes(&owner, &vesting.bond_message(&owner, 1, PLEDGE));
    vesting.takes(&owner, &VestingMsg::DelegateToMixnode { mix_id: 1, amount: nym(PLEDGE), on_behalf_of: None });
    vesting.takes(&owner, &VestingMsg::PledgeMore { amount: nym(PLEDGE) });
    vesting.mixnet.refuses(&owner, &MixnetMsg::MigrateVestedMixNode {}, &[], "a change of the pledge is queued");
    vesting.mixnet.turn(&[]);
    vesting.takes(&owner, &VestingMsg::UnbondMixnode {});
    for message in [MixnetMsg::MigrateVestedMixNode {}, MixnetMsg::MigrateVestedDelegation { mix_id: 1 }] {
        vesting.mixnet.refuses(&owner, &message, &[], "node 1 is leaving");
    }
}

#[test]
fn the_vesting_contract_checks_amounts_and_what_it_replaces() {
    let mut engine = MultiTest::default();
    let mut vesting = Vesting::deploy(&mut engine);
    let (owner, mixnet) = (vesting.create("owner", 5 * PLEDGE), vesting.mixnet.contract.clone());
    vesting.takes(&owner, &vesting.bond_message(&owner, 1, PLEDGE));
    for (amount, words) in [(nym(0), "an amount of zero does nothing"), (coin(1, "unyx"), "not of 'unyx'")] {
        vesting.refuses(&owner, &VestingMsg::DecreasePledge { amount: amount.clone() }, &[], words);
        vesting.refuses(&mixnet, &VestingMsg::TrackReward { amount, address: owner.to_string() }, &[], words);
    }

    let Vesting { mixnet: Mixnet { engine, admin, .. }, contract } = vesting;
    engine.remove_raw(&contract, b"\0\x03blc\0\0\0\x01");
    let earned = json!({"get_historical_vesting_staking_reward": {"vesting_account_address": owner}});
    refused(engine.query(&contract, earned.to_string().as_bytes()), "has less than it was made with");
    let code = engine.store(Contract::Vesting);
    refused(engine.migrate(&admin, &mixnet, code, b"{}"), "migrate to code of the same contract");
}
