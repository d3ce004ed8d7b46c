//! Nobody can keep a staker from leaving (`docs/protocol/mixnet-contract.md` §3.7).

use cosmwasm_std::{Addr, WasmMsg, to_json_vec};
use nym_mixnet_contract::msg::{ExecuteMsg, PendingEpochEventsResponse, QueryMsg};
use nym_mixnet_contract::types::{EpochEventId, PendingEpochEventKind, QueuedRequest};
use nym_multisig_contract::msg::AnyExecuteMsg;

use super::deployment::{Mixnet, nym, usual_costs};
use crate::quorum::{QuorumDeployment, proposal_in};
use crate::{Contract, Engine, Executed, HOUR, Refusal};

const PLEDGE: u128 = 100_000_000;
const STAKE: u128 = 1_000_000;
const CHANGE: &str = r#"{"update_key_validity":{"epochs":5}}"#;
const NOT_YET: &str = "can be completed in";

impl<E: Engine> Mixnet<'_, E> {
    /// The queued undelegations, pledge reductions and unbondings.
    pub fn exits(&mut self) -> Vec<EpochEventId> {
        let question = QueryMsg::GetPendingEpochEvents { limit: Some(100), start_after: None };
        let queued = self.ask::<PendingEpochEventsResponse>(&question).events.into_iter();
        let is_exit = |kind: &PendingEpochEventKind| {
            matches!(
                kind,
                PendingEpochEventKind::Undelegate { .. }
                    | PendingEpochEventKind::UnbondNymNode { .. }
                    | PendingEpochEventKind::NymNodeDecreasePledge { .. }
            )
        };
        queued.filter(|queued| is_exit(&queued.event.kind)).map(|queued| queued.id).collect()
    }

    /// A stranger completes one of them.
    ///
    /// # Errors
    /// When it is refused.
    pub fn complete_exit(&mut self, event_id: EpochEventId) -> Result<Executed, Refusal> {
        let stranger = self.account("stranger", 1);
        self.execute_json(&stranger, &format!(r#"{{"complete_exit":{{"event_id":{event_id}}}}}"#), &[])
    }

    /// Migrates the quorum's multisig so that it names this contract.
    pub fn name_in_multisig(&mut self, quorum: &QuorumDeployment<()>) {
        let wiring = format!(
            r#"{{"coconut_bandwidth_address":"{}","coconut_dkg_address":"{}","mixnet_contract_address":"{}"}}"#,
            quorum.ecash, quorum.dkg, self.contract
        );
        let code = self.engine.store(Contract::Multisig);
        self.engine.migrate(&quorum.admin, &quorum.multisig, code, wiring.as_bytes()).expect("the message is right");
    }

    /// The quorum's first member proposes a message. Returns the ID of the proposal.
    pub fn govern(&mut self, quorum: &QuorumDeployment<()>, message: WasmMsg) -> u64 {
        let proposal =
            to_json_vec(&AnyExecuteMsg::ProposeGovernance { description: String::new(), msgs: vec![message.into()] });
        let sent = self.engine.execute(&quorum.signers[0], &quorum.multisig, &proposal.expect("it is JSON"), &[]);
        proposal_in(&sent.expect("a member may"))
    }

    /// Lets `seconds` pass, and completes all exits. None can be completed a minute earlier.
    pub fn complete_exits_after(&mut self, seconds: u64) {
        self.engine.advance_time(seconds - 60);
        for id in self.exits() {
            assert!(self.complete_exit(id).is_err_and(|refusal| refusal.contains(NOT_YET)), "exit {id}");
        }
        self.engine.advance_time(60);
        for id in self.exits() {
            self.complete_exit(id).expect("its deadline has passed");
            assert!(self.complete_exit(id).is_err_and(|refusal| refusal.contains("is no queued undelegation")));
        }
    }
}

/// Node 1 with a role, its operator, and a delegator.
fn staked<E: Engine>(engine: &mut E) -> (Mixnet<'_, E>, [Addr; 2]) {
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, node_id) = mixnet.bond(1, PLEDGE, usual_costs());
    let delegator = mixnet.delegate("alice", node_id, STAKE);
    mixnet.turn(&[node_id]);
    (mixnet, [operator, delegator])
}

fn leave<E: Engine>(mixnet: &mut Mixnet<E>, [operator, delegator]: &[Addr; 2]) {
    mixnet.takes(operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.takes(delegator, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
}

/// An operator who could leave after seeing the seed could choose among draws of the roles.
pub(super) fn requested_in_a_transition_they_wait_for_the_next<E: Engine>(engine: &mut E) {
    let (mut mixnet, stakers) = staked(engine);
    mixnet.delegate("bob", 1, STAKE);
    mixnet.begin();
    leave(&mut mixnet, &stakers);
    mixnet.reward(1, "0", "0");
    mixnet.finish(&[]);
    assert_eq!(mixnet.rewarding(1).unique_delegations, 2, "a request that can be cancelled turns nobody away");
    assert!(mixnet.details(1).is_some_and(|node| node.bond_information.is_unbonding) && mixnet.exits().len() == 2);
    let cancel = ExecuteMsg::CancelRequest { request: QueuedRequest::Unbonding };
    mixnet.takes(&stakers[0], &cancel, &[]);
    mixnet.turn(&[]);
    assert_eq!(stakers.map(|staker| mixnet.balance(&staker)), [0, STAKE]);
    assert_eq!(mixnet.ask_json(r#"{"get_oldest_exit":{}}"#), "null");
}

pub(super) fn a_pledge_reduction_is_one<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, _) = mixnet.bond(1, PLEDGE + STAKE, usual_costs());
    mixnet.begin();
    mixnet.takes(&operator, &ExecuteMsg::DecreasePledge { decrease_by: nym(STAKE) }, &[]);
    mixnet.finish(&[]);
    assert!(mixnet.ask_json(r#"{"get_oldest_exit":{}}"#).starts_with(r#"{"event_id":1,"#));
    mixnet.complete_exits_after(2 * HOUR);
    assert_eq!((mixnet.balance(&operator), mixnet.ask_json(r#"{"get_oldest_exit":{}}"#).as_str()), (STAKE, "null"));
}

/// With coins that were still queued when it stopped. The transition can be finished afterwards.
pub(super) fn a_rewarder_that_stops_keeps_nobody<E: Engine>(engine: &mut E) {
    let (mut mixnet, stakers) = staked(engine);
    let newcomer = mixnet.delegate("bob", 1, STAKE);
    mixnet.delegate("alice", 1, STAKE);
    mixnet.engine.send(&mixnet.treasury.clone(), &stakers[0], &[nym(5)]);
    mixnet.takes(&stakers[0], &ExecuteMsg::PledgeMore {}, &[nym(5)]);
    mixnet.begin();
    mixnet.takes(&newcomer, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    leave(&mut mixnet, &stakers);
    assert!(mixnet.complete_exit(2).is_err_and(|refusal| refusal.contains("is no queued undelegation")));
    mixnet.complete_exits_after(2 * HOUR);
    let balances = [&stakers[0], &stakers[1], &newcomer].map(|staker| mixnet.balance(staker));
    assert_eq!(balances, [PLEDGE + 5, 2 * STAKE, STAKE]);
    mixnet.reward(1, "1", "0.1");
    mixnet.finish(&[]);
    assert_eq!(mixnet.solvency().owed, nym(0));
}

pub(super) fn longer_epochs_keep_nobody<E: Engine>(engine: &mut E) {
    let (mut mixnet, [operator, delegator]) = staked(engine);
    mixnet.takes(&delegator, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    let longer = ExecuteMsg::UpdateIntervalConfig {
        epochs_in_interval: 2,
        epoch_duration_secs: 720 * HOUR,
        force_immediately: true,
    };
    mixnet.takes(&mixnet.admin.clone(), &longer, &[]);
    // What is sent after the request stays, and can still be taken back.
    mixnet.delegate("alice", 1, 7);
    mixnet.complete_exits_after(2 * HOUR);
    assert_eq!(mixnet.balance(&delegator), STAKE);
    mixnet.takes(&delegator, &ExecuteMsg::CancelRequest { request: QueuedRequest::Delegation { node_id: 1 } }, &[]);
    // Nor does a removal by the admin, after which the operator cannot request anything.
    mixnet.takes(&mixnet.admin.clone(), &ExecuteMsg::RemoveNymNode { node_id: 1 }, &[]);
    mixnet.complete_exits_after(24 * HOUR);
    assert_eq!([operator, delegator].map(|staker| mixnet.balance(&staker)), [PLEDGE, STAKE + 7]);
}

/// Epochs are far behind, and the node leaves while a delegator has all three of its places in the queue.
pub(super) fn completed_out_of_turn_they_strand_no_coins<E: Engine>(engine: &mut E) {
    let (mut mixnet, stakers) = staked(engine);
    mixnet.wait(5);
    mixnet.delegate("alice", 1, 10);
    mixnet.takes(&stakers[1], &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    mixnet.delegate("alice", 1, 7);
    leave(&mut mixnet, &stakers);
    let exits = mixnet.exits();
    assert!(mixnet.complete_exit(exits[1]).is_err(), "it only holds the place of the coins that went back");
    mixnet.engine.advance_time(2 * HOUR);
    mixnet.complete_exit(exits[2]).expect("its deadline has passed");
    mixnet.takes(&stakers[0], &ExecuteMsg::ReturnDelegations { node_id: 1, limit: None }, &[]);
    assert_eq!(stakers.map(|staker| mixnet.balance(&staker)), [PLEDGE, STAKE + 17]);
}

/// [`staked`], under a multisig of one member with a delay of almost four hours.
fn governed<'e, E: Engine>(
    engine: &'e mut E,
    no_engine: &'e mut (),
) -> (Mixnet<'e, E>, QuorumDeployment<'e, ()>, [Addr; 2]) {
    let quorum = QuorumDeployment::deploy(engine, 1).on(no_engine);
    let (mut mixnet, stakers) = staked(engine);
    mixnet.name_in_multisig(&quorum);
    let rules = br#"{"update_rules":{"delay_secs":14000}}"#;
    mixnet.engine.execute(&quorum.admin, &quorum.multisig, rules, &[]).expect("the wasm admin may");
    let offer = ExecuteMsg::OfferAdmin { admin: Some(quorum.multisig.to_string()) };
    mixnet.takes(&mixnet.admin.clone(), &offer, &[]);
    (mixnet, quorum, stakers)
}

fn propose<E: Engine>(mixnet: &mut Mixnet<E>, quorum: &QuorumDeployment<()>, message: &str) -> u64 {
    let (contract_addr, msg) = (mixnet.contract.to_string(), message.as_bytes().into());
    mixnet.govern(quorum, WasmMsg::Execute { contract_addr, msg, funds: vec![] })
}

pub(super) fn a_delayed_proposal_waits_for_them<E: Engine>(engine: &mut E) {
    let mut no_engine = ();
    let (mut mixnet, quorum, stakers) = governed(engine, &mut no_engine);
    let [urgent, delayed] = [r#"{"accept_admin":{}}"#, CHANGE].map(|message| propose(&mut mixnet, &quorum, message));
    mixnet.engine.advance_time(HOUR - 60);
    // Its delay ends an hour later.
    let repair = propose(&mut mixnet, &quorum, CHANGE);
    (0..3).for_each(|_| mixnet.turn(&[]));
    mixnet.takes(&stakers[1], &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    quorum.on(mixnet.engine).try_execute(urgent).expect("it has no delay");
    mixnet.engine.advance_time(3 * HOUR / 2);
    // Requests after the delay hold nothing up, or stakers could end governance.
    mixnet.takes(&stakers[0], &ExecuteMsg::UnbondNymNode {}, &[]);
    let refusal = quorum.on(mixnet.engine).try_execute(delayed).expect_err("a staker is still waiting");
    assert!(refusal.contains("stakers who asked to leave"), "{refusal}");
    mixnet.wait(1);
    let first = mixnet.exits()[0];
    mixnet.complete_exit(first).expect("its deadline has passed");
    quorum.on(mixnet.engine).try_execute(delayed).expect("nobody waits any more");
    assert_eq!(mixnet.balance(&stakers[1]), STAKE);

    // An exit that is never executed, perhaps through a fault, cannot block the migration that mends it.
    mixnet.wait(70);
    quorum.on(mixnet.engine).try_execute(repair).expect_err("the operator is still waiting");
    mixnet.wait(2);
    quorum.on(mixnet.engine).try_execute(repair).expect("it has waited three days beyond its delay");
}

pub(super) fn a_halt_does_not_use_up_the_delay<E: Engine>(engine: &mut E) {
    let mut no_engine = ();
    let (mut mixnet, quorum, _) = governed(engine, &mut no_engine);
    mixnet.turn(&[]);
    let [urgent, delayed] = [r#"{"accept_admin":{}}"#, CHANGE].map(|message| propose(&mut mixnet, &quorum, message));
    mixnet.wait(100);
    quorum.on(mixnet.engine).try_execute(urgent).expect("it has no delay");
    // Epochs that catch up count for nothing.
    for _ in 0..3 {
        let refusal = quorum.on(mixnet.engine).try_execute(delayed).expect_err("nobody could leave");
        assert!(refusal.contains("the chain has not run for long enough"), "{refusal}");
        mixnet.turn(&[]);
    }
    for _ in 0..2 {
        quorum.on(mixnet.engine).try_execute(delayed).expect_err("the halt does not count");
        mixnet.wait(1);
        mixnet.turn(&[]);
    }
    quorum.on(mixnet.engine).try_execute(delayed).expect("epochs have run for half of the delay");
}
