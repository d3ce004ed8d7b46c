//! What a server may tell everybody about its network.

use url::Url;

use crate::{Network, NymNetworkDetails, ValidatorDetails, variable};

impl Network {
    /// The description without what may be its operator's own: providers put their keys into a URL's user, path or query.
    ///
    /// It has the endpoint `NYXD_PUBLIC` as it stands, and those without such parts. If that leaves none, the first one loses
    /// these parts. An API keeps its path. There is no trust anchor.
    #[doc(hidden)]
    pub fn public_details(&self) -> NymNetworkDetails {
        let mut details = self.details.clone().without_trust_anchor();
        let Some(first) = details.endpoints.first().cloned() else { return details };
        let declared = self.other_variables.get(variable::NYXD_PUBLIC).and_then(|url| Url::parse(url).ok());
        let endpoint = |nyxd_url| ValidatorDetails { nyxd_url, websocket_url: None, api_url: None };
        details.endpoints.retain(|ValidatorDetails { nyxd_url, .. }| {
            *nyxd_url == with_path(nyxd_url, "/") && Some(nyxd_url) != declared.as_ref()
        });
        let fallback = details.endpoints.is_empty().then(|| with_path(&first.nyxd_url, "/"));
        if let Some(url) = declared.or(fallback) {
            details.endpoints.insert(0, endpoint(url));
        }
        details.endpoints[0].api_url = first.api_url;
        for endpoint in &mut details.endpoints {
            endpoint.websocket_url.take_if(|url| *url != with_path(url, "/websocket") && *url != with_path(url, "/"));
        }
        let beside = details.endpoints.iter_mut().filter_map(|endpoint| endpoint.api_url.as_mut());
        let listed = details.nym_api_urls.iter_mut().chain(&mut details.nym_vpn_api_urls).flatten();
        for url in beside.chain(listed.map(|api| &mut api.url)).chain(&mut details.nym_vpn_api_url) {
            *url = with_path(url, url.path());
        }
        details
    }
}

/// The scheme, host and port of a URL, with this path.
fn with_path(url: &Url, path: &str) -> Url {
    let mut bare = url.clone();
    let _has_no_host = (bare.set_username(""), bare.set_password(None));
    bare.set_path(path);
    bare.set_query(None);
    bare.set_fragment(None);
    bare
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use crate::{KnownNetwork, Network};

    #[test]
    fn an_endpoint_that_may_hold_a_key_is_published_only_if_it_is_declared_public() {
        let mainnet = KnownNetwork::Mainnet.network();
        assert_eq!(mainnet.public_details(), mainnet.details);
        let own = "NYXD=https://paid.example/v2/KEY\nNYXD_WS=wss://paid.example/KEY\nNYM_API=https://me:KEY@api.example/api/?KEY";
        for (more, expected) in [
            (r#"NYXDS=["https://me:KEY@b.example","https://c.example/?KEY"]"#, "https://paid.example/"),
            (r#"NYXDS=["https://me:KEY@b.example","https://c.example"]"#, "https://c.example/"),
            ("NYXD_PUBLIC=https://c.example/nyx", "https://c.example/nyx"),
        ] {
            let network = Network::from_env_text(&format!("{own}\n{more}\n{}", mainnet.to_env_text())).unwrap();
            let details = network.public_details();
            assert_eq!(Vec::from_iter(details.endpoints.iter().map(|one| one.nyxd_url.as_str())), [expected]);
            assert_eq!(details.endpoints[0].api_url.as_ref().unwrap().as_str(), "https://api.example/api/");
            assert!(!serde_json::to_string(&details).unwrap().contains("KEY"));
        }
    }
}
