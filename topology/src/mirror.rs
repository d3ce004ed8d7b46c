//! Downloading the topology's body from one server, which is not trusted.

use std::sync::Arc;
use std::time::Duration;

use nym_io::http::{BodyError, read_body};
use nyxd_client::{innermost, redacted};
use reqwest::StatusCode;
use reqwest::redirect::Policy;
use url::Url;

use crate::body::{Body, Contents, LONGEST_BODY, Latest};

/// For a whole download over a slow line. The settings' timeout bounds each silence within it.
const DOWNLOAD_PATIENCE: Duration = Duration::from_secs(120);
const LONGEST_POINTER: usize = 1024;

/// A nym-api, a gateway, or a cache of either.
#[derive(Debug)]
pub(crate) struct Mirror {
    http: reqwest::Client,
    /// Ends in `v1/topology/`.
    folder: Url,
    /// The last download, from which the next is a diff.
    last: Option<(Body, Arc<Contents>)>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum MirrorError {
    #[error("it does not serve that file")]
    Missing,
    #[error("{0}")]
    Silent(String),
    #[error("{0}")]
    Invalid(&'static str),
}

impl Mirror {
    /// The settings of the HTTP client for [`Self::new`].
    pub(crate) fn client(request_timeout: Duration, user_agent: &str) -> reqwest::ClientBuilder {
        let http = nyxd_client::http_builder().timeout(DOWNLOAD_PATIENCE).redirect(Policy::none());
        http.connect_timeout(request_timeout).read_timeout(request_timeout).user_agent(user_agent)
    }

    /// For the server whose routes begin at `base`, which ends in a slash.
    pub(crate) fn new(http: reqwest::Client, base: &Url) -> Self {
        Self { http, folder: base.join("v1/topology/").unwrap_or_else(|_| base.clone()), last: None }
    }

    pub(crate) fn name(&self) -> String {
        self.folder.join("/").map(|root| redacted(&root)).unwrap_or_default()
    }

    pub(crate) async fn latest(&self) -> Result<Latest, MirrorError> {
        let latest = serde_json::from_slice::<Latest>(&self.get("latest", LONGEST_POINTER).await?).ok();
        // It becomes part of a path.
        let is_hash = |text: &str| text.len() == 64 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
        latest.filter(|latest| is_hash(&latest.version)).ok_or(MirrorError::Invalid("its latest version is malformed"))
    }

    /// Its latest body. Only the hash is checked here: whether it is the chain's is for the caller to find out.
    pub(crate) async fn fetch(&mut self) -> Result<(Latest, Arc<Contents>), MirrorError> {
        let latest = self.latest().await?;
        let mut body = Err(MirrorError::Missing);
        if let Some((base, contents)) = &self.last {
            if base.version == latest.version {
                return Ok((latest, contents.clone()));
            }
            body = self.download(&latest.version, Some(base)).await;
        }
        if matches!(body, Err(MirrorError::Missing)) {
            body = self.download(&latest.version, None).await;
        }
        Ok((latest, self.last.insert(body?).1.clone()))
    }

    async fn download(&self, version: &str, base: Option<&Body>) -> Result<(Body, Arc<Contents>), MirrorError> {
        let path = base.map_or_else(|| version.to_owned(), |base| format!("{version}/from/{}", base.version));
        let (file, base, version) = (self.get(&path, LONGEST_BODY).await?, base.cloned(), version.to_owned());
        let read = move || {
            let body = Body::decompress(&file, base.as_ref()).filter(|body| body.version == version);
            let body = body.ok_or(MirrorError::Invalid("its body does not have the hash that it is named after"))?;
            let contents = body.parse().ok_or(MirrorError::Invalid("its body is malformed"))?;
            Ok((body, Arc::new(contents)))
        };
        nym_io::runtime::spawn_blocking(read).await.map_err(|error| MirrorError::Silent(error.to_string()))?
    }

    async fn get(&self, path: &str, limit: usize) -> Result<Vec<u8>, MirrorError> {
        let silent = |error: reqwest::Error| MirrorError::Silent(innermost(&error.without_url()));
        let url = self.folder.join(path).map_err(|error| MirrorError::Silent(error.to_string()))?;
        let response = nyxd_client::fronting::send(self.http.get(url)).await.map_err(silent)?;
        if response.status() == StatusCode::NOT_FOUND {
            return Err(MirrorError::Missing);
        }
        read_body(response.error_for_status().map_err(silent)?, limit).await.map_err(|error| match error {
            BodyError::TooLong(_) => MirrorError::Invalid("its answer is too long"),
            BodyError::Transport(error) => silent(error),
        })
    }
}
