//! A node's JSON-RPC over HTTP. Requests, answers and the names of all methods are `tendermint-rpc`'s; the way there is that
//! of the rest of the workspace, so that programs hold one HTTP client and one TLS library.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures::future::BoxFuture;
use reqwest::StatusCode;
use reqwest::header::CONTENT_TYPE;
use rustls::crypto::ring;
use rustls::{ClientConfig, RootCertStore};
use serde::de::IgnoredAny;
use tendermint_rpc::client::Client;
use tendermint_rpc::endpoint::status;
use tendermint_rpc::request::RequestMessage;
use tendermint_rpc::{Error, Method, Response, SimpleRequest};
use tokio::sync::OnceCell;
use url::Url;

use super::connection::first_words;

/// Nodes close a connection that was idle for ten seconds, and a request that is sent on it just then is lost.
const LONGEST_IDLE: Duration = Duration::from_secs(5);

/// The JSON-RPC of a node; its methods are those of [`tendermint_rpc::client::Client`].
#[derive(Clone, Debug)]
pub struct HttpClient {
    /// The configured node, then its fallbacks.
    nodes: Vec<Node>,
    /// Index of the node that is asked first.
    current: Arc<AtomicUsize>,
}

impl HttpClient {
    /// For the RPC at this address, which may hold a name and a password. Nothing is sent yet.
    ///
    /// # Errors
    /// An address that is not of HTTP, or a system without certificates to trust.
    pub fn new(url: Url, timeout: Duration) -> Result<Self, Error> {
        Ok(Self { nodes: vec![Node::new(url, timeout)?], current: Arc::default() })
    }

    pub(super) fn with_fallbacks(mut self, urls: Vec<Url>, timeout: Duration, chain_id: Option<String>) -> Self {
        for url in urls {
            match Node::new(url, timeout) {
                Ok(node) => self.nodes.push(Node { chain_id: chain_id.clone(), ..node }),
                Err(error) => tracing::warn!(reason = first_words(&error), "skipping a fallback RPC address"),
            }
        }
        self
    }

    pub(super) fn url(&self) -> &Url {
        &self.nodes[self.current.load(Ordering::Relaxed)].url
    }

    pub(super) fn node_count(&self) -> u32 {
        u32::try_from(self.nodes.len()).unwrap_or(u32::MAX)
    }

    /// The first answer of any node, or the error of the first that was asked. Boxed so that it is compiled once.
    fn ask(&self, method: Method, request: String) -> BoxFuture<'_, Result<Vec<u8>, Error>> {
        Box::pin(async move {
            let (count, first) = (self.nodes.len(), self.current.load(Ordering::Relaxed));
            if count == 1 {
                return self.nodes[0].post(request).await;
            }
            // The sender must learn of a lost answer: that node may have the transaction, whatever the next one says.
            let is_broadcast =
                matches!(method, Method::BroadcastTxSync | Method::BroadcastTxAsync | Method::BroadcastTxCommit);
            let mut errors = Vec::new();
            for index in (first..count).chain(0..first).take(if is_broadcast { 1 } else { count }) {
                let error = match self.nodes[index].post_checked(request.clone()).await {
                    Ok(answer) => return Ok(answer),
                    Err(error) => error,
                };
                let next = (index + 1) % count;
                if self.current.compare_exchange(index, next, Ordering::Relaxed, Ordering::Relaxed).is_ok() {
                    // The rest of the address may hold a password.
                    let node = self.nodes[index].url.origin().ascii_serialization();
                    tracing::warn!(node, reason = first_words(&error), "an RPC node failed; using the next");
                }
                errors.push(error);
            }
            Err(errors.swap_remove(0))
        })
    }
}

#[derive(Clone, Debug)]
struct Node {
    http: reqwest::Client,
    url: Url,
    /// The chain that a fallback must belong to.
    chain_id: Option<String>,
    chain_checked: OnceCell<()>,
}

impl Node {
    fn new(url: Url, timeout: Duration) -> Result<Self, Error> {
        if !matches!(url.scheme(), "http" | "https") || !url.has_host() {
            return Err(Error::client_internal("it must begin with http:// or https://".into()));
        }
        let mut http = reqwest::Client::builder().timeout(timeout).pool_idle_timeout(LONGEST_IDLE);
        if url.scheme() == "https" {
            http = http.use_preconfigured_tls(system_trust()?);
        }
        let http = http.build().map_err(|error| failed(&error))?;
        Ok(Self { http, url, chain_id: None, chain_checked: OnceCell::new() })
    }

    /// Also fails for a node of another chain, and for a proxy's error page with status 200.
    async fn post_checked(&self, request: String) -> Result<Vec<u8>, Error> {
        self.chain_checked.get_or_try_init(|| self.check_chain()).await?;
        let answer = self.post(request).await?;
        serde_json::from_slice::<IgnoredAny>(&answer).map_err(Error::serde)?;
        Ok(answer)
    }

    async fn check_chain(&self) -> Result<(), Error> {
        let Some(expected) = &self.chain_id else { return Ok(()) };
        let found = status::Response::from_string(self.post(status::Request.into_json()).await?)?.node_info.network;
        if found.as_str() == expected {
            return Ok(());
        }
        Err(Error::client_internal(format!("it belongs to chain {found}, not to {expected}")))
    }

    async fn post(&self, request: String) -> Result<Vec<u8>, Error> {
        let request = self.http.post(self.url.clone()).header(CONTENT_TYPE, "application/json").body(request);
        let answer = request.send().await.map_err(|error| failed(&error))?;
        // A node answers its refusals with 200 as well; anything else comes from what stands before it.
        if answer.status() != StatusCode::OK {
            return Err(Error::client_internal(format!("it answers with HTTP status {}", answer.status())));
        }
        Ok(answer.bytes().await.map_err(|error| failed(&error))?.into())
    }
}

/// Trusts whom the system trusts: a company's node has a certificate of the company's own authority. Only where TLS is used: reading them
/// takes tens of milliseconds, and programs make clients by the dozen.
///
/// # Errors
/// A system without certificates.
pub fn system_trust() -> Result<ClientConfig, Error> {
    let mut trusted = RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    if trusted.add_parsable_certificates(found.certs).0 == 0 {
        return Err(Error::client_internal(
            "this system has no certificates to trust: install ca-certificates, or name a file of them in SSL_CERT_FILE".into(),
        ));
    }
    let settings = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|error| Error::client_internal(error.to_string()))?;
    Ok(settings.with_root_certificates(trusted).with_no_client_auth())
}

#[async_trait]
impl Client for HttpClient {
    async fn perform<R: SimpleRequest>(&self, request: R) -> Result<R::Output, Error> {
        let answer = self.ask(request.method(), request.into_json()).await?;
        R::Response::from_string(answer).map(Into::into)
    }
}

fn failed(error: &reqwest::Error) -> Error {
    Error::client_internal(innermost(error))
}

/// The last of an error's causes: the one that people can do something about.
pub fn innermost(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), innermost)
}
