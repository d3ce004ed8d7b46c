//! When `auto-buy` gets more tickets.

use crate::Stock;

/// With more tickets than this, nothing is bought.
const MIN_STOCK: u64 = 15;
/// With this many tickets a purchase cannot wait, and a user without `auto-buy` is warned.
pub const FEW_TICKETS: u64 = 5;

/// When `auto-buy` looks at the stock.
#[derive(Clone, Copy, Debug)]
pub enum Occasion {
    /// Soon after a payment, whose time a gateway can choose.
    Payment,
    /// At a random time.
    Timer {
        /// Whether the time of day is past the one that the client has drawn for its renewals.
        is_late: bool,
    },
}

/// Whether `auto-buy` gets a ticketbook now. It does so while old tickets remain, so that the new ones are first used much later.
pub fn is_renewal_due(Stock { left, expiring }: Stock, occasion: Occasion) -> bool {
    match occasion {
        Occasion::Payment => left <= FEW_TICKETS,
        Occasion::Timer { is_late: false } => left <= MIN_STOCK,
        Occasion::Timer { is_late: true } => left.saturating_sub(expiring) <= MIN_STOCK,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticketbooks_are_renewed_before_they_run_out_or_expire() {
        let occasions = [Occasion::Payment, Occasion::Timer { is_late: false }, Occasion::Timer { is_late: true }];
        for (left, expiring, expected) in [
            (16, 0, [false, false, false]),
            (15, 0, [false, true, true]),
            (5, 0, [true, true, true]),
            (40, 40, [false, false, true]),
            (90, 40, [false, false, false]),
        ] {
            let due = occasions.map(|occasion| is_renewal_due(Stock { left, expiring }, occasion));
            assert_eq!(due, expected, "{left} tickets, of which {expiring} expire");
        }
    }
}
