//! What keys of both curves have in common.

/// For the `PublicKey`, `PrivateKey` and `KeyPair` of the module that calls it.
macro_rules! key_forms {
    () => {
        crate::key_forms::shown_as_text!(PublicKey);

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
            pub fn from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, KeyFormatError> {
                Self::from_bytes(&crate::keys::key_of_text(text.as_ref())?)
            }
        }

        impl PrivateKey {
            /// A new key.
            pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
                KeyPair::new(rng).private
            }

            /// The key as text, which nothing wipes.
            pub fn to_base58_string(&self) -> String {
                bs58::encode(self.to_bytes()).into_string()
            }

            /// Reads a key's text.
            ///
            /// # Errors
            /// As [`Self::from_bytes`].
            pub fn from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, KeyFormatError> {
                Self::from_bytes(&*zeroize::Zeroizing::new(crate::keys::key_of_text(text.as_ref())?))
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

            /// Reads both.
            ///
            /// # Errors
            /// Halves that do not belong together.
            pub fn from_bytes(private: &[u8], public: &[u8]) -> Result<Self, KeyFormatError> {
                let pair = Self::from(PrivateKey::from_bytes(private)?);
                (pair.public.as_bytes() == public).then_some(pair).ok_or(KeyFormatError)
            }
        }

        impl From<PrivateKey> for KeyPair {
            fn from(private: PrivateKey) -> Self {
                Self { public: private.public_key(), private }
            }
        }

        impl From<&PrivateKey> for PublicKey {
            fn from(private: &PrivateKey) -> Self {
                private.public_key()
            }
        }
    };
}

/// Prints, parses and serialises something public as its base58.
macro_rules! shown_as_text {
    ($name:ident) => {
        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
            }
        }

        impl std::str::FromStr for $name {
            type Err = KeyFormatError;

            fn from_str(text: &str) -> Result<Self, KeyFormatError> {
                Self::from_base58_string(text)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str(&self.to_base58_string())
            }
        }

        impl std::fmt::Debug for $name {
            fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(self, formatter)
            }
        }
    };
}

pub(crate) use {key_forms, shown_as_text};
