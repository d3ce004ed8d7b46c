//! An account at a credential proxy (`docs/protocol/credential-proxy.md` §3).

use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine};
use cosmwasm_std::Coin;
use nym_api_requests::client::http_client;
use nym_net::{Route, fronting};
use nyxd_client::{AccountId, AccountKey, innermost, machine_time};
use reqwest::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use url::{Host, Url};

use crate::TicketbookError;

/// A proxy works on an order for 20 s before it answers.
const PATIENCE: Duration = Duration::from_secs(30);
const LONGEST_ANSWER: usize = 1 << 20;
const LONGEST_MESSAGE: usize = 300;

/// An account at a credential proxy, which pays the deposits. The wallet only signs requests, and needs no tokens.
#[derive(Clone, Debug)]
pub struct CredentialProxy {
    url: Url,
    /// The account's URL.
    pub(crate) account: String,
    key: Arc<AccountKey>,
    http: reqwest::Client,
}

/// Why a credential proxy gave no credit or no ticketbook. Every call can be repeated: nothing is taken twice.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProxyError {
    /// Nothing was sent.
    #[error("the credential proxy cannot be used: {0}")]
    Unusable(String),
    /// No answer, or one that cannot be used.
    #[error("no usable answer from the credential proxy ({0}): try again; no credit is taken twice")]
    Unanswered(String),
    /// The proxy said no.
    #[error("the credential proxy refuses: {message}")]
    Refused {
        /// The HTTP status: 402 without credit, 404 for an unknown voucher.
        status: u16,
        /// Its words.
        message: String,
    },
    /// The order is stored on both sides.
    #[error("the credential proxy has not finished the order ({0}): try again later; no credit is taken twice")]
    Pending(String),
    /// The order is dropped. Its ticketbook would be void, like all others of these keys.
    #[error(
        "the order was signed with the keys of epoch {epoch_id}, which the quorum has withdrawn: ask the proxy's operator for its credit"
    )]
    Retired {
        /// The keys' DKG epoch.
        epoch_id: u64,
    },
    /// The store, the chain or the signers' public data.
    #[error(transparent)]
    Ticketbook(#[from] TicketbookError),
}

#[derive(Deserialize)]
struct Balance {
    credit: u64,
}

impl CredentialProxy {
    /// Asks nobody yet. Its own requests go direct, so the proxy sees this machine's IP address. A client's `proxy` returns one on
    /// the client's route.
    ///
    /// # Errors
    /// The URL is none, or would send vouchers over a network without TLS.
    pub fn new(url: &str, key: impl Into<Arc<AccountKey>>) -> Result<Self, ProxyError> {
        Self::via(url, key, &Route::direct())
    }

    /// As [`Self::new`], on this route.
    ///
    /// # Errors
    /// The same.
    pub fn via(url: &str, key: impl Into<Arc<AccountKey>>, route: &Route) -> Result<Self, ProxyError> {
        let url = Self::check_url(url)?;
        let key = key.into();
        route.add_own_server(&url);
        let account = format!("{}/api/public/v1/account/{}", url.as_str().trim_end_matches('/'), key.address());
        let http = http_client(PATIENCE, route).map_err(|error| ProxyError::Unusable(error.to_string()))?;
        Ok(Self { url, account, key, http })
    }

    /// The same account on another route.
    ///
    /// # Errors
    /// No HTTP client can be made on this machine.
    pub fn with_route(&self, route: &Route) -> Result<Self, ProxyError> {
        Self::via(self.url.as_str(), self.key.clone(), route)
    }

    /// Parses a proxy's URL.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn check_url(url: &str) -> Result<Url, ProxyError> {
        let is_usable = |url: &Url| {
            let is_loopback = match url.host() {
                Some(Host::Ipv4(address)) => address.is_loopback(),
                Some(Host::Ipv6(address)) => address.is_loopback(),
                host => host == Some(Host::Domain("localhost")),
            };
            let is_bare = url.query().or(url.fragment()).or(url.password()).is_none() && url.username().is_empty();
            is_bare && (url.scheme() == "https" || url.scheme() == "http" && is_loopback)
        };
        let advice = "give a URL like https://proxy.example, without query or password; http works on loopback only";
        url.trim().parse().ok().filter(is_usable).ok_or_else(|| ProxyError::Unusable(advice.to_owned()))
    }

    /// The ticketbooks that the account can still order.
    ///
    /// # Errors
    /// The proxy does not answer, or refuses.
    pub async fn credit(&self) -> Result<u64, ProxyError> {
        Ok(self.call::<Balance>("summary", None).await?.credit)
    }

    /// Adds a voucher's ticketbooks to the credit, once, and returns the credit.
    ///
    /// # Errors
    /// As [`Self::credit`]; also if the voucher is unknown, or another account has used it.
    pub async fn redeem_voucher(&self, code: &str) -> Result<u64, ProxyError> {
        Ok(self.call::<Balance>("freepass", Some(json!({"code": code}))).await?.credit)
    }

    /// The same for a transaction that has sent NYM to the proxy.
    ///
    /// # Errors
    /// As [`Self::credit`]; also if the transaction pays nothing for this account.
    pub async fn claim_transfer(&self, hash: &str) -> Result<u64, ProxyError> {
        Ok(self.call::<Balance>("transfer", Some(json!({"hash": hash}))).await?.credit)
    }

    pub(crate) fn address(&self) -> &AccountId {
        self.key.address()
    }

    /// The address that the proxy takes transfers at, and its price of a ticketbook.
    pub(crate) async fn offer(&self) -> Result<(String, Coin), ProxyError> {
        let health: Value = self.call("../../health", None).await?;
        let field = |name: &str| health["transfers"][name].as_str();
        let offer = field("address").map(str::to_owned).zip(field("bookPrice").and_then(|price| price.parse().ok()));
        offer.ok_or_else(|| ProxyError::Unusable("it sells no credit for NYM".to_owned()))
    }

    /// A route below the account. With a body it is a POST.
    pub(crate) async fn call<T: DeserializeOwned>(&self, route: &str, body: Option<Value>) -> Result<T, ProxyError> {
        let method = if body.is_some() { Method::POST } else { Method::GET };
        let (url, body) = (format!("{}/{route}", self.account), body.map(|body| body.to_string()).unwrap_or_default());
        let token = self.token(&request_digest(method.as_str(), &url, body.as_bytes()))?;
        let request = self.http.request(method, url).bearer_auth(token).header("content-type", "application/json");
        let unanswered = |error: &dyn std::error::Error| ProxyError::Unanswered(innermost(error));
        let response = fronting::send(request.body(body)).await.map_err(|error| unanswered(&error.without_url()))?;
        let status = response.status();
        let bytes = nym_io::http::read_body(response, LONGEST_ANSWER).await.map_err(|error| unanswered(&error))?;
        if status.is_success() {
            return serde_json::from_slice(&bytes).map_err(|error| ProxyError::Unanswered(quote(&error.to_string())));
        }
        match serde_json::from_slice::<Value>(&bytes).unwrap_or_default()["message"].as_str() {
            Some(message) => Err(ProxyError::Refused { status: status.as_u16(), message: quote(message) }),
            None => Err(ProxyError::Unanswered(format!("HTTP status {status}"))),
        }
    }

    fn token(&self, request: &str) -> Result<String, ProxyError> {
        let (address, key) =
            (self.key.address().as_ref(), bs58::encode(self.key.public_key().to_bytes()).into_string());
        let claims = json!({"iat": machine_time(), "exp": 30, "sub": address, "pubkey": key, "request": request});
        let signed = [r#"{"typ":"JWT","alg":"ES256K"}"#, &claims.to_string()].map(|part| BASE64.encode(part)).join(".");
        let signature = self.key.sign(signed.as_bytes()).map_err(TicketbookError::from)?;
        Ok(format!("{signed}.{}", BASE64.encode(signature)))
    }
}

/// What binds a token to one request at one proxy.
pub fn request_digest(method: &str, url: &str, body: &[u8]) -> String {
    BASE64.encode(Sha256::new_with_prefix(format!("{method} {url}\n")).chain_update(body).finalize())
}

/// A proxy's words, fit for a terminal.
pub(crate) fn quote(words: &str) -> String {
    nym_files::escape(&nym_files::shorten(words, LONGEST_MESSAGE)).into_owned()
}
