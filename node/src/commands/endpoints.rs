//! The network's endpoints. Those that the operator gave are in `config.toml`; the others follow the env file.

use std::path::Path;

use nym_files::{read, write_private};
use nym_network::{ApiUrl, Network, NymNetworkDetails, TrustAnchor, ValidatorDetails};
use serde::{Deserialize, Serialize};
use url::Url;

use super::identity::IDENTITY_FILE;
use super::settings::{Mixnet, Settings};

const FILE: &str = "endpoints.json";

/// What the last env file said, for commands that are run without one. Losing it loses nothing that the env file has.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Endpoints {
    nym_apis: List,
    nyxds: List,
    trust_anchor: Option<String>,
    /// An `EXIT_POLICY` that `config.toml` repeated. It stays the network's, also when a later env file drops it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) copied_exit_policy: Option<Url>,
}

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct List {
    latest: Vec<Url>,
    /// Earlier releases copied the env file's list into `config.toml`. If the two are equal when this release first opens
    /// the folder, it is taken for such a copy.
    copied: Vec<Url>,
}

impl Endpoints {
    /// What is recorded in the folder of the `stored` settings, brought up to date with the env file's `network`.
    pub(super) fn read(stored: &Settings, network: Option<&Network>) -> Self {
        let (data, configured) = (stored.files.folder(), &stored.mixnet);
        let text = read(&data.join(FILE)).ok().flatten();
        let mut endpoints: Self = text.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default();
        if let Some(network) = network {
            let may_copy = !data.join("node.version").exists() && stored.files.path(IDENTITY_FILE).exists();
            let copy = stored.service_providers.copied_url(network);
            endpoints.copied_exit_policy = copy.or(endpoints.copied_exit_policy);
            endpoints.trust_anchor = network.details.trust_anchor().map(|anchor| anchor.to_string());
            let details = network.details.clone().without_trust_anchor();
            let nym_apis = details.nym_api_urls.into_iter().flatten().map(|api| api.url).collect();
            endpoints.nym_apis.update(nym_apis, &configured.nym_api_urls, may_copy, "mixnet.nym_api_urls");
            let nyxds = details.endpoints.into_iter().map(|endpoint| endpoint.nyxd_url).collect();
            endpoints.nyxds.update(nyxds, &configured.nyxd_urls, may_copy, "mixnet.nyxd_urls");
        }
        endpoints
    }

    /// Makes the nym-apis and chain endpoints of flags and variables the operator's own. Returns whether one was taken for a copy.
    pub(super) fn choose(&mut self, [nym_apis, nyxds]: &[Vec<Url>; 2]) -> bool {
        self.nym_apis.choose(nym_apis) | self.nyxds.choose(nyxds)
    }

    /// Only its owner may read it, since URLs can hold passwords. The node runs without it, so a failed write is only logged.
    pub(super) fn store(&self, data: &Path) -> anyhow::Result<()> {
        let (file, text) = (data.join(FILE), serde_json::to_vec_pretty(self)?);
        if read(&file).ok().flatten().is_none_or(|stored| *stored != text)
            && let Err(error) = write_private(&file, &text)
        {
            tracing::warn!(%error, "commands without --config-env-file keep using the earlier endpoints");
        }
        Ok(())
    }

    /// The servers of the last env file, if there was one.
    pub(super) fn network(&self) -> Option<NymNetworkDetails> {
        let endpoint = |url: &Url| ValidatorDetails { nyxd_url: url.clone(), websocket_url: None, api_url: None };
        let mut network = NymNetworkDetails::new("");
        network.endpoints = self.nyxds.latest.iter().map(endpoint).collect();
        network.nym_api_urls = Some(self.nym_apis.latest.iter().cloned().map(ApiUrl::plain).collect());
        (!network.endpoints.is_empty()).then_some(network)
    }

    /// Fills in the lists that the operator has not chosen, and appends the fallbacks.
    pub(super) fn apply(&self, mixnet: &mut Mixnet) {
        self.nym_apis.apply(&mut mixnet.nym_api_urls, "--nym-api-urls");
        self.nyxds.apply(&mut mixnet.nyxd_urls, "--nyxd-urls");
        // A repeated endpoint would confirm its own answers.
        for url in std::mem::take(&mut mixnet.nyxd_fallback_urls) {
            if !mixnet.nyxd_urls.contains(&url) {
                mixnet.nyxd_urls.push(url);
            }
        }
        if let Some(anchor) = self.trust_anchor.as_ref().and_then(|anchor| anchor.parse::<TrustAnchor>().ok()) {
            mixnet.nyxd_urls.iter_mut().for_each(|url| anchor.attach(url));
        }
    }
}

impl List {
    fn update(&mut self, latest: Vec<Url>, configured: &[Url], may_copy: bool, key: &str) {
        if may_copy && configured == latest {
            self.copied.clone_from(&latest);
        } else if configured != self.copied {
            self.copied.clear();
            if !configured.is_empty() && configured != latest && latest != self.latest {
                tracing::warn!(
                    "{key} is set, so the env file's endpoints are not used: set it to [] to follow the env file"
                );
            }
        }
        self.latest = latest;
    }

    fn choose(&mut self, named: &[Url]) -> bool {
        let was_copy = !named.is_empty() && named == self.copied;
        if was_copy {
            self.copied.clear();
        }
        was_copy
    }

    fn apply(&self, configured: &mut Vec<Url>, flag: &str) {
        let is_copy = !configured.is_empty() && *configured == self.copied;
        if is_copy && *configured != self.latest {
            tracing::warn!(
                "the env file's endpoints replace those that an earlier release copied into config.toml: to keep \
                 those, pass them once with {flag}"
            );
        }
        if configured.is_empty() || is_copy {
            configured.clone_from(&self.latest);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_node::NodeFiles;

    use super::*;

    const A: &str = "http://127.0.0.1:1/";
    const B: &str = "http://127.0.0.1:2/";
    const OWN: &str = "http://127.0.0.1:3/";

    /// The chain endpoint after these starts, each with an env file and a flag.
    fn used(is_earlier_release: bool, configured: Option<&str>, starts: &[(Option<&str>, Option<&str>)]) -> String {
        let list = |url: Option<&str>| Vec::from_iter(url.map(|url| url.parse::<Url>().unwrap()));
        let (data, mut mixnet) = (tempfile::tempdir().unwrap(), Mixnet::default());
        let mut stored = Settings { files: NodeFiles::new(data.path()), ..Settings::default() };
        stored.mixnet.nyxd_urls = list(configured);
        if is_earlier_release {
            std::fs::write(data.path().join(IDENTITY_FILE), "").unwrap();
        }
        for (file, flag) in starts {
            let network = file.map(|nyxd| Network::local(nyxd, "http://127.0.0.1:8000/").unwrap());
            let mut endpoints = Endpoints::read(&stored, network.as_ref());
            nym_node::FOLDER_FORMAT.record(data.path()).unwrap();
            std::fs::write(data.path().join(IDENTITY_FILE), "").unwrap();
            endpoints.choose(&[Vec::new(), list(*flag)]);
            endpoints.store(data.path()).unwrap();
            mixnet = Mixnet { nyxd_urls: list(flag.or(configured)), ..Mixnet::default() };
            endpoints.apply(&mut mixnet);
        }
        mixnet.nyxd_urls.iter().map(Url::as_str).collect()
    }

    #[test]
    fn a_changed_env_file_takes_effect_unless_the_operator_chose_the_endpoints() {
        let changed = [(Some(A), None), (Some(B), None)];
        assert_eq!(used(false, None, &changed), B);
        assert_eq!(used(false, None, &[(Some(A), None), (Some(B), None), (None, None)]), B);
        assert_eq!(used(true, Some(A), &changed), B, "an earlier release's copy");
        assert_eq!(used(true, Some(OWN), &changed), OWN);
        assert_eq!(used(false, Some(A), &changed), A, "this release makes no copies");
        assert_eq!(used(true, Some(B), &[(Some(A), None), (Some(B), None), (Some(A), None)]), B, "equal only later");
    }

    #[test]
    fn a_flag_wins_over_a_copy_and_makes_it_the_operators_choice() {
        assert_eq!(used(true, Some(A), &[(Some(A), None), (Some(B), Some(A))]), A);
        assert_eq!(used(true, Some(A), &[(Some(A), None), (Some(B), Some(A)), (Some(B), None)]), A);
        assert_eq!(used(true, Some(A), &[(Some(A), None), (Some(B), Some(OWN)), (Some(B), None)]), B);
    }

    #[test]
    fn fallbacks_come_last_and_once() {
        let [a, b] = [A, B].map(|url| url.parse::<Url>().unwrap());
        let nyxd_fallback_urls = vec![b.clone(), a.clone()];
        let mut mixnet = Mixnet { nyxd_urls: vec![a.clone()], nyxd_fallback_urls, ..Mixnet::default() };
        Endpoints::default().apply(&mut mixnet);
        assert_eq!(mixnet.nyxd_urls, [a, b]);
    }

    #[test]
    fn a_copied_exit_policy_does_not_become_the_operators_when_the_network_drops_it() {
        let data = tempfile::tempdir().unwrap();
        let service_providers = toml::from_str(&format!("upstream_exit_policy_url = '{B}'")).unwrap();
        let stored = Settings { files: NodeFiles::new(data.path()), service_providers, ..Settings::default() };
        let mut network = Network::local(A, A).unwrap();
        network.details.contracts.network_monitors_contract_address = Some("n1list".to_owned());
        for (url, follows_chain) in [(None, false), (Some(B), true), (None, true)] {
            network.exit_policy = url.map(|url| url.parse().unwrap());
            let endpoints = Endpoints::read(&stored, Some(&network));
            endpoints.store(data.path()).unwrap();
            let mut providers = stored.service_providers.clone();
            providers.complete(&network);
            providers.disown(endpoints.copied_exit_policy.as_ref());
            let policy = providers.policy("exit").unwrap();
            assert_eq!((policy.follows_chain(), policy.upstream().as_str()), (follows_chain, B), "{url:?}");
        }
    }

    #[test]
    fn a_failed_write_stops_no_start() {
        let data = tempfile::tempdir().unwrap();
        std::fs::create_dir(data.path().join(FILE)).unwrap();
        assert!(Endpoints::default().store(data.path()).is_ok());
    }
}
