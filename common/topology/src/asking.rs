//! Asking a node what it says of itself (`docs/protocol/nym-api.md` §4.2).
//!
//! Whoever bonds a node chooses where this connects to. So only the bonded host is asked, at the bonded port or the usual ones,
//! nothing is followed elsewhere, and addresses inside of anybody's network are left alone.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use nym_files::is_private;
use nym_io::http::{BodyError, read_body, send};
use nym_net::Route;
use nym_node_requests::{Announcement, Signed, SignedDescription, SignedHostInformation};
use nyxd_client::innermost;
use nyxd_client::mixnet::contract::types::NymNode;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use serde::de::DeserializeOwned;
use url::{Host, Url};

use crate::mirror::Mirror;

/// For a connection: those that are not there shall not hold up others.
const CONNECTION_PATIENCE: Duration = Duration::from_secs(2);
/// For one answer.
const ANSWER_PATIENCE: Duration = Duration::from_secs(5);
/// For all that is asked of a node.
const PATIENCE: Duration = Duration::from_secs(15);
/// Longest answer; what nodes say is below 1 KiB. All of it is in the lists, and nobody shall make them long.
const LONGEST_ANSWER: usize = 2 << 10;
/// The same for all that a node signs, with exits and VPN.
const LONGEST_ANNOUNCEMENT: usize = 3 << 10;
/// Most addresses of a node, and the longest name that a host can have.
const MOST_ADDRESSES: usize = 8;
const LONGEST_NAME: usize = 253;
/// Where nodes listen unless they are bonded with a port.
const USUAL_PORT: u16 = 8080;

/// Asks nodes.
#[derive(Debug)]
pub struct Asker {
    http: reqwest::Client,
    /// Any address will do.
    is_local: bool,
}

/// A node that answers.
#[derive(Clone, Debug)]
pub struct Found {
    /// Where it is asked for more.
    pub base: Url,
    /// What it says of addresses and keys. Nothing is checked yet.
    pub host: SignedHostInformation,
    /// Where it was when it said so.
    pub answered_from: Option<IpAddr>,
}

/// Why a node has no description.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum AskingError {
    #[error("'{0}' is neither a hostname nor a public IP address")]
    Host(String),
    #[error("{url} does not answer: {reason}")]
    Silent { url: String, reason: String },
    #[error("{url} returned more than {limit} bytes")]
    TooLong { url: String, limit: usize },
    #[error("{url} returned an unreadable response: {reason}")]
    Unreadable { url: String, reason: String },
    #[error("its description is not signed by its bonded identity key")]
    Forged,
    #[error("it announces no address, or one that is not public: {0:?}")]
    Addresses(Vec<IpAddr>),
    #[error("it does not answer within {} s", PATIENCE.as_secs())]
    Slow,
}

impl Asker {
    /// `program` is what nodes read in their logs. Nodes at addresses that are not of the public internet are asked, and believed,
    /// only in a network that is `local`.
    pub fn new(program: &str, is_local: bool) -> Self {
        Self::build(program, is_local, false)
    }

    /// The same for a user's questions to one node. They go through the user's proxy, if there is one.
    pub fn for_user(program: &str, is_local: bool, node: &NymNode) -> Self {
        let has_proxy = |place: &Url| nym_net::Proxy::for_destination(place.authority(), false).is_some();
        Self::build(program, is_local, places(node, is_local).iter().any(has_proxy))
    }

    fn build(program: &str, is_local: bool, uses_proxy: bool) -> Self {
        let mut http = Route::direct().http();
        if !uses_proxy {
            http = http
                .connect_timeout(CONNECTION_PATIENCE)
                .no_proxy()
                .dns_resolver(std::sync::Arc::new(Resolver { is_local }));
        }
        let http = http
            .timeout(ANSWER_PATIENCE)
            .redirect(reqwest::redirect::Policy::none())
            // Nodes are asked a few things in a row, and then nothing for minutes.
            .pool_idle_timeout(ANSWER_PATIENCE)
            // In a local network hundreds of nodes may share a process, and its file descriptors.
            .pool_max_idle_per_host(if is_local { 0 } else { usize::MAX })
            .user_agent(program)
            .build()
            .expect("these settings need nothing of the system");
        Self { http, is_local }
    }

    /// Gives somebody who asks a node as long as it may take for everything.
    ///
    /// # Errors
    /// [`AskingError::Slow`], and those of the questions.
    pub async fn patiently<T>(asking: impl Future<Output = Result<T, AskingError>>) -> Result<T, AskingError> {
        tokio::time::timeout(PATIENCE, asking).await.unwrap_or(Err(AskingError::Slow))
    }

    /// The first place that tells who is there.
    ///
    /// # Errors
    /// That of the first place, where nodes listen by default.
    pub async fn find(&self, node: &NymNode) -> Result<Found, AskingError> {
        let mut failure = None;
        for base in places(node, self.is_local) {
            match self.ask(LONGEST_ANSWER, &base, "host-information").await {
                Ok((host, answered_from)) => return Ok(Found { base, host, answered_from }),
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        Err(failure.unwrap_or_else(|| AskingError::Host(node.host.clone())))
    }

    /// A gateway as a server of the topology. Unlike questions between nodes, downloads go through the user's proxy.
    pub(crate) fn mirror(&self, node: &NymNode, request_timeout: Duration) -> Option<Mirror> {
        let place = places(node, self.is_local).into_iter().next()?;
        let mut http = Mirror::client(request_timeout, nym_api_requests::client::USER_AGENT, &Route::direct());
        // The resolver would refuse a proxy on this machine.
        if nym_net::Proxy::for_destination(place.authority(), false).is_none() {
            http = http.dns_resolver(std::sync::Arc::new(Resolver { is_local: self.is_local }));
        }
        Some(Mirror::new(http.build().ok()?, &place.join("api/").ok()?))
    }

    pub(crate) fn is_local(&self) -> bool {
        self.is_local
    }

    /// What a node's clock shows: the `Date` of an answer.
    pub async fn date(&self, node: &NymNode) -> Option<String> {
        for base in places(node, self.is_local) {
            if let Ok(answer) = send(self.http.get(format!("{base}api/v1/roles"))).await {
                return answer.headers().get("date")?.to_str().ok().map(str::to_owned);
            }
        }
        None
    }

    /// All that a node signs, and what it says there. Published nodes sign addresses and keys only.
    ///
    /// # Errors
    /// As [`Asker::verified`].
    pub async fn signed(&self, found: &Found, bonded: &str) -> Result<(SignedDescription, Announcement), AskingError> {
        let asked = self.get_up_to::<Signed<Announcement>>(LONGEST_ANNOUNCEMENT, &found.base, "announcement");
        if let Ok(announcement) = asked.await {
            let said = SignedDescription::Whole(announcement);
            if let Ok(announcement) = self.verified(&said, bonded) {
                return Ok((said, announcement));
            }
        }
        let said = SignedDescription::Host(found.host.clone());
        self.verified(&said, bonded).map(|announcement| (said, announcement))
    }

    /// What a node has signed with its bonded identity, if packets can go to where it says it is.
    ///
    /// # Errors
    /// [`AskingError::Forged`], [`AskingError::Addresses`], [`AskingError::Host`].
    pub fn verified(&self, said: &SignedDescription, bonded: &str) -> Result<Announcement, AskingError> {
        let said = identity(bonded).and_then(|identity| said.verified(&identity)).ok_or(AskingError::Forged)?;
        let addresses = &said.host.ip_address;
        let is_long = addresses.len() > MOST_ADDRESSES;
        if addresses.is_empty() || is_long || !addresses.iter().all(|address| is_allowed(*address, self.is_local)) {
            return Err(AskingError::Addresses(addresses.clone()));
        }
        if let Some(name) = said.host.hostname.as_ref().filter(|name| name.len() > LONGEST_NAME) {
            return Err(AskingError::Host(name.clone()));
        }
        Ok(said)
    }

    /// A short answer.
    ///
    /// # Errors
    /// Silence, and answers of another form.
    pub async fn get<T: DeserializeOwned>(&self, base: &Url, route: &str) -> Result<T, AskingError> {
        self.get_up_to(LONGEST_ANSWER, base, route).await
    }

    /// An answer of so many bytes at most.
    ///
    /// # Errors
    /// As [`Asker::get`].
    pub async fn get_up_to<T: DeserializeOwned>(
        &self,
        limit: usize,
        base: &Url,
        route: &str,
    ) -> Result<T, AskingError> {
        self.ask(limit, base, route).await.map(|(answer, _)| answer)
    }

    /// An answer and where it came from.
    async fn ask<T: DeserializeOwned>(
        &self,
        limit: usize,
        base: &Url,
        route: &str,
    ) -> Result<(T, Option<IpAddr>), AskingError> {
        let url = format!("{base}api/v1/{route}");
        let silent = |error: reqwest::Error| AskingError::Silent { url: url.clone(), reason: innermost(&error) };
        let response = send(self.http.get(&url)).await.map_err(silent)?.error_for_status().map_err(silent)?;
        let from = response.remote_addr().map(|address| address.ip().to_canonical());
        let answer = read_body(response, limit).await.map_err(|error| match error {
            BodyError::TooLong(limit) => AskingError::TooLong { url: url.clone(), limit },
            BodyError::Transport(error) => silent(error),
        })?;
        let answer = serde_json::from_slice(&answer);
        answer.map(|answer| (answer, from)).map_err(|error| AskingError::Unreadable { url, reason: error.to_string() })
    }
}

/// The key that a node is bonded with.
pub(crate) fn identity(bonded: &str) -> Option<[u8; 32]> {
    let mut identity = [0; 32];
    (bs58::decode(bonded).onto(&mut identity) == Ok(identity.len())).then_some(identity)
}

/// Where a bonded node may answer.
fn places(node: &NymNode, is_local: bool) -> Vec<Url> {
    let host = match node.host.parse() {
        Ok(IpAddr::V4(address)) => Ok(Host::Ipv4(address)),
        Ok(IpAddr::V6(address)) => Ok(Host::Ipv6(address)),
        // Also reads addresses in other spellings.
        Err(_) => Host::parse(&node.host),
    };
    let host = match host {
        Ok(Host::Ipv4(address)) if !is_allowed(address.into(), is_local) => return Vec::new(),
        Ok(Host::Ipv6(address)) if !is_allowed(address.into(), is_local) => return Vec::new(),
        Ok(host) => host,
        Err(_) => return Vec::new(),
    };
    let places = match node.custom_http_port {
        Some(port) => vec![format!("http://{host}:{port}/")],
        None => vec![format!("http://{host}:{USUAL_PORT}/"), format!("https://{host}/"), format!("http://{host}/")],
    };
    places.iter().filter_map(|place| place.parse().ok()).collect()
}

/// Whether nodes may be at an address: one of the public internet, or a private one in a network that `is_local`.
pub fn is_allowed(address: IpAddr, is_local: bool) -> bool {
    let address = address.to_canonical();
    let is_nowhere = match address {
        // This network, protocol assignments, benchmarks, reserved.
        IpAddr::V4(address) => {
            matches!(address.octets(), [0, ..] | [192, 0, 0, _] | [198, 18 | 19, ..] | [224..=255, ..])
        }
        // Outside of 2000::/3 nothing is public, and 2002::/16 stands for IPv4 addresses of any kind.
        IpAddr::V6(address) => {
            let first = address.segments()[0];
            first == 0x2002 || (first & 0xe000 != 0x2000 && !is_private(address.into()))
        }
    };
    !is_nowhere && (is_local || !is_private(address))
}

/// The process's, without addresses that nobody may have this service connect to.
struct Resolver {
    is_local: bool,
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let is_local = self.is_local;
        Box::pin(async move {
            // The port is that of the URL.
            let found = nym_net::fronting::lookup(name.as_str(), 0).await?.into_iter();
            let allowed: Vec<SocketAddr> = found.filter(|found| is_allowed(found.ip(), is_local)).collect();
            if allowed.is_empty() {
                return Err("the hostname has no public IP address".into());
            }
            let allowed: Addrs = Box::new(allowed.into_iter());
            Ok(allowed)
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use ed25519_dalek::SigningKey;
    use nym_node_requests::{HostInformation, HostKeys, SphinxPublicKey};

    use super::*;

    fn said_by(identity: &SigningKey, named: &SigningKey, address: &str) -> SignedHostInformation {
        let public_key = [7; 32];
        let keys = HostKeys {
            ed25519_identity: named.verifying_key().to_bytes(),
            x25519_sphinx: public_key,
            primary_x25519_sphinx_key: SphinxPublicKey { rotation_id: 0, public_key },
            pre_announced_x25519_sphinx_key: None,
            x25519_versioned_noise: None,
        };
        let host = HostInformation { ip_address: vec![address.parse().unwrap()], hostname: None, keys };
        Signed::new(host, identity)
    }

    #[tokio::test]
    async fn a_silent_node_is_reported_at_its_default_port() {
        let node = NymNode { host: "127.0.0.77".to_owned(), custom_http_port: None, identity_key: String::new() };
        let error = Asker::new("test", true).find(&node).await.err().unwrap().to_string();
        assert!(error.starts_with("http://127.0.0.77:8080/"), "{error}");
    }

    #[test]
    fn only_the_bonded_identity_speaks_for_a_node() {
        let (bonded, other) = (SigningKey::from_bytes(&[1; 32]), SigningKey::from_bytes(&[2; 32]));
        let name = bs58::encode(bonded.verifying_key()).into_string();
        let check = |said, is_local| Asker::new("test", is_local).verified(&SignedDescription::Host(said), &name);
        assert!(check(said_by(&bonded, &bonded, "203.0.113.7"), false).is_ok());
        for forged in [said_by(&other, &bonded, "203.0.113.7"), said_by(&other, &other, "203.0.113.7")] {
            assert!(matches!(check(forged, false), Err(AskingError::Forged)));
        }
        let mut changed = said_by(&bonded, &bonded, "203.0.113.7");
        changed.data.ip_address = vec!["203.0.113.8".parse().unwrap()];
        assert!(matches!(check(changed, false), Err(AskingError::Forged)));
        let inside = said_by(&bonded, &bonded, "10.0.0.7");
        assert!(matches!(check(inside.clone(), false), Err(AskingError::Addresses(_))));
        assert!(check(inside, true).is_ok());
    }

    #[test]
    fn nodes_are_asked_at_the_bonded_host_only() {
        let asked = |host: &str, custom_http_port| {
            let node = NymNode { host: host.into(), custom_http_port, identity_key: String::new() };
            places(&node, false).iter().map(Url::to_string).collect::<Vec<_>>()
        };
        let usual = ["http://node.example:8080/", "https://node.example/", "http://node.example/"];
        assert_eq!(asked("node.example", None), usual);
        assert_eq!(asked("203.0.113.7", Some(9000)), ["http://203.0.113.7:9000/"]);
        assert_eq!(asked("2606:4700::1", Some(9000)), ["http://[2606:4700::1]:9000/"]);
        let elsewhere = ["127.0.0.1", "0x7f.1", "::1", "::ffff:10.0.0.1", "169.254.169.254", "0.0.0.0"];
        for host in elsewhere.into_iter().chain(["a.example:22/", "a.example/x?", "user@a.example", "a b", ""]) {
            assert!(asked(host, Some(9000)).is_empty(), "{host}");
        }
    }
}
