//! HTTP requests of a client to its own gateway, on the port for clients (`docs/protocol/topology.md` §7).

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use nym_api_requests::client::USER_AGENT;
use nym_io::http::{read_body, send};
use nym_node_requests::spent_query::{SPENT_QUERY_PATH, SpentQuery, TicketQuery, TicketStatus};
use rand::rngs::OsRng;
use url::Url;

use crate::mirror::Mirror;

const TIMEOUT: Duration = Duration::from_secs(5);
/// For a query with a challenge, without whose answer the client does not pay.
const MAX_ATTEMPTS: usize = 3;
const RETRY_DELAY: Duration = Duration::from_secs(3);
/// Enough for the attestations of 300 signers.
const MAX_RESPONSE_LENGTH: usize = 32 * 1024;

/// The one server that knows the client's address anyway.
#[derive(Clone, Debug)]
pub struct EntryGateway {
    pub(crate) identity: [u8; 32],
    http: reqwest::Client,
    /// They are tried in this order.
    origins: Vec<Url>,
    has_answered: Arc<AtomicBool>,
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

    /// Its identity key, in base58.
    pub fn identity(&self) -> String {
        bs58::encode(self.identity).into_string()
    }

    /// Whether the gateway answers queries about tickets, or has done so as `earlier`.
    pub async fn probe(&self, earlier: Option<&Self>) -> bool {
        if earlier
            .is_some_and(|earlier| earlier.identity == self.identity && earlier.has_answered.load(Ordering::Relaxed))
        {
            self.has_answered.store(true, Ordering::Relaxed);
            return true;
        }
        // No ticket has this serial number.
        self.query(TicketQuery { serial: [0; 48], challenge: None }).await != TicketStatus::Unknown
    }

    /// Whether the gateway knows this ticket as spent.
    pub async fn ticket_status(&self, ticket: TicketQuery) -> TicketStatus {
        for _ in 1..MAX_ATTEMPTS {
            match self.query(ticket).await {
                TicketStatus::Unanswered if ticket.challenge.is_some() => tokio::time::sleep(RETRY_DELAY).await,
                status => return status,
            }
        }
        self.query(ticket).await
    }

    async fn query(&self, ticket: TicketQuery) -> TicketStatus {
        let Ok(identity) = VerifyingKey::from_bytes(&self.identity) else { return TicketStatus::Unknown };
        let (query, request) = SpentQuery::new(&identity, ticket, &mut OsRng);
        for url in self.origins.iter().filter_map(|origin| origin.join(SPENT_QUERY_PATH).ok()) {
            if let Ok(response) = send(self.http.post(url).timeout(TIMEOUT).body(request.clone())).await
                // Strangers can overload the gateway or its proxy.
                && !matches!(response.status().as_u16(), 429 | 502 | 504)
                && let Ok(body) = read_body(response, MAX_RESPONSE_LENGTH).await
            {
                let status = query.status(&body);
                self.has_answered.fetch_or(status.is_some(), Ordering::Relaxed);
                return status.unwrap_or(TicketStatus::Unknown);
            }
        }
        if self.has_answered.load(Ordering::Relaxed) { TicketStatus::Unanswered } else { TicketStatus::Unknown }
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
            has_answered: Arc::default(),
            http: Mirror::client(TIMEOUT, USER_AGENT).pool_idle_timeout(TIMEOUT).build().ok()?,
        })
    }
}
