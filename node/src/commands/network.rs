//! Which network a command works on. There is no default.

use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::Args;
use nym_network::{KnownNetwork, Network, NetworkChoice, NetworkError, variable};
use nym_node::directory::CONTRACT_VARIABLE;
use nym_program::quoted;
use nym_server::ServerFolder;
use nyxd_client::{AccountId, parse_address};
use url::Url;

use super::settings::{Mixnet, Settings};

#[derive(Clone, Debug, Default, Args)]
pub(super) struct NetworkArguments {
    /// Env file with the network's endpoints and contract addresses
    #[arg(short, long, global = true, env = "NYMNODE_CONFIG_ENV_FILE_ARG", value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// A public network, instead of an env file: mainnet or sandbox
    #[arg(long, global = true, env = "NYMNODE_NETWORK", value_name = "NAME")]
    network: Option<KnownNetwork>,
}

impl NetworkArguments {
    /// The network that the command line names.
    pub(super) fn named(&self) -> Result<Option<Network>, NetworkError> {
        if self.config_env_file.is_none() && self.network.is_none() {
            return Ok(None);
        }
        let (env_file, network) = (self.config_env_file.clone(), self.network.map(|known| known.to_string()));
        NetworkChoice { env_file, network, ..NetworkChoice::default() }.resolve(&Default::default()).map(Some)
    }

    /// That one, or else the one that a node's settings mean, or else that of its last start.
    pub(super) fn of(&self, settings: &Settings) -> Result<Option<Network>, NetworkError> {
        if let Some(named) = self.named()? {
            return Ok(Some(named));
        }
        // Upstream's program also takes the network from its environment.
        if settings.review.is_upstream && std::env::var_os(variable::CONFIGURED).is_some() {
            let mut network = Network::from_process_env()?;
            let directory = std::env::var(CONTRACT_VARIABLE).ok();
            network.other_variables.extend(directory.map(|address| (CONTRACT_VARIABLE.to_owned(), address)));
            return Ok(Some(network));
        }
        let known = recognise(&settings.mixnet);
        if known.is_none() {
            return saved(settings);
        }
        known.inspect(|known| tracing::info!("the configured endpoints are those of {known}, so that is the network"));
        Ok(known.map(KnownNetwork::network))
    }

    /// For a command that needs no network. A variable is meant for all commands, so it gets no warning.
    pub(super) fn warn_unused(&self) {
        for (is_given, flag, name) in [
            (self.config_env_file.is_some(), "--config-env-file", "NYMNODE_CONFIG_ENV_FILE_ARG"),
            (self.network.is_some(), "--network", "NYMNODE_NETWORK"),
        ] {
            if is_given && std::env::var_os(name).is_none() {
                tracing::warn!("this command does not use {flag}");
            }
        }
    }

    /// The same choice as options of another command, with a space at the end. `file` says how that command finds the env file.
    pub(super) fn as_options(&self, file: impl Fn(&Path) -> Option<PathBuf>) -> String {
        match (self.config_env_file.as_deref().and_then(file), self.network) {
            (Some(file), _) => format!("-c {} ", quoted(&file)),
            (None, Some(known)) => format!("--network {known} "),
            (None, None) => String::new(),
        }
    }
}

/// The directory contract that the node publishes to. That costs fees, so only the network's description can name one.
pub(super) fn directory_contract(settings: &Settings, network: Option<&Network>) -> anyhow::Result<Option<AccountId>> {
    let Some(network) = network.filter(|_| settings.directory.enabled) else { return Ok(None) };
    let address = network.other_variables.get(CONTRACT_VARIABLE).filter(|address| !address.is_empty());
    let address = address.map(|address| parse_address(address, &network.details.chain_details.bech32_account_prefix));
    address.transpose().with_context(|| format!("correct the network's {CONTRACT_VARIABLE}"))
}

/// The network of the last start, unless the settings name another mixnet contract.
fn saved(settings: &Settings) -> Result<Option<Network>, NetworkError> {
    let file = ServerFolder::new(settings.files.folder(), None).saved_network();
    let (network, contract) =
        (file.as_deref().map(Network::read_env_file).transpose()?, &settings.mixnet.mixnet_contract_address);
    Ok(network.filter(|network| contract.is_none() || *contract == network.details.contracts.mixnet_contract_address))
}

/// The one public network of which an endpoint is configured, unless the mixnet contract is another.
fn recognise(mixnet: &Mixnet) -> Option<KnownNetwork> {
    let configured = || mixnet.nym_api_urls.iter().chain(&mixnet.nyxd_urls).filter_map(Url::host_str);
    let mut found = KnownNetwork::ALL.into_iter().filter(|known| {
        let details = known.network().details;
        let mut own = details.nym_apis().chain(details.endpoints.iter().map(|endpoint| &endpoint.nyxd_url));
        own.any(|url| configured().any(|host| Some(host) == url.host_str()))
    });
    let known = found.next().filter(|_| found.next().is_none())?;
    let contract = &mixnet.mixnet_contract_address;
    (contract.is_none() || *contract == known.network().details.contracts.mixnet_contract_address).then_some(known)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn a_node_publishes_only_where_the_network_names_a_directory_contract() {
        let (mut settings, mut network) = (Settings::default(), KnownNetwork::Mainnet.network());
        assert!(directory_contract(&settings, Some(&network)).unwrap().is_some());
        settings.directory.enabled = false;
        assert!(directory_contract(&settings, Some(&network)).unwrap().is_none());

        let own = Network::local("http://127.0.0.1:1", "http://127.0.0.1:2/").unwrap();
        assert!(directory_contract(&Settings::default(), Some(&own)).unwrap().is_none());
        network.other_variables.insert(CONTRACT_VARIABLE.to_owned(), String::new());
        assert!(directory_contract(&Settings::default(), Some(&network)).unwrap().is_none());
        network.other_variables.insert(CONTRACT_VARIABLE.to_owned(), "n1".to_owned());
        assert!(directory_contract(&Settings::default(), Some(&network)).is_err());
    }

    #[test]
    fn only_the_endpoints_of_exactly_one_public_network_mean_it() {
        let (api, sandbox, own) =
            ("https://validator.nymtech.net/api/", "https://rpc.sandbox.nymtech.net/", "http://[::1]/");
        for (nym_api, nyxd, contract, expected) in [
            (api, own, None, Some(KnownNetwork::Mainnet)),
            (own, sandbox, None, Some(KnownNetwork::Sandbox)),
            (api, sandbox, None, None),
            (own, own, None, None),
            (api, own, Some("n1other".to_owned()), None),
        ] {
            let (nym_api_urls, nyxd_urls) = (vec![nym_api.parse().unwrap()], vec![nyxd.parse().unwrap()]);
            let mixnet = Mixnet { nym_api_urls, nyxd_urls, mixnet_contract_address: contract, ..Mixnet::default() };
            assert_eq!(recognise(&mixnet), expected, "{nym_api} {nyxd}");
        }
    }
}
