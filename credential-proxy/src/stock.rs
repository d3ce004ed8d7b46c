//! Buying deposits ahead, within the daily limit. `nym-ticketbooks` makes each one and finds it again after any interruption.

use std::collections::hash_map::{Entry, HashMap};
use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_ecash::{IssuanceTicketBook, SecretKeyUser, TicketType};
use nym_io::backoff::Backoff;
use nym_program::Exit;
use nym_ticketbooks::store::Purchase;
use nym_ticketbooks::{TicketbookError, is_bought_by};
use nyxd_client::{ClientError, Stage, machine_time};
use tokio::time::{Instant, sleep, timeout};

use crate::database::DAY;
use crate::error::{Error, Result};
use crate::service::Proxy;

/// Deposits that are made at once. The store tells their purchases apart by a public key for each. Every purchase derives a
/// new key from that, which nobody can have had blacklisted.
const AT_ONCE: u8 = 4;
/// Between two looks while nobody takes a deposit, and after a failure.
const LOOK: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_secs(5);
const MAX_PAUSE: Duration = Duration::from_secs(600);
const LIMIT_REACHED: &str = "the proxy's daily spending limit is reached";
const PAUSED: &str = "the proxy's payments are paused because a transaction failed in its block";

/// What the proxy remembers of its transactions until it restarts.
pub(crate) struct Spending {
    /// When each top-up with an unknown outcome was counted towards the daily limit, by its deposit and amount.
    counted: HashMap<(u32, u64), i64>,
    backoff: Backoff,
    paused_until: Option<Instant>,
}

impl Default for Spending {
    fn default() -> Self {
        Self { counted: HashMap::new(), backoff: Backoff::new(RETRY, MAX_PAUSE), paused_until: None }
    }
}

impl Spending {
    /// Pauses spending if one of these transactions failed in its block. That costs a fee, which the daily limit does not cover.
    fn record<T>(&mut self, outcomes: &[Result<T>], now: Instant) {
        if outcomes.iter().filter_map(|outcome| outcome.as_ref().err()).any(has_failed_in_block) {
            self.paused_until = Some(now + self.backoff.fail());
        } else if outcomes.iter().all(Result::is_ok) {
            self.backoff.reset();
        }
    }

    fn is_paused(&self, now: Instant) -> bool {
        self.paused_until.is_some_and(|end| now < end)
    }
}

impl Proxy {
    pub(crate) async fn keep_stock(&self) -> Infallible {
        loop {
            match self.refill().await {
                Ok(true) => drop(self.stocked.send_replace(None)),
                Ok(false) => {
                    // A deposit may have come from an interrupted purchase, or from an order that has failed.
                    if self.database.stock().await.is_ok_and(|stock| stock.free > 0 || stock.demand == 0) {
                        self.stocked.send_replace(None);
                    }
                    let _looks_anyway = timeout(LOOK, self.wanted.notified()).await;
                }
                Err(Error::Refused(..)) => {
                    if self.stocked.send_replace(Some(LIMIT_REACHED)) != Some(LIMIT_REACHED) {
                        tracing::warn!("{LIMIT_REACHED}: raise --daily-limit, or wait");
                    }
                    let _looks_anyway = timeout(LOOK, self.wanted.notified()).await;
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot buy a deposit");
                    self.stocked.send_replace(Some("the proxy cannot buy deposits now"));
                    sleep(RETRY).await;
                }
            }
        }
    }

    /// Repeats [`Self::check_chain`] unless its latest result was a match.
    pub(crate) async fn require_own_chain(&self) -> Result<()> {
        if self.is_own_chain.load(Ordering::Relaxed) { Ok(()) } else { self.check_chain().await }
    }

    /// Fails if the folder's deposits were made on another chain. Only their keys show that, because a rehearsal can have the same chain
    /// ID and contract addresses.
    pub(crate) async fn check_chain(&self) -> Result<()> {
        let deposits = self.database.first_and_last_deposit().await?;
        let mut is_own = deposits.is_empty();
        for (id, key) in deposits {
            let stored = SigningKey::try_from(&key[..]).map(|key| bs58::encode(key.verifying_key()).into_string());
            let found = self.buyer.ecash.deposit_of(id).await?;
            is_own |= found.zip(stored.ok()).is_some_and(|(found, key)| found.bs58_encoded_ed25519_pubkey == key);
        }
        self.is_own_chain.store(is_own, Ordering::Relaxed);
        if is_own { Ok(()) } else { Err(Error::other_network("the folder's deposits are not on this chain")) }
    }

    /// What a deposit costs this wallet, in base units.
    pub(crate) async fn price(&self) -> Result<u64> {
        Ok(self.buyer.ecash.price_for(&self.address).await?.amount.u128().try_into().unwrap_or(u64::MAX))
    }

    /// Pays what a deposit lacks because the price has risen or it has lapsed. False if the chain says that it lacks nothing.
    pub(crate) async fn top_up(&self, deposit: u32) -> Result<bool> {
        let mut spending = self.spending.lock().await;
        let Some(missing) = self.buyer.ecash.issuance_standing(deposit, "").await?.missing else { return Ok(false) };
        let amount = missing.amount.u128().try_into().unwrap_or(u64::MAX);
        if spending.is_paused(Instant::now()) {
            return Err(Error::refused(503, PAUSED));
        }
        // It counts before it is sent, and unless it has certainly failed. The contract refuses a second one, so retries do not count.
        let mut expense = None;
        spending.counted.retain(|_, at| *at > machine_time() - DAY);
        if let Entry::Vacant(entry) = spending.counted.entry((deposit, amount)) {
            if self.database.stock().await?.spent.saturating_add(amount) > self.units(self.config.daily_limit) {
                return Err(Error::refused(503, LIMIT_REACHED));
            }
            expense = Some(self.database.add_expense(amount).await?);
            entry.insert(machine_time());
        }
        let sent = self.buyer.ecash.top_up_deposit(deposit, missing).await;
        match (&sent, expense) {
            (Ok(_), _) => drop(spending.counted.remove(&(deposit, amount))),
            (Err(ClientError::Chain(_) | ClientError::NoAccount { .. }), Some(expense)) => {
                spending.counted.remove(&(deposit, amount));
                self.database.remove_expense(expense).await?;
            }
            (Err(_), _) => {}
        }
        let outcome = sent.map(|_| true).map_err(Error::from);
        spending.record(std::slice::from_ref(&outcome), Instant::now());
        outcome
    }

    /// False if nothing is missing.
    async fn refill(&self) -> Result<bool> {
        self.require_own_chain().await?;
        let mut spending = self.spending.lock().await;
        for paid in self.buyer.store.pending().await? {
            self.take_in(&paid, self.price().await?).await?;
        }
        let stock = self.database.stock().await?;
        let missing = (u32::from(self.config.deposits_buffer_size) + stock.demand).saturating_sub(stock.free);
        if missing == 0 {
            return Ok(false);
        }
        if spending.is_paused(Instant::now()) {
            return Err(Error::setup(Exit::Node, PAUSED));
        }
        let price = self.price().await?;
        if self.config.book_price.is_some_and(|asked| self.units(asked) < price) {
            tracing::warn!("credit is sold at a loss: --book-price is below the {price}{} of a deposit", self.denom);
        }
        let affordable = self.units(self.config.daily_limit).saturating_sub(stock.spent) / price.max(1);
        if affordable == 0 {
            return Err(Error::refused(503, LIMIT_REACHED));
        }
        // Interrupted purchases come first: they may have been paid. The chain may need minutes to tell, so no order waits for them.
        let unfinished = self.buyer.store.purchases().await?;
        let mut users: Vec<_> =
            (0..AT_ONCE).map(|number| SecretKeyUser::from_seed(&[&b"stock"[..], &[number]].concat())).collect();
        let is_busy = |user: &SecretKeyUser| {
            unfinished.iter().any(|purchase| !purchase.stage.is_missed() && is_of(purchase, user))
        };
        users.sort_by_key(|user| !is_busy(user));
        let wanted = u64::from(missing) + users.iter().filter(|user| is_busy(user)).count() as u64;
        let buying = users.iter().zip(0..affordable.min(wanted)).map(async |(user, _)| {
            let paid = self.buyer.deposit_with_new_key(user, TicketType::V1MixnetEntry, &mut drop).await?;
            self.take_in(&paid, price).await
        });
        let outcomes = join_all(buying).await;
        spending.record(&outcomes, Instant::now());
        outcomes.into_iter().collect::<Result<()>>().map(|()| true)
    }

    async fn take_in(&self, paid: &IssuanceTicketBook, price: u64) -> Result<()> {
        self.database.add_deposit(paid.deposit_id, &paid.signing_key, price).await?;
        tracing::info!(deposit = paid.deposit_id, "a deposit is in stock");
        self.stocked.send_replace(None);
        Ok(self.buyer.store.drop_pending(paid.deposit_id.into()).await?)
    }
}

fn has_failed_in_block(error: &Error) -> bool {
    let Error::Quorum(error) = error else { return false };
    matches!(&**error, TicketbookError::Chain(ClientError::Chain(failure)) if failure.stage == Stage::Delivery)
}

fn is_of(purchase: &Purchase, user: &SecretKeyUser) -> bool {
    let (signing_key, ecash_keypair) = (purchase.deposit_key.to_bytes(), purchase.user.clone().into());
    let (ticketbook_type, expiration_date) = (purchase.ticket_type, purchase.expiration);
    is_bought_by(
        &IssuanceTicketBook { deposit_id: 0, signing_key, ecash_keypair, ticketbook_type, expiration_date },
        user,
    )
}

#[cfg(test)]
mod tests {
    use nyxd_client::ChainFailure;

    use super::*;

    #[test]
    fn only_failures_that_cost_a_fee_pause_spending() {
        let failed = |stage| {
            let (what, codespace, log) = Default::default();
            let failure = ChainFailure { stage, what, code: 11, codespace, log, hash: None, height: None, gas: None };
            Err(ClientError::Chain(failure).into())
        };
        let (mut spending, mut now) = (Spending::default(), Instant::now());
        for (outcomes, pause) in [
            (vec![failed(Stage::Delivery)], 5),
            (vec![failed(Stage::Simulation)], 0),
            (vec![Ok(()), failed(Stage::Check), failed(Stage::Delivery)], 10),
            (vec![Ok(())], 0),
            (vec![failed(Stage::Delivery)], 5),
        ] {
            spending.record(&outcomes, now);
            assert_eq!((0..60).find(|seconds| !spending.is_paused(now + Duration::from_secs(*seconds))), Some(pause));
            now += MAX_PAUSE;
        }
    }
}
