//! Several rewarders (`docs/protocol/epochs.md` §1, §2).

use cosmwasm_std::{Addr, from_json};
use nym_mixnet_contract::msg::{ExecuteMsg, QueryMsg};
use nym_mixnet_contract::types::{
    EpochRecord, EpochState, EpochTransition, NodeId, NodeRewardingParameters, Rewarders, Role, RoleAssignment,
};

use super::deployment::{Mixnet, attributes_of, dec, percent, usual_costs};
use crate::{Contract, Engine, HOUR};

const ACTIVE: &str = "0.0087719298245614";
const STANDBY: &str = "0.00087719298245614";
const NOT_YET: &str = "it is the sender's turn from";
const NOT_ITS: &str = "a group advances the epochs";

impl<E: Engine> Mixnet<'_, E> {
    /// Hands the epochs to a new group of so many voting members and one, "observer", that does not vote. Returns those that
    /// vote by ascending address. Each of them advances an epoch alone, as in a contract that was migrated.
    pub fn appoint_group(&mut self, size: usize, waits: Rewarders) -> Vec<Addr> {
        self.require_approvals(false);
        self.appoint(size, waits)
    }

    fn appoint(&mut self, size: usize, waits: Rewarders) -> Vec<Addr> {
        let mut members: Vec<Addr> = (0..size).map(|number| self.account(&format!("member {number}"), 10)).collect();
        members.sort();
        let mut listed: Vec<_> = members.iter().map(|member| format!(r#"{{"addr":"{member}","weight":1}}"#)).collect();
        listed.push(format!(r#"{{"addr":"{}","weight":0}}"#, self.account("observer", 10)));
        let (admin, code) = (self.admin.clone(), self.engine.store(Contract::Group));
        let message = format!(r#"{{"admin":"{admin}","members":[{}]}}"#, listed.join(","));
        let group = self.engine.instantiate(&admin, code, message.as_bytes(), &[], None).expect("the group is made");
        self.takes(&admin, &ExecuteMsg::UpdateRewarders(Rewarders { group: Some(group), ..waits }), &[]);
        members
    }

    /// The admin says whether epochs need a threshold of approvals.
    pub fn require_approvals(&mut self, required: bool) {
        self.execute(&self.admin.clone(), &ExecuteMsg::RequireEpochApprovals { required }, &[]).expect("the admin may");
    }

    fn transition(&mut self) -> EpochTransition {
        self.ask(&QueryMsg::GetEpochTransition {})
    }

    /// Waits for a rewarder's turn, and goes on in its name.
    fn take(&mut self, rewarder: &Addr) {
        let standing = self.transition();
        let turn = standing.turns.iter().find(|turn| turn.rewarder == *rewarder).expect("it is a rewarder");
        self.engine.advance_to(turn.from);
        self.takes(rewarder, &take(standing.epoch), &[]);
        self.validator = rewarder.clone();
    }
}

/// So long that they never pass by themselves.
fn waits() -> Rewarders {
    Rewarders { group: None, stagger_secs: HOUR, term_secs: HOUR }
}

fn take(epoch: u32) -> ExecuteMsg {
    ExecuteMsg::TakeEpochTransition { epoch, sheet: "5e".repeat(32) }
}

fn reward(node_id: NodeId, work: &str) -> ExecuteMsg {
    let params = NodeRewardingParameters { performance: percent("1"), work_factor: dec(work) };
    ExecuteMsg::RewardNode { node_id, params }
}

fn assign(role: Role, nodes: &[NodeId]) -> ExecuteMsg {
    ExecuteMsg::AssignRoles { assignment: RoleAssignment { role, nodes: nodes.to_vec() } }
}

/// Three nodes, in epoch 1 with these roles.
fn with_roles<'e, E: Engine>(engine: &'e mut E, roles: &[(Role, &[NodeId])]) -> Mixnet<'e, E> {
    let mut mixnet = Mixnet::deploy(engine);
    for number in 1..=3 {
        mixnet.bond(number, 100_000_000, usual_costs());
    }
    mixnet.begin();
    mixnet.reconcile();
    mixnet.assign_all(roles);
    mixnet
}

pub(super) fn members_take_turns<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (admin, validator) = (mixnet.admin.clone(), mixnet.validator.clone());
    let order = |mixnet: &mut Mixnet<E>| -> Vec<Addr> {
        mixnet.transition().turns.into_iter().map(|turn| turn.rewarder).collect()
    };
    assert_eq!(order(&mut mixnet), std::slice::from_ref(&validator));
    let update = ExecuteMsg::UpdateRewarders;
    mixnet.refuses(&validator, &update(waits()), &[], "Caller is not admin");
    mixnet.refuses(&admin, &update(Rewarders { term_secs: 0, ..waits() }), &[], "from 1 to 3600 seconds");
    mixnet.refuses(&admin, &update(Rewarders { group: Some(admin.clone()), ..waits() }), &[], "Querier");

    let members = mixnet.appoint_group(3, waits());
    assert_eq!(order(&mut mixnet), members);
    mixnet.refuses(&members[0], &take(0), &[], NOT_YET);
    mixnet.wait(1);
    for outsider in [validator, mixnet.account("observer", 1)] {
        mixnet.refuses(&outsider, &take(0), &[], "only a rewarder");
        mixnet.refuses(&outsider, &ExecuteMsg::BeginEpochTransition {}, &[], NOT_ITS);
    }
    mixnet.refuses(&members[1], &take(0), &[], NOT_YET);
    mixnet.refuses(&members[0], &take(1), &[], "the current epoch is 0");
    mixnet.refuses(&members[0], &ExecuteMsg::TakeEpochTransition { epoch: 0, sheet: "5e".into() }, &[], "64 hex");

    // The first two stay away. The next epoch is late then, and still nobody can jump the queue.
    mixnet.take(&members[2]);
    mixnet.finish(&[]);
    assert_eq!(order(&mut mixnet), [1, 2, 0].map(|index| members[index].clone()));
    mixnet.refuses(&members[2], &take(1), &[], NOT_YET);
    mixnet.takes(&members[1], &take(1), &[]);
}

pub(super) fn a_rewarder_that_crawls_is_relieved<E: Engine>(engine: &mut E) {
    let mut mixnet = with_roles(engine, &[(Role::EntryGateway, &[1, 2, 3])]);
    let (validator, members) = (mixnet.validator.clone(), mixnet.appoint_group(3, waits()));
    mixnet.take(&members[1]);
    mixnet.reward(1, "1", ACTIVE);
    mixnet.refuses(&members[2], &take(1), &[], NOT_YET);
    mixnet.wait(1);
    // Progress at the last moment buys no time, and neither it nor an accomplice can begin a new term.
    mixnet.reward(2, "1", ACTIVE);
    mixnet.refuses(&members[1], &take(1), &[], NOT_YET);
    mixnet.refuses(&members[0], &take(1), &[], NOT_YET);
    mixnet.refuses(&validator, &reward(3, ACTIVE), &[], NOT_ITS);
    mixnet.takes(&members[2], &take(1), &[]);
    mixnet.refuses(&members[1], &reward(3, ACTIVE), &[], NOT_ITS);
    let standing = mixnet.transition();
    assert_eq!(standing.holder.map(|holder| holder.rewarder).as_ref(), Some(&members[2]));
    assert_eq!(standing.state, EpochState::Rewarding { last_rewarded: 2, final_node_id: 3 });

    // Roles that were left behind do not bind the successor.
    mixnet.validator = members[2].clone();
    mixnet.reward(3, "1", ACTIVE);
    mixnet.reconcile();
    mixnet.assign(Role::ExitGateway, &[1, 2, 3]);
    mixnet.take(&members[0]);
    mixnet.assign_all(&[(Role::Layer1, &[1, 2, 3])]);
    let standing = mixnet.transition();
    assert_eq!((standing.epoch, standing.holder), (2, None));
}

pub(super) fn rewards_and_roles_are_checked<E: Engine>(engine: &mut E) {
    let mut mixnet = with_roles(engine, &[(Role::EntryGateway, &[1]), (Role::Standby, &[3])]);
    let member = &mixnet.appoint_group(1, waits())[0];
    mixnet.take(member);
    for wrong in [reward(1, "0.008771929824561401"), reward(1, "0"), reward(3, STANDBY)] {
        mixnet.refuses(member, &wrong, &[], "the next reward is that of node 1");
    }
    let before = mixnet.rewarding(1);
    let record = attributes_of(&mixnet.reward(1, "1", ACTIVE), "v2_epoch_record_1");
    let Ok(EpochRecord::Rewarded { earned: Some(earned), .. }) = from_json(&record[0].1) else { panic!("{record:?}") };
    assert_eq!((before.operator + earned.operator, earned.before), (mixnet.rewarding(1).operator, before));
    for wrong in [reward(2, STANDBY), reward(3, ACTIVE)] {
        mixnet.refuses(member, &wrong, &[], "the next reward is that of node 3");
    }
    mixnet.reward(3, "1", STANDBY);
    mixnet.reconcile();
    mixnet.refuses(member, &assign(Role::ExitGateway, &[4]), &[], "no node 4 is bonded");
    mixnet.refuses(member, &assign(Role::ExitGateway, &[1, 1]), &[], "node 1 has a role already");
    mixnet.assign(Role::ExitGateway, &[1]);
    mixnet.refuses(member, &assign(Role::EntryGateway, &[2, 1]), &[], "node 1 has a role already");
}

/// The rewarding validator leaves nonsense behind, and has used up the epoch's work.
pub(super) fn an_absurd_set_holds_no_epoch<E: Engine>(engine: &mut E) {
    let mut mixnet = with_roles(engine, &[(Role::Layer1, &[u32::MAX, 2, 0, 2]), (Role::Standby, &[2])]);
    mixnet.begin();
    mixnet.reward(1, "1", "1");
    // The transition has begun without approvals, and ends without.
    let member = &mixnet.appoint(1, waits())[0];
    mixnet.take(member);
    assert_eq!(mixnet.ask_json(r#"{"get_work_factors":{}}"#), format!(r#"[[2,"{ACTIVE}"],[4294967295,"{ACTIVE}"]]"#));
    mixnet.reward(2, "1", ACTIVE);
    mixnet.reward(u32::MAX, "1", ACTIVE);
    mixnet.finish(&[1]);
    assert_eq!(mixnet.transition().epoch, 2);
}

pub(super) fn a_new_contract_needs_three_of_four<E: Engine>(engine: &mut E) {
    let mut mixnet = with_roles(engine, &[(Role::EntryGateway, &[1, 2])]);
    let (members, outsider) = (mixnet.appoint(4, waits()), mixnet.account("observer", 1));
    let refused = |mixnet: &mut Mixnet<E>, sender: &Addr, message: &ExecuteMsg, words: &str| {
        let refusal = mixnet.execute(sender, message, &[]).expect_err(words);
        assert!(refusal.contains(words), "{refusal}");
    };
    let propose = |performances: &[u8]| ExecuteMsg::ProposeEpoch {
        epoch: 1,
        sheet: "5e".repeat(32),
        height: 1,
        performances: performances.into(),
    };
    let approve = ExecuteMsg::ApproveEpoch { epoch: 1, proposer: members[1].clone() };
    let advance = ExecuteMsg::AdvanceEpoch { epoch: 1, limit: 10 };
    let roles = |nodes: &[NodeId]| {
        let list = |role| RoleAssignment { role, nodes: if role == Role::Layer1 { nodes.to_vec() } else { vec![] } };
        ExecuteMsg::ApproveRoles {
            epoch: 1,
            roles: Role::IN_ORDER_OF_ASSIGNMENT.map(list).into(),
            scores: [1, 90].into(),
        }
    };
    refused(&mut mixnet, &members[1], &ExecuteMsg::RequireEpochApprovals { required: false }, "not admin");
    refused(&mut mixnet, &members[1], &propose(&[100, 0]), NOT_YET);
    mixnet.wait(1);
    mixnet.refuses(&members[1], &take(1), &[], "need a threshold of approvals");
    for wrong in [&[100][..], &[100, 101]] {
        refused(&mut mixnet, &members[1], &propose(wrong), "one byte from 0 to 100");
    }
    mixnet.execute(&members[1], &propose(&[100, 0]), &[]).expect("it is its turn");
    refused(&mut mixnet, &members[1], &propose(&[0, 0]), "already made a proposal");
    refused(&mut mixnet, &outsider, &approve, "only a rewarder");
    for member in [1, 2, 2] {
        mixnet.execute(&members[member], &approve, &[]).expect("it is a member");
    }
    refused(&mut mixnet, &outsider, &advance, "still have time");

    let before = [1, 2].map(|node_id| mixnet.rewarding(node_id).operator);
    mixnet.execute(&members[3], &approve, &[]).expect("it is a member");
    let holder = mixnet.transition().holder.expect("the third approval begins the transition");
    mixnet.refuses(&members[1], &reward(1, ACTIVE), &[], NOT_ITS);
    // The block that seeds the draw stays, whoever comes later.
    mixnet.wait(1);
    assert!(mixnet.execute(&members[0], &approve, &[]).is_err() && mixnet.execute(&members[2], &take(1), &[]).is_err());
    for _ in 0..2 {
        mixnet.execute(&outsider, &advance, &[]).expect("anyone pays and reconciles");
    }
    assert!(mixnet.rewarding(1).operator > before[0] && mixnet.rewarding(2).operator == before[1]);
    for (member, nodes) in [(1, [3]), (0, [1]), (2, [1]), (2, [1])] {
        mixnet.execute(&members[member], &roles(&nodes), &[]).expect("it is a member");
    }
    assert_eq!(mixnet.transition().holder, Some(holder));
    mixnet.execute(&members[3], &roles(&[1]), &[]).expect("it is a member");
    let layer = mixnet.ask_json(r#"{"get_role_assignment":{"role":"l1"}}"#);
    assert_eq!(layer, r#"{"epoch_id":2,"nodes":[1]}"#);
}

/// Forty members with an hour each put the deadline for approvals far beyond the epoch.
pub(super) fn a_group_that_holds_the_transition_keeps_nobody<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let (operator, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    let (member, advance) = (mixnet.appoint(1, waits()).remove(0), ExecuteMsg::AdvanceEpoch { epoch: 0, limit: 10 });
    mixnet.wait(1);
    let propose = ExecuteMsg::ProposeEpoch { epoch: 0, sheet: "5e".repeat(32), height: 1, performances: [].into() };
    for message in [&propose, &advance] {
        mixnet.execute(&member, message, &[]).expect("it is the whole group");
    }
    mixnet.appoint(40, waits());
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.complete_exits_after(2 * HOUR);
    assert!(mixnet.execute(&operator, &advance, &[]).is_err_and(|refusal| refusal.contains("still have time")));
    assert_eq!((mixnet.details(node_id), mixnet.balance(&operator)), (None, 100_000_000));
}
