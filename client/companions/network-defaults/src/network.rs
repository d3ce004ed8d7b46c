//! The description of a network as programs write it: exactly the published members, with URLs as text. It is checked when it
//! becomes a [`nym_network::NymNetworkDetails`], which is what all else works with.
#![allow(missing_docs, reason = "members are those of the types of the same names in nym-network")]
#![allow(clippy::print_stderr, reason = "the published signatures have no place for an error")]

use nym_network::{GAS_PRICE_DENOMINATOR, GAS_PRICE_NUMERATOR, KnownNetwork, Network};
use serde::{Deserialize, Serialize};
use url::Url;

use crate::conversions::parse;

/// Name, chain, endpoints and contracts of a network.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "utoipa", derive(utoipa::ToSchema))]
pub struct NymNetworkDetails {
    pub network_name: String,
    pub chain_details: ChainDetails,
    pub endpoints: Vec<ValidatorDetails>,
    pub contracts: NymContracts,
    pub nym_vpn_api_url: Option<String>,
    pub nym_api_urls: Option<Vec<ApiUrl>>,
    pub nym_vpn_api_urls: Option<Vec<ApiUrl>>,
}

/// Address prefix and denoms.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "utoipa", derive(utoipa::ToSchema))]
pub struct ChainDetails {
    pub bech32_account_prefix: String,
    pub mix_denom: DenomDetailsOwned,
    pub stake_denom: DenomDetailsOwned,
}

/// A denom.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "utoipa", derive(utoipa::ToSchema))]
pub struct DenomDetailsOwned {
    pub base: String,
    pub display: String,
    pub display_exponent: u32,
}

/// A denom as a constant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DenomDetails {
    pub base: &'static str,
    pub display: &'static str,
    pub display_exponent: u32,
}

/// One chain endpoint and the nym-api that belongs to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "utoipa", derive(utoipa::ToSchema))]
pub struct ValidatorDetails {
    pub nyxd_url: String,
    pub websocket_url: Option<String>,
    pub api_url: Option<String>,
}

/// An API's address.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "utoipa", derive(utoipa::ToSchema))]
pub struct ApiUrl {
    pub url: String,
    pub front_hosts: Option<Vec<String>>,
}

/// Addresses of contracts. Nothing reads that of families.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "utoipa", derive(utoipa::ToSchema))]
pub struct NymContracts {
    pub mixnet_contract_address: Option<String>,
    pub vesting_contract_address: Option<String>,
    pub performance_contract_address: Option<String>,
    pub network_monitors_contract_address: Option<String>,
    pub node_families_contract_address: Option<String>,
    pub ecash_contract_address: Option<String>,
    pub group_contract_address: Option<String>,
    pub multisig_contract_address: Option<String>,
    pub coconut_dkg_contract_address: Option<String>,
}

/// Methods that replace one contract's address each.
macro_rules! contract_setters {
    ($($method:ident: $member:ident,)*) => {$(
        #[doc = concat!("Replaces `", stringify!($member), "`.")]
        #[must_use]
        pub fn $method<S: Into<String>>(mut self, address: Option<S>) -> Self {
            self.contracts.$member = address.map(Into::into);
            self
        }
    )*};
}

impl NymNetworkDetails {
    /// A network on a Nyx chain, without a name, endpoints or contracts.
    pub fn new_empty() -> Self {
        nym_network::NymNetworkDetails::new("").into()
    }

    /// The live network. It is not the `Default`: nobody gets there without naming it.
    pub fn new_mainnet() -> Self {
        KnownNetwork::Mainnet.network().details.into()
    }

    /// As [`Network::from_process_env`]. An error goes to standard error, and the result is a description without endpoints,
    /// which every client refuses.
    pub fn new_from_env() -> Self {
        Network::from_process_env().map(|network| network.details.into()).unwrap_or_else(|error| {
            eprintln!("the environment describes no network: {error}");
            Self::new_empty()
        })
    }

    /// As [`Network::export_to_env`]. An error goes to standard error.
    pub fn export_to_env(self) {
        let checked = nym_network::NymNetworkDetails::try_from(self);
        if let Err(error) = checked.and_then(|details| Network::from(details).export_to_env()) {
            eprintln!("cannot export the network configuration: {error}");
        }
    }

    /// In base units of the mix denom.
    pub fn default_gas_price_amount(&self) -> f64 {
        GAS_PRICE_NUMERATOR as f64 / GAS_PRICE_DENOMINATOR as f64
    }

    /// Parsed, as by [`ValidatorDetails::nyxd_url`].
    pub fn nym_vpn_api_url(&self) -> Option<Url> {
        self.nym_vpn_api_url.as_deref().map(url_or_nowhere)
    }

    /// Replaces the name.
    #[must_use]
    pub fn with_network_name(self, network_name: String) -> Self {
        Self { network_name, ..self }
    }

    /// Replaces the address prefix and both denoms.
    #[must_use]
    pub fn with_chain_details(self, chain_details: ChainDetails) -> Self {
        Self { chain_details, ..self }
    }

    /// Replaces the endpoints by this one.
    #[must_use]
    pub fn with_validator_endpoint(mut self, endpoint: ValidatorDetails) -> Self {
        self.endpoints = vec![endpoint];
        self
    }

    /// Adds an endpoint after those that are there.
    #[must_use]
    pub fn with_additional_validator_endpoint(mut self, endpoint: ValidatorDetails) -> Self {
        self.endpoints.push(endpoint);
        self
    }

    /// Replaces the address prefix.
    #[must_use]
    pub fn with_bech32_account_prefix(mut self, prefix: impl Into<String>) -> Self {
        self.chain_details.bech32_account_prefix = prefix.into();
        self
    }

    /// Replaces the denom of fees and stake on nodes.
    #[must_use]
    pub fn with_mix_denom(mut self, denom: DenomDetailsOwned) -> Self {
        self.chain_details.mix_denom = denom;
        self
    }

    /// Replaces the denom of validators.
    #[must_use]
    pub fn with_stake_denom(mut self, denom: DenomDetailsOwned) -> Self {
        self.chain_details.stake_denom = denom;
        self
    }

    /// Replaces all contract addresses.
    #[must_use]
    pub fn with_contracts(mut self, contracts: NymContracts) -> Self {
        self.contracts = contracts;
        self
    }

    contract_setters! {
        with_mixnet_contract: mixnet_contract_address,
        with_vesting_contract: vesting_contract_address,
        with_performance_contract: performance_contract_address,
        with_network_monitors_contract: network_monitors_contract_address,
        with_node_families_contract: node_families_contract_address,
        with_ecash_contract: ecash_contract_address,
        with_group_contract: group_contract_address,
        with_multisig_contract: multisig_contract_address,
        with_coconut_dkg_contract: coconut_dkg_contract_address,
    }

    /// Replaces the list of nym-apis.
    #[must_use]
    pub fn with_nym_api_urls<U: Into<ApiUrl>>(mut self, urls: Vec<U>) -> Self {
        self.set_nym_api_urls(urls);
        self
    }

    /// The same in place.
    pub fn set_nym_api_urls<U: Into<ApiUrl>>(&mut self, urls: Vec<U>) {
        self.nym_api_urls = Some(urls.into_iter().map(U::into).collect());
    }

    /// Replaces the VPN service's API.
    #[must_use]
    pub fn with_nym_vpn_api_url<S: Into<String>>(self, url: Option<S>) -> Self {
        Self { nym_vpn_api_url: url.map(S::into), ..self }
    }

    /// Replaces the list of VPN APIs.
    #[must_use]
    pub fn with_nym_vpn_api_urls(self, nym_vpn_api_urls: Option<Vec<ApiUrl>>) -> Self {
        Self { nym_vpn_api_urls, ..self }
    }

    /// Replaces the mix denom with one that has no larger unit.
    #[must_use]
    pub fn with_base_mix_denom(self, base: impl Into<String>) -> Self {
        self.with_mix_denom(DenomDetailsOwned::base_only(base.into()))
    }

    /// Replaces the stake denom with one that has no larger unit.
    #[must_use]
    pub fn with_base_stake_denom(self, base: impl Into<String>) -> Self {
        self.with_stake_denom(DenomDetailsOwned::base_only(base.into()))
    }
}

/// The environment's network, where the published crate takes the live one.
impl Default for NymNetworkDetails {
    fn default() -> Self {
        Self::new_from_env()
    }
}

impl ChainDetails {
    /// Those of every Nyx chain.
    pub fn mainnet() -> Self {
        NymNetworkDetails::new_empty().chain_details
    }
}

impl DenomDetails {
    pub const fn new(base: &'static str, display: &'static str, display_exponent: u32) -> Self {
        Self { base, display, display_exponent }
    }
}

impl DenomDetailsOwned {
    /// One without a larger unit.
    pub fn base_only(base: String) -> Self {
        Self { display: base.clone(), base, display_exponent: 0 }
    }
}

impl ValidatorDetails {
    pub fn new<S: Into<String>>(nyxd_url: S, api_url: Option<S>, websocket_url: Option<S>) -> Self {
        Self { nyxd_url: nyxd_url.into(), websocket_url: websocket_url.map(S::into), api_url: api_url.map(S::into) }
    }

    /// One without a nym-api.
    pub fn new_nyxd_only<S: Into<String>>(nyxd_url: S) -> Self {
        Self::new(nyxd_url, None, None)
    }

    /// Parsed. An error goes to standard error, and leaves an address that nothing connects to.
    pub fn nyxd_url(&self) -> Url {
        url_or_nowhere(&self.nyxd_url)
    }

    /// Parsed in the same way.
    pub fn api_url(&self) -> Option<Url> {
        self.api_url.as_deref().map(url_or_nowhere)
    }

    /// Parsed in the same way.
    pub fn websocket_url(&self) -> Option<Url> {
        self.websocket_url.as_deref().map(url_or_nowhere)
    }
}

fn url_or_nowhere(text: &str) -> Url {
    parse(text.to_owned()).unwrap_or_else(|error| {
        eprintln!("{error}");
        Url::parse("invalid://not-a-url/").expect("this one is")
    })
}
