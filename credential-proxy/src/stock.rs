//! Buying deposits ahead, within the daily limit. `nym-ticketbooks` makes each one and finds it again after any interruption.

use std::convert::Infallible;
use std::time::Duration;

use futures::future::join_all;
use nym_ecash::{IssuanceTicketBook, SecretKeyUser, TicketType};
use nym_io::backoff::Backoff;
use nym_ticketbooks::store::Purchase;
use nym_ticketbooks::{TicketbookError, is_bought_by};
use nyxd_client::{ClientError, Stage};
use tokio::time::{sleep, timeout};

use crate::error::{Error, Result};
use crate::service::Proxy;

/// Deposits that are made at once. The store tells their purchases apart by a public key for each. Every purchase derives a
/// new key from that, which nobody can have had blacklisted.
const AT_ONCE: u8 = 4;
/// Between two looks while nobody takes a deposit, and after a failure.
const LOOK: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_secs(5);
const BACKOFF: Backoff = Backoff::new(RETRY, Duration::from_secs(600));
const LIMIT_REACHED: &str = "the proxy's daily spending limit is reached";

impl Proxy {
    pub(crate) async fn keep_stock(&self) -> Infallible {
        let mut backoff = BACKOFF;
        loop {
            match self.refill().await {
                Ok(true) => {
                    backoff.reset();
                    self.stocked.send_replace(None);
                }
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
                    sleep(retry_delay(&error, &mut backoff)).await;
                }
            }
        }
    }

    /// What a deposit costs this wallet, in base units.
    pub(crate) async fn price(&self) -> Result<u64> {
        Ok(self.buyer.ecash.price_for(&self.address).await?.amount.u128().try_into().unwrap_or(u64::MAX))
    }

    /// Pays what a deposit lacks because the price has risen or it has lapsed. False if the chain says that it lacks nothing.
    pub(crate) async fn top_up(&self, deposit: u32) -> Result<bool> {
        let mut counted = self.spending.lock().await;
        let Some(missing) = self.buyer.ecash.issuance_standing(deposit, "").await?.missing else { return Ok(false) };
        let amount = missing.amount.u128().try_into().unwrap_or(u64::MAX);
        // It counts before it is sent, and unless it has certainly failed. The contract refuses a second one, so retries do not count.
        let mut expense = None;
        if !counted.contains(&(deposit, amount)) {
            if self.database.stock().await?.spent.saturating_add(amount) > self.units(self.config.daily_limit) {
                return Err(Error::refused(503, LIMIT_REACHED));
            }
            expense = Some(self.database.add_expense(amount).await?);
            counted.insert((deposit, amount));
        }
        let sent = self.buyer.ecash.top_up_deposit(deposit, missing).await;
        match (&sent, expense) {
            (Ok(_), _) => drop(counted.remove(&(deposit, amount))),
            (Err(ClientError::Chain(_) | ClientError::NoAccount { .. }), Some(expense)) => {
                counted.remove(&(deposit, amount));
                self.database.remove_expense(expense).await?;
            }
            (Err(_), _) => {}
        }
        Ok(sent.map(|_| true)?)
    }

    /// False if nothing is missing.
    async fn refill(&self) -> Result<bool> {
        let _alone = self.spending.lock().await;
        for paid in self.buyer.store.pending().await? {
            self.take_in(&paid, self.price().await?).await?;
        }
        let stock = self.database.stock().await?;
        let missing = (u32::from(self.config.deposits_buffer_size) + stock.demand).saturating_sub(stock.free);
        if missing == 0 {
            return Ok(false);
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
        join_all(buying).await.into_iter().collect::<Result<()>>().map(|()| true)
    }

    async fn take_in(&self, paid: &IssuanceTicketBook, price: u64) -> Result<()> {
        self.database.add_deposit(paid.deposit_id, &paid.signing_key, price).await?;
        tracing::info!(deposit = paid.deposit_id, "a deposit is in stock");
        self.stocked.send_replace(None);
        Ok(self.buyer.store.drop_pending(paid.deposit_id.into()).await?)
    }
}

/// A transaction that fails in its block costs a fee, which the daily limit does not cover.
fn retry_delay(error: &Error, backoff: &mut Backoff) -> Duration {
    if let Error::Quorum(error) = error
        && let TicketbookError::Chain(error) = &**error
        && error.chain_failure().is_some_and(|failure| failure.stage == Stage::Delivery)
    {
        return backoff.fail();
    }
    RETRY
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
    fn only_failures_that_cost_a_fee_lengthen_the_delay() {
        let mut backoff = BACKOFF;
        let delays = [Stage::Delivery, Stage::Delivery, Stage::Simulation, Stage::Delivery].map(|stage| {
            let (what, codespace, log) = Default::default();
            let failure = ChainFailure { stage, what, code: 11, codespace, log, hash: None, height: None, gas: None };
            retry_delay(&ClientError::Chain(failure).into(), &mut backoff).as_secs()
        });
        assert_eq!(delays, [5, 10, 5, 20]);
    }
}
