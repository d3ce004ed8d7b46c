//! Nodes that the admin removes, or the quorum votes out.

use cosmwasm_std::Timestamp;
use cw3::Vote;
use nym_mixnet_contract::msg::{ExecuteMsg, NodeRewardingDetailsResponse, QueryMsg};
use nym_mixnet_contract::types::QueuedRequest;

use super::deployment::{Mixnet, attributes_of, nym, usual_costs};
use crate::Engine;
use crate::quorum::{QuorumDeployment, proposal_in};

fn pair(name: &str, value: impl ToString) -> (String, String) {
    (name.to_owned(), value.to_string())
}

/// Everybody gets their stake back: the operator at the end of the epoch, delegators whenever somebody asks for it.
pub(super) fn a_removed_node_returns_all_stakes<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    let delegators = ["alice", "bob", "carol"].map(|name| mixnet.delegate(name, node_id, 1_000_000));
    mixnet.turn(&[]);
    let admin = mixnet.admin.clone();
    let remove = |node_id| ExecuteMsg::RemoveNymNode { node_id };
    let give_back = |limit| ExecuteMsg::ReturnDelegations { node_id, limit };
    mixnet.refuses(&operator, &remove(node_id), &[], "Caller is not admin");
    mixnet.refuses(&admin, &remove(9), &[], "no node 9 is bonded");
    mixnet.refuses(&admin, &give_back(None), &[], "node 1 is bonded");

    // A change of the pledge that is queued does not keep the node, and is not lost.
    mixnet.account("operator 1", 5000);
    mixnet.takes(&operator, &ExecuteMsg::PledgeMore {}, &[nym(5000)]);
    let executed = mixnet.takes(&admin, &remove(node_id), &[]);
    assert_eq!(attributes_of(&executed, "v2_pending_nymnode_unbonding")[0], pair("node_id", node_id));
    mixnet.refuses(&admin, &remove(node_id), &[], "node 1 is leaving");
    // One delegator asks first.
    mixnet.takes(&delegators[0], &ExecuteMsg::Undelegate { node_id }, &[]);
    mixnet.begin();
    mixnet.refuses(&admin, &remove(node_id), &[], "the next epoch is being prepared");
    mixnet.finish(&[]);
    assert_eq!((mixnet.details(node_id), mixnet.balance(&operator)), (None, 100_005_000));

    let anyone = mixnet.engine.account("anyone", &[]);
    let returned = mixnet.takes(&anyone, &give_back(Some(1)), &[]);
    assert_eq!(attributes_of(&returned, "v2_undelegation")[0], pair("created_at", returned.height));
    mixnet.takes(&anyone, &give_back(None), &[]);
    mixnet.refuses(&anyone, &give_back(None), &[], "nothing is delegated to node 1");
    for delegator in &delegators {
        assert_eq!(mixnet.balance(delegator), 1_000_000);
    }
    let account: NodeRewardingDetailsResponse = mixnet.ask(&QueryMsg::GetNodeRewardingDetails { node_id });
    assert_eq!(account.rewarding_details, None, "nothing is left of the node");
}

pub(super) fn by_a_vote_of_the_quorum<E: Engine>(engine: &mut E) {
    let mut nowhere = ();
    let quorum = QuorumDeployment::deploy(engine, 3).on(&mut nowhere);
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    let (_, spared) = mixnet.bond(2, 100_000_000, usual_costs());
    let [alice, bob] = ["alice", "bob"].map(|name| mixnet.delegate(name, node_id, 1_000_000));
    mixnet.turn(&[]);
    // Who has asked already does not hold up the vote.
    mixnet.takes(&bob, &ExecuteMsg::Undelegate { node_id }, &[]);
    let (admin, member) = (&quorum.admin, &quorum.signers[0]);
    let propose = |node_id, reason: &str| ExecuteMsg::ProposeNodeRemoval { node_id, reason: reason.to_owned() };

    // Each contract has to name the other.
    mixnet.refuses(member, &propose(node_id, ""), &[], "no multisig votes on nodes");
    let appoint = ExecuteMsg::UpdateMultisig { address: Some(quorum.multisig.to_string()) };
    mixnet.refuses(member, &appoint, &[], "Caller is not admin");
    mixnet.takes(admin, &appoint, &[]);
    assert_eq!(mixnet.ask::<String>(&QueryMsg::GetMultisig {}), quorum.multisig.as_str());
    mixnet.refuses(member, &propose(node_id, ""), &[], "Unauthorized");
    mixnet.name_in_multisig(&quorum);

    quorum.on(mixnet.engine).update_members(&[(&alice, 0)], &[]);
    for stranger in [&operator, &alice] {
        mixnet.refuses(stranger, &propose(spared, ""), &[], "has no vote");
    }
    mixnet.refuses(member, &propose(9, ""), &[], "no node 9 is bonded");
    mixnet.refuses(member, &propose(node_id, &"a".repeat(1024)), &[], "at most 1024 bytes");
    let alone = ExecuteMsg::CarryOutNodeRemoval { node_id, until: Timestamp::from_nanos(u64::MAX) };
    mixnet.refuses(member, &alone, &[], "only the multisig");

    let [proposal, forgotten] =
        [node_id, spared].map(|node_id| proposal_in(&mixnet.takes(member, &propose(node_id, "drops packets"), &[])));
    let mut voters = quorum.on(mixnet.engine);
    assert_eq!(voters.proposal(proposal).description, "node 1: drops packets");
    voters.try_execute(proposal).expect_err("nobody has voted");
    voters.vote(forgotten, Vote::Yes);
    voters.pass(proposal);
    mixnet.turn(&[]);
    assert_eq!(mixnet.details(node_id), None);
    assert_eq!([operator, alice, bob].map(|owner| mixnet.balance(&owner)), [100_000_000, 1_000_000, 1_000_000]);

    mixnet.wait(7 * 24);
    let refusal = quorum.on(mixnet.engine).try_execute(forgotten).expect_err("a week has passed");
    assert!(refusal.contains("could be carried out until"), "{refusal}");
    mixnet.takes(admin, &ExecuteMsg::UpdateMultisig { address: None }, &[]);
    mixnet.refuses(member, &propose(spared, ""), &[], "no multisig votes on nodes");
}

/// An operator could be leaving all the time, and take it back before each epoch ends.
pub(super) fn asking_to_leave_is_no_way_to_stay<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.takes(&mixnet.admin.clone(), &ExecuteMsg::RemoveNymNode { node_id }, &[]);
    let stay = ExecuteMsg::CancelRequest { request: QueuedRequest::Unbonding };
    mixnet.execute(&operator, &stay, &[]).expect_err("it is not the operator's request any more");
    mixnet.turn(&[]);
    assert_eq!((mixnet.details(node_id), mixnet.balance(&operator)), (None, 100_000_000));
}

/// The pledges alone are far below a day's limit.
pub(super) fn delegations_count_towards_the_limit<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    mixnet.bond(1, 94_000_000_000, usual_costs());
    let small = [2, 3].map(|number| mixnet.bond(number, 100_000_000, usual_costs()).1);
    for node_id in small {
        mixnet.delegate(&format!("delegator {node_id}"), node_id, 2_900_000_000);
    }
    mixnet.turn(&[]);
    let (admin, [first, second]) = (mixnet.admin.clone(), small.map(|node_id| ExecuteMsg::RemoveNymNode { node_id }));
    mixnet.takes(&admin, &first, &[]);
    mixnet.refuses(&admin, &second, &[], "a day's removals are limited to 5% of the stake");
    mixnet.wait(6);
    mixnet.takes(&admin, &second, &[]);
}
