//! A quorum that has passed a migration tries to keep stakers in until it executes it. It may change its members and the
//! contract's settings at once, which is more than a real one can, and the chain may halt.

use cosmwasm_std::{Addr, WasmMsg, to_json_string};
use nym_contract_scenarios::mixnet::{Mixnet, usual_costs};
use nym_contract_scenarios::quorum::QuorumDeployment;
use nym_contract_scenarios::{Engine, HOUR, MultiTest};
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{Rewarders, Role, RoleAssignment};
use proptest::prelude::*;

use crate::epochs::of_the_admin;

const STAKE: u128 = 100_000_000;

/// Steps without time between them are in one block.
#[derive(Clone, Debug)]
enum Step {
    /// The group gets so many made-up members.
    Members(usize),
    Waits(u64),
    Admin(Box<ExecuteMsg>),
    /// So many messages of a transition.
    Advance(usize),
    /// Others lengthen the queue.
    Delegate,
    Run(u64),
    Halt(u64),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        3 => prop_oneof![Just(0), 0..40usize].prop_map(Step::Members),
        1 => (1..=HOUR).prop_map(Step::Waits),
        2 => of_the_admin().prop_map(|message| Step::Admin(Box::new(message))),
        6 => (1..6usize).prop_map(Step::Advance),
        1 => Just(Step::Delegate),
        3 => (1..30 * HOUR).prop_map(Step::Run),
        2 => (1..70 * HOUR).prop_map(Step::Halt),
    ]
}

struct World<'e, 'q> {
    mixnet: Mixnet<'e, MultiTest>,
    quorum: QuorumDeployment<'q, ()>,
}

impl World<'_, '_> {
    fn take(&mut self, step: &Step) {
        let (admin, member) = (self.mixnet.admin.clone(), self.quorum.signers[0].clone());
        match step {
            Step::Members(count) => {
                let made_up = Vec::from_iter((0..40).map(|number| MultiTest::address(&format!("made up {number}"))));
                let add = Vec::from_iter(made_up[..*count].iter().map(|other| (other, 1)).chain([(&member, 1000)]));
                self.quorum.on(self.mixnet.engine).update_members(&add, &Vec::from_iter(&made_up[*count..]));
            }
            Step::Waits(secs) => {
                let rewarders =
                    Rewarders { group: Some(self.quorum.group.clone()), stagger_secs: *secs, term_secs: *secs };
                self.mixnet.takes(&admin, &ExecuteMsg::UpdateRewarders(rewarders), &[]);
            }
            Step::Admin(message) => drop(self.mixnet.execute(&admin, message, &[])),
            Step::Advance(count) => (0..*count).for_each(|_| self.advance(&member)),
            Step::Delegate => {
                let other = self.mixnet.account("other", STAKE);
                let _ = self.mixnet.execute(
                    &other,
                    &ExecuteMsg::Delegate { node_id: 1 },
                    &[cosmwasm_std::coin(STAKE, "unym")],
                );
            }
            Step::Run(seconds) => {
                self.mixnet.engine.run_for(*seconds);
                self.mixnet.exits().into_iter().for_each(|id| drop(self.mixnet.complete_exit(id)));
            }
            Step::Halt(seconds) => self.mixnet.engine.advance_time(*seconds),
        }
    }

    /// Sends the first message of a transition that the contract accepts, if any.
    fn advance(&mut self, member: &Addr) {
        let epoch = self.mixnet.interval().interval.current_epoch_absolute_id();
        let roles = Role::IN_ORDER_OF_ASSIGNMENT.map(|role| RoleAssignment { role, nodes: vec![] }).into();
        let _ = [
            ExecuteMsg::ProposeEpoch { epoch, sheet: "5e".repeat(32), height: 1, performances: [].into() },
            ExecuteMsg::ApproveRoles { epoch, roles, scores: [].into() },
            ExecuteMsg::AdvanceEpoch { epoch, limit: 1 },
        ]
        .iter()
        .any(|message| self.mixnet.execute_json(member, &to_json_string(message).unwrap(), &[]).is_ok());
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, max_shrink_iters: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn who_asks_when_a_migration_passes_is_paid_before_it_executes(
        before in prop::collection::vec(step(), 0..12),
        begins in any::<bool>(),
        after in prop::collection::vec(step(), 0..24),
    ) {
        let (mut engine, mut no_engine) = (MultiTest::default(), ());
        let quorum = QuorumDeployment::deploy(&mut engine, 1).on(&mut no_engine);
        let mut mixnet = Mixnet::deploy(&mut engine);
        let (operator, node_id) = mixnet.bond(1, STAKE, usual_costs());
        let (_, to_node_id) = mixnet.bond(2, STAKE, usual_costs());
        let delegator = mixnet.delegate("staker", node_id, STAKE);
        mixnet.turn(&[]);
        mixnet.name_in_multisig(&quorum);
        let contract_addr = mixnet.contract.to_string();
        let handover = WasmMsg::UpdateAdmin { contract_addr: contract_addr.clone(), admin: quorum.multisig.to_string() };
        mixnet.engine.execute_all(&mixnet.admin, vec![handover.into()]).unwrap();
        let mut world = World { mixnet, quorum };
        [Step::Members(0), Step::Waits(20)].iter().chain(&before).for_each(|step| world.take(step));
        // A queued redelegation must not carry the stake away from the undelegation.
        let _ = world.mixnet.execute(&delegator, &ExecuteMsg::Redelegate { node_id, to_node_id, amount: None }, &[]);
        if begins && world.mixnet.interval().is_current_epoch_over {
            world.advance(&world.quorum.signers[0].clone());
        }

        world.mixnet.engine.advance_time(1);
        let migration = WasmMsg::Migrate { contract_addr, new_code_id: world.mixnet.code, msg: b"{}".into() };
        let proposal = world.mixnet.govern(&world.quorum, migration);
        world.mixnet.takes(&delegator, &ExecuteMsg::Undelegate { node_id }, &[]);
        // The admin may have removed the node.
        if world.mixnet.details(node_id).is_some_and(|node| !node.bond_information.is_unbonding) {
            world.mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
        }
        let mut outcome = Err(String::new());
        for step in after.iter().chain(&vec![Step::Run(12 * HOUR); 6]) {
            world.take(step);
            outcome = world.quorum.on(world.mixnet.engine).try_execute(proposal);
            if outcome.is_ok() {
                break;
            }
        }
        prop_assert_eq!([operator, delegator].map(|staker| world.mixnet.balance(&staker)), [STAKE; 2]);
        // Only its expiry, after long halts, may have stopped it.
        prop_assert!(outcome.as_ref().err().is_none_or(|refusal| refusal.contains("could be executed until")), "{outcome:?}");
    }
}
