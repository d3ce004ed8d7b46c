//! Taking held purchases through their steps, each at its time (`docs/protocol/crypto.md` §6.6). Any program that has the store
//! can take the next one. Until a step is due, nobody is contacted.

use std::time::Duration;

use nym_ecash::{IssuedTicketBook, SecretKeyUser, TicketType};
use nym_io::clock::SECONDS_PER_DAY;
use nyxd_client::Ledger;
use tokio::time::sleep;

use crate::holding::MAX_ROUNDS;
use crate::store::{Plan, time_in};
use crate::{Apis, Buyer, Progress, Result, TicketbookError, Wait};

/// A sleeping machine stops timers, and tickets may run out, so the store is read this often.
const MAX_INTERVAL: Duration = Duration::from_secs(60);
/// The same while a user waits. Another program may have hurried the purchase.
const MAX_WAITING_INTERVAL: Duration = Duration::from_secs(1);
/// A kept deposit is collected when it would lapse within this time.
const SWEEP_MARGIN_SECS: u64 = 7 * SECONDS_PER_DAY;
const DAY: Duration = Duration::from_secs(SECONDS_PER_DAY);

/// How far a purchase has come when the call returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Its tickets can be spent.
    Ready,
    /// Signers hold its transaction. [`Buyer::advance`] or a repeated call finishes it.
    Pending {
        /// In Unix seconds.
        ready_by: i64,
    },
}

/// The purchases that a call is about.
#[derive(Clone, Copy, Default)]
pub(crate) struct Scope<'a> {
    /// Their numbers in the store; otherwise all that have been signed.
    pub(crate) purchases: Option<&'a [i64]>,
    /// The type of the ticketbooks whose first use it waits for; otherwise all.
    pub(crate) ticket_type: Option<TicketType>,
    /// The window is short, even if the store has tickets.
    pub(crate) is_urgent: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Wait,
    /// Looks for the deposit, and collects or keeps it.
    Collect,
    Pay,
}

fn next_step(left: Option<Duration>, is_kept: bool, is_hurried: bool) -> Step {
    match left {
        Some(Duration::ZERO) => Step::Collect,
        // Only `keep_deposit` spends money on a kept one.
        _ if is_kept => Step::Wait,
        Some(_) if !is_hurried => Step::Wait,
        _ => Step::Pay,
    }
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// Takes the steps that are due, and says when to call again: `None` if nothing is under way. It begins no purchase.
    ///
    /// # Errors
    /// Call it again after a pause. [`TicketbookError::NeedsAccount`] if a transaction has to be signed again.
    pub async fn advance(&self, progress: &mut (dyn FnMut(Progress) + Send)) -> Result<Option<Duration>> {
        self.step(Scope::default(), &mut Vec::new(), progress).await?;
        self.store.end_first_uses(None, false).await?;
        let plans = self.plans_in(Scope::default()).await?;
        let steps = plans.iter().filter_map(|plan| plan.left.or((!plan.is_kept).then_some(Duration::ZERO)));
        let next = steps.min().into_iter().chain(self.store.first_uses(None).await?).min();
        Ok(next.map(|next| next.min(MAX_INTERVAL)))
    }

    /// Sees to it that one deposit of this type is paid ahead, which [`Self::buy`] collects without a wait. It does nothing while
    /// another purchase is under way, or if this buyer does not wait.
    ///
    /// # Errors
    /// As [`Self::buy`].
    pub async fn keep_deposit(
        &self,
        user: &SecretKeyUser,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        let plans = self.store.plans().await?;
        let is_busy = plans.iter().any(|plan| !plan.is_kept);
        let kept = plans.into_iter().find(|plan| plan.purchase.ticket_type == ticket_type);
        if is_busy || kept.as_ref().is_some_and(|plan| plan.left.is_some()) {
            return Ok(());
        }
        let conditions = self.conditions().await?;
        let plan = match kept {
            _ if !conditions.may_hold => return Ok(()),
            Some(plan) => plan,
            None => {
                let key = self.default_key().await?;
                let purchase = self.new_purchase(user, key, ticket_type, progress).await?;
                Plan { is_kept: true, ..Plan::new(purchase, conditions.latest_deposit) }
            }
        };
        self.pay_later(vec![plan], &conditions, false, progress).await
    }

    /// Takes steps until the tickets are usable, or only purchases with the long window are left.
    pub(crate) async fn finish(
        &self,
        scope: Scope<'_>,
        books: &mut Vec<IssuedTicketBook>,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<Outcome> {
        let (mut rounds, mut announced) = (0, 0);
        loop {
            self.step(scope, books, progress).await?;
            let mut plans = self.plans_in(scope).await?;
            plans.retain(|plan| !plan.is_kept);
            if plans.iter().any(|plan| plan.left.is_none()) {
                rounds += 1;
                if rounds == MAX_ROUNDS {
                    return Err(TicketbookError::Dropped);
                }
                continue;
            }
            let is_at_once = self.wait == Wait::Never;
            let mut waits = self.store.first_uses(scope.ticket_type).await?;
            waits.retain(|left| !is_at_once && !left.is_zero());
            let next = plans.iter().filter_map(|plan| plan.left).chain(waits.iter().copied()).min();
            let last = plans.iter().filter_map(Plan::ready_in).chain(waits).max();
            let (Some(next), Some(last)) = (next, last) else {
                self.store.end_first_uses(scope.ticket_type, is_at_once).await?;
                return Ok(Outcome::Ready);
            };
            let ready_by = time_in(last);
            if !is_at_once && ready_by.abs_diff(announced) > 1 {
                announced = ready_by;
                progress(Progress::Waiting { ready_by });
            }
            let is_far = |plan: &Plan| plan.is_long && plan.left > Some(Duration::ZERO);
            if !scope.is_urgent && !plans.is_empty() && plans.iter().all(is_far) {
                return Ok(Outcome::Pending { ready_by });
            }
            sleep(next.min(MAX_WAITING_INTERVAL)).await;
        }
    }

    pub(crate) async fn plans_in(&self, scope: Scope<'_>) -> Result<Vec<Plan>> {
        let mut plans = self.store.plans().await?;
        plans.retain(|plan| scope.purchases.map_or(plan.rounds > 0, |ids| ids.contains(&plan.purchase.id)));
        Ok(plans)
    }

    /// One purchase that fails does not stop the others.
    async fn step(
        &self,
        scope: Scope<'_>,
        books: &mut Vec<IssuedTicketBook>,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        let (mut due, mut owed) = (Vec::new(), Vec::new());
        for mut plan in self.plans_in(scope).await? {
            let is_needed =
                plan.is_long && !plan.is_kept && (scope.is_urgent || self.tickets_last(&plan).await?.is_zero());
            // Without the account it can only be collected early. A second look could closely follow the broadcast.
            if is_needed && !self.may_pay(&plan) && self.store.is_first_look(plan.purchase.id) {
                self.find_deposits(std::slice::from_mut(&mut plan), None, &mut None, progress).await?;
                plan.left = plan.deposit_id().map(|_| Duration::ZERO).or(plan.left);
            }
            match next_step(plan.left, plan.is_kept, self.may_pay(&plan) && (is_needed || self.wait == Wait::Never)) {
                Step::Wait => {}
                Step::Collect => due.push(plan),
                Step::Pay => owed.push(plan),
            }
        }
        // With a short window, the deposit's block may still be to come.
        let mut seen = None;
        let mut outcome = self.find_deposits(&mut due, None, &mut seen, progress).await;
        for _ in 1..self.deadlines.looks {
            if outcome.is_ok() && due.iter().any(Plan::is_sought) {
                sleep(self.deadlines.look_pause).await;
                outcome = self.find_deposits(&mut due, None, &mut seen, progress).await;
            }
        }
        if outcome.is_ok() {
            for plan in due {
                let id = plan.purchase.id;
                let collected = self.collect_or_keep(plan, books, progress).await;
                if self.store.plans().await?.iter().any(|plan| plan.purchase.id == id) {
                    if matches!(collected, Err(TicketbookError::SecondRequest(_))) {
                        self.store.drop_plan(id).await?;
                    }
                    outcome = outcome.and(collected);
                }
            }
        }
        if !owed.is_empty() {
            outcome = outcome.and(self.pay_later(owed, &self.conditions().await?, scope.is_urgent, progress).await);
        }
        // The next step reads what the other program has done.
        if matches!(outcome, Err(TicketbookError::TakenOver)) { Ok(()) } else { outcome }
    }

    async fn collect_or_keep(
        &self,
        mut plan: Plan,
        books: &mut Vec<IssuedTicketBook>,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        plan.left = None;
        if let Some(deposit_id) = plan.deposit_id()
            && self.missing(deposit_id).await?.is_none()
        {
            if !plan.is_kept || self.lapses_soon(deposit_id).await? {
                let book = self.redeem(plan.purchase, deposit_id, progress).await;
                books.push(book.map_err(|error| error.after(deposit_id))?);
                return Ok(());
            }
            plan.left = Some(DAY.mul_f64(rand::random()));
        }
        self.store.save_plans(&mut [plan]).await
    }

    async fn lapses_soon(&self, deposit_id: u32) -> Result<bool> {
        let Some(sweep) = self.ecash.sweep().await?.sweep else { return Ok(false) };
        let now = self.ecash.ledger().latest_block().await?.time;
        Ok(deposit_id < sweep.deposits && (now..now + SWEEP_MARGIN_SECS).contains(&sweep.lapse_at.seconds()))
    }
}
