//! The bytes that stores keep and clients exchange (`docs/protocol/crypto.md` §6.3).

use std::convert::identity;
use std::marker::PhantomData;

use nym_ecash::Stored;
use serde::{Deserialize, Serialize};
use zeroize::{Zeroize, ZeroizeOnDrop};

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

/// A packed `T`. That of a ticketbook has its secret key.
#[derive(Clone, Serialize, Deserialize)]
pub struct VersionSerialised<T> {
    /// Its bytes.
    pub data: Vec<u8>,
    /// How to read them.
    pub revision: u8,
    #[serde(skip)]
    of: PhantomData<T>,
}

/// A ticketbook for another client, with whatever else that may lack.
#[derive(Clone, Serialize, Deserialize, Zeroize, ZeroizeOnDrop)]
#[allow(missing_docs, reason = "their types say it")]
pub struct ImportableTicketBook {
    pub serialised_ticketbook: VersionSerialised<IssuedTicketBook>,
    pub serialised_expiration_date_signatures: Option<VersionSerialised<AggregatedExpirationDateSignatures>>,
    pub serialised_coin_index_signatures: Option<VersionSerialised<AggregatedCoinIndicesSignatures>>,
    pub serialised_master_verification_key: Option<VersionSerialised<EpochVerificationKey>>,
}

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
                Stored::pack(&there(self.clone())).into()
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
    ImportableTicketBook: |book| book.untyped(), Self::typed;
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

impl<T> VersionSerialised<T> {
    fn untyped(&self) -> nym_ecash::VersionSerialised {
        nym_ecash::VersionSerialised { data: self.data.clone(), revision: self.revision }
    }
}

impl<T> From<nym_ecash::VersionSerialised> for VersionSerialised<T> {
    fn from(nym_ecash::VersionSerialised { data, revision }: nym_ecash::VersionSerialised) -> Self {
        Self { data, revision, of: PhantomData }
    }
}

impl<T> Zeroize for VersionSerialised<T> {
    fn zeroize(&mut self) {
        self.data.zeroize();
    }
}

impl From<IssuedTicketBook> for ImportableTicketBook {
    fn from(book: IssuedTicketBook) -> Self {
        Self {
            serialised_ticketbook: book.pack(),
            serialised_expiration_date_signatures: None,
            serialised_coin_index_signatures: None,
            serialised_master_verification_key: None,
        }
    }
}

/// Two methods that add a part.
macro_rules! part {
    ($what:literal, $with:ident, $with_maybe:ident, $field:ident, $type:ty) => {
        #[doc = concat!("Adds ", $what, ".")]
        #[must_use]
        pub fn $with(mut self, part: &$type) -> Self {
            self.$field = Some(VersionedSerialise::pack(part));
            self
        }

        /// The same, if there is something.
        #[must_use]
        pub fn $with_maybe(self, part: &Option<$type>) -> Self {
            part.iter().fold(self, Self::$with)
        }
    };
}

impl ImportableTicketBook {
    part!(
        "the signatures of its date",
        with_expiration_date_signatures,
        with_maybe_expiration_date_signatures,
        serialised_expiration_date_signatures,
        AggregatedExpirationDateSignatures
    );
    part!(
        "the signatures of its epoch",
        with_coin_index_signatures,
        with_maybe_coin_index_signatures,
        serialised_coin_index_signatures,
        AggregatedCoinIndicesSignatures
    );
    part!(
        "the key of its epoch",
        with_master_verification_key,
        with_maybe_master_verification_key,
        serialised_master_verification_key,
        EpochVerificationKey
    );

    /// Packs it.
    pub fn finalize_export(self) -> VersionSerialised<Self> {
        self.pack()
    }

    /// Its parts.
    ///
    /// # Errors
    /// Parts that do not decode, or are for another epoch or date.
    pub fn try_unpack_full(&self) -> Result<DecodedImportableTicketBook, Error> {
        let parts = self.untyped().import()?;
        Ok(DecodedImportableTicketBook {
            ticketbook: IssuedTicketBook(parts.ticketbook),
            expiration_date_signatures: parts.expiration_date_signatures.map(Into::into),
            coin_index_signatures: parts.coin_index_signatures,
            master_verification_key: parts.master_verification_key,
        })
    }

    fn untyped(&self) -> nym_ecash::ImportableTicketBook {
        nym_ecash::ImportableTicketBook {
            serialised_ticketbook: self.serialised_ticketbook.untyped(),
            serialised_expiration_date_signatures: self
                .serialised_expiration_date_signatures
                .as_ref()
                .map(VersionSerialised::untyped),
            serialised_coin_index_signatures: self
                .serialised_coin_index_signatures
                .as_ref()
                .map(VersionSerialised::untyped),
            serialised_master_verification_key: self
                .serialised_master_verification_key
                .as_ref()
                .map(VersionSerialised::untyped),
        }
    }

    fn typed(book: nym_ecash::ImportableTicketBook) -> Self {
        Self {
            serialised_ticketbook: book.serialised_ticketbook.into(),
            serialised_expiration_date_signatures: book.serialised_expiration_date_signatures.map(Into::into),
            serialised_coin_index_signatures: book.serialised_coin_index_signatures.map(Into::into),
            serialised_master_verification_key: book.serialised_master_verification_key.map(Into::into),
        }
    }
}
