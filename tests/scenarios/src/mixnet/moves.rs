//! Partial undelegations and redelegations (`docs/protocol/mixnet-contract.md` §3.8).

use cosmwasm_std::{Addr, coin, from_json};
use nym_mixnet_contract::msg::{ExecuteMsg, NodeDelegationResponse, PendingMovesResponse, QueryMsg};
use nym_mixnet_contract::types::{ContractStateParamsUpdate, DelegationsParams, EpochEventId, NodeId};

use super::deployment::{Mixnet, attributes_of, nym, usual_costs};
use crate::{Engine, HOUR};

const STAKE: u128 = 1_000_000_000;

impl<E: Engine> Mixnet<'_, E> {
    fn moves(&mut self, sender: &Addr, message: &ExecuteMsg) -> EpochEventId {
        let executed = self.execute(sender, message, &[]).expect("the move is possible");
        attributes_of(&executed, "v2_pending_move")[0].1.parse().expect("the first attribute is the ID")
    }

    fn refuses_move(&mut self, sender: &Addr, message: &ExecuteMsg, words: &str) {
        let refusal = self.execute(sender, message, &[]).expect_err(words);
        assert!(refusal.contains(words), "{refusal}");
    }

    fn pending_moves(&mut self, arguments: &str) -> PendingMovesResponse {
        from_json(self.ask_json(&format!(r#"{{"get_pending_moves":{{{arguments}}}}}"#))).expect("it is a page")
    }

    /// An account's balance, and what it has delegated to nodes 1 and 2.
    fn holdings(&mut self, owner: &Addr) -> [u128; 3] {
        let [first, second] = [1, 2].map(|node_id| {
            let question = QueryMsg::GetDelegationDetails { node_id, delegator: owner.to_string(), proxy: None };
            self.ask::<NodeDelegationResponse>(&question).delegation.map_or(0, |found| found.amount.amount.u128())
        });
        [self.balance(owner), first, second]
    }

    fn earned(&mut self, owner: &Addr, node_id: NodeId) -> u128 {
        self.delegator_reward(owner, node_id).amount_earned.map_or(0, |earned| earned.amount.u128())
    }
}

/// Nodes 1 and 2 with roles, the operator of the second, and a delegator of the first.
fn staked<E: Engine>(engine: &mut E) -> (Mixnet<'_, E>, Addr, Addr) {
    let mut mixnet = Mixnet::deploy(engine);
    let [_, (operator, _)] = [1, 2].map(|number| mixnet.bond(number, 100 * STAKE, usual_costs()));
    let alice = mixnet.delegate("alice", 1, STAKE);
    mixnet.turn(&[1, 2]);
    (mixnet, operator, alice)
}

/// Rewards both nodes, and returns what the delegator has earned on each before the queue is executed.
fn rewarded_epoch<E: Engine>(mixnet: &mut Mixnet<E>, delegator: &Addr) -> [u128; 2] {
    mixnet.begin();
    let earned = [1, 2].map(|node_id| {
        mixnet.reward(node_id, "1", "0.1");
        mixnet.earned(delegator, node_id)
    });
    mixnet.finish(&[1, 2]);
    earned
}

fn part(amount: u128) -> ExecuteMsg {
    ExecuteMsg::UndelegatePart { node_id: 1, amount: nym(amount) }
}

fn to_second(amount: Option<u128>) -> ExecuteMsg {
    ExecuteMsg::Redelegate { node_id: 1, to_node_id: 2, amount: amount.map(nym) }
}

pub(super) fn stake_moves_without_spare_coins_or_a_lost_epoch<E: Engine>(engine: &mut E) {
    let (mut mixnet, _, alice) = staked(engine);
    mixnet.moves(&alice, &part(100));
    mixnet.moves(&alice, &to_second(Some(STAKE / 2)));
    assert_eq!(mixnet.holdings(&alice), [0, STAKE, 0]);
    let [paid, _] = rewarded_epoch(&mut mixnet, &alice);
    assert!(paid > 0);
    assert_eq!(mixnet.holdings(&alice), [paid + 100, STAKE / 2 - 100, STAKE / 2]);

    // Without an amount, the rewards on both nodes become stake.
    mixnet.moves(&alice, &to_second(None));
    let [first, second] = rewarded_epoch(&mut mixnet, &alice);
    assert!(first > 0 && second > 0);
    assert_eq!(mixnet.holdings(&alice), [paid + 100, 0, STAKE - 100 + first + second]);
    assert_eq!(mixnet.checked_totals().delegations, 1);
    assert!(mixnet.pending_moves("").moves.is_empty());
}

pub(super) fn impossible_moves_are_refused<E: Engine>(engine: &mut E) {
    let (mut mixnet, operator, alice) = staked(engine);
    let delegations_params = Some(DelegationsParams { minimum_delegation: Some(nym(10)) });
    let update = ContractStateParamsUpdate { delegations_params, operators_params: None, config_score_params: None };
    mixnet.takes(&mixnet.admin.clone(), &ExecuteMsg::UpdateContractStateParams { update }, &[]);
    let to = |to_node_id| ExecuteMsg::Redelegate { node_id: 1, to_node_id, amount: None };
    mixnet.moves(&alice, &part(STAKE - 100));
    for (message, words) in [
        (part(0), "from 1 to 100 base units"),
        (part(101), "from 1 to 100 base units"),
        (part(91), "the minimum delegation is 10unym, not 9unym"),
        (part(9), "the minimum delegation is 10unym, not 9unym"),
        (to_second(Some(9)), "the minimum delegation is 10unym, not 9unym"),
        (ExecuteMsg::UndelegatePart { node_id: 1, amount: coin(1, "unyx") }, "expected coins of 'unym'"),
        (to(1), "already on that node"),
        (to(3), "no node 3 is bonded"),
    ] {
        mixnet.refuses_move(&alice, &message, words);
    }
    mixnet.execute(&operator, &part(1), &[]).expect_err("it has no delegation");
    mixnet.moves(&alice, &part(10));
    let event_id = mixnet.moves(&alice, &to(2));
    mixnet.refuses_move(&alice, &part(1), &format!("epoch event {event_id}"));
    mixnet.refuses_move(&operator, &ExecuteMsg::CancelMove { event_id }, "no such request");
    mixnet.execute(&alice, &ExecuteMsg::CancelMove { event_id }, &[]).expect("it is her request");
    let event_id = mixnet.moves(&alice, &part(90));
    mixnet.begin();
    for message in [to(2), ExecuteMsg::CancelMove { event_id }] {
        mixnet.refuses_move(&alice, &message, "the next epoch is being prepared");
    }
    mixnet.reward(2, "0", "0");
    mixnet.finish(&[]);
    assert_eq!(mixnet.holdings(&alice), [STAKE, 0, 0]);
    assert_eq!(mixnet.ask_json(r#"{"get_oldest_exit":{}}"#), "null");
}

pub(super) fn stake_stays_if_its_target_leaves<E: Engine>(engine: &mut E) {
    let (mut mixnet, operator, alice) = staked(engine);
    mixnet.moves(&alice, &to_second(None));
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.begin();
    mixnet.reward(2, "0", "0");
    let dropped = attributes_of(&mixnet.reconcile(), "v2_redelegation");
    assert!(dropped[1].1.contains("node 2 is leaving"), "{dropped:?}");
    assert_eq!(mixnet.holdings(&alice), [0, STAKE, 0]);
}

/// Also if it is requested during the transition that executes the redelegation. Cancelling it then brings nothing back to the node.
pub(super) fn a_later_undelegation_returns_everything<E: Engine>(engine: &mut E) {
    let (mut mixnet, _, alice) = staked(engine);
    let bob = mixnet.delegate("bob", 1, STAKE);
    mixnet.turn(&[]);
    for delegator in [&alice, &bob] {
        mixnet.moves(delegator, &to_second(Some(7)));
    }
    mixnet.takes(&alice, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    mixnet.refuses_move(&alice, &part(1), "epoch event 5");
    mixnet.begin();
    mixnet.takes(&bob, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    mixnet.finish(&[]);
    assert_eq!([&alice, &bob].map(|owner| mixnet.holdings(owner)), [[STAKE, 0, 0], [7, STAKE - 7, 0]]);
    mixnet.turn(&[]);
    assert_eq!(mixnet.holdings(&bob), [STAKE, 0, 0]);
}

pub(super) fn a_partial_undelegation_is_an_exit<E: Engine>(engine: &mut E) {
    let (mut mixnet, _, alice) = staked(engine);
    let redelegation = mixnet.moves(&alice, &to_second(Some(5)));
    mixnet.begin();
    let exit = mixnet.moves(&alice, &part(7));
    assert!(mixnet.ask_json(r#"{"get_oldest_exit":{}}"#).starts_with(&format!(r#"{{"event_id":{exit},"#)));
    mixnet.complete_exit(exit).expect_err("its deadline has not passed");
    mixnet.engine.advance_time(2 * HOUR);
    mixnet.complete_exit(redelegation).expect_err("it is no exit");
    mixnet.complete_exit(exit).expect("its deadline has passed");
    mixnet.reward(2, "0", "0");
    mixnet.finish(&[]);
    mixnet.turn(&[]);
    assert_eq!(mixnet.holdings(&alice), [7, STAKE - 12, 5]);
}

pub(super) fn pages_of_moves<E: Engine>(engine: &mut E) {
    let (mut mixnet, _, alice) = staked(engine);
    let [_, bob] = ["alice", "bob"].map(|name| mixnet.delegate(name, 2, 9));
    mixnet.turn(&[]);
    let from_second = ExecuteMsg::UndelegatePart { node_id: 2, amount: nym(9) };
    let [a, b, c] = [(&alice, &from_second), (&bob, &from_second), (&alice, &part(STAKE))]
        .map(|(owner, message)| mixnet.moves(owner, message));
    for (filter, expected) in [(String::new(), vec![a, b, c]), (format!(r#""owner":"{alice}","#), vec![c, a])] {
        let (mut ids, mut after) = (Vec::new(), "null".to_owned());
        while let [queued] = &mixnet.pending_moves(&format!(r#"{filter}"limit":1,"start_after":{after}"#)).moves[..] {
            ids.push(queued.event_id);
            after = format!("[{},{}]", queued.node_id, queued.event_id);
        }
        assert_eq!(ids, expected);
    }
    assert_eq!(mixnet.pending_moves("").start_next_after, Some((1, c)));
}
