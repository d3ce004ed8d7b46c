//! A plain ledger of names or services. It says of every message whether it is taken, and what it costs its sender.

use std::collections::BTreeMap;

use cosmwasm_std::Addr;
use nym_contract_scenarios::leases::{DAY, Leases, TERM_DAYS};
use nym_contract_scenarios::mixnet::nym;
use nym_contract_scenarios::{Contract, Engine, MultiTest};
use proptest::prelude::*;
use serde_json::{Value, json};

/// In pairs that look alike.
const NAMES: [&str; 6] = ["shop", "sh0p", "mail", "rnail", "a-b", "a_b"];

#[derive(Clone, Debug)]
pub enum Step {
    Enter { name: usize, client: u8 },
    Renew(u64),
    Delete(u64),
    Sweep,
    Price(u128),
}

pub fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        5 => (0..NAMES.len(), 1..3u8).prop_map(|(name, client)| Step::Enter { name, client }),
        3 => (0..3u64).prop_map(Step::Renew),
        3 => (0..3u64).prop_map(Step::Delete),
        1 => Just(Step::Sweep),
        1 => prop_oneof![0..4u128, 1..1_000_000_000u128].prop_map(Step::Price),
    ]
}

struct Entry {
    owner: Addr,
    client: u8,
    /// Of names; services have none.
    pair: Option<usize>,
    paid: u128,
    since: u64,
}

impl Entry {
    fn days(&self, now: u64) -> u64 {
        (now - self.since) / DAY
    }
}

pub struct Reference {
    pub real: Leases,
    pub burnt: u128,
    entries: BTreeMap<u64, Entry>,
    last: u64,
    /// The questions for the entries of client 1.
    of_client: Value,
}

impl Reference {
    pub fn deploy(engine: &mut MultiTest, kind: Contract) -> Self {
        let real = Leases::deploy(engine, kind);
        Self { of_client: real.by_address(1), real, burnt: 0, entries: BTreeMap::new(), last: 0 }
    }

    pub fn take(&mut self, engine: &mut MultiTest, sender: &Addr, step: &Step) {
        let (real, before) = (&self.real, engine.balance(sender, "unym"));
        let result = match *step {
            Step::Enter { name, client } => real.enter(engine, sender, NAMES[name], client),
            Step::Renew(back) => real.renew(engine, sender, self.last.saturating_sub(back)),
            Step::Delete(back) => real.delete(engine, sender, self.last.saturating_sub(back)),
            Step::Sweep => real.send(engine, sender, json!({"sweep": {"ids": Vec::from_iter(0..=self.last)}}), &[]),
            Step::Price(price) => real.send(
                engine,
                &real.admin,
                json!({"update_deposit_required": {"deposit_required": nym(price)}}),
                &[],
            ),
        };
        let expected = self.book(engine.block_time(), sender, step);
        assert_eq!(result.is_ok(), expected.is_some(), "{step:?}: {result:?}");
        let (paid, returned) = expected.unwrap_or_default();
        assert_eq!(engine.balance(sender, "unym"), before - paid + returned, "{step:?}");
    }

    /// What the sender pays and gets back; `None` is a refusal.
    fn book(&mut self, now: u64, sender: &Addr, step: &Step) -> Option<(u128, u128)> {
        let paid = self.real.deposit;
        match *step {
            Step::Enter { name, client } => {
                let pair = self.real.either(Some(name / 2), None);
                if let Some((&id, holder)) = self.entries.iter().find(|(_, one)| pair.is_some() && one.pair == pair) {
                    (holder.days(now) > TERM_DAYS).then(|| self.end(id, now))?;
                }
                self.last += 1;
                self.entries.insert(self.last, Entry { owner: sender.clone(), client, pair, paid, since: now });
                Some((paid, 0))
            }
            Step::Renew(back) => {
                let id = self.last.saturating_sub(back);
                self.entries.get(&id).filter(|one| one.owner == sender && one.days(now) <= TERM_DAYS)?;
                let (old, returned) = self.end(id, now);
                self.entries.insert(id, Entry { paid, since: old.since + old.days(now) * DAY, ..old });
                Some((paid, returned))
            }
            Step::Delete(back) => {
                let id = self.last.saturating_sub(back);
                self.entries.get(&id).filter(|one| one.owner == sender)?;
                let (_, returned) = self.end(id, now + DAY);
                Some((0, returned))
            }
            Step::Sweep => {
                let lapsed = self.entries.extract_if(.., |_, one| one.days(now) > TERM_DAYS);
                self.burnt += lapsed.map(|(_, one)| one.paid).sum::<u128>();
                Some((0, 0))
            }
            Step::Price(0) => None,
            Step::Price(price) => {
                self.real.deposit = price;
                Some((0, 0))
            }
        }
    }

    fn end(&mut self, id: u64, now: u64) -> (Entry, u128) {
        let entry = self.entries.remove(&id).unwrap();
        let left = entry.paid * u128::from(TERM_DAYS.saturating_sub(entry.days(now))) / u128::from(TERM_DAYS);
        self.burnt += entry.paid - left;
        (entry, left)
    }

    pub fn check(&self, engine: &mut MultiTest, owner: &Addr) {
        let (real, now) = (&self.real, engine.block_time());
        assert_eq!(engine.balance(&real.contract, "unym"), self.entries.values().map(|one| one.paid).sum::<u128>());
        let in_force = |wanted: &dyn Fn(&Entry) -> bool| -> Vec<u64> {
            self.entries.iter().filter(|(_, one)| one.days(now) < TERM_DAYS && wanted(one)).map(|(id, _)| *id).collect()
        };
        assert_eq!(real.ids(engine, json!({"all": {}})), in_force(&|_| true));
        assert_eq!(real.ids(engine, real.by_owner(owner)), in_force(&|one| one.owner == owner));
        assert_eq!(real.ids(engine, self.of_client.clone()), in_force(&|one| one.client == 1));
    }
}
