//! What operators and delegators can put right: requests taken back, nodes with other owners and identities.

use nym_mixnet_contract::msg::{ExecuteMsg, NumberOfPendingEventsResponse, PagedNodeOffersResponse, QueryMsg};
use nym_mixnet_contract::types::{NymNode, PendingNodeChanges, QueuedRequest};

use super::deployment::{Mixnet, attributes_of, nym, usual_costs};
use super::identity::NodeIdentity;
use crate::Engine;

/// Everything is as if it had not been asked for, and coins are back at once.
pub(super) fn requests_taken_back<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    let alice = mixnet.delegate("alice", node_id, 1000);
    mixnet.turn(&[]);
    let cancel = |request| ExecuteMsg::CancelRequest { request };
    let pledge_change = cancel(QueuedRequest::PledgeChange);
    for request in [QueuedRequest::PledgeChange, QueuedRequest::CostParamsChange, QueuedRequest::Unbonding] {
        mixnet.refuses(&operator, &cancel(request), &[], "no such request is pending");
        mixnet.refuses(&alice, &cancel(request), &[], "has bonded no node");
    }

    mixnet.account("operator 1", 500);
    mixnet.takes(&operator, &ExecuteMsg::PledgeMore {}, &[nym(500)]);
    mixnet.takes(&operator, &pledge_change, &[]);
    assert_eq!(mixnet.balance(&operator), 500);
    mixnet.takes(&operator, &ExecuteMsg::PledgeMore {}, &[nym(500)]);
    mixnet.turn(&[]);
    mixnet.takes(&operator, &ExecuteMsg::DecreasePledge { decrease_by: nym(500) }, &[]);
    mixnet.takes(&operator, &pledge_change, &[]);
    mixnet.takes(&operator, &ExecuteMsg::UpdateCostParams { new_costs: usual_costs() }, &[]);
    mixnet.takes(&operator, &cancel(QueuedRequest::CostParamsChange), &[]);
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.takes(&operator, &cancel(QueuedRequest::Unbonding), &[]);

    let (back, forth) = (QueuedRequest::Undelegation { node_id }, QueuedRequest::Delegation { node_id });
    mixnet.refuses(&alice, &cancel(back), &[], "no such request is pending");
    mixnet.refuses(&alice, &cancel(forth), &[], "no such request is pending");
    mixnet.takes(&alice, &ExecuteMsg::Undelegate { node_id }, &[]);
    mixnet.delegate("alice", node_id, 70);
    mixnet.refuses(&alice, &cancel(back), &[], "changes at the end of the epoch");
    mixnet.takes(&alice, &cancel(forth), &[]);
    assert_eq!(mixnet.balance(&alice), 70);
    mixnet.takes(&alice, &cancel(back), &[]);

    mixnet.turn(&[]);
    let node = mixnet.details(node_id).expect("it stays");
    assert_eq!(
        (node.bond_information.original_pledge, node.pending_changes),
        (nym(100_000_500), PendingNodeChanges::default())
    );
    assert_eq!(mixnet.delegator_reward(&alice, node_id).amount_staked, Some(nym(1000)));
    let left: NumberOfPendingEventsResponse = mixnet.ask(&QueryMsg::GetNumberOfPendingEvents {});
    assert_eq!(left.epoch_events, 0);

    // What the admin has decided stays so.
    let admin = mixnet.admin.clone();
    mixnet.takes(&admin, &ExecuteMsg::RemoveNymNode { node_id }, &[]);
    mixnet.refuses(&operator, &cancel(QueuedRequest::Unbonding), &[], "no such request is pending");
}

/// A node keeps its number, its stake and its delegators.
pub(super) fn another_owner_and_identity<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (old, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    let (other, _) = mixnet.bond(2, 100_000_000, usual_costs());
    mixnet.delegate("alice", node_id, 1000);
    mixnet.turn(&[]);
    let new = mixnet.engine.account("new operator", &[]);
    let offer = |to: &cosmwasm_std::Addr| ExecuteMsg::OfferNode { to: Some(to.to_string()) };
    let accept = ExecuteMsg::AcceptNode { node_id };
    mixnet.refuses(&new, &offer(&new), &[], "has bonded no node");
    mixnet.refuses(&new, &accept, &[], "was not offered to");
    mixnet.takes(&old, &offer(&other), &[]);
    mixnet.refuses(&other, &accept, &[], "has bonded node 2 already");
    mixnet.takes(&old, &offer(&new), &[]);
    mixnet.refuses(&other, &accept, &[], "was not offered to");
    let offers = |mixnet: &mut Mixnet<E>| {
        let PagedNodeOffersResponse { offers, .. } =
            mixnet.ask(&QueryMsg::GetNodeOffers { limit: None, start_after: None });
        Vec::from_iter(offers.into_iter().map(|offer| (offer.node_id, offer.to)))
    };
    mixnet.engine.advance_time(6 * 86_400);
    assert_eq!(offers(&mut mixnet), [(node_id, new.clone())]);
    mixnet.engine.advance_time(86_400);
    assert_eq!(offers(&mut mixnet), []);
    mixnet.refuses(&new, &accept, &[], "the offer has expired");
    mixnet.takes(&old, &offer(&new), &[]);
    let executed = mixnet.takes(&new, &accept, &[]);
    assert_eq!(attributes_of(&executed, "v2_nymnode_handover")[1], ("from".to_owned(), old.to_string()));
    mixnet.refuses(&old, &ExecuteMsg::UnbondNymNode {}, &[], "has bonded no node");
    mixnet.refuses(&new, &accept, &[], "was not offered to");

    let identity = NodeIdentity::number(9);
    let bond = mixnet.details(node_id).expect("it stays").bond_information;
    let sign = |identity: &NodeIdentity, nonce| {
        let node = NymNode { identity_key: identity.to_base58(), ..bond.node.clone() };
        let owner_signature = identity.sign_bond(nonce, &new, &bond.original_pledge, &node, &usual_costs());
        ExecuteMsg::UpdateIdentityKey { identity_key: identity.to_base58(), owner_signature }
    };
    mixnet.refuses(&new, &sign(&identity, 1), &[], "the node's signature does not match");
    mixnet.refuses(&new, &sign(&NodeIdentity::number(2), 0), &[], "");
    mixnet.takes(&new, &sign(&identity, 0), &[]);
    let bond = mixnet.details(node_id).expect("it stays").bond_information;
    assert_eq!((bond.owner, bond.node.identity_key), (new.clone(), identity.to_base58()));
    assert_eq!(mixnet.rewarding(node_id).unique_delegations, 1);

    mixnet.takes(&new, &offer(&old), &[]);
    mixnet.takes(&new, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.refuses(&old, &accept, &[], "is leaving");
    mixnet.turn(&[]);
    assert_eq!(offers(&mut mixnet), []);
    assert_eq!((mixnet.balance(&new), mixnet.balance(&old)), (100_000_000, 0));
}
