//! Whole statements: their days in a time zone, what they lack, and their tax file (`docs/history.md`).

mod days;
mod tax;

pub use days::{Days, MAX_TIME, Span, parse_zone, zone_named};
use nym_files::format_time;
use nym_network::ChainDetails;
pub use tax::{Basis, Valuation, is_provisional, tax_file};

pub use crate::period::{DAY, day_of};
use crate::{Coverage, Statement};

/// Seconds by which a current history may be behind the clock.
const MAX_LAG: i64 = 900;

/// The display unit of the mix denom.
#[derive(Clone, Debug)]
pub struct Unit {
    /// In capitals.
    pub name: String,
    /// The power of ten by which it exceeds the base unit.
    pub decimals: u32,
}

impl Unit {
    /// That of a chain.
    pub fn of(chain: &ChainDetails) -> Self {
        Self { name: chain.mix_denom.display.to_uppercase(), decimals: chain.mix_denom.display_exponent }
    }

    /// With all decimals, and a sign if it is negative.
    pub fn number(&self, amount: i128) -> String {
        let decimals = self.decimals as usize;
        let digits = format!("{:01$}", amount.unsigned_abs(), decimals + 1);
        let (whole, fraction) = digits.split_at(digits.len() - decimals);
        format!("{}{whole}.{fraction:0<1}", if amount < 0 { "-" } else { "" })
    }
}

impl Statement {
    /// These pages and the next as one.
    #[must_use]
    pub fn followed_by(mut self, mut next: Self) -> Self {
        self.rows.append(&mut next.rows);
        Self { opening: self.opening, rows: self.rows, ..next }
    }

    /// Whether the rows lead from the opening totals to the closing ones.
    pub fn adds_up(&self) -> bool {
        self.rows.iter().fold(self.opening, |sum, row| sum + row.change) == self.closing
    }
}

/// The times of which a server knows nothing, oldest first.
pub fn holes(known: &Coverage, now: i64) -> Vec<Span> {
    let before = (known.first_height > 1).then_some(Span { to: known.first_time, ..Span::ALL });
    let gaps = known.gaps.iter().map(|gap| Span { from: gap.from_time, to: gap.to_time });
    let after = (known.time < now.saturating_sub(MAX_LAG)).then_some(Span { from: known.time, ..Span::ALL });
    before.into_iter().chain(gaps).chain(after).collect()
}

/// One of the [`holes`] in words.
pub fn lack(missing: Span) -> String {
    let (from, to) = (format_time(missing.from), format_time(missing.to));
    match missing.ends() {
        (None, _) => format!("this history begins at {to}, and knows nothing earlier"),
        (_, None) => format!("this history ends at {from}, and lacks any later blocks"),
        _ => format!("this history has a gap from {from} to {to}"),
    }
}
