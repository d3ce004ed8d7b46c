//! A deposit gives one ticketbook, a ticket is paid once, and the contracts hold what they owe. The sums come from the batches that went
//! over the network, from the founding's parameters and from the bank, not from the contracts' own totals.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cw3::Status;
use nym_governance::founding::Parameters;
use nyxd_client::Ledger as _;
use nyxd_client::ecash::Ecash;
use nyxd_client::mixnet::Mixnet;

use crate::quorum::chain::DENOM;
use crate::quorum::schedule::DAY;
use crate::quorum::servers::{Gateway, PLEDGE};
use crate::quorum::trials::Trial;
use crate::quorum::world::World;
use crate::system::now;

const TICKETS_PER_BOOK: u128 = 50;

#[derive(Default)]
pub struct Books {
    /// By ticket, the proposal that has paid for it.
    paid: BTreeMap<Vec<u8>, u64>,
    /// By account, the tickets of all its payouts.
    earned: BTreeMap<String, u128>,
    /// When each proposal was first seen to wait for its execution.
    passed: BTreeMap<u64, Duration>,
    decided: BTreeSet<u64>,
}

fn worth(tickets: u128) -> u128 {
    tickets * Parameters::default().ticketbook_price / TICKETS_PER_BOOK
}

impl World {
    pub(super) async fn check_money(&mut self) {
        // Read before the payouts, so that the books know all that it has paid.
        let state = self.admin.ecash.ledger().pinned(self.internet.chain.height()).unwrap();
        self.check_payouts().await;
        if let Ok(adversary) = self.adversary.try_lock() {
            let of_senders = self.internet.senders.lock().false_payouts.clone();
            for proposal in adversary.false_payouts.iter().chain(&of_senders) {
                let status = self.admin.multisig.proposal(*proposal).await.unwrap().status;
                assert!(
                    !matches!(status, Status::Passed | Status::Executed),
                    "a ticket is paid once: proposal {proposal} has passed with a false field"
                );
            }
            for deposit in adversary.deposits.iter().filter(|_| !self.findings.is_beyond_model) {
                let (id, ticketbooks) = (deposit.id, deposit.ticketbooks);
                assert!(ticketbooks <= 1, "a deposit gives one ticketbook: {id} gave {ticketbooks}");
            }
        }

        let ecash = Ecash::new(state.clone(), self.admin.ecash.address().clone());
        let deposits = ecash.latest_deposit().await.unwrap().map_or(0, |latest| u128::from(latest.id) + 1);
        let unpaid = deposits * TICKETS_PER_BOOK - self.findings.money.earned.values().sum::<u128>();
        let held = state.balance(ecash.address(), DENOM).await.unwrap().amount.u128();
        assert!(held >= worth(unpaid), "the contracts are solvent: ecash holds {held} for {unpaid} tickets");

        let address = self.internet.chain.mixnet(self.admin.ecash.ledger().clone()).address().clone();
        let held = state.balance(&address, DENOM).await.unwrap().amount.u128();
        let (mixnet, mut stakes) = (Mixnet::new(state, address), 0);
        for (node_id, _) in (1..).zip(&self.gateways) {
            let node = mixnet.node_rewarding(node_id).await.unwrap().unwrap();
            let stake = (node.operator + node.delegates).to_uint_floor().u128();
            assert!(stake >= PLEDGE, "the contracts are solvent: node {node_id} has only {stake} of its pledge");
            stakes += stake;
        }
        // Nobody withdraws anything.
        let funded = Parameters::default().reward_pool.to_uint_ceil().u128() + PLEDGE * self.gateways.len() as u128;
        assert!(
            held >= stakes.max(funded),
            "the contracts are solvent: mixnet holds {held} of {funded}, for stakes of {stakes}"
        );
    }

    async fn check_payouts(&mut self) {
        let batches = self.internet.batches.lock().clone();
        let books = &mut self.findings.money;
        for (proposal, batch) in batches {
            if books.decided.contains(&proposal) {
                continue;
            }
            let status = self.admin.multisig.proposal(proposal).await.unwrap().status;
            if matches!(status, Status::Executed | Status::Rejected) {
                books.decided.insert(proposal);
            }
            if status == Status::Passed {
                books.passed.entry(proposal).or_insert_with(now);
            }
            if status != Status::Executed {
                continue;
            }
            Trial::Payouts.count();
            let has_waited =
                books.passed.get(&proposal).is_some_and(|since| now() >= *since + Duration::from_secs(DAY));
            Trial::DelayedPayouts.add(has_waited.into());
            let payee = batch.payee_statement.map_or(batch.gateway_cosmos_addr, |statement| statement.account);
            *books.earned.entry(payee).or_default() += batch.included_serial_numbers.len() as u128;
            for ticket in batch.included_serial_numbers {
                let earlier = books.paid.insert(ticket, proposal).filter(|_| !self.findings.is_beyond_model);
                assert!(
                    earlier.is_none(),
                    "a ticket is paid once: proposals {earlier:?} and {proposal} have paid for the same"
                );
            }
        }
    }

    /// How many of the tickets that were served by then are not paid.
    pub fn unpaid_since(&self, time: Duration) -> usize {
        let (served, paid) = (self.buyers.served.borrow(), &self.findings.money.paid);
        served.iter().filter(|(ticket, served_at)| *served_at <= time && !paid.contains_key(ticket)).count()
    }

    /// The gateways that tell their operators of another income than the chain has paid them.
    pub(super) fn wrong_incomes(&self) -> impl Iterator<Item = String> {
        self.gateways.iter().filter_map(|Gateway { host, account, database, .. }| {
            let paid = worth(self.findings.money.earned.get(&account.address()).copied().unwrap_or_default());
            let income = nym_node::Earnings::read(database).map(|earnings| earnings.income).ok();
            (income != Some(paid))
                .then(|| format!("{} reports an income of {income:?}, and was paid {paid}", host.name))
        })
    }
}
