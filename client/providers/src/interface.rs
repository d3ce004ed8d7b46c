//! The envelope around the messages of every provider (3.1).

mod control;

use std::fmt;

pub use control::{BinaryInformation, ControlRequest, ControlResponse, ErrorResponse, SupportedVersions};
use serde::{Deserialize, Serialize};

pub use crate::Error as ServiceProviderMessagingError;
use crate::{Error, take};

/// The first version with a number, and the current one.
pub(crate) const VERSION: u8 = 3;
const CONTROL: u8 = 0;
const DATA: u8 = 1;

/// What a provider is asked.
#[derive(Debug)]
pub struct Request<T: ServiceProviderRequest = EmptyMessage> {
    /// Of the envelope.
    pub interface_version: ProviderInterfaceVersion,
    /// What is in it.
    pub content: RequestContent<T>,
}

/// What is in a [`Request`].
#[derive(Debug)]
pub enum RequestContent<T: ServiceProviderRequest = EmptyMessage> {
    /// For every provider.
    Control(ControlRequest),
    /// For this kind.
    ProviderData(T),
}

/// What a provider answers.
#[derive(Debug)]
pub struct Response<T: ServiceProviderRequest = EmptyMessage> {
    /// That of the request.
    pub interface_version: ProviderInterfaceVersion,
    /// What is in it.
    pub content: ResponseContent<T>,
}

/// What is in a [`Response`].
#[derive(Debug)]
pub enum ResponseContent<T: ServiceProviderRequest = EmptyMessage> {
    /// Of every provider.
    Control(ControlResponse),
    /// Of this kind.
    ProviderData(T::Response),
}

/// The version of an envelope, or of the protocol in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "type", content = "version")]
pub enum ProviderInterfaceVersion {
    /// From before versions had numbers.
    Legacy,
    /// 3 or more.
    Versioned(u8),
}

/// What can be put into an envelope.
pub trait Serializable: Sized {
    /// Writes it.
    fn into_bytes(self) -> Vec<u8>;

    /// Reads it.
    ///
    /// # Errors
    /// Bytes of another form.
    fn try_from_bytes(bytes: &[u8]) -> Result<Self, Error>;
}

/// The requests of one kind of provider.
pub trait ServiceProviderRequest: Serializable + fmt::Debug {
    /// Their answers.
    type Response: Serializable + fmt::Debug;
}

/// The content of a provider whose kind does not matter.
#[derive(Clone, Copy, Debug)]
pub struct EmptyMessage;

impl<T: ServiceProviderRequest> Request<T> {
    /// One that every provider knows. The legacy version has none, so it is written in the current one.
    pub fn new_control(interface_version: ProviderInterfaceVersion, content: ControlRequest) -> Self {
        Self { interface_version, content: RequestContent::Control(content) }
    }

    /// One of the provider's own protocol.
    pub fn new_provider_data(interface_version: ProviderInterfaceVersion, content: T) -> Self {
        Self { interface_version, content: RequestContent::ProviderData(content) }
    }

    /// As a message of the mixnet.
    pub fn into_bytes(self) -> Vec<u8> {
        match self.content {
            RequestContent::Control(content) => wrap(self.interface_version, CONTROL, content.into_bytes()),
            RequestContent::ProviderData(content) => wrap(self.interface_version, DATA, content.into_bytes()),
        }
    }

    /// Reads a message of the mixnet.
    ///
    /// # Errors
    /// Bytes of another form.
    pub fn try_from_bytes(bytes: &[u8]) -> Result<Self, Error> {
        match open(bytes)? {
            (version, CONTROL, content) => Ok(Self::new_control(version, Serializable::try_from_bytes(content)?)),
            (version, DATA, content) => Ok(Self::new_provider_data(version, Serializable::try_from_bytes(content)?)),
            (_, value, _) => Err(Error::Unknown { what: "kind of content", value }),
        }
    }
}

impl<T: ServiceProviderRequest> Response<T> {
    /// One that every provider knows. The legacy version has none, so it is written in the current one.
    pub fn new_control(interface_version: ProviderInterfaceVersion, content: ControlResponse) -> Self {
        Self { interface_version, content: ResponseContent::Control(content) }
    }

    /// One of the provider's own protocol.
    pub fn new_provider_data(interface_version: ProviderInterfaceVersion, content: T::Response) -> Self {
        Self { interface_version, content: ResponseContent::ProviderData(content) }
    }

    /// As a message of the mixnet.
    pub fn into_bytes(self) -> Vec<u8> {
        match self.content {
            ResponseContent::Control(content) => wrap(self.interface_version, CONTROL, content.into_bytes()),
            ResponseContent::ProviderData(content) => wrap(self.interface_version, DATA, content.into_bytes()),
        }
    }

    /// Reads a message of the mixnet.
    ///
    /// # Errors
    /// Bytes of another form.
    pub fn try_from_bytes(bytes: &[u8]) -> Result<Self, Error> {
        match open(bytes)? {
            (version, CONTROL, content) => Ok(Self::new_control(version, Serializable::try_from_bytes(content)?)),
            (version, DATA, content) => Ok(Self::new_provider_data(version, Serializable::try_from_bytes(content)?)),
            (_, value, _) => Err(Error::Unknown { what: "kind of content", value }),
        }
    }
}

impl ProviderInterfaceVersion {
    /// The current one.
    pub const fn new_current() -> Self {
        Self::Versioned(VERSION)
    }

    /// That, or the legacy one.
    pub const fn new(is_legacy: bool) -> Self {
        if is_legacy { Self::Legacy } else { Self::new_current() }
    }

    /// See [`Self::Versioned`].
    pub const fn new_versioned(number: u8) -> Self {
        Self::Versioned(number)
    }

    /// See [`Self::Legacy`].
    pub const fn new_legacy() -> Self {
        Self::Legacy
    }

    /// Whether it has no number.
    pub const fn is_legacy(&self) -> bool {
        matches!(self, Self::Legacy)
    }

    /// Its number.
    pub const fn as_u8(&self) -> Option<u8> {
        match self {
            Self::Legacy => None,
            Self::Versioned(number) => Some(*number),
        }
    }
}

impl Default for ProviderInterfaceVersion {
    fn default() -> Self {
        Self::new_current()
    }
}

impl From<u8> for ProviderInterfaceVersion {
    fn from(number: u8) -> Self {
        if number < VERSION { Self::Legacy } else { Self::Versioned(number) }
    }
}

/// As JSON, which is how providers tell it.
impl fmt::Display for ProviderInterfaceVersion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&serde_json::to_string(self).map_err(|_| fmt::Error)?)
    }
}

impl ServiceProviderRequest for EmptyMessage {
    type Response = Self;
}

impl Serializable for EmptyMessage {
    fn into_bytes(self) -> Vec<u8> {
        Vec::new()
    }

    fn try_from_bytes(_: &[u8]) -> Result<Self, Error> {
        Ok(Self)
    }
}

fn wrap(version: ProviderInterfaceVersion, kind: u8, content: Vec<u8>) -> Vec<u8> {
    match version.as_u8() {
        None if kind == DATA => content,
        number => [&[number.unwrap_or(VERSION), kind], &content[..]].concat(),
    }
}

fn open(mut bytes: &[u8]) -> Result<(ProviderInterfaceVersion, u8, &[u8]), Error> {
    if bytes.first().is_some_and(|first| *first < VERSION) {
        return Ok((ProviderInterfaceVersion::Legacy, DATA, bytes));
    }
    let [version, kind] = take(&mut bytes)?;
    Ok((version.into(), kind, bytes))
}
