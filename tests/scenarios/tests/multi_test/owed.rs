//! Random sequences of messages to a mixnet contract that often cannot pay: what it says that it owes is what it owes by all
//! that it stores.

use std::sync::atomic::{AtomicUsize, Ordering};

use cosmwasm_std::{Addr, Decimal, from_json};
use nym_contract_scenarios::mixnet::{Mixnet, nym, percent};
use nym_contract_scenarios::{Engine, MultiTest};
use nym_mixnet_contract::msg::{
    ExecuteMsg, NodeRewardingDetailsResponse, PendingEpochEventsResponse, QueryMsg, SolvencyResponse, UnpaidResponse,
};
use nym_mixnet_contract::types::{
    EpochState, EpochStatus, NodeCostParams, NodeId, PendingEpochEventKind, QueuedRequest, Role,
};
use proptest::prelude::*;

/// Cases of one run.
const CASES: u32 = 96;
/// How often something was unpaid, and how many cases have ended: a search in which payments do not fail proves nothing.
static UNPAID_SEEN: AtomicUsize = AtomicUsize::new(0);
static ENDED: AtomicUsize = AtomicUsize::new(0);

/// What anybody, and the admin, does to a mixnet contract that often cannot pay.
#[derive(Clone, Debug)]
enum Step {
    Send { actor: usize, kind: u8, node: NodeId, amount: u128 },
    Fund { amount: u128 },
    Lose { amount: u128 },
    Epoch { batch: u32, meanwhile: Vec<(usize, u8, NodeId)> },
}

fn step() -> impl Strategy<Value = Step> {
    let amount = prop_oneof![1..10u128, 1..1_000_000_000u128, Just(100_000_000_000u128)];
    prop_oneof![
        12 => (0..4usize, 0..15u8, 1..6u32, amount)
            .prop_map(|(actor, kind, node, amount)| Step::Send { actor, kind, node, amount }),
        1 => (1..10_000_000_000u128).prop_map(|amount| Step::Fund { amount }),
        1 => (1..200_000_000_000u128).prop_map(|amount| Step::Lose { amount }),
        4 => (1..5u32, prop::collection::vec((0..4usize, 0..15u8, 1..6u32), 0..6))
            .prop_map(|(batch, meanwhile)| Step::Epoch { batch, meanwhile }),
    ]
}

struct World<'e> {
    mixnet: Mixnet<'e, MultiTest>,
    actors: Vec<Addr>,
    active: Vec<NodeId>,
}

impl World<'_> {
    fn send(&mut self, actor: usize, kind: u8, node_id: NodeId, amount: u128) {
        let (sender, admin) = (self.actors[actor].clone(), self.mixnet.admin.clone());
        let costs =
            || NodeCostParams { profit_margin_percent: percent("0.2"), interval_operating_cost: nym(1_000_000) };
        let (sender, message, funds) = match kind {
            0 | 1 => {
                let number = u8::try_from(actor).unwrap() + 1;
                let (message, pledge) = self.mixnet.bond_message(&sender, number, 100_000_000 + amount, costs());
                (sender, message, vec![pledge])
            }
            2 => (sender, ExecuteMsg::UnbondNymNode {}, vec![]),
            3 => (sender, ExecuteMsg::PledgeMore {}, vec![nym(amount)]),
            4 => (sender, ExecuteMsg::DecreasePledge { decrease_by: nym(amount) }, vec![]),
            5 | 6 => (sender, ExecuteMsg::Delegate { node_id }, vec![nym(amount)]),
            7 => (sender, ExecuteMsg::Undelegate { node_id }, vec![]),
            8 => (sender, ExecuteMsg::WithdrawDelegatorReward { node_id }, vec![]),
            9 => (admin, ExecuteMsg::RemoveNymNode { node_id }, vec![]),
            10 => (sender, ExecuteMsg::ReturnDelegations { node_id, limit: Some(1) }, vec![]),
            12 => (sender, ExecuteMsg::CancelRequest { request: QueuedRequest::PledgeChange }, vec![]),
            13 => (sender, ExecuteMsg::CancelRequest { request: QueuedRequest::Delegation { node_id } }, vec![]),
            14 => (sender, ExecuteMsg::CancelRequest { request: QueuedRequest::Undelegation { node_id } }, vec![]),
            _ if amount.is_multiple_of(2) => (sender, ExecuteMsg::WithdrawOperatorReward {}, vec![]),
            _ => (sender, ExecuteMsg::WithdrawUnpaid { owner: None }, vec![]),
        };
        let _ = self.mixnet.execute(&sender, &message, &funds);
    }

    fn epoch(&mut self, batch: u32, meanwhile: &[(usize, u8, NodeId)]) {
        self.mixnet.begin();
        for node in std::mem::take(&mut self.active) {
            self.mixnet.reward(node, "0.9", "0.1");
            for &(actor, kind, node) in meanwhile {
                self.send(actor, kind, node, 7);
            }
        }
        let validator = self.mixnet.validator.clone();
        while self.mixnet.ask::<EpochStatus>(&QueryMsg::GetEpochStatus {}).state == EpochState::ReconcilingEvents {
            self.mixnet.takes(&validator, &ExecuteMsg::ReconcileEpochEvents { limit: Some(batch) }, &[]);
            for &(actor, kind, node) in meanwhile {
                self.send(actor, kind, node, 8);
            }
        }
        self.active = (1..8).filter(|&node| self.mixnet.details(node).is_some()).collect();
        let active = self.active.clone();
        self.mixnet.assign_all(&[(Role::EntryGateway, &active)]);
    }

    /// What is owed by the contract's own count, and by everything that it stores.
    fn check(&mut self, payments: u128) {
        let whole = |amount: cosmwasm_std::Uint128| Decimal::from_ratio(amount, 1u32);
        let mut owed = Decimal::zero();
        let last = self.mixnet.engine.query_raw(&self.mixnet.contract, b"nic").map_or(0, |raw| from_json(raw).unwrap());
        for node_id in 1..=last {
            let answer: NodeRewardingDetailsResponse = self.mixnet.ask(&QueryMsg::GetNodeRewardingDetails { node_id });
            if let Some(node) = answer.rewarding_details {
                owed += node.operator + node.delegates;
            }
        }
        let queue: PendingEpochEventsResponse =
            self.mixnet.ask(&QueryMsg::GetPendingEpochEvents { limit: Some(100), start_after: None });
        for event in queue.events {
            if let PendingEpochEventKind::Delegate { amount, .. }
            | PendingEpochEventKind::NymNodePledgeMore { amount, .. } = event.event.kind
            {
                owed += whole(amount.amount);
            }
        }
        let mut unpaid_now = 0;
        for actor in self.actors.clone() {
            let unpaid: UnpaidResponse = self.mixnet.ask(&QueryMsg::GetUnpaid { address: actor.to_string() });
            unpaid_now += unpaid.amounts.len();
            owed += unpaid.amounts.iter().map(|amount| whole(amount.amount)).sum::<Decimal>();
        }
        if unpaid_now > 0 {
            UNPAID_SEEN.fetch_add(1, Ordering::Relaxed);
        }
        let solvency: SolvencyResponse = self.mixnet.ask(&QueryMsg::GetSolvency {});
        let counted = whole(solvency.owed.amount);
        assert!(counted >= owed, "counted {counted}, owed {owed}");
        assert!(counted <= owed + whole((payments + 1).into()), "counted {counted}, owed {owed}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: CASES, max_shrink_iters: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn what_is_owed_is_counted_right_also_when_payments_fail(steps in prop::collection::vec(step(), 1..70)) {
        let mut engine = MultiTest::default();
        let mut mixnet = Mixnet::deploy_unfunded(&mut engine, |message| message.epochs_in_interval = 3);
        let actors = (0..4).map(|actor| mixnet.account(&format!("actor {actor}"), 1_000_000_000_000)).collect();
        let mut world = World { mixnet, actors, active: vec![] };
        for (count, step) in (1..).zip(&steps) {
            let deficit = world.mixnet.solvency().deficit();
            match step {
                Step::Send { actor, kind, node, amount } => world.send(*actor, *kind, *node, *amount),
                Step::Fund { amount } => world.mixnet.fund(*amount),
                Step::Lose { amount } => world.mixnet.lose(*amount),
                Step::Epoch { batch, meanwhile } => world.epoch(*batch, meanwhile),
            }
            world.check(count * 50);
            assert!(matches!(step, Step::Lose { .. }) || world.mixnet.solvency().deficit() <= deficit, "the deficit grew");
        }
        // Payments do fail here.
        let seen = UNPAID_SEEN.load(Ordering::Relaxed);
        assert!(ENDED.fetch_add(1, Ordering::Relaxed) + 1 < CASES as usize || seen > 20, "seen {seen}");
    }
}
