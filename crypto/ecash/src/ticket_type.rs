//! What a ticket pays for (`docs/protocol/crypto.md` §6.1).

use std::fmt;
use std::str::FromStr;

use nym_curve::Scalar;
use serde::{Deserialize, Serialize};

use crate::{EcashError, Result};

/// The kind of service a ticketbook pays for; part of what the signers sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "kebab-case")]
#[repr(u8)]
pub enum TicketType {
    /// Entry into the mixnet.
    V1MixnetEntry = 0,
    /// Exit from the mixnet.
    V1MixnetExit = 1,
    /// Entry of a WireGuard tunnel.
    V1WireguardEntry = 2,
    /// Exit of a WireGuard tunnel.
    V1WireguardExit = 3,
}

impl TicketType {
    /// All types in the order of their numbers.
    pub const ALL: [Self; 4] = [Self::V1MixnetEntry, Self::V1MixnetExit, Self::V1WireguardEntry, Self::V1WireguardExit];

    /// Bytes of bandwidth that one ticket pays for.
    pub const fn bandwidth(self) -> u64 {
        match self {
            Self::V1MixnetEntry => 200_000_000,
            Self::V1MixnetExit => 100_000_000,
            Self::V1WireguardEntry | Self::V1WireguardExit => 500_000_000,
        }
    }

    /// The name in JSON and on command lines.
    pub fn name(self) -> &'static str {
        match self {
            Self::V1MixnetEntry => "v1-mixnet-entry",
            Self::V1MixnetExit => "v1-mixnet-exit",
            Self::V1WireguardEntry => "v1-wireguard-entry",
            Self::V1WireguardExit => "v1-wireguard-exit",
        }
    }

    /// The number that is signed.
    pub fn number(self) -> u8 {
        self as u8
    }

    pub(crate) fn attribute(self) -> Scalar {
        Scalar::from(u64::from(self.number()))
    }
}

impl TryFrom<u8> for TicketType {
    type Error = EcashError;

    fn try_from(number: u8) -> Result<Self> {
        Self::ALL.get(usize::from(number)).copied().ok_or(EcashError::UnknownTicketType(number))
    }
}

/// The names that programs for the published SDK call (`docs/protocol/clients-and-exit.md` 2.8).
impl TicketType {
    /// As [`Self::number`].
    pub fn encode(&self) -> u8 {
        self.number()
    }

    /// The type of a number.
    ///
    /// # Errors
    /// [`EcashError::UnknownTicketType`].
    pub fn try_from_encoded(number: u8) -> Result<Self> {
        number.try_into()
    }

    /// Each of [`Self::ALL`].
    pub fn exposed_iter() -> impl Iterator<Item = Self> {
        Self::ALL.into_iter()
    }

    /// Itself: there a second type has the amounts.
    #[must_use]
    pub fn to_repr(&self) -> Self {
        *self
    }

    /// As [`Self::bandwidth`].
    pub const fn bandwidth_value(&self) -> u64 {
        self.bandwidth()
    }
}

impl TryFrom<&str> for TicketType {
    type Error = EcashError;

    fn try_from(name: &str) -> Result<Self> {
        name.parse()
    }
}

impl fmt::Display for TicketType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for TicketType {
    type Err = EcashError;

    fn from_str(name: &str) -> Result<Self> {
        // The rest may be a secret that was given in the wrong place.
        let first_word =
            || name.chars().take_while(|sign| sign.is_alphanumeric() || "-_".contains(*sign)).take(40).collect();
        Self::ALL
            .into_iter()
            .find(|ticket_type| ticket_type.name() == name)
            .ok_or_else(|| EcashError::UnknownTicketTypeName(first_word()))
    }
}
