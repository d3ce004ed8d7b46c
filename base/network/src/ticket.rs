//! Tickets and ticketbooks (`docs/protocol/quorum-contracts.md §10.2`).

/// Tickets in one ticketbook.
pub const TICKETS_PER_TICKETBOOK: u64 = 50;
/// Days for which a ticketbook can be spent, the day of issue included.
pub const TICKETBOOK_VALIDITY_DAYS: u32 = 7;
