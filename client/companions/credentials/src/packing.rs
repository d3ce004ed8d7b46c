//! The bytes that stores keep and clients exchange (`docs/protocol/crypto.md` §6.3).

use std::convert::identity;
use std::marker::PhantomData;

use nym_ecash::Stored;
use serde::{Deserialize, Serialize};

use crate::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, Error,
    IssuanceTicketBook, IssuedTicketBook,
};

/// What is stored with a revision. Unpacking fails for unknown revisions, and for bytes of something else.
pub trait VersionedSerialise: Sized {
    /// The revision that is written.
    const CURRENT_SERIALISATION_REVISION: u8;

    /// The same.
    fn current_serialization_revision(&self) -> u8 {
        Self::CURRENT_SERIALISATION_REVISION
    }

    /// The bytes with their revision.
    fn pack(&self) -> VersionSerialised<Self>;

    /// Reads bytes of a revision, or else of the current one.
    fn try_unpack(bytes: &[u8], revision: impl Into<Option<u8>>) -> Result<Self, Error>;

    /// Reads bytes of the current revision.
    fn try_unpack_current(bytes: &[u8]) -> Result<Self, Error> {
        Self::try_unpack(bytes, None)
    }
}

/// A packed `T`.
#[derive(Serialize, Deserialize)]
pub struct VersionSerialised<T> {
    /// Its bytes.
    pub data: Vec<u8>,
    /// How to read them.
    pub revision: u8,
    #[serde(skip)]
    of: PhantomData<T>,
}

/// A ticketbook for another client, with whatever else that may lack.
#[derive(Clone, Serialize, Deserialize)]
pub struct ImportableTicketBook(nym_ecash::ImportableTicketBook);

/// Its parts.
#[allow(missing_docs, reason = "their types say it")]
pub struct DecodedImportableTicketBook {
    pub ticketbook: IssuedTicketBook,
    pub expiration_date_signatures: Option<AggregatedExpirationDateSignatures>,
    pub coin_index_signatures: Option<AggregatedCoinIndicesSignatures>,
    pub master_verification_key: Option<EpochVerificationKey>,
}

/// Packs each as its namesake in `nym-ecash`, given the ways there and back.
macro_rules! packed {
    ($($name:ident: $there:expr, $back:expr;)*) => {$(
        impl VersionedSerialise for $name {
            const CURRENT_SERIALISATION_REVISION: u8 = nym_ecash::$name::REVISION;

            fn pack(&self) -> VersionSerialised<Self> {
                let there: fn(Self) -> nym_ecash::$name = $there;
                let packed = Stored::pack(&there(self.clone()));
                VersionSerialised { data: packed.data, revision: packed.revision, of: PhantomData }
            }

            fn try_unpack(bytes: &[u8], revision: impl Into<Option<u8>>) -> Result<Self, Error> {
                let revision = revision.into().unwrap_or(Self::CURRENT_SERIALISATION_REVISION);
                nym_ecash::$name::unpack(bytes, revision).map($back)
            }
        }
    )*};
}

packed! {
    IssuedTicketBook: |book| book.0, Self;
    IssuanceTicketBook: |book| book.0, Self;
    ImportableTicketBook: |book| book.0, Self;
    AggregatedExpirationDateSignatures: Self::into, Self::from;
    AggregatedCoinIndicesSignatures: identity, identity;
    EpochVerificationKey: identity, identity;
}

impl<T: VersionedSerialise> VersionSerialised<T> {
    /// As [`VersionedSerialise::try_unpack`].
    pub fn try_unpack(&self) -> Result<T, Error> {
        T::try_unpack(&self.data, self.revision)
    }
}

impl From<IssuedTicketBook> for ImportableTicketBook {
    fn from(book: IssuedTicketBook) -> Self {
        Self(nym_ecash::ImportableTicketBook {
            serialised_ticketbook: part(&book),
            serialised_expiration_date_signatures: None,
            serialised_coin_index_signatures: None,
            serialised_master_verification_key: None,
        })
    }
}

impl ImportableTicketBook {
    /// Adds the signatures of its date.
    #[must_use]
    pub fn with_expiration_date_signatures(mut self, signatures: &AggregatedExpirationDateSignatures) -> Self {
        self.0.serialised_expiration_date_signatures = Some(part(signatures));
        self
    }

    /// Adds the signatures of its epoch.
    #[must_use]
    pub fn with_coin_index_signatures(mut self, signatures: &AggregatedCoinIndicesSignatures) -> Self {
        self.0.serialised_coin_index_signatures = Some(part(signatures));
        self
    }

    /// Adds the key of its epoch.
    #[must_use]
    pub fn with_master_verification_key(mut self, key: &EpochVerificationKey) -> Self {
        self.0.serialised_master_verification_key = Some(part(key));
        self
    }

    /// Packs it.
    pub fn finalize_export(self) -> VersionSerialised<Self> {
        self.pack()
    }

    /// Its parts.
    ///
    /// # Errors
    /// Parts that do not decode, or are for another epoch or date.
    pub fn try_unpack_full(&self) -> Result<DecodedImportableTicketBook, Error> {
        let parts = self.0.import()?;
        Ok(DecodedImportableTicketBook {
            ticketbook: IssuedTicketBook(parts.ticketbook),
            expiration_date_signatures: parts.expiration_date_signatures.map(Into::into),
            coin_index_signatures: parts.coin_index_signatures,
            master_verification_key: parts.master_verification_key,
        })
    }
}

fn part(item: &impl VersionedSerialise) -> nym_ecash::VersionSerialised {
    let VersionSerialised { data, revision, .. } = item.pack();
    nym_ecash::VersionSerialised { data, revision }
}
