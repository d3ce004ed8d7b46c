//! The client's own count against a gateway's word, and when the next ticket is due. All amounts are bytes; `ticket` is what
//! one is worth.

use std::time::Duration;

use nym_ticketbooks::ticket_limit;
use serde::{Deserialize, Serialize};

/// A gateway may count one part in so many more than the client: it counts what is lost on the way, too.
const LOSS: u64 = 4;
/// And this part of a ticket, for what is under way.
const SLACK: u64 = 10;
/// This part of a ticket is always kept at a gateway.
const LEAST_RESERVE: u64 = 5;
/// Tickets that are kept there at most, however fast it goes: they are lost if the gateway is.
const MOST_RESERVE: u64 = 2;
/// In between, as much as these seconds take.
const LEAD: u64 = 5;

/// What a gateway owes at least.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Meter {
    owed: u64,
}

impl Meter {
    /// It is given a ticket.
    pub fn pay(&mut self, ticket: u64) {
        self.owed = self.owed.saturating_add(ticket);
    }

    /// It has carried so much, in either direction.
    pub fn carry(&mut self, bytes: u64) {
        self.owed = self.owed.saturating_sub(bytes.saturating_add(bytes / LOSS));
    }

    /// The client has lost count, and has to take its word.
    pub(crate) fn believe(&mut self, balance: u64) {
        self.owed = self.owed.min(balance);
    }

    /// Whether the next ticket may be due already.
    pub(crate) fn is_empty(self) -> bool {
        self.owed == 0
    }

    /// What is missing of a balance that it claims, if no honest count explains that.
    pub fn missing(self, balance: u64, ticket: u64) -> Option<u64> {
        self.owed.checked_sub(balance).filter(|missing| *missing > ticket / SLACK)
    }
}

/// How fast a balance is used.
#[derive(Clone, Copy, Debug, Default)]
pub struct Pace {
    /// Of this second and the two before.
    bytes: [u64; 3],
    second: u64,
}

impl Pace {
    /// So much was carried since the last call.
    pub fn carry(&mut self, bytes: u64, now: Duration) {
        for _ in (self.second..now.as_secs()).take(self.bytes.len()) {
            self.bytes = [0, self.bytes[0], self.bytes[1]];
        }
        self.second = now.as_secs();
        self.bytes[0] = self.bytes[0].saturating_add(bytes);
    }

    /// The balance below which the next ticket is due.
    pub fn reserve(&self, ticket: u64) -> u64 {
        let fastest = self.bytes.into_iter().fold(0, u64::max);
        fastest.saturating_mul(LEAD).clamp(ticket / LEAST_RESERVE, ticket.saturating_mul(MOST_RESERVE))
    }
}

/// Tickets of one kind that a client pays unasked in a run in which applications have `used` so many bytes. A gateway can send packets
/// that nobody wants and count them honestly, and whoever breaks each tunnel as soon as it stands has one gateway paid after another.
/// Short packets do cost a multiple of their data, and an idle tunnel costs a little.
pub fn most_tickets(used: u64, worth: u64, running: Duration) -> u64 {
    ticket_limit(used.saturating_mul(8), worth, running)
}
