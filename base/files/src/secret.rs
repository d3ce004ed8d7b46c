//! Secrets in files of settings, and settings that may be left empty.

use std::path::Path;

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::{FileError, Kind, read_text};

/// Text that never shows in debug output and is wiped.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(Zeroizing<String>);

impl Serialize for Secret {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Secret {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::new)
    }
}

impl Secret {
    /// Wraps a secret.
    pub fn new(text: impl Into<String>) -> Self {
        Self(Zeroizing::new(text.into()))
    }

    /// The systemd credential of this name (`systemd.exec(5)`), without surrounding white space. A blank one counts as
    /// missing: that is how a unit makes it optional.
    ///
    /// # Errors
    /// It is there and cannot be read.
    pub fn credential(name: &str) -> Result<Option<Self>, FileError> {
        let Some(folder) = std::env::var_os("CREDENTIALS_DIRECTORY") else { return Ok(None) };
        let text = read_text(&Path::new(&folder).join(name), Kind::Mnemonic)?;
        Ok(text.filter(|text| !text.trim().is_empty()).map(|text| Self::new(text.trim())))
    }

    /// The secret.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Secret(…)")
    }
}

impl std::str::FromStr for Secret {
    type Err = std::convert::Infallible;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(Self::new(text))
    }
}

/// Serde of options that files spell as an empty string.
pub mod empty_is_none {
    use serde::de::{DeserializeOwned, Error};
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    /// Nothing is an empty string.
    ///
    /// # Errors
    /// Those of the serializer.
    pub fn serialize<T: Serialize, S: Serializer>(value: &Option<T>, serializer: S) -> Result<S::Ok, S::Error> {
        match value {
            Some(value) => value.serialize(serializer),
            None => serializer.serialize_str(""),
        }
    }

    /// An empty string is nothing.
    ///
    /// # Errors
    /// For what is neither empty nor a value.
    pub fn deserialize<'de, T: DeserializeOwned, D: Deserializer<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
        let text = zeroize::Zeroizing::new(String::deserialize(deserializer)?);
        if text.is_empty() {
            return Ok(None);
        }
        let value = serde::de::value::StrDeserializer::<D::Error>::new(&text);
        T::deserialize(value).map(Some).map_err(D::Error::custom)
    }
}
