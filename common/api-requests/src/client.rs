//! The typed client: one API, every request with a deadline, every answer with a limit.

use std::time::Duration;

use futures::future::BoxFuture;
use nym_ecash::{BlindedSignature, EcashDay, VerificationKeyAuth};
use nym_io::http::{BodyError, read_body};
use nym_net::Route;
use reqwest::{Method, RequestBuilder, Response, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;
use url::{Position, Url};

use crate::ecash::{
    BatchRedeemTicketsBody, BatchRedeemTicketsResponse, BlindSignRequestBody, BlindedSignatureResponse,
    CoinIndicesSignaturesResponse, ExpirationDateSignaturesResponse, PresentedTicket, VerificationKeyResponse,
    VerifyEcashTicketBody, VerifyEcashTicketResponse,
};
use crate::error::{CONSUMED_HEADER, ERROR_CODE_HEADER, PAYABLE_HEADER, ServerError};
use crate::filter::{MAX_SEGMENT_LENGTH, ShardKind, SpentTicketsStatus};
use crate::issued::{
    IssuedTicketbooksChallengeCommitmentResponseBody, IssuedTicketbooksCountResponse,
    IssuedTicketbooksDataResponseBody, IssuedTicketbooksForCountResponse, IssuedTicketbooksForResponseBody,
    IssuedTicketbooksOnCountResponse, IssuedTicketbooksRequestBody, SignerStatusBody,
};
use crate::payee::PayeeStatement;
use crate::signed::SignedMessage;

/// What APIs are told of a program that says nothing else.
pub const USER_AGENT: &str = nym_io::http::USER_AGENT;
/// Longest answer that is read. The largest, a hundred issued ticketbooks, is about 70 KiB.
const MAX_ANSWER: usize = 4 << 20;
/// Longest text of a refusal that is kept. The longest names a hundred tickets.
const MAX_MESSAGE: usize = 8000;
/// Retries of one request in a long download, and the longest pause before each.
const MAX_RETRIES: usize = 3;
const MAX_RETRY_AFTER: Duration = Duration::from_secs(10);

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The client cannot be built.
    #[error("cannot build an HTTP client: {0}")]
    Build(String),
    /// No connection, or none in time. Whether a request arrived is unknown; all of them can be sent again.
    #[error("{url} does not answer: {reason}")]
    Transport {
        /// What was asked.
        url: String,
        /// The transport's words.
        reason: String,
        /// Whether the deadline has passed.
        is_timeout: bool,
    },
    /// The server refused.
    #[error(transparent)]
    Server(#[from] Box<ServerError>),
    /// The answer is longer than any should be.
    #[error("{url} answered more than {limit} bytes")]
    TooLong {
        /// What was asked.
        url: String,
        /// The limit.
        limit: usize,
    },
    /// The answer is of another form than promised.
    #[error("{url} returned an invalid response: {reason}")]
    Decode {
        /// What was asked.
        url: String,
        /// What is wrong.
        reason: String,
    },
}

impl ClientError {
    /// The server's refusal, if it was one.
    pub fn server(&self) -> Option<&ServerError> {
        match self {
            Self::Server(error) => Some(error),
            _ => None,
        }
    }

    /// The status of that refusal.
    pub fn status_code(&self) -> Option<StatusCode> {
        StatusCode::from_u16(self.server()?.status).ok()
    }

    /// Whether the server does not have the route, as with upstream's nym-api.
    pub fn is_unknown_route(&self) -> bool {
        self.server().is_some_and(|error| error.status == 404 && error.code.is_none())
    }

    /// Whether the answer has not come in time.
    pub fn is_timeout(&self) -> bool {
        matches!(self, Self::Transport { is_timeout: true, .. })
    }
}

type Result<T> = std::result::Result<T, ClientError>;

/// A client of one nym-api. Clones share connections.
#[derive(Clone, Debug)]
pub struct NymApiClient {
    http: reqwest::Client,
    base: Url,
}

impl NymApiClient {
    /// With a deadline of ten seconds per request.
    ///
    /// # Errors
    /// [`ClientError::Build`].
    pub fn new(base: Url, route: &Route) -> Result<Self> {
        Self::with_timeout(base, Duration::from_secs(10), route)
    }

    /// With a deadline of one's own.
    ///
    /// # Errors
    /// [`ClientError::Build`].
    pub fn with_timeout(base: Url, timeout: Duration, route: &Route) -> Result<Self> {
        let http = http_client(timeout, route)?;
        Ok(Self::over(http, base))
    }

    /// Over connections that several clients share; their deadline is that of `http` (see [`http_client`]).
    pub fn over(http: reqwest::Client, mut base: Url) -> Self {
        // `join` replaces the last segment of a path without a closing slash.
        if !base.path().ends_with('/') {
            base.set_path(&format!("{}/", base.path()));
        }
        Self { http, base }
    }

    /// The API's address.
    pub fn base(&self) -> &Url {
        &self.base
    }

    /// The master key of a generation, the one in service by default.
    ///
    /// # Errors
    /// As every question of this type: [`ClientError`].
    pub async fn master_verification_key(&self, epoch_id: Option<u64>) -> Result<VerificationKeyAuth> {
        let query = epoch(epoch_id);
        Ok(self.get::<VerificationKeyResponse>("v1/ecash/master-verification-key", &query).await?.key)
    }

    /// The quorum's expiration-date signatures.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn aggregated_expiration_date_signatures(
        &self,
        expiration: Option<EcashDay>,
        epoch_id: Option<u64>,
    ) -> Result<ExpirationDateSignaturesResponse> {
        self.get("v1/ecash/aggregated-expiration-date-signatures", &date_and_epoch(expiration, epoch_id)).await
    }

    /// The quorum's coin-index signatures.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn aggregated_coin_indices_signatures(
        &self,
        epoch_id: Option<u64>,
    ) -> Result<CoinIndicesSignaturesResponse> {
        self.get("v1/ecash/aggregated-coin-indices-signatures", &epoch(epoch_id)).await
    }

    /// One signer's expiration-date signatures.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn partial_expiration_date_signatures(
        &self,
        expiration: Option<EcashDay>,
        epoch_id: Option<u64>,
    ) -> Result<ExpirationDateSignaturesResponse> {
        self.get("v1/ecash/partial-expiration-date-signatures", &date_and_epoch(expiration, epoch_id)).await
    }

    /// One signer's coin-index signatures.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn partial_coin_indices_signatures(
        &self,
        epoch_id: Option<u64>,
    ) -> Result<CoinIndicesSignaturesResponse> {
        self.get("v1/ecash/partial-coin-indices-signatures", &epoch(epoch_id)).await
    }

    /// Has a request signed with the keys of a generation, and with no others. The same request gets the same answer for ever: keep it
    /// with its secrets, also if the keys change.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn blind_sign_with(&self, epoch_id: u64, body: &BlindSignRequestBody) -> Result<BlindedSignature> {
        let route = format!("v1/ecash/blind-sign?keeps_request=true&epoch_id={epoch_id}");
        Ok(self.post::<_, BlindedSignatureResponse>(&route, body).await?.blinded_signature)
    }

    /// The same with whichever keys are in service. Upstream's signers refuse this for ten minutes after a ceremony.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn blind_sign(&self, body: &BlindSignRequestBody) -> Result<BlindedSignature> {
        let route = "v1/ecash/blind-sign?keeps_request=true";
        Ok(self.post::<_, BlindedSignatureResponse>(route, body).await?.blinded_signature)
    }

    /// Has a spent ticket verified and recorded.
    ///
    /// # Errors
    /// [`ClientError`]; a ticket that is not accepted is no error of this kind.
    pub async fn verify_ecash_ticket(&self, body: &VerifyEcashTicketBody) -> Result<VerifyEcashTicketResponse> {
        self.post("v1/ecash/verify-ecash-ticket", body).await
    }

    /// The same, with what the signer tells beside its verdict.
    ///
    /// # Errors
    /// [`ClientError`]; a ticket that is not accepted is no error of this kind.
    pub async fn present_ecash_ticket(&self, body: &VerifyEcashTicketBody) -> Result<PresentedTicket> {
        self.present_body(body).await
    }

    pub(crate) async fn present_body(&self, body: &impl Serialize) -> Result<PresentedTicket> {
        let (url, response) =
            self.respond(self.request(Method::POST, "v1/ecash/verify-ecash-ticket")?.json(body)).await?;
        let payable = header(&response, PAYABLE_HEADER).and_then(|payable| payable.parse().ok());
        let bytes = read(response, MAX_ANSWER, &url).await?;
        let answer: VerifyEcashTicketResponse = decode(url, &bytes)?;
        Ok(PresentedTicket { verified: answer.verified, payable })
    }

    /// Tells who is paid for a provider's tickets. Returns the statement that counts from now on: another one if the
    /// provider has signed a later one.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn state_payee(&self, statement: &PayeeStatement) -> Result<PayeeStatement> {
        self.post("v1/ecash/payee-statement", statement).await
    }

    /// Asks for a vote for the payment of verified tickets.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn batch_redeem_ecash_tickets(
        &self,
        body: &BatchRedeemTicketsBody,
    ) -> Result<BatchRedeemTicketsResponse> {
        self.post("v1/ecash/batch-redeem-ecash-tickets", body).await
    }

    /// Which shards of spent tickets there are.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn spent_tickets(&self) -> Result<SpentTicketsStatus> {
        self.get("v1/ecash/spent-tickets", &[]).await
    }

    /// A segment of a shard from an entry on, for [`crate::filter::ShardReader::accept`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn spent_tickets_segment(&self, kind: ShardKind, day: EcashDay, from: u64) -> Result<Vec<u8>> {
        let list = match kind {
            ShardKind::Signer => "shard",
            ShardKind::Aggregate => "aggregate",
        };
        let path = format!("v1/ecash/spent-tickets/{day}/{list}");
        // A week's lists take more requests than a signer's proxy allows at once.
        let (url, response) = self.get_with_retries(&path, &[("from", from.to_string())]).await?;
        read(response, MAX_SEGMENT_LENGTH, &url).await
    }

    /// Honours `Retry-After`.
    async fn get_with_retries(&self, path: &str, query: &[(&'static str, String)]) -> Result<(String, Response)> {
        let mut retries = 0;
        loop {
            let response = self.transmit(self.request(Method::GET, path)?.query(query)).await?;
            let Some(pause) = retry_after(&response).filter(|_| retries < MAX_RETRIES) else {
                return accept(&self.base, response).await;
            };
            retries += 1;
            tokio::time::sleep(pause).await;
        }
    }

    /// What a signer issued for an expiration date, with the first 65536 deposits; verify it with the signer's identity key.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn issued_ticketbooks_for(
        &self,
        expiration: EcashDay,
    ) -> Result<SignedMessage<IssuedTicketbooksForResponseBody>> {
        self.issued_ticketbooks_from(expiration, 0).await
    }

    /// The same with the deposits from a leaf on: none when there are no more.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn issued_ticketbooks_from(
        &self,
        expiration: EcashDay,
        leaf: u64,
    ) -> Result<SignedMessage<IssuedTicketbooksForResponseBody>> {
        let query = [("from", leaf.to_string())];
        self.get(&format!("v1/ecash/issued-ticketbooks-for/{expiration}"), &query).await
    }

    /// A proof that ticketbooks are in the signer's commitment.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn issued_ticketbooks_challenge_commitment(
        &self,
        request: &SignedMessage<IssuedTicketbooksRequestBody>,
    ) -> Result<SignedMessage<IssuedTicketbooksChallengeCommitmentResponseBody>> {
        self.post("v1/ecash/issued-ticketbooks-challenge-commitment", request).await
    }

    /// The ticketbooks themselves.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn issued_ticketbooks_data(
        &self,
        request: &SignedMessage<IssuedTicketbooksRequestBody>,
    ) -> Result<SignedMessage<IssuedTicketbooksDataResponseBody>> {
        self.post("v1/ecash/issued-ticketbooks-data", request).await
    }

    /// How many ticketbooks a signer issued for a date.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn issued_ticketbooks_for_count(
        &self,
        expiration: EcashDay,
    ) -> Result<IssuedTicketbooksForCountResponse> {
        self.get(&format!("v1/ecash/issued-ticketbooks-for-count/{expiration}"), &[]).await
    }

    /// How many ticketbooks a signer issued on a day.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn issued_ticketbooks_on_count(&self, issuance: EcashDay) -> Result<IssuedTicketbooksOnCountResponse> {
        self.get(&format!("v1/ecash/issued-ticketbooks-on-count/{issuance}"), &[]).await
    }

    /// A page of counts, newest first.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn issued_ticketbooks_count(&self, page: u32, per_page: u32) -> Result<IssuedTicketbooksCountResponse> {
        let query = [("page", page.to_string()), ("per_page", per_page.to_string())];
        self.get("v1/ecash/issued-ticketbooks-count", &query).await
    }

    /// What the API's clock shows; `None` where a proxy keeps it to itself.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn time(&self) -> Result<Option<OffsetDateTime>> {
        let (_, response) = self.respond(self.request(Method::GET, "v1/epoch/key-rotation-info")?).await?;
        Ok(header(&response, "date").and_then(|date| OffsetDateTime::parse(date, &Rfc2822).ok()))
    }

    /// Whether an API signs.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn signer_status(&self) -> Result<SignedMessage<SignerStatusBody>> {
        self.status("v1/ecash/signer-status").await
    }

    /// A route whose types are in another of this project's crates.
    pub async fn get_json<T: DeserializeOwned>(&self, path: &str, query: &[(&'static str, String)]) -> Result<T> {
        let (url, response) = self.get_with_retries(path, query).await?;
        let bytes = read(response, MAX_ANSWER, &url).await?;
        decode(url, &bytes)
    }

    /// A route whose types are in another crate.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn get<T: DeserializeOwned>(&self, path: &str, query: &[(&'static str, String)]) -> Result<T> {
        self.json(self.request(Method::GET, path)?.query(query)).await
    }

    /// A file of at most `limit` bytes, after its URL as errors show it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn get_bytes(&self, path: &str, limit: usize) -> Result<(String, Vec<u8>)> {
        self.send(self.request(Method::GET, path)?, limit).await
    }

    /// As [`Self::get`], with a JSON body.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn post<B: Serialize, T: DeserializeOwned>(&self, path: &str, body: &B) -> Result<T> {
        self.json(self.request(Method::POST, path)?.json(body)).await
    }

    pub(crate) fn request(&self, method: Method, path: &str) -> Result<RequestBuilder> {
        let no_url = |_| ClientError::Build("a nym-api URL must begin with http:// or https://".to_owned());
        let url = self.base.join(path).map_err(no_url)?;
        Ok(nym_io::http::accept_gzip(self.http.request(method, url)))
    }

    pub(crate) async fn json<T: DeserializeOwned>(&self, request: RequestBuilder) -> Result<T> {
        let (url, bytes) = self.send(request, MAX_ANSWER).await?;
        decode(url, &bytes)
    }

    /// Boxed, so that it is not compiled again in each crate that sends a request.
    pub(crate) fn send(&self, request: RequestBuilder, limit: usize) -> BoxFuture<'_, Result<(String, Vec<u8>)>> {
        Box::pin(async move {
            let (url, response) = self.respond(request).await?;
            let bytes = read(response, limit, &url).await?;
            Ok((url, bytes))
        })
    }

    /// An answer that is no refusal.
    async fn respond(&self, request: RequestBuilder) -> Result<(String, Response)> {
        accept(&self.base, self.transmit(request).await?).await
    }

    async fn transmit(&self, request: RequestBuilder) -> Result<Response> {
        nym_net::fronting::send(request).await.map_err(|error| {
            let url = shown(&self.base, error.url().unwrap_or(&self.base));
            transport(url, error)
        })
    }
}

/// The response with its URL, unless it is a refusal.
async fn accept(base: &Url, response: Response) -> Result<(String, Response)> {
    let url = shown(base, response.url());
    let status = response.status();
    if status.is_success() {
        return Ok((url, response));
    }
    let code = header(&response, ERROR_CODE_HEADER).and_then(|code| code.parse().ok());
    let consumed = header(&response, CONSUMED_HEADER).and_then(|consumed| consumed.parse().ok());
    let text = read(response, MAX_ANSWER, &url).await.unwrap_or_default();
    let message: String = String::from_utf8_lossy(&text).chars().take(MAX_MESSAGE).collect();
    Err(Box::new(ServerError { url, status: status.as_u16(), code, consumed, message }).into())
}

/// How long a busy server wants the client to wait, unless that is more than [`MAX_RETRY_AFTER`].
fn retry_after(response: &Response) -> Option<Duration> {
    let pause = Duration::from_secs(header(response, "retry-after")?.parse().ok()?);
    (matches!(response.status().as_u16(), 429 | 503) && pause <= MAX_RETRY_AFTER).then_some(pause)
}

fn header<'a>(response: &'a Response, name: &str) -> Option<&'a str> {
    response.headers().get(name)?.to_str().ok()
}

pub(crate) fn decode<T: DeserializeOwned>(url: String, bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| ClientError::Decode { url, reason: error.to_string() })
}

/// Connections for [`NymApiClient::over`]: every request, its answer included, within `timeout`.
///
/// # Errors
/// [`ClientError::Build`].
pub fn http_client(timeout: Duration, route: &Route) -> Result<reqwest::Client> {
    http_client_as(timeout, USER_AGENT, route)
}

/// The same for a program that tells APIs who it is.
///
/// # Errors
/// [`ClientError::Build`].
pub fn http_client_as(timeout: Duration, user_agent: &str, route: &Route) -> Result<reqwest::Client> {
    let mut builder = route.http();
    // A relay has its own timeouts for a connection, and tries another gateway after them.
    if !route.is_relayed() {
        builder = builder.connect_timeout(timeout.min(Duration::from_secs(5)));
    }
    builder
        .timeout(route.timeout(timeout))
        .redirect(reqwest::redirect::Policy::none())
        .user_agent(user_agent)
        .build()
        .map_err(|error| ClientError::Build(error.to_string()))
}

/// At most `limit` bytes, whatever the peer announces.
async fn read(response: Response, limit: usize, url: &str) -> Result<Vec<u8>> {
    read_body(response, limit).await.map_err(|error| match error {
        BodyError::TooLong(limit) => ClientError::TooLong { url: url.into(), limit },
        BodyError::Transport(error) => transport(url.into(), error),
    })
}

/// A request's URL for errors: the host and the route, without the parts of `base` that can hold a token.
fn shown(base: &Url, url: &Url) -> String {
    let route = url[Position::BeforePath..Position::AfterQuery].strip_prefix(base.path());
    let Some(route) = route.filter(|_| url.path() != base.path()) else { return nyxd_client::redacted(url) };
    let mut root = url.clone();
    root.set_path(base.path());
    root.set_query(None);
    format!("{}/{route}", nyxd_client::redacted(&root).trim_end_matches('/'))
}

fn transport(url: String, error: reqwest::Error) -> ClientError {
    ClientError::Transport { url, is_timeout: error.is_timeout(), reason: words(&error.without_url()) }
}

/// An error with its causes: the outermost says little.
fn words(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text = format!("{text}: {cause}");
        source = cause.source();
    }
    text
}

fn epoch(epoch_id: Option<u64>) -> Vec<(&'static str, String)> {
    epoch_id.map(|epoch| ("epoch_id", epoch.to_string())).into_iter().collect()
}

fn date_and_epoch(expiration: Option<EcashDay>, epoch_id: Option<u64>) -> Vec<(&'static str, String)> {
    let mut query = epoch(epoch_id);
    query.extend(expiration.map(|date| ("expiration_date", date.to_string())));
    query
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn errors_name_the_route_and_no_token() {
        for (base, expected) in [
            ("https://api.example/", "https://api.example/v1/nodes?page=1"),
            ("https://secret:secret@api.example:8/secret/?key=secret", "https://api.example:8/…/v1/nodes?page=1"),
        ] {
            let base = Url::parse(base).unwrap();
            assert_eq!(shown(&base, &base.join("v1/nodes?page=1").unwrap()), expected);
            assert!(!shown(&base, &base).contains("secret"));
        }
    }
}
