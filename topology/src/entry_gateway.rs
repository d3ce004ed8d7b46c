//! HTTP requests of a client to its own gateway, on the port for clients (`docs/protocol/topology.md` §7).

use std::net::SocketAddr;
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

    /// Whether the gateway takes queries about tickets. `None` if it is unreachable or overloaded.
    pub async fn takes_queries(&self) -> Option<bool> {
        match self.token().await {
            Err(TicketStatus::Unanswered) => None,
            token => Some(token.is_ok()),
        }
    }

    /// Whether the gateway knows this ticket as spent.
    pub async fn ticket_status(&self, ticket: TicketQuery) -> TicketStatus {
        self.ticket_status_with(ticket, || {}).await
    }

    /// The same. The serial number is sent only after the gateway has responded and `before_sending` has run.
    pub async fn ticket_status_with(&self, ticket: TicketQuery, before_sending: impl Fn()) -> TicketStatus {
        for attempt in 0..if ticket.challenge.is_some() { MAX_ATTEMPTS } else { 1 } {
            if attempt > 0 {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            let status = match self.token().await {
                Ok((token, origin)) => {
                    before_sending();
                    // Trying dead addresses again could outlast the token.
                    let (origin, request) = (std::slice::from_ref(origin), Request::Status(token, ticket));
                    self.request(origin, request, SpentQuery::status).await.map(|(status, _)| status)
                }
                Err(status) => Err(status),
            };
            match status {
                Err(TicketStatus::Unanswered) => {}
                Ok(status) | Err(status) => return status,
            }
        }
        TicketStatus::Unanswered
    }

    async fn token(&self) -> Result<(Token, &Url), TicketStatus> {
        self.request(&self.origins, Request::Token, SpentQuery::token).await
    }

    /// The error is `Unanswered` for every failure that a flood of the gateway or its proxy can cause, and `Unknown` for the others.
    async fn request<'a, T>(
        &self,
        origins: &'a [Url],
        request: Request,
        decode: fn(&SpentQuery, &[u8]) -> Option<T>,
    ) -> Result<(T, &'a Url), TicketStatus> {
        let identity = VerifyingKey::from_bytes(&self.identity).map_err(|_| TicketStatus::Unknown)?;
        let (query, body) = SpentQuery::new(&identity, request, &mut OsRng);
        for origin in origins {
            let Ok(url) = origin.join(SPENT_QUERY_PATH) else { continue };
            match send(self.http.post(url.clone()).timeout(TIMEOUT).body(body.clone())).await {
                Ok(response) if !is_overload(&url, request, response.status().as_u16()) => {
                    if let Ok(body) = read_body(response, MAX_RESPONSE_LENGTH).await {
                        return decode(&query, &body).zip(Some(origin)).ok_or(TicketStatus::Unknown);
                    }
                }
                Err(error) if error.is_timeout() || error.is_connect() => {}
                _ if request == Request::Token && self.has_only_websockets(url).await => {
                    return Err(TicketStatus::Unknown);
                }
                _ => {}
            }
        }
        Err(TicketStatus::Unanswered)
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
            http: Mirror::client(TIMEOUT, USER_AGENT).pool_idle_timeout(TIMEOUT).http1_only().build().ok()?,
        })
    }
}

fn is_overload(url: &Url, request: Request, status: u16) -> bool {
    // The user's own proxy may reach a gateway with a WebSocket and still fail these requests.
    let is_proxied = || url.scheme() == "http" && Proxy::for_destination(url.authority(), false).is_some();
    match (status, request) {
        (408 | 429, _) => true,
        (500 | 502..=504, Request::Token) => !is_proxied(),
        // With 503, the gateway says that it cannot tell.
        _ => matches!(status, 500 | 502 | 504),
    }
}
