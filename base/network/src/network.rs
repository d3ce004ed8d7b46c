//! A network as an env file describes it: the JSON description and the few values that only the file carries.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use nym_files::conceal_url;
use serde::de::DeserializeOwned;
use serde_json::json;
use url::Url;

use crate::env_file::{line, parse_variables};
use crate::{
    ApiUrl, ChainDetails, DenomDetails, KnownNetwork, NetworkError, NymContracts, NymNetworkDetails, ValidatorDetails,
    gateways, variable as v,
};

/// Everything that a program must know to work on one network (`docs/protocol/quorum-contracts.md §10.3`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// What the JSON description holds.
    pub details: NymNetworkDetails,
    /// The id that the chain must have for anything to be signed for it. A file that lacks it and bears the name of a
    /// public network means that network's; `None` is whatever the node says.
    pub chain_id: Option<String>,
    /// Account of the service that advances epochs.
    pub rewarding_validator_address: Option<String>,
    /// Where exit nodes fetch the text of the exit policy.
    pub exit_policy: Option<Url>,
    /// Variables of the file that this crate gives no meaning to; they are written back as they were.
    pub other_variables: BTreeMap<String, String>,
}

/// Variables without which a description is incomplete. Contract addresses may be empty, but must be written down:
/// other programs fill an absent one with mainnet's.
pub(crate) const REQUIRED: [&str; 15] = [
    v::NETWORK_NAME,
    v::BECH32_PREFIX,
    v::MIX_DENOM,
    v::MIX_DENOM_DISPLAY,
    v::STAKE_DENOM,
    v::STAKE_DENOM_DISPLAY,
    v::DENOMS_EXPONENT,
    v::MIXNET_CONTRACT_ADDRESS,
    v::VESTING_CONTRACT_ADDRESS,
    v::ECASH_CONTRACT_ADDRESS,
    v::GROUP_CONTRACT_ADDRESS,
    v::MULTISIG_CONTRACT_ADDRESS,
    v::COCONUT_DKG_CONTRACT_ADDRESS,
    v::NYXD,
    v::NYM_API,
];

/// Other programs fill these from mainnet, so they are written even where they are empty.
const FILLED_BY_OTHERS: [&str; 6] = [
    v::UPGRADE_MODE_ATTESTATION_URL,
    v::UPGRADE_MODE_ATTESTER_ED25519_PUBKEY,
    "NODE_FAMILIES_CONTRACT_ADDRESS",
    "GEOLOCATION_CONTRACT_ADDRESS",
    "DIRECTORY_CONTRACT_ADDRESS",
    "DIRECTORY_ATTESTATION_SOURCES",
];
/// Upstream's node prefers these to `NYXD` and `NYXD_WS`. It fills them from mainnet too, and takes no empty value.
const LITE: [&str; 2] = ["NYXD_LITE", "NYXD_WS_LITE"];

impl Network {
    /// A network of one's own on a Nyx chain, without contracts.
    ///
    /// # Errors
    /// [`NetworkError::Url`] for an address that is no URL.
    pub fn local(nyxd_url: &str, nym_api_url: &str) -> Result<Self, NetworkError> {
        let endpoint = ValidatorDetails::parse(nyxd_url, Some(nym_api_url), None)?;
        let apis = endpoint.api_url.clone().map(ApiUrl::plain).into_iter().collect();
        Ok(Self::from(NymNetworkDetails::new("localnet").with_validator_endpoint(endpoint).with_nym_api_urls(apis)))
    }

    /// Replaces the contract addresses.
    #[must_use]
    pub fn with_contracts(mut self, contracts: NymContracts) -> Self {
        self.details.contracts = contracts;
        self
    }

    /// Reads an env file.
    ///
    /// # Errors
    /// Every way in which the file can be unreadable, incomplete or wrong; see [`NetworkError`].
    pub fn read_env_file(path: &Path) -> Result<Self, NetworkError> {
        Self::from_variables(read_variables(path)?, &path.display().to_string())
    }

    /// Writes an env file that every Nym program reads as this network and nothing else.
    ///
    /// # Errors
    /// [`NetworkError::File`] when the file cannot be written.
    pub fn write_env_file(&self, path: &Path) -> Result<(), NetworkError> {
        fs::write(path, self.to_env_text()).map_err(|reason| NetworkError::File {
            action: "write",
            path: path.into(),
            reason,
        })
    }

    /// Reads the text of an env file.
    ///
    /// # Errors
    /// As [`Network::read_env_file`].
    pub fn from_env_text(text: &str) -> Result<Self, NetworkError> {
        let name = "the env text";
        Self::from_variables(parse_variables(text, name)?, name)
    }

    /// Builds a description from variables; `source_name` says in errors where they came from.
    ///
    /// # Errors
    /// As [`Network::read_env_file`].
    pub fn from_variables(variables: BTreeMap<String, String>, source_name: &str) -> Result<Self, NetworkError> {
        let mut reader = Reader { variables, source_name };
        reader.apply_old_names();
        reader.check_complete()?;

        let exponent = reader.parse(v::DENOMS_EXPONENT, str::parse::<u32>)?;
        let chain_details = ChainDetails {
            bech32_account_prefix: reader.filled(v::BECH32_PREFIX)?,
            mix_denom: DenomDetails::new(reader.filled(v::MIX_DENOM)?, reader.filled(v::MIX_DENOM_DISPLAY)?, exponent),
            stake_denom: DenomDetails::new(
                reader.filled(v::STAKE_DENOM)?,
                reader.filled(v::STAKE_DENOM_DISPLAY)?,
                exponent,
            ),
        };
        let api_url = reader.url(v::NYM_API)?;
        let endpoint = ValidatorDetails {
            nyxd_url: reader.parse(v::NYXD, url_with_host)?,
            websocket_url: reader.url(v::NYXD_WS)?,
            api_url: api_url.clone(),
        };
        let others = reader.json::<Vec<Url>>(v::NYXDS)?.unwrap_or_default().into_iter();
        let others = others.map(|nyxd_url| ValidatorDetails { nyxd_url, websocket_url: None, api_url: None });
        let contracts = NymContracts {
            mixnet_contract_address: reader.take(v::MIXNET_CONTRACT_ADDRESS),
            vesting_contract_address: reader.take(v::VESTING_CONTRACT_ADDRESS),
            performance_contract_address: reader.take(v::PERFORMANCE_CONTRACT_ADDRESS),
            network_monitors_contract_address: reader.take(v::NETWORK_MONITORS_CONTRACT_ADDRESS),
            ecash_contract_address: reader.take(v::ECASH_CONTRACT_ADDRESS),
            group_contract_address: reader.take(v::GROUP_CONTRACT_ADDRESS),
            multisig_contract_address: reader.take(v::MULTISIG_CONTRACT_ADDRESS),
            coconut_dkg_contract_address: reader.take(v::COCONUT_DKG_CONTRACT_ADDRESS),
            name_service_contract_address: reader.take(v::NAME_SERVICE_CONTRACT_ADDRESS),
            service_provider_directory_contract_address: reader.take(v::SERVICE_PROVIDER_DIRECTORY_CONTRACT_ADDRESS),
        };
        // A file without the list means the one API that it names, never the list of another network.
        let listed_apis = reader.json::<Vec<ApiUrl>>(v::NYM_APIS)?;
        let network_name = reader.filled(v::NETWORK_NAME)?;
        let known = network_name.parse().ok().map(|known: KnownNetwork| known.chain_id().to_owned());
        let chain_id = reader.take(v::NYXD_CHAIN_ID).or(known);
        let mut details = NymNetworkDetails {
            network_name,
            chain_details,
            endpoints: std::iter::once(endpoint).chain(others).collect(),
            contracts,
            nym_vpn_api_url: reader.url(v::NYM_VPN_API)?,
            nym_api_urls: listed_apis.or_else(|| api_url.map(|url| vec![ApiUrl::plain(url)])),
            nym_vpn_api_urls: reader.json(v::NYM_VPN_APIS)?,
        };
        if let Some(text) = reader.take(v::NYXD_TRUST_ANCHOR) {
            let anchor = text.parse().map_err(|reason| reader.invalid(v::NYXD_TRUST_ANCHOR, text, &reason))?;
            details = details.with_trust_anchor(anchor);
        }
        if let Some(text) = reader.take(v::NYM_GATEWAYS) {
            let listed = gateways::parse(&text).map_err(|reason| reader.invalid(v::NYM_GATEWAYS, text, &reason))?;
            details = details.with_gateways(&listed);
        }
        let rewarding_validator_address = reader.take(v::REWARDING_VALIDATOR_ADDRESS);
        let exit_policy = reader.url(v::EXIT_POLICY)?;
        reader.variables.remove(v::CONFIGURED);
        if let Some(url) = reader.url(v::NYXD_PUBLIC)? {
            reader.variables.insert(v::NYXD_PUBLIC.into(), url.into());
        }
        // What is written only for other programs.
        let is_implied =
            |name: &str, value: &str| LITE.contains(&name) || value.is_empty() && FILLED_BY_OTHERS.contains(&name);
        reader.variables.retain(|name, value| !is_implied(name, value));
        Ok(Self { details, chain_id, rewarding_validator_address, exit_policy, other_variables: reader.variables })
    }

    /// The env file's text. Every variable that other programs would fill with mainnet's value is written, empty where
    /// there is no value.
    pub fn to_env_text(&self) -> String {
        let details = self.details.clone().without_trust_anchor();
        let chain = &details.chain_details;
        let contracts = &details.contracts;
        let endpoint = details.first_endpoint();
        let text = |value: Option<&Url>| value.map(Url::to_string).unwrap_or_default();
        let list = |urls: &Option<Vec<ApiUrl>>| {
            urls.as_ref()
                .map(|urls| serde_json::to_string(urls).expect("a list of strings always serialises"))
                .unwrap_or_default()
        };
        let address = |address: &Option<String>| address.clone().unwrap_or_default();
        let others: Vec<_> = details.endpoints.iter().skip(1).map(|endpoint| &endpoint.nyxd_url).collect();
        let others = if others.is_empty() { String::new() } else { json!(others).to_string() };
        let known = [
            (v::CONFIGURED, "true".to_owned()),
            (v::NETWORK_NAME, details.network_name.clone()),
            (v::BECH32_PREFIX, chain.bech32_account_prefix.clone()),
            (v::MIX_DENOM, chain.mix_denom.base.clone()),
            (v::MIX_DENOM_DISPLAY, chain.mix_denom.display.clone()),
            (v::STAKE_DENOM, chain.stake_denom.base.clone()),
            (v::STAKE_DENOM_DISPLAY, chain.stake_denom.display.clone()),
            (v::DENOMS_EXPONENT, chain.mix_denom.display_exponent.to_string()),
            (v::MIXNET_CONTRACT_ADDRESS, address(&contracts.mixnet_contract_address)),
            (v::VESTING_CONTRACT_ADDRESS, address(&contracts.vesting_contract_address)),
            (v::ECASH_CONTRACT_ADDRESS, address(&contracts.ecash_contract_address)),
            (v::GROUP_CONTRACT_ADDRESS, address(&contracts.group_contract_address)),
            (v::MULTISIG_CONTRACT_ADDRESS, address(&contracts.multisig_contract_address)),
            (v::COCONUT_DKG_CONTRACT_ADDRESS, address(&contracts.coconut_dkg_contract_address)),
            (v::PERFORMANCE_CONTRACT_ADDRESS, address(&contracts.performance_contract_address)),
            (v::NETWORK_MONITORS_CONTRACT_ADDRESS, address(&contracts.network_monitors_contract_address)),
            (v::NAME_SERVICE_CONTRACT_ADDRESS, address(&contracts.name_service_contract_address)),
            (
                v::SERVICE_PROVIDER_DIRECTORY_CONTRACT_ADDRESS,
                address(&contracts.service_provider_directory_contract_address),
            ),
            (v::REWARDING_VALIDATOR_ADDRESS, address(&self.rewarding_validator_address)),
            (v::NYXD, text(endpoint.map(|endpoint| &endpoint.nyxd_url))),
            (v::NYXD_WS, text(endpoint.and_then(|endpoint| endpoint.websocket_url.as_ref()))),
            (v::NYXDS, others),
            (v::NYXD_CHAIN_ID, address(&self.chain_id)),
            (v::NYXD_TRUST_ANCHOR, self.details.trust_anchor().map(|anchor| anchor.to_string()).unwrap_or_default()),
            (v::NYM_API, text(endpoint.and_then(|endpoint| endpoint.api_url.as_ref()))),
            (v::NYM_APIS, list(&details.nym_api_urls)),
            (v::NYM_VPN_API, text(details.nym_vpn_api_url.as_ref())),
            (v::NYM_VPN_APIS, list(&details.nym_vpn_api_urls)),
            (v::EXIT_POLICY, text(self.exit_policy.as_ref())),
        ];
        let lite = [text(endpoint.map(|endpoint| &endpoint.nyxd_url)), text(self.nyxd_websocket_url().as_ref())];
        let implied = LITE.into_iter().zip(lite).chain(FILLED_BY_OTHERS.map(|name| (name, String::new())));
        let implied = implied.filter(|(name, _)| !self.other_variables.contains_key(*name));
        let implied = implied.map(|(name, value)| line(name, &value));
        let others = self.other_variables.iter().map(|(name, value)| line(name, value));
        // Left out if empty, so that the line can be appended.
        let listed = Some(gateways::to_text(&self.details.gateways())).filter(|list| !list.is_empty());
        let listed = listed.map(|list| line(v::NYM_GATEWAYS, &list));
        known.iter().map(|(name, value)| line(name, value)).chain(listed).chain(implied).chain(others).collect()
    }

    /// The chain endpoint that programs use.
    pub fn nyxd_url(&self) -> Option<&Url> {
        self.details.first_endpoint().map(|endpoint| &endpoint.nyxd_url)
    }

    /// The websocket of that endpoint: as given, or `/websocket` under the RPC address.
    pub fn nyxd_websocket_url(&self) -> Option<Url> {
        let endpoint = self.details.first_endpoint()?;
        if let Some(url) = &endpoint.websocket_url {
            return Some(url.clone());
        }
        let mut url = endpoint.nyxd_url.clone();
        let scheme = if matches!(url.scheme(), "https" | "wss") { "wss" } else { "ws" };
        url.set_scheme(scheme).ok()?;
        let path = format!("{}/websocket", url.path().trim_end_matches('/'));
        url.set_path(&path);
        url.set_fragment(None);
        Some(url)
    }
}

impl From<NymNetworkDetails> for Network {
    fn from(details: NymNetworkDetails) -> Self {
        Self {
            details,
            chain_id: None,
            rewarding_validator_address: None,
            exit_policy: None,
            other_variables: BTreeMap::new(),
        }
    }
}

pub(crate) fn read_variables(path: &Path) -> Result<BTreeMap<String, String>, NetworkError> {
    let failed = |reason| NetworkError::File { action: "read", path: path.into(), reason };
    parse_variables(&nym_files::Kind::Settings.read_text(path).map_err(failed)?, &path.display().to_string())
}

/// To the library `localhost:26657` is a URL, too, whose scheme is `localhost`.
fn url_with_host(text: &str) -> Result<Url, &'static str> {
    if Url::parse(text) == Err(url::ParseError::InvalidPort) {
        return Err("its port must be a number up to 65535");
    }
    let advice = "write a URL, which begins with http:// or https:// (that of a websocket with ws:// or wss://)";
    Url::parse(text).ok().filter(Url::has_host).ok_or(advice)
}

/// Takes variables out one by one; what is left has no meaning here.
struct Reader<'a> {
    variables: BTreeMap<String, String>,
    source_name: &'a str,
}

impl Reader<'_> {
    fn apply_old_names(&mut self) {
        for (old, new) in [(v::NYMD_VALIDATOR, v::NYXD), (v::API_VALIDATOR, v::NYM_API)] {
            if let Some(value) = self.variables.remove(old) {
                self.variables.entry(new.into()).or_insert(value);
            }
        }
    }

    fn check_complete(&self) -> Result<(), NetworkError> {
        let missing: Vec<_> = REQUIRED.into_iter().filter(|name| !self.variables.contains_key(*name)).collect();
        if missing.is_empty() {
            return Ok(());
        }
        Err(NetworkError::Incomplete { source_name: self.source_name.into(), missing })
    }

    /// The value, `None` where it is absent or empty.
    fn take(&mut self, name: &str) -> Option<String> {
        self.variables.remove(name).filter(|value| !value.is_empty())
    }

    fn filled(&mut self, variable: &'static str) -> Result<String, NetworkError> {
        self.take(variable).ok_or_else(|| NetworkError::Empty { source_name: self.source_name.into(), variable })
    }

    fn parse<T, E: std::fmt::Display>(
        &mut self,
        variable: &'static str,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<T, NetworkError> {
        let value = self.filled(variable)?;
        parse(&value).map_err(|reason| self.invalid(variable, value, &reason))
    }

    fn url(&mut self, variable: &'static str) -> Result<Option<Url>, NetworkError> {
        let Some(value) = self.take(variable) else { return Ok(None) };
        url_with_host(&value).map(Some).map_err(|reason| self.invalid(variable, value, &reason))
    }

    fn json<T: DeserializeOwned>(&mut self, variable: &'static str) -> Result<Option<T>, NetworkError> {
        let Some(value) = self.take(variable) else { return Ok(None) };
        let form = if variable == v::NYXDS { r#"; write a JSON list, such as ["https://rpc.example"]"# } else { "" };
        // The reason may repeat a part of the value.
        let explain =
            |error: serde_json::Error| Vec::from_iter(error.to_string().split('"').map(conceal_url)).join("\"") + form;
        serde_json::from_str(&value).map(Some).map_err(|error| self.invalid(variable, value, &explain(error)))
    }

    fn invalid(&self, variable: &'static str, value: String, reason: &impl ToString) -> NetworkError {
        NetworkError::Invalid { source_name: self.source_name.into(), variable, value, reason: reason.to_string() }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use super::{Network, REQUIRED};
    use crate::{KnownNetwork, NetworkError, NymContracts, ValidatorDetails};

    fn local() -> Network {
        let mut network = Network::local("http://127.0.0.1:26657", "http://127.0.0.1:8000/").unwrap();
        network.details.contracts =
            NymContracts { mixnet_contract_address: Some("n1mix".into()), ..NymContracts::default() };
        let witness = ValidatorDetails::parse("https://rpc.example/", None, None).unwrap();
        network.details = network.details.with_additional_validator_endpoint(witness);
        network.other_variables.insert("DKG_TIME_CONFIGURATION".into(), "60 30 # x".into());
        network
    }

    #[test]
    fn written_files_are_read_back_as_they_were() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("network.env");
        for network in [local(), KnownNetwork::Mainnet.network(), KnownNetwork::Sandbox.network()] {
            network.write_env_file(&path).unwrap();
            let read = Network::read_env_file(&path).unwrap();
            assert_eq!(read, network);
            assert_eq!(Network::from_env_text(&read.to_env_text()).unwrap(), read);
        }
    }

    #[test]
    fn upstreams_reader_finds_nothing_to_fill_in_from_mainnet() {
        let read = |network: &Network| -> std::collections::BTreeMap<String, String> {
            dotenvy::from_read_iter(network.to_env_text().as_bytes()).map(Result::unwrap).collect()
        };
        let mut network = Network::from_env_text(&local().to_env_text()).unwrap();
        let moved = crate::Overrides { nyxd_url: Some("https://own.example".into()), ..Default::default() };
        moved.apply(&mut network).unwrap();
        let variables = read(&network);
        assert_eq!(
            [&variables["NYXD_LITE"], &variables["NYXD_WS_LITE"]],
            ["https://own.example/", "wss://own.example/websocket"]
        );
        for name in ["NODE_FAMILIES", "GEOLOCATION", "DIRECTORY"] {
            let name = format!("{name}_CONTRACT_ADDRESS");
            assert_eq!(variables[&name], "");
            assert!(read(&KnownNetwork::Mainnet.network())[&name].starts_with("n1"));
        }
        for list in ["NYM_APIS", "NYXDS"] {
            assert!(serde_json::from_str::<serde_json::Value>(&read(&local())[list]).unwrap().is_array());
        }
    }

    #[test]
    fn files_of_0_4_0_have_json_without_quotes() {
        let text = local().to_env_text();
        assert!(text.contains("NYM_APIS='[{"), "{text}");
        assert_eq!(Network::from_env_text(&text.replace("='[", "=[").replace("]'\n", "]\n")).unwrap(), local());
    }

    #[test]
    fn the_chains_id_is_that_of_the_file_or_of_the_public_network_it_names() {
        let id = |text: &str| Network::from_env_text(text).unwrap().chain_id;
        let named = Network { chain_id: Some("nyx-local-1".into()), ..local() }.to_env_text();
        assert_eq!(id(&named).as_deref(), Some("nyx-local-1"));
        assert_eq!(id(&local().to_env_text()), None);
        let mainnet = KnownNetwork::Mainnet.network().to_env_text().replace("NYXD_CHAIN_ID=nyx\n", "");
        assert!(!mainnet.contains("NYXD_CHAIN_ID"));
        assert_eq!(id(&mainnet).as_deref(), Some("nyx"));
    }

    #[test]
    fn a_malformed_url_is_reported_without_its_password() {
        let lines = [
            ("NYXD=http://bob:secret@rpc.example:266570", "its port must be"),
            ("NYXDS=http://bob:secret@rpc.example", "write a JSON list"),
            (r#"NYXDS=["http://bob:secret@rpc.example:x"]"#, "invalid port"),
            ("NYXD=rpc.example/v2/secret", "write a URL"),
            (r#"NYXDS=["rpc.example?key=secret"]"#, "relative URL"),
        ];
        for (line, reason) in lines {
            let error = Network::from_env_text(&format!("{line}\n{}", local().to_env_text())).unwrap_err().to_string();
            assert!(error.contains(reason) && error.contains("rpc.example") && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn every_missing_variable_is_named() {
        let text = local().to_env_text();
        for required in REQUIRED {
            let without: String = text
                .lines()
                .filter(|line| !line.starts_with(&format!("{required}=")))
                .map(|l| format!("{l}\n"))
                .collect();
            match Network::from_env_text(&without).unwrap_err() {
                NetworkError::Incomplete { missing, .. } => assert_eq!(missing, [required]),
                other => panic!("{other}"),
            }
        }
        match Network::from_env_text("").unwrap_err() {
            NetworkError::Incomplete { missing, .. } => assert_eq!(missing, REQUIRED),
            other => panic!("{other}"),
        }
    }

    #[test]
    fn nothing_of_mainnet_enters_another_network() {
        let without_lists: String = local()
            .to_env_text()
            .lines()
            .filter(|line| {
                !line.starts_with("NYM_APIS") && !line.starts_with("NYM_VPN") && !line.starts_with("NYXD_WS")
            })
            .map(|l| format!("{l}\n"))
            .collect();
        let network = Network::from_env_text(&without_lists).unwrap();
        assert_eq!(network.details.nym_api_urls, local().details.nym_api_urls);
        assert_eq!(network.details.nym_vpn_api_urls, None);
        assert_eq!(network.nyxd_websocket_url().unwrap().as_str(), "ws://127.0.0.1:26657/websocket");
        let json = serde_json::to_string(&network.details).unwrap();
        assert!(!json.contains("nymtech"), "{json}");
    }

    #[test]
    fn wrong_values_name_their_variable() {
        for (name, bad) in [("DENOMS_EXPONENT", "six"), ("NYXD", "nowhere"), ("NYM_APIS", "[1]"), ("NYM_API", "::")] {
            let text = format!("{name}={bad}\n{}", local().to_env_text());
            let error = Network::from_env_text(&text).unwrap_err().to_string();
            assert!(error.starts_with(&format!("{name}=\"{bad}\"")), "{error}");
        }
        let error = Network::from_env_text(&format!("NYXD=\n{}", local().to_env_text())).unwrap_err();
        assert!(matches!(error, NetworkError::Empty { variable: "NYXD", .. }), "{error}");
    }

    #[test]
    fn old_names_are_read_where_the_new_ones_are_absent() {
        let text = local().to_env_text().replace("NYXD=", "NYMD_VALIDATOR=").replace("NYM_API=", "API_VALIDATOR=");
        let network = Network::from_env_text(&text).unwrap();
        assert_eq!(network.nyxd_url(), local().nyxd_url());
    }
}
