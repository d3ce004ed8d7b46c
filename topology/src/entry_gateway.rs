//! HTTP requests of a client to its own gateway, on the port for clients (`docs/protocol/topology.md` §7).

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use nym_api_requests::client::USER_AGENT;
use nym_io::http::{read_body, send};
use nym_node_requests::spent_query::{Request, SPENT_QUERY_PATH, SpentQuery, TicketQuery, TicketStatus, Token};
use nyxd_client::Proxy;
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
    /// From then on it is known to take queries, and only its own encrypted responses count.
    has_sent_token: Arc<AtomicBool>,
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

    /// It has sent a token before, so a response that says otherwise is forged.
    pub fn expect_queries(&self) {
        self.has_sent_token.store(true, Ordering::Relaxed);
    }

    /// Whether the gateway takes queries about tickets. `None` if it is unreachable or overloaded.
    pub async fn takes_queries(&self) -> Option<bool> {
        match self.token().await {
            Err(TicketStatus::Unanswered) => None,
            token => Some(token.is_ok()),
        }
    }

    /// Whether the gateway knows this ticket as spent.
    pub async fn ticket_status(&self, ticket: TicketQuery) -> TicketStatus {
        self.ticket_status_with(ticket, || true).await
    }

    /// The same. The serial number is sent only after the gateway has responded and `may_send` has returned true.
    pub async fn ticket_status_with(&self, ticket: TicketQuery, may_send: impl Fn() -> bool) -> TicketStatus {
        for attempt in 0..if ticket.challenge.is_some() { MAX_ATTEMPTS } else { 1 } {
            if attempt > 0 {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            let (token, origin) = match self.token().await {
                Ok(token) => token,
                Err(TicketStatus::Unanswered) => continue,
                Err(status) => return status,
            };
            if !may_send() {
                break;
            }
            if let Some(status) = self.status(origin, Request::Status(token, ticket)).await {
                return status;
            }
        }
        TicketStatus::Unanswered
    }

    async fn token(&self) -> Result<(Token, &Url), TicketStatus> {
        let token = self.request_token().await;
        let takes_queries = self.has_sent_token.fetch_or(token.is_ok(), Ordering::Relaxed);
        token.map_err(|status| if takes_queries { TicketStatus::Unanswered } else { status })
    }

    /// The error is `Unanswered` for every failure that a flood of the gateway or its proxy can cause, and `Unknown` for the others.
    async fn request_token(&self) -> Result<(Token, &Url), TicketStatus> {
        for origin in &self.origins {
            let (query, request) = self.request(origin, Request::Token).ok_or(TicketStatus::Unknown)?;
            match send(request).await {
                Ok(response) if !is_overload(origin, response.status().as_u16()) => {
                    if let Ok(body) = read_body(response, MAX_RESPONSE_LENGTH).await {
                        return query.token(&body).zip(Some(origin)).ok_or(TicketStatus::Unknown);
                    }
                }
                Err(error) if error.is_timeout() || error.is_connect() => {}
                _ if self.has_only_websockets(origin.clone()).await => return Err(TicketStatus::Unknown),
                _ => {}
            }
        }
        Err(TicketStatus::Unanswered)
    }

    /// From the origin that has sent the token, because trying dead addresses again could outlast it.
    async fn status(&self, origin: &Url, request: Request) -> Option<TicketStatus> {
        let (query, request) = self.request(origin, request)?;
        query.status(&read_body(send(request).await.ok()?, MAX_RESPONSE_LENGTH).await.ok()?)
    }

    fn request(&self, origin: &Url, request: Request) -> Option<(SpentQuery, reqwest::RequestBuilder)> {
        let (query, body) = SpentQuery::new(&VerifyingKey::from_bytes(&self.identity).ok()?, request, &mut OsRng);
        Some((query, self.http.post(origin.join(SPENT_QUERY_PATH).ok()?).timeout(TIMEOUT).body(body)))
    }

    /// Older and upstream gateways close the connection after a query, as an overloaded one may. Only they open a WebSocket on this path.
    async fn has_only_websockets(&self, mut url: Url) -> bool {
        url.set_path("/api/v1/topology/proof");
        let upgrade =
            self.http.get(url).timeout(TIMEOUT).header("connection", "upgrade").header("upgrade", "websocket");
        let upgrade =
            upgrade.header("sec-websocket-version", "13").header("sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA==");
        send(upgrade).await.is_ok_and(|response| response.status() == reqwest::StatusCode::SWITCHING_PROTOCOLS)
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
            has_sent_token: Arc::default(),
            http: Mirror::client(TIMEOUT, USER_AGENT).pool_idle_timeout(TIMEOUT).http1_only().build().ok()?,
        })
    }
}

fn is_overload(url: &Url, status: u16) -> bool {
    // The user's own proxy may reach a gateway with a WebSocket and still fail these requests.
    let is_proxied = || url.scheme() == "http" && Proxy::for_destination(url.authority(), false).is_some();
    matches!(status, 408 | 429) || matches!(status, 500 | 502..=504) && !is_proxied()
}
