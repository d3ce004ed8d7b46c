//! What programs written for the published SDK call of `nym-ecash-time` (`docs/protocol/clients-and-exit.md` 2.8).

pub use time::{Date, OffsetDateTime};

/// The last midnight in UTC.
pub fn ecash_today() -> OffsetDateTime {
    ecash_today_date().midnight().assume_utc()
}

/// Its date.
pub fn ecash_today_date() -> Date {
    OffsetDateTime::now_utc().date()
}
