//! Random sequences of what owners of vesting accounts do, with epochs that reward, payments that fail and contracts that do
//! not listen: whatever the order, no locked token leaves, nobody gets more than there is, and in the end everybody has
//! everything.

use cosmwasm_std::{Addr, Uint128, from_json};
use nym_contract_scenarios::mixnet::{NodeIdentity, nym, percent};
use nym_contract_scenarios::vesting::Vesting;
use nym_contract_scenarios::{Engine, HOUR, MultiTest};
use nym_mixnet_contract::msg::{
    ExecuteMsg as MixnetMsg, PagedAllDelegationsResponse, PendingEpochEventsResponse, QueryMsg as MixnetQuery,
    UnpaidResponse,
};
use nym_mixnet_contract::types::{NodeCostParams, NodeId, PendingEpochEventKind, Role};
use nym_vesting_contract::msg::{AccountsResponse, ExecuteMsg, QueryMsg};
use nym_vesting_contract::state::BALANCES;
use nym_vesting_contract::types::{AccountId, VestingSpecification};
use proptest::prelude::*;

const CASES: u32 = 96;
/// What each account is made with.
const ORIGINAL: u128 = 1_000_000_000;
/// Owners; as many addresses have no account at first.
const OWNERS: usize = 3;

#[derive(Clone, Debug)]
enum Step {
    Send {
        actor: usize,
        kind: u8,
        node: NodeId,
        amount: u128,
    },
    Epoch {
        rewards: bool,
        batch: u32,
        meanwhile: Vec<(usize, u8, NodeId)>,
    },
    Wait {
        minutes: u64,
    },
    /// Coins for the mixnet contract, which begins with few to pay rewards from.
    Fund {
        amount: u128,
    },
    /// The mixnet contract becomes insolvent.
    Lose,
    /// The vesting contract refuses what the mixnet contract says, or listens again.
    Deaf {
        deaf: bool,
    },
}

fn step() -> impl Strategy<Value = Step> {
    let amount = prop_oneof![1..10u128, 1..ORIGINAL, Just(ORIGINAL / 2)];
    prop_oneof![
        24 => (0..2 * OWNERS, 0..23u8, 1..7u32, amount)
            .prop_map(|(actor, kind, node, amount)| Step::Send { actor, kind, node, amount }),
        6 => (any::<bool>(), 1..4u32, prop::collection::vec((0..2 * OWNERS, 0..23u8, 1..7u32), 0..4))
            .prop_map(|(rewards, batch, meanwhile)| Step::Epoch { rewards, batch, meanwhile }),
        2 => (1..200u64).prop_map(|minutes| Step::Wait { minutes }),
        1 => (1..10 * ORIGINAL).prop_map(|amount| Step::Fund { amount }),
        1 => Just(Step::Lose),
        4 => any::<bool>().prop_map(|deaf| Step::Deaf { deaf }),
    ]
}

pub struct World<'e> {
    pub vesting: Vesting<'e, MultiTest>,
    pub actors: Vec<Addr>,
    pub active: Vec<NodeId>,
}

fn costs() -> NodeCostParams {
    NodeCostParams { profit_margin_percent: percent("0.2"), interval_operating_cost: nym(1000) }
}

impl<'e> World<'e> {
    fn new(engine: &'e mut MultiTest) -> Self {
        let mut vesting = Vesting::deploy_unfunded(engine);
        vesting.mixnet.fund(10 * ORIGINAL);
        for number in 1..3 {
            vesting.mixnet.bond(number, 100_000_000, costs());
        }
        Self::with_accounts(vesting, 2 * HOUR)
    }

    pub fn with_accounts(mut vesting: Vesting<'e, MultiTest>, period: u64) -> Self {
        let start_time = Some(vesting.mixnet.engine.block_time() + HOUR);
        let schedule = VestingSpecification { start_time, period_seconds: Some(period), num_periods: Some(10) };
        let mut actors: Vec<_> =
            (0..OWNERS).map(|owner| vesting.create_with(&format!("owner {owner}"), ORIGINAL, schedule)).collect();
        actors.extend((0..OWNERS).map(|heir| vesting.mixnet.engine.account(&format!("heir {heir}"), &[])));
        World { vesting, actors, active: vec![] }
    }

    /// Refusals are part of the game.
    pub fn send(&mut self, actor: usize, kind: u8, node: NodeId, amount: u128) {
        let (sender, mix_id) = (self.actors[actor].clone(), node);
        let coin = nym(amount);
        let own = |world: &mut Self, message: MixnetMsg, funds: &[cosmwasm_std::Coin]| {
            let _ = world.vesting.mixnet.execute(&sender, &message, funds);
        };
        let message = match kind {
            0..=3 => ExecuteMsg::DelegateToMixnode { mix_id, amount: coin, on_behalf_of: None },
            4 | 5 => ExecuteMsg::UndelegateFromMixnode { mix_id, on_behalf_of: None },
            6 => ExecuteMsg::ClaimDelegatorReward { mix_id },
            7 => ExecuteMsg::WithdrawVestedCoins { amount: coin },
            8 | 9 => match self.spendable(&sender) {
                0 => return,
                amount => ExecuteMsg::WithdrawVestedCoins { amount: nym(amount) },
            },
            10 | 11 => {
                let to = &self.actors[node as usize % self.actors.len()];
                ExecuteMsg::TransferOwnership { to_address: to.to_string() }
            }
            12 => {
                let identity = NodeIdentity::number(u8::try_from(actor).unwrap() + 10);
                let (node, amount) = (identity.node(), nym(100_000_000 + amount / 4));
                let nonce = self.vesting.mixnet.ask(&MixnetQuery::GetSigningNonce { address: sender.to_string() });
                let owner_signature = identity.sign_bond(nonce, &sender, &amount, &node, &costs());
                ExecuteMsg::BondNymNode { node, cost_params: costs(), owner_signature, amount }
            }
            13 => ExecuteMsg::UnbondMixnode {},
            14 => ExecuteMsg::PledgeMore { amount: coin },
            15 => ExecuteMsg::DecreasePledge { amount: coin },
            16 => ExecuteMsg::ClaimOperatorReward {},
            17 => return own(self, MixnetMsg::Delegate { node_id: node }, &[coin]),
            18 => return own(self, MixnetMsg::Undelegate { node_id: node }, &[]),
            19 => return own(self, MixnetMsg::MigrateVestedDelegation { mix_id }, &[]),
            20 => return own(self, MixnetMsg::MigrateVestedMixNode {}, &[]),
            21 => {
                let owner = self.actors[node as usize % self.actors.len()].to_string();
                return own(self, MixnetMsg::WithdrawUnpaid { owner: Some(owner) }, &[]);
            }
            _ if amount.is_multiple_of(4) => {
                let admin = self.vesting.mixnet.admin.clone();
                let _ = self.vesting.mixnet.execute(&admin, &MixnetMsg::RemoveNymNode { node_id: node }, &[]);
                return;
            }
            _ => return own(self, MixnetMsg::ReturnDelegations { node_id: node, limit: Some(2) }, &[]),
        };
        let _ = self.vesting.execute(&sender, &message, &[]);
    }

    fn spendable(&mut self, owner: &Addr) -> u128 {
        match self.id_of(owner) {
            Some(_) => self.vesting.standing(owner)[0],
            None => 0,
        }
    }

    pub fn accounts(&mut self) -> Vec<(AccountId, Addr)> {
        let question = QueryMsg::GetAccountsPaged { start_next_after: None, limit: None };
        let page: AccountsResponse = self.vesting.ask(&question);
        page.accounts.into_iter().map(|account| (account.account_id, account.owner)).collect()
    }

    fn id_of(&mut self, owner: &Addr) -> Option<AccountId> {
        self.accounts().into_iter().find(|(_, one)| one == owner).map(|(id, _)| id)
    }

    fn epoch(&mut self, rewards: bool, batch: u32, meanwhile: &[(usize, u8, NodeId)]) {
        self.vesting.mixnet.begin();
        for node in std::mem::take(&mut self.active) {
            self.vesting.mixnet.reward(node, if rewards { "0.9" } else { "0" }, "0.1");
        }
        let (validator, mut left) = (self.vesting.mixnet.validator.clone(), 200);
        while self.vesting.mixnet.ask::<nym_mixnet_contract::types::EpochStatus>(&MixnetQuery::GetEpochStatus {}).state
            == nym_mixnet_contract::types::EpochState::ReconcilingEvents
        {
            let message = MixnetMsg::ReconcileEpochEvents { limit: Some(batch) };
            self.vesting.mixnet.takes(&validator, &message, &[]);
            for &(actor, kind, node) in meanwhile {
                self.send(actor, kind, node, 1000);
            }
            left -= 1;
            assert!(left > 0, "the epoch does not end");
        }
        self.active = (1..20).filter(|&node| self.vesting.mixnet.details(node).is_some()).take(8).collect();
        let active = self.active.clone();
        self.vesting.mixnet.assign_all(&[(Role::EntryGateway, &active)]);
    }

    fn balance_of(&mut self, id: AccountId) -> u128 {
        let contract = self.vesting.contract.clone();
        let stored = self.vesting.mixnet.engine.query_raw(&contract, &BALANCES.key(id));
        stored.map_or(0, |stored| from_json::<Uint128>(stored).unwrap().u128())
    }

    /// What the mixnet contract has of an owner through the vesting contract.
    fn staked_through(&mut self, owner: &Addr) -> u128 {
        let question = MixnetQuery::GetAllDelegations { start_after: None, limit: Some(500) };
        let delegations: PagedAllDelegationsResponse = self.vesting.mixnet.ask(&question);
        let question = MixnetQuery::GetPendingEpochEvents { limit: Some(100), start_after: None };
        let pending: PendingEpochEventsResponse = self.vesting.mixnet.ask(&question);
        let unpaid = MixnetQuery::GetUnpaidVested { address: owner.to_string() };
        let unpaid: UnpaidResponse = self.vesting.mixnet.ask(&unpaid);
        let mut sum: u128 = unpaid.amounts.iter().map(|amount| amount.amount.u128()).sum();
        let standing = delegations.delegations.iter().filter(|one| one.proxy.is_some() && one.owner == owner);
        sum += standing.map(|one| one.amount.amount.u128()).sum::<u128>();
        let owned: nym_mixnet_contract::msg::NodeOwnershipResponse =
            self.vesting.mixnet.ask(&MixnetQuery::GetOwnedNymNode { address: owner.to_string() });
        let bond = owned.details.map(|details| details.bond_information).filter(|bond| {
            let (contract, key) = (
                self.vesting.mixnet.contract.clone(),
                nym_mixnet_contract::state::BOND_PROXIES.key(bond.node_id).to_vec(),
            );
            self.vesting.mixnet.engine.query_raw(&contract, &key).is_some()
        });
        sum += bond.as_ref().map_or(0, |bond| bond.original_pledge.amount.u128());
        for event in pending.events {
            match event.event.kind {
                PendingEpochEventKind::Delegate { owner: one, amount, proxy: Some(_), .. } if one == owner => {
                    sum += amount.amount.u128();
                }
                PendingEpochEventKind::NymNodePledgeMore { node_id, amount }
                    if bond.as_ref().is_some_and(|bond| bond.node_id == node_id) =>
                {
                    sum += amount.amount.u128();
                }
                _ => {}
            }
        }
        sum
    }

    /// What is locked is there: in the contract, or staked and on its way back to it.
    pub fn check(&mut self) {
        let mut balances = 0;
        for (id, owner) in self.accounts() {
            let (balance, staked) = (self.balance_of(id), self.staked_through(&owner));
            let question = QueryMsg::GetVestingCoins { vesting_account_address: owner.to_string(), block_time: None };
            let vesting = self.vesting.ask::<cosmwasm_std::Coin>(&question).amount.u128();
            assert!(balance + staked >= vesting, "{owner} has {balance} and {staked} staked, {vesting} are locked");
            let counted = self.vesting.standing(&owner)[2];
            assert!(counted <= staked, "{owner} has {staked} staked, and the contract counts {counted}");
            balances += balance;
        }
        let contract = self.vesting.contract.clone();
        assert_eq!(self.vesting.mixnet.balance(&contract), balances, "the contract has what it says");
    }

    pub fn deaf(&mut self, deaf: bool) {
        let (admin, mixnet) = (self.vesting.mixnet.admin.clone(), self.vesting.mixnet.contract.clone());
        let address = serde_json::to_vec(if deaf { &admin } else { &mixnet }).unwrap();
        self.vesting.mixnet.engine.set_raw(&self.vesting.contract, b"mix", &address);
    }

    /// Everybody leaves, and waits until everything is vested.
    fn end(&mut self) {
        self.deaf(false);
        self.vesting.mixnet.fund(200_000_000_000_000);
        // A change of a pledge comes before its return, and what could not be paid before what is asked for.
        for _ in 0..3 {
            for actor in 0..self.actors.len() {
                self.send(actor, 21, u32::try_from(actor).unwrap(), 0);
                for node in 1..20 {
                    self.send(actor, 4, node, 0);
                    self.send(actor, 18, node, 0);
                }
                self.send(actor, 13, 0, 0);
                let sender = self.actors[actor].clone();
                let _ = self.vesting.mixnet.execute(&sender, &MixnetMsg::UnbondNymNode {}, &[]);
            }
            self.epoch(false, 100, &[]);
        }
        self.vesting.mixnet.engine.advance_time(30 * HOUR);
        for actor in 0..self.actors.len() {
            self.send(actor, 8, 0, 0);
        }
    }
}

#[test]
fn no_return_overtakes_one_that_the_vesting_contract_has_not_heard_of() {
    let (delegate, undelegate, withdraw_unpaid) = (0, 4, 21);
    let mut engine = MultiTest::default();
    let mut world = World::new(&mut engine);
    let owner = world.actors[0].clone();
    world.send(0, delegate, 1, 1000);
    world.send(0, delegate, 2, 500);
    world.epoch(false, 100, &[]);
    for (node, deaf) in [(1, true), (2, false)] {
        world.send(0, undelegate, node, 0);
        world.deaf(deaf);
        world.epoch(false, 100, &[]);
        world.deaf(false);
    }
    assert_eq!(world.vesting.standing(&owner)[2], 1500);
    world.send(0, withdraw_unpaid, 0, 0);
    assert_eq!(world.vesting.standing(&owner)[2], 0);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: CASES, max_shrink_iters: 400, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_locked_token_leaves_early_and_none_is_lost(steps in prop::collection::vec(step(), 1..90)) {
        let mut engine = MultiTest::default();
        let mut world = World::new(&mut engine);
        for step in &steps {
            match step {
                Step::Send { actor, kind, node, amount } => world.send(*actor, *kind, *node, *amount),
                Step::Epoch { rewards, batch, meanwhile } => world.epoch(*rewards, *batch, meanwhile),
                Step::Wait { minutes } => world.vesting.mixnet.engine.advance_time(60 * minutes),
                Step::Fund { amount } => world.vesting.mixnet.fund(*amount),
                Step::Lose => world.vesting.mixnet.lose(u128::MAX),
                Step::Deaf { deaf } => world.deaf(*deaf),
            }
            world.check();
        }
        world.end();
        let rewards = world.vesting.mixnet.removed_from_pool().to_uint_ceil().u128();
        for (id, owner) in world.accounts() {
            assert_eq!((world.balance_of(id), world.vesting.standing(&owner)[2]), (0, 0), "{owner} has everything");
        }
        let all: u128 = world.actors.clone().iter().map(|actor| world.vesting.mixnet.balance(actor)).sum();
        let put_in = OWNERS as u128 * ORIGINAL;
        assert!(all >= put_in && all <= put_in + rewards, "{all} of {put_in} and {rewards} of rewards");
    }
}
