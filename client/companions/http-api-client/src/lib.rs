//! What programs written for the published SDK call of `nym-http-api-client` (`docs/protocol/clients-and-exit.md` 2.8).

use std::ops::Deref;
use std::time::Duration;

pub use nym_api_requests::ClientError as HttpClientError;
use nym_api_requests::NymApiClient;
use url::Url;

/// A client of one nym-api, with all methods of [`NymApiClient`].
#[derive(Clone, Debug)]
pub struct Client(NymApiClient);

/// What a client is told.
#[derive(Clone, Debug)]
pub struct ClientBuilder {
    url: Url,
    timeout: Duration,
}

impl Client {
    /// For the nym-api at a URL, or at its text.
    ///
    /// # Errors
    /// Text that is no URL.
    pub fn builder(url: impl AsRef<str>) -> Result<ClientBuilder, HttpClientError> {
        let url = url.as_ref();
        let url = Url::parse(url).map_err(|error| HttpClientError::Build(format!("{url:?} is no URL: {error}")))?;
        Ok(ClientBuilder { url, timeout: Duration::from_secs(30) })
    }
}

impl Deref for Client {
    type Target = NymApiClient;

    fn deref(&self) -> &NymApiClient {
        &self.0
    }
}

impl ClientBuilder {
    /// How long an answer may take; half a minute, if nothing is said.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// The client.
    ///
    /// # Errors
    /// TLS cannot be set up.
    pub fn build(self) -> Result<Client, HttpClientError> {
        NymApiClient::with_timeout(self.url, self.timeout).map(Client)
    }
}
