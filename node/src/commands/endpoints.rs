//! The network's endpoints. Those that the operator gave are in `config.toml`; the others follow the env file.

use std::path::Path;

use nym_keyfiles::{read, write_private};
use nym_network::{Network, TrustAnchor};
use serde::{Deserialize, Serialize};
use url::Url;

use super::settings::Mixnet;

const FILE: &str = "endpoints.json";

/// What the last env file said, for commands that are run without one. Losing it loses nothing that the env file has.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Endpoints {
    nym_apis: List,
    nyxds: List,
    trust_anchor: Option<String>,
}

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct List {
    latest: Vec<Url>,
    /// Earlier releases copied the env file's list into `config.toml`. One that once equalled it is taken for such a copy.
    copied: Vec<Url>,
}

impl Endpoints {
    /// What is recorded in the folder `data`, brought up to date with the env file's `network`.
    pub(super) fn read(data: &Path, network: Option<&Network>, configured: &Mixnet) -> Self {
        let text = read(&data.join(FILE)).ok().flatten();
        let mut endpoints: Self = text.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default();
        if let Some(network) = network {
            endpoints.trust_anchor = network.details.trust_anchor().map(|anchor| anchor.to_string());
            let details = network.details.clone().without_trust_anchor();
            let nym_apis = details.nym_api_urls.into_iter().flatten().map(|api| api.url).collect();
            endpoints.nym_apis.update(nym_apis, &configured.nym_api_urls, "mixnet.nym_api_urls");
            let nyxds = details.endpoints.into_iter().map(|endpoint| endpoint.nyxd_url).collect();
            endpoints.nyxds.update(nyxds, &configured.nyxd_urls, "mixnet.nyxd_urls");
        }
        endpoints
    }

    /// Only its owner may read it, since URLs can hold passwords.
    pub(super) fn store(&self, data: &Path) -> anyhow::Result<()> {
        Ok(write_private(&data.join(FILE), &serde_json::to_vec_pretty(self)?)?)
    }

    /// Fills in the lists that the operator has not chosen.
    pub(super) fn apply(&self, mixnet: &mut Mixnet) {
        self.nym_apis.apply(&mut mixnet.nym_api_urls);
        self.nyxds.apply(&mut mixnet.nyxd_urls);
        if let Some(anchor) = self.trust_anchor.as_ref().and_then(|anchor| anchor.parse::<TrustAnchor>().ok()) {
            mixnet.nyxd_urls.iter_mut().for_each(|url| anchor.attach(url));
        }
    }
}

impl List {
    fn update(&mut self, latest: Vec<Url>, configured: &[Url], key: &str) {
        if configured == latest {
            self.copied.clone_from(&latest);
        } else if !configured.is_empty() && configured != self.copied && latest != self.latest {
            tracing::warn!(
                "{key} is set, so the env file's endpoints are not used: set it to [] to follow the env file"
            );
        }
        self.latest = latest;
    }

    fn apply(&self, configured: &mut Vec<Url>) {
        if configured.is_empty() || *configured == self.copied {
            configured.clone_from(&self.latest);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    /// The chain endpoints after a start with each of these env files.
    fn after_starts(configured: &[&str], files: &[Option<&str>]) -> Vec<String> {
        let (data, mut used) = (tempfile::tempdir().unwrap(), Vec::new());
        for file in files {
            let mut mixnet =
                Mixnet { nyxd_urls: configured.iter().map(|url| url.parse().unwrap()).collect(), ..Mixnet::default() };
            let network = file.map(|nyxd| Network::local(nyxd, "http://127.0.0.1:8000/").unwrap());
            let endpoints = Endpoints::read(data.path(), network.as_ref(), &mixnet);
            endpoints.store(data.path()).unwrap();
            endpoints.apply(&mut mixnet);
            used = mixnet.nyxd_urls.iter().map(Url::to_string).collect();
        }
        used
    }

    #[test]
    fn a_changed_env_file_takes_effect_unless_the_operator_chose_the_endpoints() {
        let (first, second, own) = ("http://127.0.0.1:1/", "http://127.0.0.1:2/", "http://127.0.0.1:3/");
        assert_eq!(after_starts(&[], &[Some(first), Some(second)]), [second]);
        assert_eq!(after_starts(&[], &[Some(first), Some(second), None]), [second]);
        assert_eq!(after_starts(&[first], &[Some(first), Some(second)]), [second], "an earlier release's copy");
        assert_eq!(after_starts(&[own], &[Some(first), Some(second)]), [own]);
    }
}
