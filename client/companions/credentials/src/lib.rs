//! What programs written for the published SDK call of `nym-credentials` (`docs/protocol/clients-and-exit.md` 2.8).
//!
//! These are the ticketbooks of `nym-ecash` with the dates of the crate `time`; their bytes are the same.

mod by_hand;
mod packing;

pub use nym_credentials_interface::CredentialSigningData;
pub use nym_ecash::{
    AggregatedCoinIndicesSignatures, CredentialSpendingData, EcashError as Error, EpochVerificationKey,
};
use nym_ecash::{EcashDay, ExpirationDateSignature, SECONDS_PER_DAY, TICKETBOOK_SIZE, TicketType};
pub use packing::{DecodedImportableTicketBook, ImportableTicketBook, VersionSerialised, VersionedSerialise};
use serde::{Deserialize, Serialize};
use time::{Date, Duration, OffsetDateTime};

/// A complete ticketbook. **A clone has the same tickets**: spend from one of them only.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct IssuedTicketBook(pub nym_ecash::IssuedTicketBook);

/// One that is paid for and not issued yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct IssuanceTicketBook(pub nym_ecash::IssuanceTicketBook);

/// The quorum's signatures on the days of an expiration date.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "nym_ecash::AggregatedExpirationDateSignatures", into = "nym_ecash::AggregatedExpirationDateSignatures")]
pub struct AggregatedExpirationDateSignatures {
    /// Key epoch.
    pub epoch_id: u64,
    /// The date they are for.
    pub expiration_date: Date,
    /// In canonical order.
    pub signatures: Vec<ExpirationDateSignature>,
}

/// What both kinds of ticketbooks say.
macro_rules! type_and_date {
    () => {
        /// What the tickets pay for.
        pub fn ticketbook_type(&self) -> TicketType {
            self.0.ticketbook_type
        }

        /// The last day of validity.
        pub fn expiration_date(&self) -> Date {
            date_of(self.0.expiration_date)
        }

        /// Whether that has passed, by this machine's clock.
        pub fn expired(&self) -> bool {
            self.expiration_date() < nym_ecash_time::ecash_today_date()
        }
    };
}

impl IssuedTicketBook {
    type_and_date!();

    /// Key epoch of its signature.
    pub fn epoch_id(&self) -> u64 {
        self.0.epoch_id
    }

    /// Tickets that are gone, which is the index of the next one.
    pub fn spent_tickets(&self) -> u64 {
        self.0.spent_tickets
    }

    /// Sets that to the count of a store.
    pub fn update_spent_tickets(&mut self, spent_tickets: u64) {
        self.0.spent_tickets = spent_tickets;
    }

    /// Tickets of every ticketbook.
    pub fn global_total_tickets() -> u64 {
        TICKETBOOK_SIZE
    }

    /// The same.
    pub fn params_total_tickets(&self) -> u64 {
        TICKETBOOK_SIZE
    }

    /// As [`VersionedSerialise::current_serialization_revision`].
    pub fn current_serialization_revision(&self) -> u8 {
        Self::CURRENT_SERIALISATION_REVISION
    }

    /// For another client.
    pub fn begin_export(self) -> ImportableTicketBook {
        self.into()
    }
}

impl IssuanceTicketBook {
    type_and_date!();

    /// The deposit that pays for it.
    pub fn deposit_id(&self) -> u32 {
        self.0.deposit_id
    }

    /// The public key of its owner, in base58.
    pub fn ecash_pubkey_bs58(&self) -> String {
        self.0.ecash_keypair.public_key().to_base58()
    }
}

impl From<nym_ecash::AggregatedExpirationDateSignatures> for AggregatedExpirationDateSignatures {
    fn from(set: nym_ecash::AggregatedExpirationDateSignatures) -> Self {
        Self { epoch_id: set.epoch_id, expiration_date: date_of(set.expiration_date), signatures: set.signatures }
    }
}

impl From<AggregatedExpirationDateSignatures> for nym_ecash::AggregatedExpirationDateSignatures {
    fn from(set: AggregatedExpirationDateSignatures) -> Self {
        Self { epoch_id: set.epoch_id, expiration_date: day_of(set.expiration_date), signatures: set.signatures }
    }
}

/// A day of the scheme as a date.
pub fn date_of(day: EcashDay) -> Date {
    (OffsetDateTime::UNIX_EPOCH + Duration::seconds(day.timestamp().into())).date()
}

/// The other way. A date that the scheme does not have becomes its first day, for which nothing is signed.
pub fn day_of(date: Date) -> EcashDay {
    EcashDay::from_julian_day(date.to_julian_day())
        .or(EcashDay::from_timestamp(SECONDS_PER_DAY))
        .expect("the first day is one")
}

#[allow(missing_docs, reason = "only paths")]
pub mod ecash {
    pub mod bandwidth {
        pub use crate::{CredentialSigningData, CredentialSpendingData, IssuanceTicketBook, IssuedTicketBook};
        pub mod importable {
            pub use crate::{DecodedImportableTicketBook, ImportableTicketBook};
        }
        pub mod serialiser {
            pub use crate::{VersionSerialised, VersionedSerialise};
            pub mod keys {
                pub use crate::EpochVerificationKey;
            }
            pub mod signatures {
                pub use crate::{AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures};
            }
        }
    }
}
