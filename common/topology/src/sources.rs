//! Whom to ask.

use nym_files::is_private_host;
use nym_network::{NymNetworkDetails, TrustAnchor};
use nyxd_client::{AccountId, parse_address};
use url::Url;

use crate::TopologyError;

/// Where the network's nodes are read.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// Nym-apis. Any will do, several are better.
    pub nym_apis: Vec<Url>,
    /// Without it nothing is verified.
    pub chain: Option<ChainSource>,
}

/// The registry of nodes.
#[derive(Clone, Debug)]
pub struct ChainSource {
    /// RPC endpoints of the chain, run by different people: two have to agree.
    pub endpoints: Vec<Url>,
    /// The mixnet contract.
    pub contract: AccountId,
    /// The network-monitors contract, if there is one.
    pub monitors: Option<AccountId>,
}

impl ChainSource {
    /// The contracts at these addresses.
    ///
    /// # Errors
    /// When one is none.
    pub fn new(endpoints: Vec<Url>, contract: &str, monitors: Option<&str>) -> Result<Self, TopologyError> {
        let prefix = contract.rsplit_once('1').map_or("", |(prefix, _)| prefix);
        let monitors = monitors.map(|monitors| parse_address(monitors, prefix)).transpose()?;
        Ok(Self { endpoints, contract: parse_address(contract, prefix)?, monitors })
    }
}

impl Sources {
    /// Everything that a network's description names.
    ///
    /// # Errors
    /// [`TopologyError::NoSource`]; a contract's address that is none.
    pub fn of(details: &NymNetworkDetails) -> Result<Self, TopologyError> {
        let nym_apis = distinct(details.nym_apis());
        let endpoints = distinct(details.endpoints.iter().map(|endpoint| &endpoint.nyxd_url));
        let contract = details.contracts.mixnet_contract_address.as_ref().filter(|_| !endpoints.is_empty());
        let monitors = details.contracts.network_monitors_contract_address.as_deref();
        let chain = contract.map(|contract| ChainSource::new(endpoints, contract, monitors)).transpose()?;
        if nym_apis.is_empty() && chain.is_none() {
            return Err(TopologyError::NoSource);
        }
        Ok(Self { nym_apis, chain })
    }

    pub(crate) fn is_development(&self) -> bool {
        let mut endpoints = self.chain.iter().flat_map(|chain| &chain.endpoints);
        self.are_local() && !endpoints.any(|url| matches!(TrustAnchor::of(url), Ok(Some(_))))
    }

    /// Whether all of it is on this machine or in its network: then so are the nodes.
    pub fn are_local(&self) -> bool {
        let endpoints = self.chain.iter().flat_map(|chain| &chain.endpoints);
        self.nym_apis.iter().chain(endpoints).all(|url| url.host().is_some_and(|host| is_private_host(&host)))
    }
}

fn distinct<'a>(urls: impl Iterator<Item = &'a Url>) -> Vec<Url> {
    let mut distinct = Vec::new();
    for url in urls {
        if !distinct.contains(url) {
            distinct.push(url.clone());
        }
    }
    distinct
}
