//! What the monitor may spend on ticketbooks: a limit per day, and never the money that the signer needs for fees.

use std::path::PathBuf;

use cosmwasm_std::Coin;
use nym_files::{FileError, read, write_private};
use nym_io::clock::SECONDS_PER_DAY as DAY;
use nym_network::ChainDetails;
use nyxd_client::display_amount;
use serde::{Deserialize, Serialize};

use crate::config::{Config, MonitorPurchases};

/// Why nothing may be bought now.
#[derive(Debug, thiserror::Error)]
pub(super) enum BudgetError {
    #[error(
        "a ticketbook costs {}, and {} of the daily limit of {} are spent: wait for the next day, or raise \
         monitor_tickets.daily_limit",
        shown(.price.amount.u128(), .price), shown(*.spent, .price), shown(*.limit, .price)
    )]
    Limit { price: Coin, spent: u128, limit: u128 },
    #[error(
        "a ticketbook costs {}, and the account holds {}, of which {} are kept for fees: fund it",
        shown(.price.amount.u128(), .price), shown(*.balance, .price), shown(*.reserve, .price)
    )]
    Reserve { price: Coin, balance: u128, reserve: u128 },
    #[error("{} is damaged: remove it to allow a full day's spending", .0.display())]
    Damaged(PathBuf),
    #[error(transparent)]
    File(#[from] FileError),
}

/// The limits, and the file that keeps the day's spending across restarts.
#[derive(Debug)]
pub(super) struct Budget {
    daily_limit: u128,
    reserve: u128,
    file: PathBuf,
}

/// Base units spent on a day, counted from 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Spending {
    day: u64,
    pub(super) spent: u128,
}

impl Budget {
    pub(super) fn new(config: &Config, purchases: MonitorPurchases) -> Self {
        Self {
            daily_limit: purchases.daily_limit.into(),
            // Twice the minimum covers the deposit's own fee, and is where the alert about the balance begins.
            reserve: 2 * u128::from(config.ecash_signer.debug.minimum_balance),
            file: MonitorPurchases::file(config).with_file_name("monitor_spending.json"),
        }
    }

    /// The day's spending so far, if it and the `balance` leave room for `price`. `now` is a block time.
    pub(super) fn allow(&self, price: &Coin, balance: u128, now: u64) -> Result<Spending, BudgetError> {
        let stored = read(&self.file)?.map(|bytes| serde_json::from_slice::<Spending>(&bytes)).transpose();
        let stored = stored.map_err(|_| BudgetError::Damaged(self.file.clone()))?;
        // An RPC node that lags at midnight must not start the day again.
        let today = stored.filter(|stored| stored.day >= now / DAY).unwrap_or(Spending { day: now / DAY, spent: 0 });
        if today.plus(price).spent > self.daily_limit {
            return Err(BudgetError::Limit { price: price.clone(), spent: today.spent, limit: self.daily_limit });
        }
        if balance < self.reserve.saturating_add(price.amount.u128()) {
            return Err(BudgetError::Reserve { price: price.clone(), balance, reserve: self.reserve });
        }
        Ok(today)
    }

    pub(super) fn record(&self, spending: Spending) -> Result<(), BudgetError> {
        let bytes = serde_json::to_vec(&spending).expect("two numbers can be written as JSON");
        Ok(write_private(&self.file, &bytes)?)
    }
}

impl Spending {
    pub(super) fn plus(self, price: &Coin) -> Self {
        Self { spent: self.spent.saturating_add(price.amount.u128()), ..self }
    }
}

/// An amount in the denom of the price.
fn shown(amount: u128, price: &Coin) -> String {
    display_amount(amount, &price.denom, &ChainDetails::nyx())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn spending_stops_at_the_daily_limit_and_at_the_reserve() {
        let folder = tempfile::tempdir().unwrap();
        let mut config = Config::in_folder("one", folder.path());
        config.ecash_signer.debug.minimum_balance = 100;
        let buy = |balance, now| {
            let (budget, price) =
                (Budget::new(&config, MonitorPurchases::with_daily_limit(150)), Coin::new(75_u32, "unym"));
            budget.record(budget.allow(&price, balance, now)?.plus(&price))
        };
        assert!(matches!(buy(274, DAY), Err(BudgetError::Reserve { reserve: 200, .. })));
        buy(275, DAY).unwrap();
        buy(275, DAY + 1).unwrap();
        for now in [2 * DAY - 1, DAY - 1] {
            assert!(matches!(buy(1000, now), Err(BudgetError::Limit { spent: 150, .. })));
        }
        buy(1000, 2 * DAY).unwrap();
        std::fs::write(folder.path().join("data/monitor_spending.json"), "{").unwrap();
        assert!(matches!(buy(1000, 3 * DAY), Err(BudgetError::Damaged(_))));
    }
}
