//! Downloading the topology's body from one server, which is not trusted.

use std::sync::Arc;
use std::time::Duration;

use nym_io::http::{BodyError, read_body};
use nym_net::Route;
use nyxd_client::mixnet::contract::directory::Hash;
use nyxd_client::{innermost, redacted};
use reqwest::StatusCode;
use reqwest::redirect::Policy;
use url::Url;

use crate::approved::DescriptionList;
use crate::body::{Body, Contents, LONGEST_BODY, Latest, ProvedVersion};
use crate::ports::MAX_FILE_LENGTH;
use crate::stakes::{MAX_TABLE_LENGTH, StakeTable};

/// For a whole download over a slow line. The settings' timeout bounds each silence within it.
const DOWNLOAD_PATIENCE: Duration = Duration::from_secs(120);
const LONGEST_POINTER: usize = 1024;
/// Enough for 1,000 validators.
const MAX_PROOF_LENGTH: usize = 1 << 20;

/// What a download may be a diff from.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Base<'a> {
    /// The server's previous version. The server can recognise the reader by it, so this is for nodes.
    Previous,
    /// A list that all clients have, or nothing.
    Shared(Option<&'a DescriptionList>),
}

/// A nym-api, a gateway, or a cache of either.
#[derive(Debug)]
pub(crate) struct Mirror {
    http: reqwest::Client,
    /// Ends in `v1/topology/`.
    folder: Url,
    /// The client's own gateway is never reached through a front.
    pub(crate) is_own_gateway: bool,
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
    pub(crate) fn client(request_timeout: Duration, user_agent: &str, route: &Route) -> reqwest::ClientBuilder {
        let request_timeout = route.timeout(request_timeout);
        let http = route.http().timeout(DOWNLOAD_PATIENCE).redirect(Policy::none());
        http.connect_timeout(request_timeout).read_timeout(request_timeout).user_agent(user_agent)
    }

    /// For the server whose routes begin at `base`, which ends in a slash.
    pub(crate) fn new(http: reqwest::Client, base: &Url) -> Self {
        Self {
            http,
            folder: base.join("v1/topology/").unwrap_or_else(|_| base.clone()),
            is_own_gateway: false,
            last: None,
        }
    }

    pub(crate) fn name(&self) -> String {
        self.folder.join("/").map(|root| redacted(&root)).unwrap_or_default()
    }

    pub(crate) async fn latest(&self) -> Result<Latest, MirrorError> {
        let latest = serde_json::from_slice::<Latest>(&self.get("latest", LONGEST_POINTER).await?).ok();
        latest.ok_or(MirrorError::Invalid("its latest version is malformed"))
    }

    pub(crate) async fn proof(&self) -> Result<ProvedVersion, MirrorError> {
        let file = self.get("proof", MAX_PROOF_LENGTH).await?;
        serde_json::from_slice(&file).map_err(|_| MirrorError::Invalid("its proof is malformed"))
    }

    /// Its latest body. Only the hash is checked here: whether it is the chain's is for the caller to find out.
    pub(crate) async fn fetch(&mut self, base: Base<'_>) -> Result<(Latest, Arc<Contents>), MirrorError> {
        let latest = self.latest().await?;
        let contents = self.body(&latest.version, base).await?;
        Ok((latest, contents))
    }

    pub(crate) async fn body(&mut self, version: &str, base: Base<'_>) -> Result<Arc<Contents>, MirrorError> {
        let base = match (&self.last, base) {
            (Some((last, contents)), _) if last.version == version => return Ok(contents.clone()),
            (last, Base::Previous) => last.as_ref().map(|(body, _)| body),
            (_, Base::Shared(list)) => list.map(|list| &*list.body),
        };
        let body = self.diff_or_whole(version, base).await?;
        Ok(self.last.insert(body).1.clone())
    }

    pub(crate) async fn list(
        &self,
        hash: &Hash,
        base: Option<&DescriptionList>,
    ) -> Result<DescriptionList, MirrorError> {
        let (body, contents) = self.diff_or_whole(&hex::encode(hash), base.map(|list| &*list.body)).await?;
        Ok(DescriptionList { body: Arc::new(body), contents })
    }

    pub(crate) async fn stakes(&self, hash: Hash) -> Result<StakeTable, MirrorError> {
        let table = StakeTable::decompress(&self.get(&hex::encode(hash), MAX_TABLE_LENGTH).await?);
        table.filter(|table| table.hash() == hash).ok_or(MirrorError::Invalid("its table of stakes is not the chain's"))
    }

    /// The exits' statements. Nothing is checked here.
    pub(crate) async fn ports(&self) -> Result<Vec<u8>, MirrorError> {
        self.get("ports", MAX_FILE_LENGTH).await
    }

    async fn diff_or_whole(&self, version: &str, base: Option<&Body>) -> Result<(Body, Arc<Contents>), MirrorError> {
        // It becomes part of a path.
        if version.len() != 64 || !version.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Err(MirrorError::Invalid("its latest version is malformed"));
        }
        match self.download(version, base).await {
            Err(MirrorError::Missing) if base.is_some() => self.download(version, None).await,
            downloaded => downloaded,
        }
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
        let response = match self.is_own_gateway {
            true => nym_io::http::send(self.http.get(url)).await,
            false => nym_net::fronting::send(self.http.get(url)).await,
        };
        let response = response.map_err(silent)?;
        if response.status() == StatusCode::NOT_FOUND {
            return Err(MirrorError::Missing);
        }
        read_body(response.error_for_status().map_err(silent)?, limit).await.map_err(|error| match error {
            BodyError::TooLong(_) => MirrorError::Invalid("its answer is too long"),
            BodyError::Transport(error) => silent(error),
        })
    }
}
