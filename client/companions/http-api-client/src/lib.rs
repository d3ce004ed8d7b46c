//! What programs written for the published SDK call of `nym-http-api-client` (`docs/protocol/clients-and-exit.md` 2.8).
//!
//! There is no domain fronting, and nothing of it is named here: a program that needs it does not compile, and so is not seen.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

pub use nym_api_requests::ClientError as HttpClientError;
use nym_api_requests::client::{NymApiClient, USER_AGENT, http_client_as};
use nym_net::Route;
pub use url::Url;

type Result<T> = std::result::Result<T, HttpClientError>;

/// How long an answer may take, if nothing else is said.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// A client of some nym-apis. When one does not answer it goes on to the next, and so do its clones. A refusal is an
/// answer: whoever can provoke one must not drive the client to another nym-api. Its requests go direct.
#[derive(Clone, Debug)]
pub struct Client {
    http: reqwest::Client,
    /// At least one.
    urls: Vec<Url>,
    failures: Arc<AtomicUsize>,
    retries: usize,
}

/// What a client is told.
#[derive(Clone, Debug)]
pub struct ClientBuilder {
    urls: Vec<Url>,
    timeout: Duration,
    retries: usize,
    user_agent: String,
}

impl Client {
    /// As [`ClientBuilder::new`].
    pub fn builder(url: impl AsRef<str>) -> Result<ClientBuilder> {
        ClientBuilder::new(url)
    }

    /// The same, built.
    pub fn new_url(url: impl AsRef<str>, timeout: Option<Duration>) -> Result<Self> {
        Self::builder(url)?.with_timeout(timeout.unwrap_or(DEFAULT_TIMEOUT)).build()
    }

    /// The same of a URL.
    ///
    /// # Panics
    /// TLS cannot be set up; the published signature has no other way to say so.
    pub fn new(url: Url, timeout: Option<Duration>) -> Self {
        Self::new_url(url, timeout).expect("TLS can be set up")
    }

    /// The nym-api that is asked next.
    pub fn current_url(&self) -> &Url {
        self.after(self.failures.load(Ordering::Relaxed))
    }

    /// All of them.
    pub fn base_urls(&self) -> &[Url] {
        &self.urls
    }

    /// The same, to be changed.
    pub fn base_urls_mut(&mut self) -> &mut [Url] {
        &mut self.urls
    }

    /// Begins with the first of others. Without any, it keeps those that it has.
    pub fn change_base_urls(&mut self, urls: Vec<Url>) {
        if !urls.is_empty() {
            (self.urls, self.failures) = (urls, Arc::default());
        }
    }

    /// One for another nym-api, over the same connections.
    #[must_use]
    pub fn clone_with_new_url(&self, url: Url) -> Self {
        let mut other = self.clone();
        other.change_base_urls(vec![url]);
        other
    }

    /// As [`ClientBuilder::with_retries`].
    pub fn change_retry_limit(&mut self, retries: usize) {
        self.retries = retries;
    }

    /// Puts a question of our typed client to the current nym-api, and to the next ones as often as it may.
    ///
    /// # Errors
    /// That of the last attempt.
    pub async fn ask<T, F: Future<Output = Result<T>>>(&self, question: impl Fn(NymApiClient) -> F) -> Result<T> {
        let (mut turn, mut retries) = (self.failures.load(Ordering::Relaxed), 0..self.retries);
        loop {
            let error = match question(NymApiClient::over(self.http.clone(), self.after(turn).clone())).await {
                Err(error @ HttpClientError::Transport { .. }) => error,
                answer => return answer,
            };
            // Questions that fail side by side go on by one, and not by one each.
            turn += 1;
            self.failures.fetch_max(turn, Ordering::Relaxed);
            retries.next().ok_or(error)?;
        }
    }

    fn after(&self, failures: usize) -> &Url {
        &self.urls[failures % self.urls.len()]
    }
}

impl ClientBuilder {
    /// For the nym-api at a URL, or at its text. Without a scheme it is `http://`, as published.
    ///
    /// # Errors
    /// Text that is no URL.
    pub fn new(url: impl AsRef<str>) -> Result<Self> {
        let url = url.as_ref();
        let parsed = if url.contains("://") { url.parse() } else { format!("http://{url}").parse() };
        Self::new_with_urls(vec![
            parsed.map_err(|error| HttpClientError::Build(format!("{url:?} is not a URL: {error}")))?,
        ])
    }

    /// For these, in this order.
    ///
    /// # Errors
    /// There are none.
    pub fn new_with_urls(urls: Vec<Url>) -> Result<Self> {
        if urls.is_empty() {
            return Err(HttpClientError::Build("no nym-api is configured: give its URL".to_owned()));
        }
        Ok(Self { urls, timeout: DEFAULT_TIMEOUT, retries: 0, user_agent: USER_AGENT.to_owned() })
    }

    /// One more, behind the others.
    #[must_use]
    pub fn add_url(mut self, url: Url) -> Self {
        self.urls.push(url);
        self
    }

    /// How long each answer may take.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// How often a question without an answer is put again; never, if nothing is said.
    #[must_use]
    pub fn with_retries(self, retries: usize) -> Self {
        Self { retries, ..self }
    }

    /// What nym-apis are told of the program. It sets its users apart from others.
    #[must_use]
    pub fn with_user_agent(self, user_agent: impl ToString) -> Self {
        Self { user_agent: user_agent.to_string(), ..self }
    }

    /// Changes nothing: the same lists are read as JSON.
    #[must_use]
    pub fn with_bincode(self) -> Self {
        self
    }

    /// Changes nothing: names are always resolved by the system.
    #[must_use]
    pub fn no_hickory_dns(self) -> Self {
        self
    }

    /// The client.
    ///
    /// # Errors
    /// TLS cannot be set up, or the user agent is no header.
    pub fn build(self) -> Result<Client> {
        let http = http_client_as(self.timeout, &self.user_agent, &Route::direct())?;
        Ok(Client { http, urls: self.urls, failures: Arc::default(), retries: self.retries })
    }
}
