//! Random sequences over the mixnet, vesting, names and services contracts on one chain, in the middle of transitions and
//! under a careless admin: no token is created or lost, every question is answered, pages give each item once, every epoch ends.
//!
//! `NYM_SEQUENCES=100000` makes it a long search.

mod questions;
mod reference;

use cosmwasm_std::Addr;
use nym_contract_scenarios::mixnet::Mixnet;
use nym_contract_scenarios::vesting::Vesting;
use nym_contract_scenarios::{Contract, Engine, HOUR, MultiTest};
use proptest::prelude::*;
use reference::Reference;

use crate::{epochs, vesting_tokens};

#[derive(Clone, Debug)]
enum Step {
    Mixnet(Box<epochs::Step>),
    Vesting { actor: usize, kind: u8, node: u32, amount: u128 },
    Deaf(bool),
    Lease { contract: usize, actor: usize, step: reference::Step },
    Wait { hours: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        10 => epochs::step().prop_map(|step| Step::Mixnet(Box::new(step))),
        8 => (0..4usize, 0..23u8, 1..7u32, prop_oneof![1..10u128, 1..600_000_000u128])
            .prop_map(|(actor, kind, node, amount)| Step::Vesting { actor, kind, node, amount }),
        1 => any::<bool>().prop_map(Step::Deaf),
        12 => (0..2usize, 0..2usize, reference::step()).prop_map(|(contract, actor, step)| Step::Lease { contract, actor, step }),
        // Whole days meet the very second at which a term ends.
        2 => prop_oneof![1..30u64, (1..6u64).prop_map(|days| 24 * days)].prop_map(|hours| Step::Wait { hours }),
    ]
}

struct World<'e> {
    epochs: epochs::World<'e>,
    vesting: Addr,
    /// Who has a vesting account, or may get one.
    holders: Vec<Addr>,
    leases: [Reference; 2],
}

impl<'e> World<'e> {
    fn new(engine: &'e mut MultiTest, funds: u128) -> Self {
        let leases = [Contract::Names, Contract::Services].map(|kind| Reference::deploy(engine, kind));
        let mut epochs = epochs::World::new(engine, funds);
        let contract = Vesting::another(&mut epochs.mixnet);
        let mut vesting = Vesting { mixnet: borrowed(&mut epochs.mixnet), contract: contract.clone() };
        vesting.name_in_mixnet();
        let holders = vesting_tokens::World::with_accounts(vesting, 24 * HOUR).actors;
        Self { epochs, vesting: contract, holders, leases }
    }

    fn vesting(&mut self) -> vesting_tokens::World<'_> {
        let vesting = Vesting { mixnet: borrowed(&mut self.epochs.mixnet), contract: self.vesting.clone() };
        vesting_tokens::World { vesting, actors: self.holders.clone(), active: Vec::new() }
    }

    fn take(&mut self, step: &Step) {
        match step {
            Step::Mixnet(step) => self.epochs.take(step),
            Step::Vesting { actor, kind, node, amount } => self.vesting().send(*actor, *kind, *node, *amount),
            Step::Deaf(deaf) => self.vesting().deaf(*deaf),
            Step::Lease { contract, actor, step } => {
                self.leases[*contract].take(self.epochs.mixnet.engine, &self.epochs.actors[*actor], step);
            }
            Step::Wait { hours } => self.epochs.mixnet.engine.advance_time(hours * HOUR),
        }
    }

    /// What users and contracts have, and what has to be burnt.
    fn tokens(&mut self) -> u128 {
        let Mixnet { engine, contract, .. } = &mut self.epochs.mixnet;
        let contracts = self.leases.iter().map(|one| &one.real.contract).chain([&*contract, &self.vesting]);
        let held = contracts.chain(&self.holders).chain(&self.epochs.actors).map(|one| engine.balance(one, "unym"));
        held.chain(self.leases.iter().map(|one| one.burnt)).sum()
    }

    fn check(&mut self, tokens: u128) {
        assert_eq!(self.tokens(), tokens);
        self.epochs.check();
        self.vesting().check();
        for leases in &self.leases {
            leases.check(self.epochs.mixnet.engine, &self.epochs.actors[0]);
        }
    }

    fn ask_everything(&mut self, node: u32) {
        let holder = self.vesting().accounts().remove(0).1;
        let (Mixnet { engine, contract, .. }, user) = (&mut self.epochs.mixnet, &self.epochs.actors[node as usize % 4]);
        for (schema, contract, account) in [
            ("mixnet", &*contract, user),
            ("mixnet", &*contract, &holder),
            ("vesting", &self.vesting, &holder),
            ("names", &self.leases[0].real.contract, user),
            ("services", &self.leases[1].real.contract, user),
        ] {
            questions::ask_all(engine, schema, contract, account, node);
        }
    }
}

fn borrowed<'a>(mixnet: &'a mut Mixnet<'_, MultiTest>) -> Mixnet<'a, MultiTest> {
    let [contract, admin, validator, treasury] =
        [&mixnet.contract, &mixnet.admin, &mixnet.validator, &mixnet.treasury].map(Addr::clone);
    Mixnet { engine: mixnet.engine, code: mixnet.code, contract, admin, validator, treasury }
}

fn sequences() -> u32 {
    std::env::var("NYM_SEQUENCES").map_or(16, |number| number.parse().expect("NYM_SEQUENCES is a number"))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: sequences(), max_shrink_iters: 100, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn four_contracts_keep_every_token_and_answer_every_question(
        steps in prop::collection::vec(step(), 1..100),
        funds in prop_oneof![Just(0u128), Just(250_000_000_000_000)],
        node in 1..6u32,
    ) {
        let mut engine = MultiTest::default();
        let mut world = World::new(&mut engine, funds);
        let tokens = world.tokens();
        for step in &steps {
            world.take(step);
            world.check(tokens);
        }
        world.ask_everything(node);
        // As many as an interval has at most, and the one after it.
        for _ in 0..4 {
            world.epochs.take(&epochs::Step::Epoch { abandoned: false });
        }
        world.check(tokens);
        world.ask_everything(node);
    }
}
