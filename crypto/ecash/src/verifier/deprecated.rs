//! The API of earlier releases.
#![allow(deprecated, reason = "this module defines the deprecated items")]

use std::convert::Infallible;

use super::{Accepted, Admitted, PaymentVerifier, Rejection, SpentTicketsInMemory};
use crate::payment::SerialNumber;
use crate::spending::CredentialSpendingData;

/// A store of spent tickets.
#[deprecated(note = "look up the earlier payment in your store, and pass it to `admit` and `verifier::conclude`")]
pub trait SpentTickets {
    /// The store's error.
    type Error: std::fmt::Display;

    /// Whether a serial number is stored.
    fn contains(&self, serial: &SerialNumber) -> Result<bool, Self::Error>;

    /// Atomically stores a verified payment, or returns an earlier one that shares a serial number with it.
    fn insert(&mut self, data: &CredentialSpendingData) -> Result<Option<CredentialSpendingData>, Self::Error>;

    /// The stored payment with this serial number.
    fn find(&self, serial: &SerialNumber) -> Result<Option<CredentialSpendingData>, Self::Error>;
}

impl SpentTickets for SpentTicketsInMemory {
    type Error = Infallible;

    fn contains(&self, serial: &SerialNumber) -> Result<bool, Infallible> {
        Ok(self.by_serial.contains_key(serial))
    }

    fn insert(&mut self, data: &CredentialSpendingData) -> Result<Option<CredentialSpendingData>, Infallible> {
        Ok(Self::insert(self, data))
    }

    fn find(&self, serial: &SerialNumber) -> Result<Option<CredentialSpendingData>, Infallible> {
        Ok(self.by_serial.get(serial).map(|data| data.as_ref().clone()))
    }
}

impl PaymentVerifier {
    /// Stores a verified payment. The store must be infallible, because [`Rejection`] cannot carry its errors.
    ///
    /// # Errors
    /// The [`Rejection`].
    #[deprecated(note = "use `verifier::conclude`")]
    pub fn conclude<S: SpentTickets<Error = Infallible>>(
        &self,
        admitted: Admitted,
        verified: Result<(), Rejection>,
        store: &mut S,
    ) -> Result<Accepted, Rejection> {
        verified?;
        let Ok(earlier) = store.insert(admitted.data());
        super::conclude(admitted, Ok(()), earlier)
    }
}
