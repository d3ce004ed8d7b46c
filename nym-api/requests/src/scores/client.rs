//! The typed client's questions about scores, and the audit that believes none of the answers.

use std::fmt;
use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use nyxd_client::Ledger;
use nyxd_client::dkg::Dkg;
use reqwest::Method;
use serde::Serialize;

use super::{Explanation, Finding, Maintenance, Monitors, Report, ReportEntry, ReportHash, ScoreList, Scores};
use crate::{ClientError, KeyGeneration, KeyGenerationError, NymApiClient, SignedMessage};

/// Reports that are fetched at the same time.
const AT_ONCE: usize = 8;

/// A score, recomputed and compared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Audit {
    /// What follows from the signed reports.
    pub explanation: Explanation,
    /// Where the API says something else; empty if all is well.
    pub differences: Vec<String>,
}

impl Monitors {
    /// The signers whose keys the chain still accepts: who has left the quorum lately has signed reports of earlier epochs.
    ///
    /// # Errors
    /// As [`KeyGeneration::read`].
    pub async fn read(dkg: &Dkg<impl Ledger>, mixnet: &str) -> Result<Self, KeyGenerationError> {
        let (listed, mut generations) = (dkg.key_generations().await?, Vec::new());
        for generation in listed.in_service.iter().chain(&listed.outgoing) {
            generations.push(KeyGeneration::read(dkg, generation).await?);
        }
        Ok(Self::of(&generations, mixnet))
    }
}

impl NymApiClient {
    /// What the API says of all nodes now.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn scores(&self) -> Result<ScoreList, ClientError> {
        self.get("v1/scores/nodes", &[]).await
    }

    /// What the API says of one node now.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn score(&self, node_id: u32) -> Result<Explanation, ClientError> {
        self.get(&format!("v1/scores/nodes/{node_id}"), &[]).await
    }

    /// What the API holds against monitors.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn findings(&self) -> Result<Vec<Finding>, ClientError> {
        self.get("v1/scores/findings", &[]).await
    }

    /// The reports that the API holds of an epoch's [`super::window`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn report_index(&self, epoch: u32) -> Result<Vec<ReportEntry>, ClientError> {
        self.get(&format!("v1/scores/epochs/{epoch}"), &[]).await
    }

    /// The report with a hash, if one of the monitors has signed it.
    ///
    /// # Errors
    /// [`ClientError::Decode`] for anything else that is answered.
    pub async fn report(&self, hash: ReportHash, monitors: &Monitors) -> Result<Arc<Report>, ClientError> {
        let request = self.request(Method::GET, &format!("v1/scores/reports/{hash}"))?;
        let (url, bytes) = self.send(request, Report::LONGEST).await?;
        let reason = match Report::read(&bytes).and_then(|report| monitors.check(&report).map(|()| report)) {
            Ok(report) if report.hash() == hash => return Ok(Arc::new(report)),
            Ok(_) => "it is another report".to_owned(),
            Err(error) => error.to_string(),
        };
        Err(ClientError::Decode { url, reason })
    }

    /// Several of them, each once.
    ///
    /// # Errors
    /// As [`Self::report`].
    pub async fn reports(&self, hashes: &[ReportHash], monitors: &Monitors) -> Result<Vec<Arc<Report>>, ClientError> {
        let hashes: std::collections::BTreeSet<_> = hashes.iter().copied().collect();
        stream::iter(hashes).map(|hash| self.report(hash, monitors)).buffered(AT_ONCE).try_collect().await
    }

    /// Announces that a node will be away.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn announce_maintenance(&self, maintenance: &SignedMessage<Maintenance>) -> Result<(), ClientError> {
        self.post("v1/scores/maintenance", maintenance).await
    }

    /// Recomputes a node's score from the signed reports: of an earlier epoch, or of now, which is compared with the API's.
    ///
    /// # Errors
    /// As [`Self::report`].
    pub async fn audit(&self, node_id: u32, epoch: Option<u32>, monitors: &Monitors) -> Result<Audit, ClientError> {
        let (epoch, hashes, said) = if let Some(epoch) = epoch {
            (epoch, self.report_index(epoch).await?.iter().map(|entry| entry.hash).collect(), None)
        } else {
            let said = self.score(node_id).await?;
            (said.epoch, said.reports, Some(said.listed))
        };
        let explanation = Scores::compute(epoch, &self.reports(&hashes, monitors).await?).explain(node_id);
        let difference = said.filter(|said| *said != explanation.listed);
        Ok(Audit {
            explanation,
            differences: difference.iter().map(|said| format!("{} says {said}", self.base())).collect(),
        })
    }
}

impl fmt::Display for Audit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}recomputed from {} reports that members of the quorum have signed",
            self.explanation,
            self.explanation.reports.len()
        )?;
        self.differences.iter().try_for_each(|difference| write!(f, "\nDIFFERENCE: {difference}"))
    }
}
