//! Random sequences of messages of users, operators and a careless admin, in the middle of transitions as well: wherever
//! they lead, the epoch ends within a bounded number of transactions, each of bounded size. Gas is the matter of
//! `tests/e2e/tests/contract_scenarios`, which runs the longest texts and queues on a chain that counts it.

use std::collections::BTreeMap;

use cosmwasm_std::{Addr, Coin, Decimal, Uint128, coin, to_json_vec};
use nym_contract_scenarios::mixnet::{Mixnet, NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::{Engine, Executed, MultiTest};
use nym_contracts_common::Percent;
use nym_mixnet_contract::msg::{
    EpochAssignmentResponse, ExecuteMsg, NumberOfPendingEventsResponse, PagedNymNodeDetailsResponse,
    PagedUnpaidResponse, PendingEpochEventsResponse, PendingIntervalEventsResponse, QueryMsg,
};
use nym_mixnet_contract::rewards::work_factors;
use nym_mixnet_contract::types::{
    ActiveSetUpdate, ContractStateParamsUpdate, DelegationsParams, EpochState, EpochStatus,
    IntervalRewardingParamsUpdate, KeyRotationState, NodeConfigUpdate, NodeCostParams, NodeId, NodeRewardingParameters,
    OperatorsParamsUpdate, PendingEpochEventKind, PendingIntervalEventKind, QueuedRequest, Range, RewardedSetParams,
    Role, RoleAssignment,
};
use proptest::prelude::*;

const ACTORS: u8 = 4;
const WEALTH: u128 = 1_000_000_000_000;
/// Queued requests that one transaction executes: few, so that transitions are interrupted between any two.
const BATCH: u32 = 1;
/// Bytes of anything that somebody stored, in an answer or an event.
const LONGEST: usize = 2000;

/// What somebody does.
#[derive(Clone, Debug)]
pub enum Step {
    Bond {
        actor: u8,
        costs: NodeCostParams,
    },
    Operator {
        actor: u8,
        message: ExecuteMsg,
        funds: u128,
    },
    Admin {
        message: ExecuteMsg,
    },
    /// A partial undelegation, a redelegation, or the cancellation of one.
    Move {
        actor: u8,
        message: ExecuteMsg,
    },
    /// A node gets another identity, which may be taken.
    Identity {
        node_id: NodeId,
        number: u8,
    },
    /// The rewarder is replaced by the other one.
    Replace,
    /// Time passes: this many thousandths of an epoch.
    Wait {
        share: u64,
    },
    /// A stranger completes the exits whose deadlines have passed.
    CompleteExits,
    /// One transaction of the rewarder, if there is something to do.
    Act,
    /// A whole transition. An account that was replaced meanwhile may leave it to its successor.
    Epoch {
        abandoned: bool,
    },
}

fn node_costs() -> impl Strategy<Value = NodeCostParams> {
    let denom = prop_oneof![9 => Just("unym".to_owned()), 1 => Just("u".repeat(5000))];
    (0..101u64, 0..1_000_000_000_000u128, denom).prop_map(|(margin, cost, denom)| NodeCostParams {
        profit_margin_percent: Percent::from_percentage_value(margin).unwrap(),
        interval_operating_cost: coin(cost, denom),
    })
}

fn of_users() -> impl Strategy<Value = (ExecuteMsg, u128)> {
    let node = 1..6u32;
    let amount = prop_oneof![Just(1u128), 1..10_000_000_000u128];
    let host = prop_oneof![
        Just("node.example".to_owned()),
        Just("h".repeat(255)),
        Just("\u{1}".repeat(255)),
        Just("h".repeat(9000))
    ];
    // Coins that no message needs, now and then.
    let surplus = prop_oneof![9 => Just(0u128), 1 => Just(5u128)];
    let message = prop_oneof![
        1 => Just(ExecuteMsg::UnbondNymNode {}),
        2 => host.prop_map(|host| {
            ExecuteMsg::UpdateNodeConfig { update: NodeConfigUpdate { host: Some(host), ..Default::default() } }
        }),
        2 => amount.clone().prop_map(|amount| ExecuteMsg::DecreasePledge { decrease_by: nym(amount) }),
        6 => node_costs().prop_map(|new_costs| ExecuteMsg::UpdateCostParams { new_costs }),
        1 => Just(ExecuteMsg::WithdrawOperatorReward {}),
        6 => node.clone().prop_map(|node_id| ExecuteMsg::Undelegate { node_id }),
        1 => node.clone().prop_map(|node_id| ExecuteMsg::WithdrawDelegatorReward { node_id }),
        1 => Just(ExecuteMsg::WithdrawUnpaid { owner: None }),
        4 => (0..5u8, node.clone()).prop_map(|(kind, node_id)| ExecuteMsg::CancelRequest { request: queued(kind, node_id) }),
        1 => (0..ACTORS).prop_map(|to| ExecuteMsg::OfferNode { to: Some(MultiTest::address(&format!("actor {to}")).into()) }),
        2 => node.clone().prop_map(|node_id| ExecuteMsg::AcceptNode { node_id }),
        1 => node.clone().prop_map(|node_id| ExecuteMsg::ReturnDelegations { node_id, limit: Some(2) }),
    ];
    prop_oneof![
        3 => (message, surplus),
        1 => amount.clone().prop_map(|amount| (ExecuteMsg::PledgeMore {}, amount)),
        2 => (node, amount).prop_map(|(node_id, amount)| (ExecuteMsg::Delegate { node_id }, amount)),
    ]
}

pub fn moves() -> impl Strategy<Value = ExecuteMsg> {
    let (node, amount) = (1..4u32, prop_oneof![1..100u128, 1..2_000_000u128, Just(1_000_000)].prop_map(nym));
    prop_oneof![
        2 => (node.clone(), amount.clone()).prop_map(|(node_id, amount)| ExecuteMsg::UndelegatePart { node_id, amount }),
        3 => (node.clone(), node, prop::option::of(amount))
            .prop_map(|(node_id, to_node_id, amount)| ExecuteMsg::Redelegate { node_id, to_node_id, amount }),
        1 => (1..12u32).prop_map(|event_id| ExecuteMsg::CancelMove { event_id }),
    ]
}

pub fn queued(kind: u8, node_id: NodeId) -> QueuedRequest {
    match kind {
        0 => QueuedRequest::PledgeChange,
        1 => QueuedRequest::CostParamsChange,
        2 => QueuedRequest::Unbonding,
        3 => QueuedRequest::Delegation { node_id },
        _ => QueuedRequest::Undelegation { node_id },
    }
}

pub fn of_the_admin() -> impl Strategy<Value = ExecuteMsg> {
    let percent = || (0..101u64).prop_map(|percent| Percent::from_percentage_value(percent).unwrap());
    let some_coin = || {
        (1..1_000_000_000u128, prop::bool::weighted(0.8))
            .prop_map(|(amount, right)| coin(amount, if right { "unym" } else { "unyx" }))
    };
    let size = || 0..5u32;
    let settings = (percent(), percent(), some_coin(), prop::option::of(some_coin())).prop_map(
        |(minimum, maximum, minimum_pledge, minimum_delegation)| {
            let operators = OperatorsParamsUpdate {
                minimum_pledge: Some(minimum_pledge),
                profit_margin: Some(Range { minimum, maximum }),
                interval_operating_cost: None,
            };
            let update = ContractStateParamsUpdate {
                delegations_params: Some(DelegationsParams { minimum_delegation }),
                operators_params: Some(operators),
                config_score_params: None,
            };
            ExecuteMsg::UpdateContractStateParams { update }
        },
    );
    let amount =
        || prop_oneof![0..1000u128, 0..2_000_000_000_000_000u128].prop_map(|amount| Decimal::from_ratio(amount, 1u32));
    let factor =
        prop_oneof![Just(Decimal::percent(50)), Just(Decimal::one()), Just(Decimal::percent(1000)), Just(Decimal::MAX)];
    let sizes = (size(), size(), size(), size()).prop_map(|(entry_gateways, exit_gateways, layer, standby)| {
        RewardedSetParams { entry_gateways, exit_gateways, mixnodes: 3 * layer, standby }
    });
    let params = (
        (prop::option::of(amount()), prop::option::of(amount()), prop::option::of(factor)),
        (prop::option::of(percent()), prop::option::of(sizes), any::<bool>()),
    )
        .prop_map(|((reward_pool, staking_supply, factor), (emission, sizes, force_immediately))| {
            let updated_params = IntervalRewardingParamsUpdate {
                reward_pool,
                staking_supply,
                active_set_work_factor: factor,
                interval_pool_emission: emission,
                rewarded_set_params: sizes,
                ..Default::default()
            };
            ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately }
        });
    prop_oneof![
        2 => settings,
        3 => params,
        1 => (size(), size(), size(), any::<bool>()).prop_map(|(entry_gateways, exit_gateways, mixnodes, force_immediately)| {
            let update = ActiveSetUpdate { entry_gateways, exit_gateways, mixnodes };
            ExecuteMsg::UpdateActiveSetDistribution { update, force_immediately }
        }),
        4 => (0..4u32, prop_oneof![Just(0u64), 1..100u64, 3600..200_000u64], prop::bool::weighted(0.3)).prop_map(
            |(epochs_in_interval, epoch_duration_secs, force_immediately)| ExecuteMsg::UpdateIntervalConfig {
                epochs_in_interval,
                epoch_duration_secs,
                force_immediately,
            }
        ),
        1 => (1..6u32).prop_map(|node_id| ExecuteMsg::RemoveNymNode { node_id }),
        3 => prop_oneof![9 => 2..8u32, 1 => 720..722u32].prop_map(|epochs| ExecuteMsg::UpdateKeyValidity { epochs }),
    ]
}

pub fn step() -> impl Strategy<Value = Step> {
    let actor = 0..ACTORS;
    prop_oneof![
        4 => (actor.clone(), node_costs()).prop_map(|(actor, costs)| Step::Bond { actor, costs }),
        4 => (actor.clone(), moves()).prop_map(|(actor, message)| Step::Move { actor, message }),
        12 => (actor, of_users()).prop_map(|(actor, (message, funds))| Step::Operator { actor, message, funds }),
        6 => of_the_admin().prop_map(|message| Step::Admin { message }),
        2 => (1..6u32, 1..9u8).prop_map(|(node_id, number)| Step::Identity { node_id, number }),
        1 => Just(Step::Replace),
        3 => (0..3000u64).prop_map(|share| Step::Wait { share }),
        2 => Just(Step::CompleteExits),
        8 => Just(Step::Act),
        3 => any::<bool>().prop_map(|abandoned| Step::Epoch { abandoned }),
    ]
}

pub struct World<'e> {
    pub mixnet: Mixnet<'e, MultiTest>,
    pub actors: Vec<Addr>,
    /// The rewarders: who is in office is `mixnet.validator`.
    other: Addr,
    /// The epoch and the rotation that were seen last.
    rotation: (u32, u32),
}

impl<'e> World<'e> {
    /// Without `funds` the contract starts insolvent, and cannot pay everybody who leaves.
    pub fn new(engine: &'e mut MultiTest, funds: u128) -> Self {
        let mut mixnet = Mixnet::deploy_unfunded(engine, |message| {
            message.epochs_in_interval = 2;
            message.key_validity_in_epochs = Some(3);
        });
        if funds > 0 {
            mixnet.fund(funds);
        }
        let actors = (0..ACTORS).map(|actor| mixnet.account(&format!("actor {actor}"), WEALTH)).collect();
        let other = mixnet.account("other validator", 1);
        let mut world = World { mixnet, actors, other, rotation: (0, 0) };
        let costs = NodeCostParams { profit_margin_percent: Percent::zero(), interval_operating_cost: nym(0) };
        for actor in 0..ACTORS - 1 {
            world.take(&Step::Bond { actor, costs: costs.clone() });
            let message = ExecuteMsg::Delegate { node_id: u32::from(actor) + 1 };
            world.take(&Step::Operator { actor: ACTORS - 1, message, funds: 1_000_000 });
        }
        if funds == 0 {
            world.mixnet.lose(2_500_000_000);
        }
        world
    }

    pub fn take(&mut self, step: &Step) {
        match step {
            Step::Bond { actor, costs } => {
                let owner = self.actors[usize::from(*actor)].clone();
                let (message, pledge) = self.mixnet.bond_message(&owner, *actor + 1, 1_000_000_000, costs.clone());
                let _ = self.mixnet.execute(&owner, &message, &[pledge]);
            }
            // Refusals are part of the game.
            Step::Operator { actor, message, funds } => {
                let sender = self.actors[usize::from(*actor)].clone();
                let funds: Vec<Coin> = Some(nym(*funds)).filter(|coin| !coin.amount.is_zero()).into_iter().collect();
                let _ = self.mixnet.execute(&sender, message, &funds);
            }
            Step::Move { actor, message } => {
                drop(self.mixnet.execute(&self.actors[usize::from(*actor)], message, &[]));
            }
            Step::Admin { message } => {
                let admin = self.mixnet.admin.clone();
                let _ = self.mixnet.execute(&admin, message, &[]);
            }
            Step::Identity { node_id, number } => self.change_identity(*node_id, *number),
            Step::Replace => {
                std::mem::swap(&mut self.mixnet.validator, &mut self.other);
                let (admin, address) = (self.mixnet.admin.clone(), self.mixnet.validator.to_string());
                self.mixnet.takes(&admin, &ExecuteMsg::UpdateRewardingValidatorAddress { address }, &[]);
            }
            Step::Wait { share } => {
                let length = self.mixnet.interval().interval.epoch_length().as_secs();
                self.mixnet.engine.advance_time(length * share / 1000);
            }
            Step::CompleteExits => self.mixnet.exits().into_iter().for_each(|id| drop(self.mixnet.complete_exit(id))),
            Step::Act => {
                let status = self.status();
                if status.state != EpochState::InProgress {
                    self.act(&status.being_advanced_by, &status.state);
                } else if self.mixnet.interval().is_current_epoch_over {
                    self.act(&self.mixnet.validator.clone(), &status.state);
                }
            }
            Step::Epoch { abandoned } => self.end_epoch(*abandoned),
        }
    }

    fn change_identity(&mut self, node_id: NodeId, number: u8) {
        let Some((owner, message)) = self.mixnet.identity_message(node_id, number) else { return };
        let key = NodeIdentity::number(number).to_base58();
        let mut bonds = self.nodes().nodes.into_iter().map(|node| node.bond_information);
        let is_barred =
            bonds.any(|bond| if bond.node_id == node_id { bond.is_unbonding } else { bond.node.identity_key == key });
        let result = self.mixnet.execute(&owner, &message, &[]);
        assert_eq!(result.is_err(), is_barred, "{result:?}");
    }

    /// The number of the packet keys stays within an epoch, and rises by one at most with the next.
    fn check_rotation(&mut self) {
        let epoch = self.mixnet.interval().interval.current_epoch_absolute_id();
        let id = self.mixnet.ask::<KeyRotationState>(&QueryMsg::GetKeyRotationState {}).rotation_id(epoch);
        let (then, was) = std::mem::replace(&mut self.rotation, (epoch, id));
        assert!((was..=was + epoch - then).contains(&id), "rotation {was} in epoch {then}, {id} in {epoch}");
    }

    fn status(&mut self) -> EpochStatus {
        self.mixnet.ask(&QueryMsg::GetEpochStatus {})
    }

    fn waiting(&mut self) -> u32 {
        let waiting: NumberOfPendingEventsResponse = self.mixnet.ask(&QueryMsg::GetNumberOfPendingEvents {});
        waiting.epoch_events + waiting.interval_events
    }

    /// What this is all about.
    fn end_epoch(&mut self, abandoned: bool) {
        let epoch = self.mixnet.interval().interval.current_epoch_absolute_id();
        let end = self.mixnet.interval().interval.epoch_end_unix();
        self.mixnet.engine.advance_to(u64::try_from(end).unwrap());
        let status = self.status();
        let mut sender = self.mixnet.validator.clone();
        if status.state != EpochState::InProgress && status.being_advanced_by != sender {
            if abandoned {
                self.mixnet.engine.advance_time(3600);
            } else {
                sender = status.being_advanced_by;
            }
        }
        // The beginning, a reward for each node, each batch of requests, each role.
        let most = 1 + self.roles().len() + (self.waiting() / BATCH) as usize + 2 + Role::IN_ORDER_OF_ASSIGNMENT.len();
        for _ in 0..most {
            let state = self.status().state;
            self.act(&sender, &state);
            if self.mixnet.interval().interval.current_epoch_absolute_id() > epoch {
                assert_eq!(self.status().state, EpochState::InProgress);
                self.check_rotation();
                return;
            }
        }
        panic!("epoch {epoch} does not end after {most} transactions: {:?}", self.status());
    }

    /// The next transaction of a transition, which is never refused.
    fn act(&mut self, sender: &Addr, state: &EpochState) {
        let (message, size) = match state {
            EpochState::InProgress => (ExecuteMsg::BeginEpochTransition {}, 1),
            EpochState::Rewarding { last_rewarded, .. } => (self.reward_after(*last_rewarded), 1),
            EpochState::ReconcilingEvents => (ExecuteMsg::ReconcileEpochEvents { limit: Some(BATCH) }, BATCH + 2),
            EpochState::RoleAssignment { next } => (self.assign(*next), 2),
        };
        let executed = self.mixnet.takes(sender, &message, &[]);
        let bytes = size_of_events(&executed);
        assert!(bytes <= size as usize * LONGEST, "{message:?} reports {bytes} bytes");
    }

    fn roles(&mut self) -> BTreeMap<NodeId, Role> {
        let mut roles = BTreeMap::new();
        for role in Role::IN_ORDER_OF_ASSIGNMENT {
            let assigned: EpochAssignmentResponse = self.mixnet.ask(&QueryMsg::GetRoleAssignment { role });
            roles.extend(assigned.nodes.into_iter().map(|node_id| (node_id, role)));
        }
        roles
    }

    /// With the work that the parameters in force make of the node's role.
    fn reward_after(&mut self, last_rewarded: NodeId) -> ExecuteMsg {
        let (roles, params) = (self.roles(), self.mixnet.params());
        let count =
            |wanted: &[Role]| u32::try_from(roles.values().filter(|role| wanted.contains(role)).count()).unwrap();
        let actual = RewardedSetParams {
            entry_gateways: count(&[Role::EntryGateway]),
            exit_gateways: count(&[Role::ExitGateway]),
            mixnodes: count(&[Role::Layer1, Role::Layer2, Role::Layer3]),
            standby: count(&[Role::Standby]),
        };
        let work =
            work_factors(params.interval.active_set_work_factor, &params.rewarded_set.at_least(&actual)).unwrap();
        let (&node_id, role) = roles.range(last_rewarded + 1..).next().expect("the last reward ends this state");
        let work_factor = if role.is_active() { work.active } else { work.standby };
        ExecuteMsg::RewardNode {
            node_id,
            params: NodeRewardingParameters { performance: Percent::hundred(), work_factor },
        }
    }

    /// Nodes that stay, each in one role.
    fn assign(&mut self, role: Role) -> ExecuteMsg {
        let sizes = self.mixnet.params().rewarded_set;
        let place = Role::IN_ORDER_OF_ASSIGNMENT.iter().position(|other| *other == role).unwrap();
        let nodes = self.nodes().nodes.into_iter().map(|node| node.bond_information).filter(|bond| !bond.is_unbonding);
        let nodes = nodes
            .map(|bond| bond.node_id)
            .filter(|node_id| *node_id as usize % Role::IN_ORDER_OF_ASSIGNMENT.len() == place)
            .take(sizes.maximum_role_count(role) as usize)
            .collect();
        ExecuteMsg::AssignRoles { assignment: RoleAssignment { role, nodes } }
    }

    fn nodes(&mut self) -> PagedNymNodeDetailsResponse {
        self.mixnet.ask(&QueryMsg::GetNymNodesDetailedPaged { limit: None, start_after: None })
    }

    /// Whoever reads lists reads no more than what its entries may say, and no queue holds what one message replaces.
    pub fn check(&mut self) {
        self.check_rotation();
        let page = self.nodes();
        let bytes = to_json_vec(&page).unwrap().len();
        assert!(bytes <= 100 + page.nodes.len() * LONGEST, "{} nodes take {bytes} bytes", page.nodes.len());

        let epoch: PendingEpochEventsResponse =
            self.mixnet.ask(&QueryMsg::GetPendingEpochEvents { limit: Some(100), start_after: None });
        let mut undelegating = BTreeMap::new();
        for event in epoch.events {
            match event.event.kind {
                PendingEpochEventKind::Undelegate { owner, node_id, .. } => {
                    assert_eq!(undelegating.insert((owner, node_id), event.id), None, "asked back twice");
                }
                PendingEpochEventKind::Delegate { owner, node_id, .. } => {
                    undelegating.remove(&(owner, node_id));
                }
                _ => {}
            }
        }
        let interval: PendingIntervalEventsResponse =
            self.mixnet.ask(&QueryMsg::GetPendingIntervalEvents { limit: Some(100), start_after: None });
        let mut changing: Vec<NodeId> = Vec::new();
        for event in interval.events {
            if let PendingIntervalEventKind::ChangeNymNodeCostParams { node_id, .. } = event.event.kind {
                assert!(!changing.contains(&node_id), "two changes of costs wait for node {node_id}");
                changing.push(node_id);
            }
        }
    }

    /// What could not be paid can be taken once the contract has it.
    fn pay_the_unpaid(&mut self) {
        let question = QueryMsg::GetUnpaidPaged { limit: None, start_after: None };
        let unpaid = self.mixnet.ask::<PagedUnpaidResponse>(&question).payments;
        let sum: Uint128 = unpaid.iter().flat_map(|payment| &payment.amounts).map(|coin| coin.amount).sum();
        if !sum.is_zero() {
            let contract = self.mixnet.contract.clone();
            let donor = self.mixnet.account("donor", sum.u128());
            self.mixnet.engine.send(&donor, &contract, &[nym(sum.u128())]);
        }
        for payment in unpaid {
            let before = self.mixnet.balance(&payment.owner);
            self.mixnet.takes(&payment.owner, &ExecuteMsg::WithdrawUnpaid { owner: None }, &[]);
            assert_eq!(self.mixnet.balance(&payment.owner), before + payment.amounts[0].amount.u128());
        }
        assert!(self.mixnet.ask::<PagedUnpaidResponse>(&question).payments.is_empty());
    }
}

fn size_of_events(executed: &Executed) -> usize {
    let attributes = executed.events.iter().flat_map(|event| &event.attributes);
    attributes.map(|attribute| attribute.key.len() + attribute.value.len()).sum()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, max_shrink_iters: 300, ..ProptestConfig::default() })]

    #[test]
    fn from_every_state_an_epoch_ends_in_bounded_transactions(
        steps in proptest::collection::vec(step(), 1..80),
        funds in prop_oneof![Just(0u128), Just(250_000_000_000_000)],
        abandoned in any::<bool>(),
    ) {
        let mut engine = MultiTest::default();
        let mut world = World::new(&mut engine, funds);
        for step in &steps {
            world.take(step);
            world.check();
        }
        // As many as an interval has at most, and the one after it.
        for _ in 0..4 {
            world.end_epoch(abandoned);
        }
        world.pay_the_unpaid();
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, max_shrink_iters: 300, ..ProptestConfig::default() })]

    /// The admin acts without any delay here, and the rewarder stops wherever it is.
    #[test]
    fn in_every_state_a_staker_leaves_within_two_epochs(
        before in proptest::collection::vec(step(), 0..30),
        after in proptest::collection::vec(step(), 0..30),
    ) {
        let mut engine = MultiTest::default();
        let mut world = World::new(&mut engine, 250_000_000_000_000);
        let (operator, node_id) = world.mixnet.bond(99, 100_000_000, usual_costs());
        let delegator = world.mixnet.delegate("staker", node_id, 1_000_000);
        world.end_epoch(false);
        before.iter().for_each(|step| world.take(step));
        let length = world.mixnet.interval().interval.epoch_length().as_secs();
        let deadline = world.mixnet.engine.block_time() + (2 * length).min(24 * 3600);
        // The admin may have removed the node, and anybody may have returned its delegations.
        let is_removed = world.mixnet.details(node_id).is_none_or(|node| node.bond_information.is_unbonding);
        if !is_removed {
            world.mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
        }
        if world.mixnet.balance(&delegator) == 0 {
            world.mixnet.takes(&delegator, &ExecuteMsg::Undelegate { node_id }, &[]);
        }
        for step in after.iter().filter(|step| !matches!(step, Step::Wait { .. } | Step::Epoch { .. })) {
            world.take(step);
        }
        world.mixnet.engine.advance_to(deadline);
        world.take(&Step::CompleteExits);
        prop_assert!(world.mixnet.balance(&delegator) >= 1_000_000);
        // The deadline of an earlier removal goes by the epochs of that time.
        if is_removed {
            world.mixnet.engine.advance_time(24 * 3600);
            world.take(&Step::CompleteExits);
        }
        prop_assert!(world.mixnet.balance(&operator) >= 100_000_000);
        world.end_epoch(true);
    }
}
