//! The API of earlier releases.
#![allow(deprecated, reason = "this module defines the deprecated items")]

use std::fmt;
use std::str::FromStr;

use crate::{DenomDetails, NetworkError, NymNetworkDetails, ValidatorDetails};

/// The usual price of a ticketbook, in base units of the mix denom.
#[deprecated(note = "query the ecash contract for the price")]
pub const DEFAULT_DEPOSIT: u128 = 75_000_000;
/// Ticketbooks that a signer must be able to serve in one data request.
#[deprecated(note = "the limit is a setting of each signer")]
pub const MINIMUM_SERVED_TICKETBOOKS: u32 = 50;

impl NymNetworkDetails {
    /// Replaces the address prefix.
    #[deprecated(note = "set `chain_details.bech32_account_prefix`")]
    #[must_use]
    pub fn with_bech32_account_prefix(mut self, prefix: impl Into<String>) -> Self {
        self.chain_details.bech32_account_prefix = prefix.into();
        self
    }

    /// Replaces the denom of fees and stake on nodes.
    #[deprecated(note = "set `chain_details.mix_denom`")]
    #[must_use]
    pub fn with_mix_denom(mut self, denom: DenomDetails) -> Self {
        self.chain_details.mix_denom = denom;
        self
    }

    /// Replaces the denom of validators.
    #[deprecated(note = "set `chain_details.stake_denom`")]
    #[must_use]
    pub fn with_stake_denom(mut self, denom: DenomDetails) -> Self {
        self.chain_details.stake_denom = denom;
        self
    }
}

impl ValidatorDetails {
    /// The former name of [`Self::parse`].
    #[deprecated(note = "use `parse`")]
    pub fn new(nyxd_url: &str, api_url: Option<&str>, websocket_url: Option<&str>) -> Result<Self, NetworkError> {
        Self::parse(nyxd_url, api_url, websocket_url)
    }
}

/// What a ticket pays for.
#[deprecated(note = "use `nym_ecash::TicketType`")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum TicketType {
    /// Traffic into the mixnet.
    MixnetEntry,
    /// Traffic out of the mixnet.
    MixnetExit,
    /// Traffic into a two-hop tunnel.
    WireguardEntry,
    /// Traffic out of a two-hop tunnel.
    WireguardExit,
}

impl TicketType {
    /// All types, in the order of their codes.
    pub const ALL: [Self; 4] = [Self::MixnetEntry, Self::MixnetExit, Self::WireguardEntry, Self::WireguardExit];

    /// The number that stands for the type inside credentials.
    pub const fn code(self) -> u8 {
        self as u8
    }

    /// The type of a code, if there is one.
    pub fn from_code(code: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.code() == code)
    }

    /// The type's name on the wire and in commands.
    pub const fn name(self) -> &'static str {
        match self {
            Self::MixnetEntry => "v1-mixnet-entry",
            Self::MixnetExit => "v1-mixnet-exit",
            Self::WireguardEntry => "v1-wireguard-entry",
            Self::WireguardExit => "v1-wireguard-exit",
        }
    }

    /// Bytes of traffic that one ticket pays for.
    pub const fn bytes_per_ticket(self) -> u64 {
        match self {
            Self::MixnetEntry => 200_000_000,
            Self::MixnetExit => 100_000_000,
            Self::WireguardEntry | Self::WireguardExit => 500_000_000,
        }
    }
}

impl fmt::Display for TicketType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for TicketType {
    type Err = NetworkError;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::ALL.into_iter().find(|kind| kind.name() == name).ok_or_else(|| NetworkError::Invalid {
            source_name: "the input".into(),
            variable: "ticket type",
            value: name.into(),
            reason: format!("expected one of {}", Self::ALL.map(Self::name).join(", ")),
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use super::*;

    #[test]
    fn a_description_is_built_with_the_former_methods() {
        let details = NymNetworkDetails::new("mine")
            .with_bech32_account_prefix("m")
            .with_mix_denom(DenomDetails::new("umix", "mix", 6))
            .with_stake_denom(DenomDetails::new("ustake", "stake", 6))
            .with_validator_endpoint(ValidatorDetails::new("http://rpc/", Some("http://api/"), None).unwrap());
        assert_eq!(details.nym_apis().next().unwrap().as_str(), "http://api/");
        let chain = details.chain_details;
        assert_eq!(
            [chain.bech32_account_prefix, chain.mix_denom.base, chain.stake_denom.base],
            ["m", "umix", "ustake"]
        );
    }

    #[test]
    fn names_and_codes_lead_back_to_their_type() {
        for (index, kind) in TicketType::ALL.into_iter().enumerate() {
            assert_eq!(usize::from(kind.code()), index);
            assert_eq!(TicketType::from_code(kind.code()), Some(kind));
            assert_eq!(kind.to_string().parse::<TicketType>().unwrap(), kind);
        }
        assert_eq!(TicketType::from_code(4), None);
        assert!("v1-mixnet".parse::<TicketType>().unwrap_err().to_string().contains("v1-mixnet-entry"));
    }
}
