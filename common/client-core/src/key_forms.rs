//! What keys of both curves have in common.

use std::fmt;

use ed25519_dalek::SIGNATURE_LENGTH;
use serde::de::{Error, SeqAccess, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::keys::bytes_of_text;

/// For the `PublicKey`, `PrivateKey` and `KeyPair` of the module that calls it, with the [`Form`] of the first and their error.
macro_rules! key_forms {
    ($form:ident, $error:ident) => {
        crate::key_forms::public_forms!(PublicKey, $form, $error);

        impl PublicKey {
            /// The key's bytes.
            pub fn to_bytes(self) -> [u8; 32] {
                self.0.to_bytes()
            }

            /// The same, borrowed.
            pub fn as_bytes(&self) -> &[u8; 32] {
                self.0.as_bytes()
            }

            /// The key as text.
            pub fn to_base58_string(self) -> String {
                bs58::encode(self.as_bytes()).into_string()
            }

            /// Reads a key's text.
            ///
            /// # Errors
            /// As [`Self::from_bytes`].
            pub fn from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, $error> {
                let bytes = crate::keys::bytes_of_text(text.as_ref());
                Self::from_bytes(&bytes.map_err(|source| $error::MalformedPublicKeyString { source })?)
            }
        }

        impl PrivateKey {
            /// A new key.
            pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
                Self::from_bytes(&*crate::keys::seed(rng)).expect("any 32 bytes are a private key")
            }

            /// The key as text, which nothing wipes.
            pub fn to_base58_string(&self) -> String {
                bs58::encode(self.to_bytes()).into_string()
            }

            /// Reads a key's text.
            ///
            /// # Errors
            /// As [`Self::from_bytes`].
            pub fn from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, $error> {
                let bytes = crate::keys::bytes_of_text(text.as_ref());
                Self::from_bytes(&bytes.map_err(|source| $error::MalformedPrivateKeyString { source })?)
            }
        }

        impl KeyPair {
            /// The public half.
            pub fn public_key(&self) -> &PublicKey {
                &self.public
            }

            /// The private half.
            pub fn private_key(&self) -> &PrivateKey {
                &self.private
            }

            /// Reads both. The public half is that of the private one, whichever is given.
            ///
            /// # Errors
            /// Bytes that are no keys.
            pub fn from_bytes(private: &[u8], public: &[u8]) -> Result<Self, $error> {
                Ok((PrivateKey::from_bytes(private)?, PublicKey::from_bytes(public)?).into())
            }

            /// Itself, if a stored public half is its own.
            fn having(self, public: PublicKey) -> Result<Self, &'static str> {
                (self.public == public).then_some(self).ok_or("the private and public keys do not match")
            }
        }

        /// The public half is that of the private one, whatever is given.
        impl From<(PrivateKey, PublicKey)> for KeyPair {
            fn from((private, _): (PrivateKey, PublicKey)) -> Self {
                private.into()
            }
        }

        /// **The secret itself**, in base58. `Debug` hides it.
        impl std::fmt::Display for PrivateKey {
            fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str(&zeroize::Zeroizing::new(self.to_base58_string()))
            }
        }

        impl std::str::FromStr for PrivateKey {
            type Err = $error;

            fn from_str(text: &str) -> Result<Self, $error> {
                Self::from_base58_string(text)
            }
        }

        /// **The secret itself**, as an array.
        impl serde::Serialize for PrivateKey {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serde::Serialize::serialize(&*zeroize::Zeroizing::new(self.to_bytes()), serializer)
            }
        }

        impl<'de> serde::Deserialize<'de> for PrivateKey {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let bytes = zeroize::Zeroizing::new(<[u8; 32] as serde::Deserialize>::deserialize(deserializer)?);
                Self::from_bytes(&*bytes).map_err(serde::de::Error::custom)
            }
        }

        impl zeroize::Zeroize for PrivateKey {
            fn zeroize(&mut self) {
                // The old key is dropped, which wipes it.
                *self = Self::from_bytes(&[0; 32]).expect("any 32 bytes are a private key");
            }
        }

        /// The public half stays.
        impl zeroize::Zeroize for KeyPair {
            fn zeroize(&mut self) {
                zeroize::Zeroize::zeroize(&mut self.private);
            }
        }

        impl zeroize::ZeroizeOnDrop for PrivateKey {}
        impl zeroize::ZeroizeOnDrop for KeyPair {}

        impl From<&PrivateKey> for PublicKey {
            fn from(private: &PrivateKey) -> Self {
                private.public_key()
            }
        }
    };
}

/// Prints and parses something public as its base58, and serialises it in a [`Form`].
macro_rules! public_forms {
    ($name:ident, $form:ident, $error:ident) => {
        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                crate::key_forms::Form::$form.write(&self.to_bytes(), serializer)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Self::from_bytes(&crate::key_forms::Form::$form.read(deserializer)?).map_err(serde::de::Error::custom)
            }
        }

        impl std::str::FromStr for $name {
            type Err = $error;

            fn from_str(text: &str) -> Result<Self, $error> {
                Self::from_base58_string(text)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.pad(&self.to_base58_string())
            }
        }

        impl std::fmt::Debug for $name {
            fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(self, formatter)
            }
        }
    };
}

/// A module for `#[serde(with = "…")]` that writes a value as text.
macro_rules! text_helper {
    ($module:ident, $name:ident) => {
        /// For `#[serde(with = "…")]`: as base58.
        pub mod $module {
            use serde::de::Error;
            use serde::{Deserialize, Deserializer, Serializer};

            use super::super::$name;

            /// Writes it.
            pub fn serialize<S: Serializer>(value: &$name, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&value.to_base58_string())
            }

            /// Reads it.
            pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<$name, D::Error> {
                String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
            }
        }
    };
}

pub(crate) use key_forms;
pub(crate) use public_forms;
pub(crate) use text_helper;

/// How the published crates hand something public to serde. In JSON both are lists of numbers.
#[derive(Clone, Copy)]
pub(crate) enum Form {
    /// With their length.
    Bytes,
    /// 32 bytes without it.
    Array,
}

impl Form {
    pub(crate) fn write<S: Serializer>(self, bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Bytes => serializer.serialize_bytes(bytes),
            Self::Array => <[u8; 32]>::try_from(bytes).map_err(serde::ser::Error::custom)?.serialize(serializer),
        }
    }

    /// Formats for people may have base58 instead, as files of ours do.
    pub(crate) fn read<'de, D: Deserializer<'de>>(self, deserializer: D) -> Result<Vec<u8>, D::Error> {
        match self {
            _ if deserializer.is_human_readable() => deserializer.deserialize_any(AnyForm),
            Self::Bytes => deserializer.deserialize_bytes(AnyForm),
            Self::Array => <[u8; 32]>::deserialize(deserializer).map(Vec::from),
        }
    }
}

struct AnyForm;

impl<'de> Visitor<'de> for AnyForm {
    type Value = Vec<u8>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("the bytes of a key or a signature, or their base58")
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
        Ok(bytes.to_vec())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Vec<u8>, E> {
        let bytes = bytes_of_text(text.as_bytes());
        self.visit_bytes(&bytes.map_err(|_| E::invalid_value(Unexpected::Other("other text"), &Self))?)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut numbers: A) -> Result<Vec<u8>, A::Error> {
        // One more than the longest is enough to be refused.
        std::iter::from_fn(|| numbers.next_element::<u8>().transpose()).take(SIGNATURE_LENGTH + 1).collect()
    }
}
