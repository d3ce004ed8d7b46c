//! Paying for held purchases. All that an account owes goes into one transaction. That has the sequence of its earlier copies until
//! the account has used it and the deposits are absent, so each purchase is paid once (`docs/protocol/crypto.md` §6.6).

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use cosmwasm_std::Coin;
use futures::StreamExt;
use nym_ecash::EcashDay;
use nym_io::clock::SECONDS_PER_DAY;
use nyxd_client::ecash::Ecash;
use nyxd_client::ecash::contract::msg::ExecuteMsg;
use nyxd_client::ecash::contract::state::DEPOSITS;
use nyxd_client::{AccountId, Execution, HeldPayment, Ledger};
use rand::rngs::OsRng;

use crate::holding::{Conditions, MEMO, last_block};
use crate::steps::Scope;
use crate::store::{HeldTicketbook, Plan, Stage};
use crate::{Apis, Buyer, Progress, Result, Schedule, TicketbookError, Wait};

/// With fewer tickets a client cannot pay both hops of a tunnel.
const MIN_TICKETS: u64 = 2;

/// The numbers of deposits by their public keys in base58.
type Deposits = HashMap<String, u32>;

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// Has these purchases paid for or topped up, with new times. Those that need neither become due. New ones are stored only
    /// when the transaction is signed.
    pub(crate) async fn pay_later(
        &self,
        mut plans: Vec<Plan>,
        conditions: &Conditions,
        is_urgent: bool,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        let given = plans.len();
        for other in self.plans_in(Scope::default()).await? {
            let is_under_way = other.deposit_id().is_none() && (other.left.is_some() || !other.is_kept);
            if is_under_way && self.may_pay(&other) && plans.iter().all(|plan| plan.purchase.id != other.purchase.id) {
                plans.push(other);
            }
        }
        let (sequence, height) = self.position(&mut plans, progress).await?;
        let price = self.price().await?;
        let (mut owed, mut messages, mut lacks_account) = (Vec::new(), Vec::new(), false);
        for (index, mut plan) in plans.into_iter().enumerate() {
            match self.message_for(&plan, &price).await? {
                Some(message) if self.may_pay(&plan) => {
                    owed.push(plan);
                    messages.push(message);
                }
                Some(_) if plan.deposit_id().is_none() && plan.rounds > 0 && height > plan.last_block => {
                    self.store.drop_plan(plan.purchase.id).await?;
                }
                Some(_) => lacks_account = true,
                None if index < given => {
                    plan.pause = conditions.short_schedule().pause();
                    plan.left = Some(Duration::ZERO);
                    self.store.save_plans(std::slice::from_mut(&mut plan)).await?;
                }
                None => {}
            }
        }
        let Some(sender) = self.ecash.ledger().sender().filter(|_| !owed.is_empty()) else {
            return if lacks_account { Err(TicketbookError::NeedsAccount) } else { Ok(()) };
        };

        let mut tickets_last = if is_urgent { Duration::ZERO } else { Duration::MAX };
        for plan in owed.iter().filter(|plan| !plan.is_kept) {
            tickets_last = tickets_last.min(self.tickets_last(plan).await?);
        }
        let short = Schedule::window(conditions.epoch, Duration::ZERO);
        let window = if conditions.may_hold { Schedule::window(conditions.epoch, tickets_last) } else { short };
        let schedule = Schedule::draw(window, &mut OsRng);
        let last_block = last_block(height, schedule.broadcast);
        self.say_terms(&owed, &price, schedule.collection, progress).await?;
        let sum = messages.iter().flat_map(|message| &message.funds).map(|coin| coin.amount).sum();
        let signed = self.account()?.sign(&HeldPayment::Executions(messages), MEMO, sequence, last_block).await?;
        for plan in &mut owed {
            plan.signed = Some((sender.to_string(), sequence));
            plan.last_block = plan.last_block.max(last_block);
            plan.rounds += 1;
            plan.left = None;
        }
        self.store.save_plans(&mut owed).await?;

        progress(Progress::Depositing { price: Coin { amount: sum, ..price }.to_string() });
        // Whatever the chain says, only the user's choice turns a held purchase into a broadcast.
        let delay = (self.wait != Wait::Never).then_some(schedule.broadcast);
        self.send(&signed, delay, owed[0].purchase.deposit_key.as_bytes(), owed[0].rounds).await?;
        // Older tickets are spent first. When they end, the short window applies.
        let pause = if window > short { conditions.short_schedule().pause() } else { schedule.pause() };
        for plan in &mut owed {
            plan.left = Some(schedule.collection);
            plan.is_long = window > short;
            plan.pause = pause;
        }
        self.store.save_plans(&mut owed).await
    }

    /// Another account's sequence would not exclude the copies that signers hold.
    pub(crate) fn may_pay(&self, plan: &Plan) -> bool {
        let ledger = self.ecash.ledger();
        let is_its = |sender: &AccountId| plan.signed.as_ref().is_none_or(|(first, _)| first == sender.as_ref());
        ledger.sequenced().is_some() && (plan.deposit_id().is_some() || ledger.sender().is_some_and(is_its))
    }

    /// For how long the buyer can do without this purchase.
    pub(crate) async fn tickets_last(&self, plan: &Plan) -> Result<Duration> {
        let now = self.calendar.now().await;
        let books = self.store.usable(plan.purchase.ticket_type, EcashDay::containing(now)?).await?;
        let has_enough = books.iter().map(HeldTicketbook::left).sum::<u64>() >= MIN_TICKETS;
        let last = books.last().filter(|_| has_enough);
        let end = last.map_or(0, |book| u64::from(book.expiration.timestamp()) + SECONDS_PER_DAY);
        Ok(Duration::from_secs(end.saturating_sub(now.cast_unsigned())))
    }

    async fn message_for(&self, plan: &Plan, price: &Coin) -> Result<Option<Execution>> {
        let Some(deposit_id) = plan.deposit_id() else {
            let message = ExecuteMsg::DepositTicketBookFunds { identity_key: plan.purchase.deposit_public_key() };
            return Ok(Some(Execution::new(self.ecash.address(), &message, vec![price.clone()])?));
        };
        Ok(self.missing(deposit_id).await?.map(|missing| self.top_up_message(deposit_id, missing)).transpose()?)
    }

    async fn say_terms(
        &self,
        plans: &[Plan],
        price: &Coin,
        collection: Duration,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        let collected = self.calendar.now().await.saturating_add_unsigned(collection.as_secs());
        let last_day = EcashDay::containing(collected)?.max(self.today().await?).default_expiration()?;
        let unpaid = plans.iter().filter(|plan| plan.deposit_id().is_none());
        let kinds: Vec<_> = unpaid.map(|plan| (plan.purchase.ticket_type, plan.is_kept)).collect();
        for same in kinds.chunk_by(PartialEq::eq) {
            let (ticket_type, is_kept) = same[0];
            progress(Progress::terms(ticket_type, same.len(), Some(price), (!is_kept).then_some(last_day)));
        }
        Ok(())
    }

    /// The sequence to sign with, and the chain's height. Deposits that were made until then are noted.
    async fn position(&self, plans: &mut [Plan], progress: &mut (dyn FnMut(Progress) + Send)) -> Result<(u64, u64)> {
        let ledger = self.ecash.ledger();
        let (Some(account), Some(sender)) = (ledger.sequenced(), ledger.sender()) else {
            let height = ledger.latest_block().await?.height;
            self.find_deposits(plans, None, &mut None, progress).await?;
            return Ok((0, height));
        };
        let (mut sequence, mut height) = account.sequence().await?;
        self.find_deposits(plans, Some(height), &mut None, progress).await?;
        let signed_with = |plan: &Plan| plan.signed.as_ref().map(|(_, sequence)| *sequence);
        let is_open = |plan: &&Plan| plan.is_sought() && self.may_pay(plan);
        let changing = plans.iter().filter(is_open).filter(|plan| signed_with(plan) != Some(sequence));
        if let Some(after) = changing.map(|plan| plan.latest_before).min()
            && let Some((proved, deposits)) = self.prove_deposits(sender, after).await?
        {
            (sequence, height) = proved;
            self.note_deposits(plans, &deposits, progress).await?;
        }
        // A node that lags names an earlier sequence.
        let alive = plans.iter().filter(is_open).filter(|plan| plan.last_block >= height);
        Ok((alive.filter_map(signed_with).fold(sequence, u64::max), height))
    }

    /// The account's sequence, the height, and the later deposits, all of one state of the chain.
    async fn prove_deposits(&self, sender: &AccountId, after: Option<u32>) -> Result<Option<((u64, u64), Deposits)>> {
        let contract = self.ecash.address();
        let proved = self.prove(|state| async move {
            let mut deposits = Deposits::new();
            for id in after.map_or(0, |id| id.saturating_add(1))..u32::MAX {
                let place = DEPOSITS.key(id).to_vec();
                let key = state.stored(contract, &place).await?;
                if key.is_empty() {
                    break;
                }
                deposits.insert(bs58::encode(key).into_string(), id);
            }
            Ok(((state.sequence(sender).await?, state.block().height), deposits))
        });
        Ok(proved.await?)
    }

    /// Searches after `seen`, and names no key. With a `height`, a node that lags fails instead of omitting a deposit.
    pub(crate) async fn find_deposits(
        &self,
        plans: &mut [Plan],
        height: Option<u64>,
        seen: &mut Option<u32>,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        let sought = plans.iter().filter(|plan| plan.is_sought());
        let Some(after) = sought.map(|plan| plan.latest_before.max(*seen)).min() else { return Ok(()) };
        let pinned = height.and_then(|height| self.ecash.ledger().pinned(height));
        let pinned = pinned.map(|ledger| Ecash::new(ledger, self.ecash.address().clone()));
        let mut listed = match &pinned {
            Some(ecash) => ecash.deposits(after),
            None => self.ecash.deposits(after),
        };
        let mut deposits = Deposits::new();
        let sought = plans.iter().filter(|plan| plan.is_sought());
        let mut keys: HashSet<_> = sought.map(|plan| plan.purchase.deposit_public_key()).collect();
        while !keys.is_empty()
            && let Some(made) = listed.next().await.transpose()?
        {
            *seen = Some(made.id);
            deposits.extend(keys.take(&made.deposit.bs58_encoded_ed25519_pubkey).map(|key| (key, made.id)));
        }
        self.note_deposits(plans, &deposits, progress).await
    }

    async fn note_deposits(
        &self,
        plans: &mut [Plan],
        deposits: &Deposits,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        for plan in plans {
            if let Some(&deposit_id) = deposits.get(&plan.purchase.deposit_public_key()).filter(|_| plan.is_sought()) {
                self.deposited(&plan.purchase, deposit_id, progress).await?;
                plan.purchase.stage = Stage::Paid { deposit_id, asked: plan.was_asked };
            }
        }
        Ok(())
    }
}
