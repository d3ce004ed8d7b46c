//! What every provider can be asked.

use nym_node_requests::BuildInformation;
use serde::{Deserialize, Serialize};

use super::Serializable;
use crate::{Error, take};

/// A question about the provider itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ControlRequest {
    /// Whether it is there.
    Health = 0,
    /// Which program it is.
    BinaryInfo = 1,
    /// Which versions it speaks.
    SupportedRequestVersions = 2,
}

/// The answer to a [`ControlRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub enum ControlResponse {
    /// It is there.
    Health,
    /// Which program it is.
    BinaryInfo(Box<BinaryInformation>),
    /// Which versions it speaks.
    SupportedRequestVersions(SupportedVersions),
    /// Why there is no other answer.
    Error(ErrorResponse),
}

/// Which program a provider is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BinaryInformation {
    /// Its name.
    pub binary_name: String,
    /// Its release.
    pub build_information: BuildInformation,
}

/// The newest versions that a provider speaks, each as a text of JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SupportedVersions {
    /// Of the envelope.
    pub interface_version: String,
    /// Of the protocol in it.
    pub provider_version: String,
}

/// Why a provider has no other answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorResponse {
    /// In its words.
    pub message: String,
}

impl Serializable for ControlRequest {
    fn into_bytes(self) -> Vec<u8> {
        vec![self as u8]
    }

    fn try_from_bytes(mut bytes: &[u8]) -> Result<Self, Error> {
        match take(&mut bytes)? {
            [0] => Ok(Self::Health),
            [1] => Ok(Self::BinaryInfo),
            [2] => Ok(Self::SupportedRequestVersions),
            [value] => Err(Error::Unknown { what: "control request", value }),
        }
    }
}

impl Serializable for ControlResponse {
    fn into_bytes(self) -> Vec<u8> {
        let (tag, body) = match self {
            Self::Health => (0, Ok(Vec::new())),
            Self::BinaryInfo(body) => (1, serde_json::to_vec(&body)),
            Self::SupportedRequestVersions(body) => (2, serde_json::to_vec(&body)),
            Self::Error(body) => (0xff, serde_json::to_vec(&body)),
        };
        [vec![tag], body.expect("these are structures of texts")].concat()
    }

    fn try_from_bytes(mut bytes: &[u8]) -> Result<Self, Error> {
        let read = match take(&mut bytes)? {
            [0] => Ok(Self::Health),
            [1] => serde_json::from_slice(bytes).map(Self::BinaryInfo),
            [2] => serde_json::from_slice(bytes).map(Self::SupportedRequestVersions),
            [0xff] => serde_json::from_slice(bytes).map(Self::Error),
            [value] => return Err(Error::Unknown { what: "control response", value }),
        };
        read.map_err(|_| Error::Malformed("JSON"))
    }
}
