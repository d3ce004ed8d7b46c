//! Where a tunnel may lead. These decisions do no I/O.

use std::net::IpAddr;

use nym_exits::Policy;
use nym_files::Reach;
use nym_network::{ApiUrl, NymNetworkDetails, ValidatorDetails};
use nym_topology::is_allowed;
use url::{Host, Url, form_urlencoded};

use crate::config::Config;

/// The server that a client names.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Destination {
    pub(super) host: Host,
    pub(super) port: u16,
}

/// What a server speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transport {
    Tls,
    Plain,
}

impl Destination {
    /// Reads `to=HOST:PORT`.
    pub(super) fn from_query(query: &str) -> Option<Self> {
        let (_, value) = form_urlencoded::parse(query.as_bytes()).find(|(name, _)| name == "to")?;
        let (host, port) = value.rsplit_once(':')?;
        Some(Self { host: Host::parse(host).ok()?, port: port.parse().ok()? })
    }

    fn of(url: &Url) -> Option<Self> {
        Some(Self { host: url.host()?.to_owned(), port: url.port_or_known_default()? })
    }
}

/// What a node knows of a network whose file it lacks.
pub(crate) fn network_of(config: &Config) -> NymNetworkDetails {
    let endpoint = |url: &Url| ValidatorDetails { nyxd_url: url.clone(), websocket_url: None, api_url: None };
    let endpoints = config.chain.iter().flat_map(|chain| &chain.endpoints).map(endpoint).collect();
    let nym_apis = config.nym_apis.iter().cloned().map(ApiUrl::plain).collect();
    NymNetworkDetails { endpoints, nym_api_urls: Some(nym_apis), ..NymNetworkDetails::new("") }
}

/// `None` unless the destination is one of the `servers` that clients may use.
pub(super) fn decide<'a>(
    servers: impl IntoIterator<Item = &'a Url>,
    is_local: bool,
    destination: &Destination,
) -> Option<Transport> {
    servers.into_iter().filter(|url| Destination::of(url).as_ref() == Some(destination)).find_map(|url| {
        let has_credentials = !url.username().is_empty() || url.password().is_some();
        match (url.scheme(), Reach::of_host(url.host_str()?)) {
            _ if has_credentials => None,
            ("https", Reach::Everybody) => Some(Transport::Tls),
            ("https", _) if is_local => Some(Transport::Tls),
            ("http", _) if is_local => Some(Transport::Plain),
            _ => None,
        }
    })
}

/// Whether a server's name may lead to this address. The `guard` closes what an exit closes; a test network has none.
/// Of this machine's addresses it leaves the public ones that are `opened`.
pub(super) fn may_connect(address: IpAddr, guard: Option<&Policy>, opened: &[IpAddr]) -> bool {
    let passes = |guard: &Policy| opened.contains(&address) || guard.check(address, None).is_ok();
    is_allowed(address, guard.is_none()) && guard.is_none_or(passes)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_exits::policy::ExitPolicy;
    use nym_net::listed_servers;

    use super::*;

    #[test]
    fn only_the_networks_public_https_servers_are_allowed() {
        let url = |text: &str| Url::parse(text).unwrap();
        let endpoint = |rpc: &str| ValidatorDetails::parse(rpc, None, None).unwrap();
        let network = NymNetworkDetails {
            endpoints: vec![
                ValidatorDetails::parse("https://rpc.example/#a=1", Some("https://beside.example"), None).unwrap(),
                endpoint("https://user:secret@paid.example"),
                endpoint("http://plain.example:26657"),
                endpoint("https://10.0.0.7"),
                endpoint("https://localhost:26657"),
                endpoint("http://127.0.0.1:26657"),
            ],
            nym_api_urls: Some(vec![ApiUrl {
                url: url("https://api.example:8443/api/"),
                front_hosts: Some(vec!["front.example".into()]),
            }]),
            nym_vpn_api_url: Some(url("https://proxy.example")),
            nym_vpn_api_urls: Some(vec![ApiUrl::plain(url("https://[2a00::1]"))]),
            ..NymNetworkDetails::new("test")
        };
        let (tls, plain) = (Some(Transport::Tls), Some(Transport::Plain));
        for (to, on_public, on_local) in [
            ("rpc.example:443", tls, tls),
            ("RPC.example%3A443", tls, tls),
            ("beside.example:443", tls, tls),
            ("api.example:8443", tls, tls),
            ("proxy.example:443", tls, tls),
            ("%5B2a00%3A0%3A%3A1%5D%3A443", tls, tls),
            ("rpc.example:22", None, None),
            ("api.example:443", None, None),
            ("sub.rpc.example:443", None, None),
            ("front.example:443", None, None),
            ("paid.example:443", None, None),
            ("127.0.0.1:22", None, None),
            ("plain.example:26657", None, plain),
            ("127.0.0.1:26657", None, plain),
            ("10.0.0.7:443", None, tls),
            ("localhost:26657", None, tls),
        ] {
            let destination = Destination::from_query(&format!("to={to}")).unwrap();
            let decided = [false, true].map(|is_local| decide(listed_servers(&network), is_local, &destination));
            assert_eq!(decided, [on_public, on_local], "{to}");
        }
        for malformed in ["", "to=", "to=rpc.example", "to=rpc.example:65536", "to=::1:443", "to=a/b:1", "t=a:1"] {
            assert_eq!(Destination::from_query(malformed), None, "{malformed}");
        }
    }

    #[test]
    fn a_name_leads_neither_into_a_private_network_nor_to_this_machine() {
        let own: [IpAddr; 2] = ["11.0.0.1", "2a00::1"].map(|text| text.parse().unwrap());
        let guard = Policy::new(ExitPolicy::open()).on_machine(&own);
        for (address, on_public, on_local) in [
            ("11.0.0.2", true, true),
            ("2a00:1::1", true, true),
            ("11.0.0.1", false, true),
            ("2a00::2", false, true),
            ("127.0.0.1", false, true),
            ("10.0.0.7", false, true),
            ("169.254.0.1", false, true),
            ("fd00::1", false, true),
            ("::ffff:10.0.0.7", false, true),
            ("64:ff9b::a00:7", false, false),
            ("0.0.0.0", false, false),
        ] {
            let decided = [Some(&guard), None].map(|guard| may_connect(address.parse().unwrap(), guard, &[]));
            assert_eq!(decided, [on_public, on_local], "{address}");
        }
        let opened: [IpAddr; 3] = ["11.0.0.1", "127.0.0.1", "10.0.0.7"].map(|text| text.parse().unwrap());
        assert_eq!(opened.map(|address| may_connect(address, Some(&guard), &opened)), [true, false, false]);
        assert!(!may_connect(own[1], Some(&guard), &opened));
    }
}
