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

/// The midnight so many days later.
pub fn ecash_date_offset(days: i8) -> OffsetDateTime {
    ecash_today() + time::Duration::days(days.into())
}

/// That of the last day of a ticketbook that is bought today.
pub fn cred_exp_date() -> OffsetDateTime {
    ecash_today() + time::Duration::DAY * (nym_ecash::VALIDITY_DAYS - 1)
}

/// Its date.
pub fn ecash_default_expiration_date() -> Date {
    cred_exp_date().date()
}
