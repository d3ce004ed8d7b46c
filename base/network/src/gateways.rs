//! The gateways through which a new client reaches the network's servers (`docs/protocol/relay.md`).
//!
//! Like the trust anchor, the list travels in the fragment of each endpoint's URL.

use std::fmt;
use std::str::FromStr;

use url::{Host, Url};

use crate::{NymNetworkDetails, fragment};

const FIELD: &str = "gateways";
const MAX_GATEWAYS: usize = 32;

/// A gateway's port for clients, written as `ws://IDENTITY@HOST:PORT` or `wss://IDENTITY@HOST:PORT`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListedGateway {
    /// Its ed25519 identity key.
    pub identity: [u8; 32],
    /// Its name or IP address.
    pub host: Host,
    /// Its port for clients.
    pub port: u16,
    /// Whether that port takes TLS.
    pub uses_tls: bool,
}

/// Text that is no list of [`ListedGateway`]s.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected up to {MAX_GATEWAYS} gateways, separated by commas, each as ws://IDENTITY@HOST:PORT or wss://IDENTITY@HOST:PORT"
)]
#[non_exhaustive]
pub struct InvalidGateway;

impl ListedGateway {
    /// The gateway with this identity key and port for clients.
    pub fn new(identity: [u8; 32], host: Host, port: u16, uses_tls: bool) -> Self {
        Self { identity, host, port, uses_tls }
    }
}

impl FromStr for ListedGateway {
    type Err = InvalidGateway;

    fn from_str(text: &str) -> Result<Self, InvalidGateway> {
        let read = || {
            let url = Url::parse(text.trim()).ok().filter(|url| matches!(url.scheme(), "ws" | "wss"))?;
            let is_bare = url.path() == "/" && url.query().or(url.fragment()).or(url.password()).is_none();
            let mut identity = [0; 32];
            let is_key = bs58::decode(url.username()).onto(&mut identity) == Ok(32);
            let host = url.host().filter(|_| is_bare && is_key)?.to_owned();
            let is_plain = !host.to_string().contains([',', '&', '"', '`']);
            is_plain.then_some(Self::new(identity, host, url.port_or_known_default()?, url.scheme() == "wss"))
        };
        read().ok_or(InvalidGateway)
    }
}

impl fmt::Display for ListedGateway {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (scheme, identity) = (if self.uses_tls { "wss" } else { "ws" }, bs58::encode(self.identity).into_string());
        write!(f, "{scheme}://{identity}@{}:{}", self.host, self.port)
    }
}

impl NymNetworkDetails {
    /// Makes clients send their requests through a gateway, starting with one of these. An empty list makes them go direct.
    #[must_use]
    pub fn with_gateways(mut self, gateways: &[ListedGateway]) -> Self {
        let list = Some(to_text(&gateways[..gateways.len().min(MAX_GATEWAYS)])).filter(|list| !list.is_empty());
        self.endpoints.iter_mut().for_each(|endpoint| fragment::set(&mut endpoint.nyxd_url, FIELD, list.as_deref()));
        self
    }

    /// The gateways for a client's first start. A network that lists none is one whose gateways cannot relay.
    pub fn gateways(&self) -> Vec<ListedGateway> {
        let read = |endpoint: &crate::ValidatorDetails| parse(fragment::get(&endpoint.nyxd_url, FIELD)?).ok();
        self.endpoints.iter().find_map(read).unwrap_or_default()
    }
}

pub(crate) fn parse(list: &str) -> Result<Vec<ListedGateway>, InvalidGateway> {
    let gateways: Vec<ListedGateway> = list.split(',').map(str::parse).collect::<Result<_, _>>()?;
    if gateways.len() > MAX_GATEWAYS { Err(InvalidGateway) } else { Ok(gateways) }
}

pub(crate) fn to_text(gateways: &[ListedGateway]) -> String {
    gateways.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use crate::{Network, Overrides};

    #[test]
    fn gateways_travel_beside_the_trust_anchor_and_leave_no_trace_in_plain_urls() {
        let plain = Network::local("https://rpc.example/", "https://api.example/").unwrap();
        let (text, key) = (plain.to_env_text(), bs58::encode([7; 32]).into_string());
        let list = format!("ws://{key}@[2001:db8::1]:9000,wss://{key}@gateway.example:443");
        let anchor = format!("NYXD_TRUST_ANCHOR=12:{}", "AB".repeat(32));
        let mut network = Network::from_env_text(&format!("{anchor}\n{text}NYM_GATEWAYS={list}\n")).unwrap();
        assert_eq!(Network::from_env_text(&network.to_env_text()).unwrap(), network);
        assert_eq!(network.details.clone().without_trust_anchor(), plain.details);

        Overrides { nyxd_url: Some("https://own.example".into()), ..Overrides::default() }.apply(&mut network).unwrap();
        assert_eq!(super::to_text(&network.details.gateways()), list);
        assert_eq!(network.details.trust_anchor().map(|anchor| anchor.height), Some(12));

        for wrong in ["ws://1.2.3.4:9000".to_owned(), format!("https://{key}@host"), format!("ws://{key}@host/path")] {
            let error = Network::from_env_text(&format!("{text}NYM_GATEWAYS={wrong}\n")).unwrap_err().to_string();
            assert!(error.starts_with("NYM_GATEWAYS=") && error.contains("ws://IDENTITY@HOST:PORT"), "{error}");
        }
    }
}
