//! What stores give and take.
#![allow(missing_docs, reason = "the names of the members say it")]

use nym_credentials::{IssuanceTicketBook, IssuedTicketBook};
use time::{Date, OffsetDateTime};
use zeroize::{Zeroize, ZeroizeOnDrop};

/// A ticketbook from which tickets were withdrawn. **Its own count is the one from before that.**
#[derive(Clone, Debug)]
pub struct RetrievedTicketbook {
    pub ticketbook_id: i64,
    pub total_tickets: u32,
    pub ticketbook: IssuedTicketBook,
}

/// A purchase that is not finished.
#[derive(Clone, Debug)]
pub struct RetrievedPendingTicketbook {
    pub pending_id: i64,
    pub pending_ticketbook: IssuanceTicketBook,
}

/// A ticketbook without its secrets.
#[derive(Clone, Debug)]
pub struct BasicTicketbookInformation {
    pub id: i64,
    pub expiration_date: Date,
    pub ticketbook_type: String,
    pub epoch_id: u32,
    pub total_tickets: u32,
    pub used_tickets: u32,
}

/// A ticketbook as a row of a program's store.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub struct StoredIssuedTicketbook {
    pub id: i64,
    pub serialization_revision: u8,
    pub ticketbook_type: String,
    pub ticketbook_data: Vec<u8>,
    #[zeroize(skip)]
    pub expiration_date: Date,
    pub epoch_id: u32,
    pub total_tickets: u32,
    pub used_tickets: u32,
}

/// An emergency credential with its number in a store.
#[derive(Clone, Debug)]
pub struct EmergencyCredential {
    pub id: i64,
    pub data: EmergencyCredentialContent,
}

/// What a program shows instead of tickets while the chain stands still. The client shows none by itself.
#[derive(Clone, Debug)]
pub struct EmergencyCredentialContent {
    pub typ: String,
    pub content: Vec<u8>,
    pub expiration: Option<OffsetDateTime>,
}
