//! HTTP requests of a client to its own gateway, on the port for clients (`docs/protocol/topology.md` §7).

use std::net::SocketAddr;
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use nym_api_requests::client::USER_AGENT;
use nym_io::http::{read_body, send};
use nym_node_requests::spent_query::{SPENT_QUERY_PATH, SpentQuery};
use rand::rngs::OsRng;
use url::Url;

use crate::mirror::Mirror;

const TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_LENGTH: usize = 256;

/// The one server that knows the client's address anyway.
#[derive(Clone, Debug)]
pub struct EntryGateway {
    pub(crate) identity: [u8; 32],
    http: reqwest::Client,
    /// They are tried in this order.
    origins: Vec<Url>,
}

impl EntryGateway {
    /// At the addresses of its `ws://` port.
    pub fn plain(identity: [u8; 32], addresses: &[SocketAddr]) -> Option<Self> {
        let origins = addresses.iter().filter_map(|address| format!("http://{address}/").parse().ok()).collect();
        Self::new(identity, origins)
    }

    /// At the host and port of its `wss://` endpoint.
    pub fn tls(identity: [u8; 32], host: &str, port: u16) -> Option<Self> {
        Self::new(identity, vec![format!("https://{}:{port}/", url::Host::parse(host).ok()?).parse().ok()?])
    }

    /// Whether the gateway knows this ticket as spent. `None` if it cannot tell, or does not answer.
    pub async fn is_spent(&self, serial: [u8; 48]) -> Option<bool> {
        let (query, request) = SpentQuery::new(&VerifyingKey::from_bytes(&self.identity).ok()?, &serial, &mut OsRng);
        for origin in &self.origins {
            let post = self.http.post(origin.join(SPENT_QUERY_PATH).ok()?).timeout(TIMEOUT).body(request.clone());
            if let Ok(response) = send(post).await {
                return query.is_spent(&read_body(response, MAX_RESPONSE_LENGTH).await.ok()?);
            }
        }
        None
    }

    pub(crate) fn mirrors(&self) -> Vec<Mirror> {
        let mirror = |origin: &Url| {
            let mut mirror = Mirror::new(self.http.clone(), &origin.join("api/").ok()?);
            mirror.is_own_gateway = true;
            Some(mirror)
        };
        self.origins.iter().filter_map(mirror).collect()
    }

    fn new(identity: [u8; 32], origins: Vec<Url>) -> Option<Self> {
        // A gateway closes a connection that was idle for ten seconds.
        Some(Self {
            identity,
            origins,
            http: Mirror::client(TIMEOUT, USER_AGENT).pool_idle_timeout(TIMEOUT).build().ok()?,
        })
    }
}
