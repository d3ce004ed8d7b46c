//! A statement's sums, in tokens and in the currency of a price table.

use nym_files::quote;
use nym_history::export::Unit;
use nym_history::{Movement, MovementKind};
use serde::Serialize;

use super::prices::Prices;

/// What a row adds to a sum.
type Part = fn(&Movement) -> i128;

pub(super) const SUMS: [(&str, Part); 5] =
    [
        ("Rewards earned", |row| if row.kind.is_earning() { row.amount } else { 0 }),
        ("Rewards paid out or added to the stake", |row| row.reward),
        ("Income from tickets", |row| if row.kind == MovementKind::TicketIncome { row.amount } else { 0 }),
        ("Other transfers", |row| {
            if row.kind.is_transfer() && row.kind != MovementKind::TicketIncome { row.amount } else { 0 }
        }),
        ("Fees", |row| row.fee),
    ];

/// The sums as decimal numbers, with each row at the price of its UTC day.
#[derive(Serialize)]
pub(super) struct Values {
    currency: &'static str,
    price_column: String,
    rewards_earned: String,
    rewards_paid: String,
    ticket_income: String,
    other_transfers: String,
    fees: String,
    /// Scripts read it. A statement with such days is refused.
    days_without_price: [String; 0],
}

impl Values {
    pub(super) fn of<'a>(rows: impl Iterator<Item = &'a Movement> + Clone, prices: &Prices, unit: &Unit) -> Self {
        let [rewards_earned, rewards_paid, ticket_income, other_transfers, fees] = SUMS.map(|(_, part)| {
            let value = |row: &Movement| Some(prices.value(part(row), row.time)? * part(row).signum());
            unit.number(rows.clone().filter_map(value).fold(0, i128::saturating_add))
        });
        Self {
            currency: prices.currency,
            price_column: prices.column.clone(),
            rewards_earned,
            rewards_paid,
            ticket_income,
            other_transfers,
            fees,
            days_without_price: [],
        }
    }

    pub(super) fn text(&self) -> String {
        let (currency, column) = (self.currency, quote(&self.price_column));
        let sums = [&self.rewards_earned, &self.rewards_paid, &self.ticket_income, &self.other_transfers, &self.fees];
        let mut text = format!("Prices are in {currency}, from the column {column}, for each row's UTC day.");
        for ((name, _), sum) in SUMS.iter().zip(sums) {
            text += &format!("\nValue of {}: {sum} {currency}", name.to_lowercase());
        }
        text
    }
}
