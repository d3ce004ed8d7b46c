//! Random sequences of messages against a small ledger of what everybody must have: no base unit
//! is created or lost, limits hold, and no epoch ever stops, whatever the admin sets or leaves unfunded. Each account's events
//! add up to the changes of its balance and its stake.

use std::collections::BTreeMap;

use cosmwasm_std::{Addr, Coin, Decimal, Decimal256};
use nym_contract_scenarios::mixnet::{Mixnet, nym};
use nym_contract_scenarios::{Engine, Executed, MultiTest, Refusal};
use nym_contracts_common::Percent;
use nym_mixnet_contract::constants::TOKEN_SUPPLY;
use nym_mixnet_contract::msg::{
    ExecuteMsg, PagedAllDelegationsResponse, PagedNymNodeDetailsResponse, PendingEpochEventsResponse, QueryMsg,
};
use nym_mixnet_contract::types::{
    Delegation, IntervalRewardingParamsUpdate, NodeCostParams, NodeId, NodeRewarding, NymNodeDetails,
    PendingEpochEventKind, QueuedRequest, RewardedSetParams, Role,
};
use proptest::prelude::*;

const ACTORS: u8 = 5;
const WEALTH: u128 = 1_000_000_000_000;

/// What somebody asks for.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "a run has a few hundred steps")]
enum Step {
    Bond {
        actor: u8,
        pledge: u128,
        margin: u64,
        cost: u128,
    },
    Unbond {
        actor: u8,
    },
    PledgeMore {
        actor: u8,
        amount: u128,
    },
    DecreasePledge {
        actor: u8,
        amount: u128,
    },
    UpdateCosts {
        actor: u8,
        margin: u64,
        cost: u128,
    },
    Delegate {
        actor: u8,
        node: NodeId,
        amount: u128,
    },
    Undelegate {
        actor: u8,
        node: NodeId,
    },
    WithdrawOperator {
        actor: u8,
    },
    WithdrawDelegator {
        actor: u8,
        node: NodeId,
    },
    Move {
        actor: u8,
        message: ExecuteMsg,
    },
    Cancel {
        actor: u8,
        request: QueuedRequest,
    },
    Admin(Box<ExecuteMsg>),
    Fund {
        amount: u128,
    },
    /// A whole transition with this performance, in hundredths, node by node.
    Epoch {
        performance: Vec<u64>,
    },
}

fn step() -> impl Strategy<Value = Step> {
    let actor = 0..ACTORS;
    let node = 1..7u32;
    let pledge = 90_000_000..5_000_000_000u128;
    let amount = prop_oneof![1..100u128, 1_000_000..50_000_000_000u128];
    let cost = prop_oneof![Just(0u128), 1_000_000..900_000_000_000u128];
    prop_oneof![
        3 => (actor.clone(), pledge, 0..101u64, cost.clone())
            .prop_map(|(actor, pledge, margin, cost)| Step::Bond { actor, pledge, margin, cost }),
        1 => actor.clone().prop_map(|actor| Step::Unbond { actor }),
        1 => (actor.clone(), amount.clone())
            .prop_map(|(actor, amount)| Step::PledgeMore { actor, amount }),
        1 => (actor.clone(), amount.clone())
            .prop_map(|(actor, amount)| Step::DecreasePledge { actor, amount }),
        1 => (actor.clone(), 0..101u64, cost)
            .prop_map(|(actor, margin, cost)| Step::UpdateCosts { actor, margin, cost }),
        5 => (actor.clone(), node.clone(), amount)
            .prop_map(|(actor, node, amount)| Step::Delegate { actor, node, amount }),
        2 => (actor.clone(), node.clone())
            .prop_map(|(actor, node)| Step::Undelegate { actor, node }),
        1 => actor.clone().prop_map(|actor| Step::WithdrawOperator { actor }),
        6 => (actor.clone(), crate::epochs::moves()).prop_map(|(actor, message)| Step::Move { actor, message }),
        2 => (actor.clone(), 0..5u8, node.clone())
            .prop_map(|(actor, kind, node)| Step::Cancel { actor, request: crate::epochs::queued(kind, node) }),
        1 => (actor, node).prop_map(|(actor, node)| Step::WithdrawDelegator { actor, node }),
        3 => admin_message().prop_map(|message| Step::Admin(Box::new(message))),
        1 => (1..10_000_000_000u128).prop_map(|amount| Step::Fund { amount }),
        5 => proptest::collection::vec(0..101u64, 6)
            .prop_map(|performance| Step::Epoch { performance }),
    ]
}

/// Valid settings up to the extremes: the whole supply as one epoch's budget, for fewer places than there are nodes.
fn admin_message() -> impl Strategy<Value = ExecuteMsg> {
    let amount = || {
        prop_oneof![1..1000u128, 1..TOKEN_SUPPLY, Just(TOKEN_SUPPLY)].prop_map(|units| Decimal::from_ratio(units, 1u32))
    };
    let share = || prop_oneof![0..101u64, Just(100)].prop_map(|value| Percent::from_percentage_value(value).unwrap());
    let standby = prop_oneof![Just(0), 0..200u32];
    let params = (amount(), amount(), share(), share(), standby, any::<bool>()).prop_map(
        |(pool, supply, emission, sybil_resistance, standby, force_immediately)| {
            let sizes = RewardedSetParams { entry_gateways: 1, exit_gateways: 1, mixnodes: 3, standby };
            let updated_params = IntervalRewardingParamsUpdate {
                reward_pool: Some(pool),
                staking_supply: Some(supply),
                interval_pool_emission: Some(emission),
                sybil_resistance_percent: Some(sybil_resistance),
                rewarded_set_params: Some(sizes),
                ..Default::default()
            };
            ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately }
        },
    );
    let lengths = (1..4u32, any::<bool>()).prop_map(|(epochs_in_interval, force_immediately)| {
        ExecuteMsg::UpdateIntervalConfig { epochs_in_interval, epoch_duration_secs: 3600, force_immediately }
    });
    prop_oneof![3 => params, 1 => lengths]
}

/// The contract, and what the ledger knows about its money.
struct World<'e> {
    mixnet: Mixnet<'e, MultiTest>,
    actors: Vec<Addr>,
    /// What was paid in for rewards.
    funded: u128,
    /// Rewards that the contract has booked, with fractions.
    rewarded: Decimal,
    /// The change of balance and the stake of each account, by the events alone.
    reported: BTreeMap<String, (i128, i128)>,
}

impl<'e> World<'e> {
    fn new(engine: &'e mut MultiTest) -> Self {
        let mixnet = Mixnet::deploy_unfunded(engine, |message| message.epochs_in_interval = 3);
        let actors: Vec<Addr> =
            (0..ACTORS).map(|actor| mixnet.engine.account(&format!("actor {actor}"), &[nym(WEALTH)])).collect();
        let mut world = World { mixnet, actors, funded: 0, rewarded: Decimal::zero(), reported: BTreeMap::new() };
        // Random moves would seldom find a delegation otherwise.
        for actor in 0..2 {
            world.take(&Step::Bond { actor, pledge: 1_000_000_000, margin: 10, cost: 0 });
            (1..ACTORS).for_each(|other| {
                world.take(&Step::Delegate { actor: other, node: u32::from(actor) + 1, amount: 1_000_000 })
            });
        }
        world
    }

    fn take(&mut self, step: &Step) {
        match step {
            Step::Bond { actor, pledge, margin, cost } => {
                let owner = self.actor(*actor);
                let costs = costs(*margin, *cost);
                let (message, pledge) = self.mixnet.bond_message(&owner, *actor, *pledge, costs);
                let sent = self.mixnet.execute(&owner, &message, &[pledge]);
                self.read_events(sent);
            }
            Step::Unbond { actor } => self.send(*actor, ExecuteMsg::UnbondNymNode {}, 0),
            Step::PledgeMore { actor, amount } => {
                self.send(*actor, ExecuteMsg::PledgeMore {}, *amount);
            }
            Step::DecreasePledge { actor, amount } => {
                let decrease_by = nym(*amount);
                self.send(*actor, ExecuteMsg::DecreasePledge { decrease_by }, 0);
            }
            Step::UpdateCosts { actor, margin, cost } => {
                let new_costs = costs(*margin, *cost);
                self.send(*actor, ExecuteMsg::UpdateCostParams { new_costs }, 0);
            }
            Step::Delegate { actor, node, amount } => {
                self.send(*actor, ExecuteMsg::Delegate { node_id: *node }, *amount);
            }
            Step::Undelegate { actor, node } => {
                self.send(*actor, ExecuteMsg::Undelegate { node_id: *node }, 0);
            }
            Step::WithdrawOperator { actor } => {
                self.send(*actor, ExecuteMsg::WithdrawOperatorReward {}, 0);
            }
            Step::WithdrawDelegator { actor, node } => {
                self.send(*actor, ExecuteMsg::WithdrawDelegatorReward { node_id: *node }, 0);
            }
            Step::Move { actor, message } => {
                let sent = self.mixnet.execute(&self.actor(*actor), message, &[]);
                self.read_events(sent);
            }
            Step::Cancel { actor, request } => self.send(*actor, ExecuteMsg::CancelRequest { request: *request }, 0),
            Step::Admin(message) => {
                let admin = self.mixnet.admin.clone();
                self.mixnet.takes(&admin, message, &[]);
            }
            Step::Fund { amount } => {
                self.mixnet.fund(*amount);
                self.funded += amount;
            }
            Step::Epoch { performance } => self.epoch(performance),
        }
    }

    /// Refusals are part of the game: the ledger holds either way.
    fn send(&mut self, actor: u8, message: ExecuteMsg, funds: u128) {
        let sender = self.actor(actor);
        let funds = if funds == 0 { vec![] } else { vec![nym(funds)] };
        let sent = self.mixnet.execute(&sender, &message, &funds);
        self.read_events(sent);
    }

    /// Follows the table of `docs/protocol/mixnet-contract.md` §3.9.
    fn read_events(&mut self, sent: Result<Executed, Refusal>) {
        for event in sent.into_iter().flat_map(|executed| executed.events) {
            let text = |key: &str| event.attributes.iter().find(|one| one.key == key).map(|one| one.value.clone());
            let [amount, principal, reward] = ["amount", "principal", "reward"]
                .map(|key| text(key).map_or(0, |coin| coin.parse::<Coin>().unwrap().amount.u128().cast_signed()));
            let (key, balance, stake) = match event.ty.trim_start_matches("wasm-v2_") {
                "nymnode_bonding" => ("owner", -amount, amount),
                "pending_delegation" => ("delegator", -amount, amount),
                "pending_pledge_increase" => ("account", -amount, amount),
                "delegation" | "pledge_increase" if amount > 0 => ("account", 0, reward),
                "redelegation" => ("account", principal + reward - amount, amount - principal),
                _ => ("account", principal + reward, -principal),
            };
            let Some(account) = text(key) else { continue };
            assert!(key != "account" || text("node").is_some());
            let sums = self.reported.entry(account).or_default();
            *sums = (sums.0 + balance, sums.1 + stake);
        }
    }

    /// Stake is what is pledged, delegated or queued, without the rewards that are not yet paid or added to it.
    fn events_add_up(&mut self, nodes: &[NymNodeDetails], delegations: &[Delegation]) {
        let bonds = || nodes.iter().map(|node| &node.bond_information);
        let mut stakes = Vec::from_iter(bonds().map(|bond| (bond.owner.clone(), bond.original_pledge.amount)));
        stakes.extend(delegations.iter().map(|delegation| (delegation.owner.clone(), delegation.amount.amount)));
        let question = QueryMsg::GetPendingEpochEvents { limit: Some(100), start_after: None };
        for queued in self.mixnet.ask::<PendingEpochEventsResponse>(&question).events {
            match queued.event.kind {
                PendingEpochEventKind::Delegate { owner, amount, .. } => stakes.push((owner, amount.amount)),
                PendingEpochEventKind::NymNodePledgeMore { node_id, amount } => {
                    stakes.push((bonds().find(|bond| bond.node_id == node_id).unwrap().owner.clone(), amount.amount));
                }
                _ => {}
            }
        }
        for actor in self.actors.clone() {
            let stake: u128 = stakes.iter().filter(|(owner, _)| *owner == actor).map(|(_, amount)| amount.u128()).sum();
            let change = self.mixnet.balance(&actor).cast_signed() - WEALTH.cast_signed();
            assert_eq!(self.reported.get(actor.as_str()).copied().unwrap_or_default(), (change, stake.cast_signed()));
        }
    }

    fn actor(&self, actor: u8) -> Addr {
        self.actors[usize::from(actor)].clone()
    }

    /// Nothing in a transition is ever refused.
    fn epoch(&mut self, performance: &[u64]) {
        self.mixnet.begin();
        if let Some(last) = self.mixnet.final_node() {
            for (node_id, performance) in (1..=last).zip(performance) {
                let performance = Decimal::percent(*performance).to_string();
                let before = self.mixnet.removed_from_pool();
                self.mixnet.reward(node_id, &performance, "0.16");
                self.rewarded += self.mixnet.removed_from_pool() - before;
            }
            if usize::try_from(last).unwrap() > performance.len() {
                self.mixnet.reward(last, "0", "0");
            }
        }
        assert!(self.rewarded <= Decimal::from_ratio(self.funded, 1u32), "{} of {}", self.rewarded, self.funded);
        let executed = self.mixnet.reconcile();
        self.read_events(Ok(executed));
        let sizes = self.mixnet.params().rewarded_set;
        for (role, node_id) in Role::IN_ORDER_OF_ASSIGNMENT.into_iter().zip((1..=6).rev()) {
            self.mixnet.assign(role, (sizes.maximum_role_count(role) > 0).then_some(node_id).as_slice());
        }
    }

    fn check(&mut self) {
        self.no_token_is_created_or_lost();
        let (nodes, delegations) = (self.nodes(), self.delegations());
        self.stakes_are_what_delegations_add_up_to(&nodes, &delegations);
        self.the_contract_can_pay(&nodes, &delegations);
        self.events_add_up(&nodes, &delegations);
        self.mixnet.checked_totals();
        for node in &nodes {
            let pledge = node.bond_information.original_pledge.amount.u128();
            assert!(pledge >= 100_000_000, "below the least pledge: {node:?}");
            let operator = node.rewarding_details.operator;
            assert!(operator >= Decimal::from_ratio(pledge, 1u32), "lost pledge: {node:?}");
        }
    }

    fn no_token_is_created_or_lost(&mut self) {
        let contract = self.mixnet.contract.clone();
        let mut sum = self.mixnet.balance(&contract);
        for actor in self.actors.clone() {
            sum += self.mixnet.balance(&actor);
        }
        assert_eq!(sum, self.funded + WEALTH * u128::from(ACTORS));
    }

    /// For every node: what its delegators could take is what it holds for them, up to rounding.
    fn stakes_are_what_delegations_add_up_to(&mut self, nodes: &[NymNodeDetails], delegations: &[Delegation]) {
        let mut of_node: BTreeMap<NodeId, (u32, Decimal)> = BTreeMap::new();
        for delegation in delegations {
            let node = self.mixnet.rewarding(delegation.node_id);
            let entry = of_node.entry(delegation.node_id).or_insert((0, Decimal::zero()));
            entry.0 += 1;
            entry.1 += stake_of(&node, delegation);
        }
        for node in nodes {
            of_node.entry(node.bond_information.node_id).or_insert((0, Decimal::zero()));
        }
        for (node_id, (count, sum)) in of_node {
            let node = self.mixnet.rewarding(node_id);
            assert_eq!(node.unique_delegations, count, "node {node_id}");
            assert!(sum <= node.delegates, "node {node_id}: {sum} > {}", node.delegates);
            // Rounding leaves at most a thousandth of a base unit behind, which earns rewards like any stake.
            let residue = node.delegates - sum;
            assert!(
                residue < Decimal::permille(1) + self.rewarded / Decimal::from_ratio(WEALTH, 1u32),
                "node {node_id} holds {residue} of nobody"
            );
        }
    }

    /// The balance covers all stakes, all queued coins, and the rewards not yet given.
    fn the_contract_can_pay(&mut self, nodes: &[NymNodeDetails], delegations: &[Delegation]) {
        let mut owed = Decimal::zero();
        for node in nodes {
            owed += node.rewarding_details.operator;
        }
        for delegation in delegations {
            let node = self.mixnet.rewarding(delegation.node_id);
            owed += stake_of(&node, delegation);
        }
        let contract = self.mixnet.contract.clone();
        let balance = Decimal::from_ratio(self.mixnet.balance(&contract), 1u32);
        let unspent = Decimal::from_ratio(self.funded, 1u32) - self.rewarded;
        assert!(balance >= owed + unspent, "{balance} < {owed} + {unspent}");
        assert_eq!(self.mixnet.solvency().deficit(), 0);
        assert!(self.owed() >= owed, "the contract counts {}, not {owed}", self.owed());
    }

    /// What the contract says that it owes.
    fn owed(&mut self) -> Decimal {
        Decimal::from_ratio(self.mixnet.solvency().owed.amount, 1u32)
    }

    fn nodes(&mut self) -> Vec<NymNodeDetails> {
        let question = QueryMsg::GetNymNodesDetailedPaged { limit: None, start_after: None };
        self.mixnet.ask::<PagedNymNodeDetailsResponse>(&question).nodes
    }

    fn delegations(&mut self) -> Vec<Delegation> {
        let question = QueryMsg::GetAllDelegations { start_after: None, limit: Some(500) };
        self.mixnet.ask::<PagedAllDelegationsResponse>(&question).delegations
    }

    /// Everybody leaves and takes everything along; only rewards not given and dust stay.
    fn leave(&mut self) {
        for delegation in self.delegations() {
            // Refused where it waits already.
            let message = ExecuteMsg::Undelegate { node_id: delegation.node_id };
            let sent = self.mixnet.execute(&delegation.owner, &message, &[]);
            self.read_events(sent);
        }
        // A queued change of a pledge holds up unbonding for one epoch.
        self.epoch(&[]);
        for node in self.nodes() {
            if !node.bond_information.is_unbonding {
                let owner = node.bond_information.owner;
                self.mixnet.takes(&owner, &ExecuteMsg::UnbondNymNode {}, &[]);
            }
        }
        for delegation in self.delegations() {
            let message = ExecuteMsg::Undelegate { node_id: delegation.node_id };
            self.mixnet.takes(&delegation.owner, &message, &[]);
        }
        self.epoch(&[]);
        assert!(self.nodes().is_empty() && self.delegations().is_empty());
    }

    fn check_after_leaving(&mut self, payments: u128) {
        self.no_token_is_created_or_lost();
        self.events_add_up(&[], &[]);
        let contract = self.mixnet.contract.clone();
        let balance = Decimal::from_ratio(self.mixnet.balance(&contract), 1u32);
        let unspent = Decimal::from_ratio(self.funded, 1u32) - self.rewarded;
        assert!(balance >= unspent, "more was paid than earned: {balance} < {unspent}");
        // Every payment forgoes less than one base unit.
        let dust = balance - unspent;
        assert!(dust <= Decimal::from_ratio(payments, 1u32), "{dust} of dust");
        assert!(self.owed() <= Decimal::from_ratio(payments, 1u32), "{} is owed to nobody", self.owed());
    }
}

/// What a delegation is worth, computed here from the definition, not by the contract's code.
fn stake_of(node: &NodeRewarding, delegation: &Delegation) -> Decimal {
    let since = delegation.cumulative_reward_ratio;
    let amount = Decimal::from_ratio(delegation.amount.amount, 1u32);
    // The product alone may need more than 128 bits: rewards of a large stake, times a large delegation.
    let wide = |value: Decimal| Decimal256::from(value);
    let reward = wide(node.total_unit_reward - since) * wide(amount) / wide(since + node.unit_delegation);
    amount + Decimal::try_from(reward).expect("what a delegator earns fits")
}

fn costs(margin: u64, cost: u128) -> NodeCostParams {
    NodeCostParams {
        profit_margin_percent: Percent::from_percentage_value(margin).unwrap(),
        interval_operating_cost: nym(cost),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, max_shrink_iters: 200, ..ProptestConfig::default() })]

    #[test]
    fn no_sequence_of_messages_creates_or_loses_money_or_stops_an_epoch(
        steps in proptest::collection::vec(step(), 1..60),
        funding in proptest::option::weighted(0.75, prop_oneof![1..10_000_000_000u128, Just(250_000_000_000_000)]),
    ) {
        let mut engine = MultiTest::default();
        let mut world = World::new(&mut engine);
        for step in funding.map(|amount| Step::Fund { amount }).iter().chain(&steps) {
            world.take(step);
            world.check();
        }
        world.leave();
        // At most one payment a step, and two for everybody and every node that leaves.
        world.check_after_leaving(steps.len() as u128 + 2 * 5 * 7);
    }
}
