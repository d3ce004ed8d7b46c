//! The typed client's questions about scores.

use std::sync::Arc;

use async_trait::async_trait;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use nym_api_requests::{ClientError, KeyGeneration, KeyGenerationError, NymApiClient, SignedMessage};
use nyxd_client::Ledger;
use nyxd_client::dkg::Dkg;

use super::{Explanation, Finding, Maintenance, Monitors, Report, ReportEntry, ReportHash, ScoreList};

/// Reports that are fetched at the same time.
const AT_ONCE: usize = 8;

impl Monitors {
    /// The signers whose keys the chain still accepts: who has left the quorum lately has signed reports of earlier epochs.
    ///
    /// # Errors
    /// As [`KeyGeneration::read`].
    pub async fn read(dkg: &Dkg<impl Ledger>, mixnet: &str) -> Result<Self, KeyGenerationError> {
        Ok(Self::of(&KeyGeneration::accepted(dkg).await?, mixnet))
    }
}

/// A nym-api's routes under `/v1/scores`.
#[async_trait]
pub trait ScoresApi {
    /// What the API says of all nodes now.
    ///
    /// # Errors
    /// [`ClientError`].
    async fn scores(&self) -> Result<ScoreList, ClientError>;

    /// What the API says of one node now.
    ///
    /// # Errors
    /// [`ClientError`].
    async fn score(&self, node_id: u32) -> Result<Explanation, ClientError>;

    /// What the API holds against monitors.
    ///
    /// # Errors
    /// [`ClientError`].
    async fn findings(&self) -> Result<Vec<Finding>, ClientError>;

    /// The reports that the API holds of an epoch's [`super::window`].
    ///
    /// # Errors
    /// [`ClientError`].
    async fn report_index(&self, epoch: u32) -> Result<Vec<ReportEntry>, ClientError>;

    /// The report with a hash, if one of the monitors has signed it.
    ///
    /// # Errors
    /// [`ClientError::Decode`] for anything else that is answered.
    async fn report(&self, hash: ReportHash, monitors: &Monitors) -> Result<Arc<Report>, ClientError>;

    /// Several of them, each once.
    ///
    /// # Errors
    /// As [`Self::report`], also for more reports of one monitor than a window holds.
    async fn reports(&self, hashes: &[ReportHash], monitors: &Monitors) -> Result<Vec<Arc<Report>>, ClientError>;

    /// Announces that a node will be away.
    ///
    /// # Errors
    /// [`ClientError`].
    async fn announce_maintenance(&self, maintenance: &SignedMessage<Maintenance>) -> Result<(), ClientError>;
}

#[async_trait]
impl ScoresApi for NymApiClient {
    async fn scores(&self) -> Result<ScoreList, ClientError> {
        self.get("v1/scores/nodes", &[]).await
    }

    async fn score(&self, node_id: u32) -> Result<Explanation, ClientError> {
        self.get(&format!("v1/scores/nodes/{node_id}"), &[]).await
    }

    async fn findings(&self) -> Result<Vec<Finding>, ClientError> {
        self.get("v1/scores/findings", &[]).await
    }

    async fn report_index(&self, epoch: u32) -> Result<Vec<ReportEntry>, ClientError> {
        self.get(&format!("v1/scores/epochs/{epoch}"), &[]).await
    }

    async fn report(&self, hash: ReportHash, monitors: &Monitors) -> Result<Arc<Report>, ClientError> {
        let (url, bytes) = self.get_bytes(&format!("v1/scores/reports/{hash}"), Report::LONGEST).await?;
        let reason = match Report::read(&bytes).and_then(|report| monitors.check(&report).map(|()| report)) {
            Ok(report) if report.hash() == hash => return Ok(Arc::new(report)),
            Ok(_) => "the response is not the requested report".to_owned(),
            Err(error) => error.to_string(),
        };
        Err(ClientError::Decode { url, reason })
    }

    async fn reports(&self, hashes: &[ReportHash], monitors: &Monitors) -> Result<Vec<Arc<Report>>, ClientError> {
        let hashes: std::collections::BTreeSet<_> = hashes.iter().copied().collect();
        let mut fetched = stream::iter(hashes).map(|hash| self.report(hash, monitors)).buffered(AT_ONCE);
        let mut reports = Vec::new();
        while let Some(report) = fetched.try_next().await? {
            let joined = report.join(&mut reports);
            joined.map_err(|flood| ClientError::Decode {
                url: nyxd_client::redacted(self.base()),
                reason: flood.to_string(),
            })?;
        }
        Ok(reports)
    }

    async fn announce_maintenance(&self, maintenance: &SignedMessage<Maintenance>) -> Result<(), ClientError> {
        self.post("v1/scores/maintenance", maintenance).await
    }
}
