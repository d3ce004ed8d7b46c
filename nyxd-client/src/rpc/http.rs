//! A node's JSON-RPC over HTTP. Requests, answers and the names of all methods are `tendermint-rpc`'s; the way there is that
//! of the rest of the workspace, so that programs hold one HTTP client and one TLS library.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use reqwest::StatusCode;
use reqwest::header::CONTENT_TYPE;
use rustls::crypto::ring;
use rustls::{ClientConfig, RootCertStore};
use tendermint_rpc::client::Client;
use tendermint_rpc::{Error, Response, SimpleRequest};
use url::Url;

/// Nodes close a connection that was idle for ten seconds, and a request that is sent on it just then is lost.
const LONGEST_IDLE: Duration = Duration::from_secs(5);

/// The JSON-RPC of one node; its methods are those of [`tendermint_rpc::client::Client`].
#[derive(Clone, Debug)]
pub struct HttpClient {
    http: reqwest::Client,
    url: Url,
}

impl HttpClient {
    /// For the RPC at this address, which may hold a name and a password. Nothing is sent yet.
    ///
    /// # Errors
    /// An address that is not of HTTP, or a system without certificates to trust.
    pub fn new(url: Url, timeout: Duration) -> Result<Self, Error> {
        if !matches!(url.scheme(), "http" | "https") || !url.has_host() {
            return Err(Error::client_internal("it must begin with http:// or https://".into()));
        }
        let mut http = reqwest::Client::builder().timeout(timeout).pool_idle_timeout(LONGEST_IDLE);
        if url.scheme() == "https" {
            http = http.use_preconfigured_tls(system_trust()?);
        }
        let http = http.build().map_err(|error| failed(&error))?;
        Ok(Self { http, url })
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
        let request =
            self.http.post(self.url.clone()).header(CONTENT_TYPE, "application/json").body(request.into_json());
        let answer = request.send().await.map_err(|error| failed(&error))?;
        // A node answers its refusals with 200 as well; anything else comes from what stands before it.
        if answer.status() != StatusCode::OK {
            return Err(Error::client_internal(format!("it answers with HTTP status {}", answer.status())));
        }
        let answer = answer.bytes().await.map_err(|error| failed(&error))?;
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
