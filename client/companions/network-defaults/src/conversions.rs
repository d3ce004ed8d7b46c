//! Between the description that programs write and the checked one.

use nym_network::{self as checked, NetworkError};
use url::Url;

use crate::{ApiUrl, ChainDetails, DenomDetails, DenomDetailsOwned, NymContracts, NymNetworkDetails, ValidatorDetails};

/// The contracts that both forms have.
macro_rules! contracts {
    ($from:expr => $($to:ident)::+) => {
        $($to)::+ {
            mixnet_contract_address: $from.mixnet_contract_address,
            vesting_contract_address: $from.vesting_contract_address,
            performance_contract_address: $from.performance_contract_address,
            network_monitors_contract_address: $from.network_monitors_contract_address,
            ecash_contract_address: $from.ecash_contract_address,
            group_contract_address: $from.group_contract_address,
            multisig_contract_address: $from.multisig_contract_address,
            coconut_dkg_contract_address: $from.coconut_dkg_contract_address,
            ..Default::default()
        }
    };
}

impl TryFrom<NymNetworkDetails> for checked::NymNetworkDetails {
    type Error = NetworkError;

    fn try_from(written: NymNetworkDetails) -> Result<Self, NetworkError> {
        let denom =
            |denom: DenomDetailsOwned| checked::DenomDetails::new(denom.base, denom.display, denom.display_exponent);
        let endpoint = |ValidatorDetails { nyxd_url, websocket_url, api_url }| {
            checked::ValidatorDetails::parse(&nyxd_url, api_url.as_deref(), websocket_url.as_deref())
        };
        let api = |ApiUrl { url, front_hosts }| parse(url).map(|url| checked::ApiUrl { url, front_hosts });
        let apis = |apis: Vec<ApiUrl>| apis.into_iter().map(api).collect::<Result<_, _>>();
        let ChainDetails { bech32_account_prefix, mix_denom, stake_denom } = written.chain_details;
        let [mix_denom, stake_denom] = [mix_denom, stake_denom].map(denom);
        Ok(Self {
            network_name: written.network_name,
            chain_details: checked::ChainDetails { bech32_account_prefix, mix_denom, stake_denom },
            endpoints: written.endpoints.into_iter().map(endpoint).collect::<Result<_, _>>()?,
            contracts: contracts!(written.contracts => checked::NymContracts),
            nym_vpn_api_url: written.nym_vpn_api_url.map(parse).transpose()?,
            nym_api_urls: written.nym_api_urls.map(apis).transpose()?,
            nym_vpn_api_urls: written.nym_vpn_api_urls.map(apis).transpose()?,
        })
    }
}

/// Without the contracts of names and services, which have no member here, and which no client needs to connect.
impl From<checked::NymNetworkDetails> for NymNetworkDetails {
    fn from(details: checked::NymNetworkDetails) -> Self {
        let denom = |checked::DenomDetails { base, display, display_exponent }| DenomDetailsOwned {
            base,
            display,
            display_exponent,
        };
        let endpoint = |at: checked::ValidatorDetails| ValidatorDetails::new(at.nyxd_url, at.api_url, at.websocket_url);
        let api = |checked::ApiUrl { url, front_hosts }| ApiUrl { url: url.into(), front_hosts };
        let apis = |apis: Vec<checked::ApiUrl>| apis.into_iter().map(api).collect();
        let checked::ChainDetails { bech32_account_prefix, mix_denom, stake_denom } = details.chain_details;
        let [mix_denom, stake_denom] = [mix_denom, stake_denom].map(denom);
        Self {
            network_name: details.network_name,
            chain_details: ChainDetails { bech32_account_prefix, mix_denom, stake_denom },
            endpoints: details.endpoints.into_iter().map(endpoint).collect(),
            contracts: contracts!(details.contracts => NymContracts),
            nym_vpn_api_url: details.nym_vpn_api_url.map(String::from),
            nym_api_urls: details.nym_api_urls.map(apis),
            nym_vpn_api_urls: details.nym_vpn_api_urls.map(apis),
        }
    }
}

impl From<Url> for ApiUrl {
    fn from(url: Url) -> Self {
        Self { url: url.into(), front_hosts: None }
    }
}

impl From<DenomDetails> for DenomDetailsOwned {
    fn from(DenomDetails { base, display, display_exponent }: DenomDetails) -> Self {
        Self { base: base.into(), display: display.into(), display_exponent }
    }
}

pub(crate) fn parse(value: String) -> Result<Url, NetworkError> {
    Url::parse(&value).map_err(|reason| NetworkError::Url { value, reason })
}
