//! The audit of somebody without an account, from what the chain and the nym-apis publish.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::StreamExt as _;
use futures::future::{BoxFuture, join_all};
use futures::stream::{self, BoxStream, FuturesUnordered};
use nym_api_requests::client::http_client;
use nym_api_requests::{KeyGeneration, NymApiClient};
use nym_mixnet_contract::types::{EpochId, Holder, NodeId};
use nym_net::Route;
use nym_network::{Network, variable};
use nyxd_client::dkg::Dkg;
use nyxd_client::{ClientError, Ledger, QueryClient, QuorumContracts, parse_address};
use serde::Serialize;

use crate::audit::audit_reward;
use crate::scores::{Explanation, Monitors, Scores, ScoresApi as _};
use crate::{Audit, EpochError, Evidence, Mixnet, Paid, Sheet, Transition, audit};

/// How long a nym-api may take for one answer.
const PATIENCE: Duration = Duration::from_secs(10);
/// Blocks by which a member may lag behind the chain in who the monitors are.
const LAG: u64 = 60;
/// In bytes. A node takes about 170.
const MAX_SHEET_LENGTH: usize = 16 << 20;

/// What a network publishes. The node of the chain is believed, and no nym-api is.
#[derive(Debug)]
pub struct Published {
    mixnet: Mixnet,
    dkg: Dkg,
    monitors: Monitors,
    apis: Vec<NymApiClient>,
}

/// A node's score, recomputed and compared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Explained {
    /// What follows from the signed reports.
    pub explanation: Explanation,
    /// What the node got, if the epoch is over and it had a role.
    pub paid: Option<Paid>,
    /// Where an API says or a rewarder did something else; empty if all is well.
    pub differences: Vec<String>,
}

impl Published {
    /// Finds the monitors, and all nym-apis that the network's description or the chain names.
    ///
    /// # Errors
    /// When the network has no nodes or no quorum, or the chain does not answer.
    pub async fn find(network: &Network, chain: QueryClient) -> Result<Self, EpochError> {
        Self::find_boxed(network, chain).await
    }

    /// Boxed, so that it is not compiled again in each crate that awaits it.
    fn find_boxed(network: &Network, chain: QueryClient) -> BoxFuture<'_, Result<Self, EpochError>> {
        Box::pin(async move {
            let mixnet = mixnet_of(network, Arc::new(chain.clone()))?;
            let dkg = QuorumContracts::of(network, chain)?.dkg;
            let mut urls: BTreeSet<_> = network.details.nym_apis().cloned().collect();
            let generations = KeyGeneration::accepted(&dkg).await?;
            let in_service = generations.iter().filter(|generation| generation.usable_until.is_none());
            urls.extend(in_service.flat_map(|generation| &generation.signers).map(|signer| signer.api.clone()));
            let http = http_client(PATIENCE, &Route::direct())?;
            let apis = urls.into_iter().map(|url| NymApiClient::over(http.clone(), url)).collect();
            Ok(Self { monitors: Monitors::of(&generations, mixnet.address().as_ref()), mixnet, dkg, apis })
        })
    }

    /// Checks the end of an epoch.
    ///
    /// # Errors
    /// When the chain does not answer, or has no record of it.
    pub async fn audit(&self, epoch: EpochId) -> Result<Audit, EpochError> {
        let transition = self.transition(epoch).await?;
        audit(&transition, &self.mixnet, self.dkg.ledger(), self, None).await
    }

    /// How a node's score comes about: now, or as it was paid for an epoch that is over.
    ///
    /// # Errors
    /// [`EpochError::UnknownNode`], [`EpochError::Unpublished`], and as [`Self::audit`].
    pub async fn explain(&self, node_id: NodeId, epoch: Option<EpochId>) -> Result<Explained, EpochError> {
        self.explain_boxed(node_id, epoch).await
    }

    /// Boxed, so that it is not compiled again in each crate that awaits it.
    fn explain_boxed(&self, node_id: NodeId, epoch: Option<EpochId>) -> BoxFuture<'_, Result<Explained, EpochError>> {
        Box::pin(async move {
            let (node, current) = futures::try_join!(self.mixnet.node(node_id), self.mixnet.current_interval())?;
            if node.is_none() && self.mixnet.unbonded_node(node_id).await?.is_none() {
                return Err(EpochError::UnknownNode(node_id));
            }
            let current = current.interval.current_epoch_absolute_id();
            match epoch.filter(|epoch| *epoch != current) {
                Some(epoch) => self.explain_paid(node_id, epoch).await,
                None => self.explain_listed(node_id, current).await,
            }
        })
    }

    fn transition(&self, epoch: EpochId) -> BoxFuture<'_, Result<Transition, EpochError>> {
        Box::pin(async move {
            let current = self.mixnet.current_interval().await?.interval.current_epoch_absolute_id();
            if epoch >= current {
                return Err(EpochError::NotOver { epoch, current });
            }
            Transition::read(self.dkg.ledger(), self.mixnet.address(), epoch).await
        })
    }

    async fn explain_paid(&self, node_id: NodeId, epoch: EpochId) -> Result<Explained, EpochError> {
        let mut transition = self.transition(epoch).await?;
        let paying = transition.terms.iter().position(|term| term.rewards.iter().any(|got| got.node_id == node_id));
        let Some(last) = transition.terms.len().checked_sub(1) else {
            return self.explain_listed(node_id, epoch).await;
        };
        let term = transition.terms.swap_remove(paying.unwrap_or(last));
        let missing = || EpochError::Unpublished(format!("no nym-api serves the reward inputs of epoch {epoch}"));
        let sheet = self.sheet(epoch, &term.holder).await.ok_or_else(missing)?;
        if paying.is_none() && !sheet.nodes.contains_key(&node_id) {
            return Err(EpochError::UnknownNode(node_id));
        }
        let scores = self.recompute(epoch, &sheet).await.map_err(EpochError::Unpublished)?;
        let mut audit = audit_reward(term, node_id, &sheet, &scores)?;
        let differences = audit.findings.iter().map(ToString::to_string).collect();
        Ok(Explained { explanation: scores.explain(node_id), paid: audit.rewards.pop(), differences })
    }

    /// By the reports of all APIs together, so that none can withhold one. Each answers for its own arithmetic.
    async fn explain_listed(&self, node_id: NodeId, epoch: EpochId) -> Result<Explained, EpochError> {
        let (mut reports, mut differences, mut failures) = (BTreeMap::new(), Vec::new(), Vec::new());
        let mut scores = Scores::default();
        let answers = join_all(self.apis.iter().map(|api| api.score(node_id))).await;
        for (api, said) in self.apis.iter().zip(answers) {
            let compare = async {
                let said = said?;
                let new: Vec<_> = said.reports.iter().filter(|hash| !reports.contains_key(*hash)).copied().collect();
                reports.extend(api.reports(&new, &self.monitors).await?.into_iter().map(|new| (new.hash(), new)));
                // Honest APIs mostly have the same reports.
                if (scores.epoch(), scores.reports()) != (said.epoch, &said.reports) {
                    let used: Vec<_> = said.reports.iter().map(|hash| reports[hash].clone()).collect();
                    scores = Scores::compute(said.epoch, &used);
                }
                let (listed, due) = (said.listed, scores.listing(node_id));
                differences.extend((listed != due).then(|| {
                    format!("{} lists {listed}, but its reports give {due}", nyxd_client::redacted(api.base()))
                }));
                Ok::<_, EpochError>(())
            };
            failures.extend(compare.await.err().map(|error| error.to_string()));
        }
        if failures.len() == self.apis.len() {
            return Err(EpochError::Unpublished(format!("no nym-api serves reports ({})", failures.join("; "))));
        }
        let scores = Scores::compute(epoch, &reports.into_values().collect::<Vec<_>>());
        Ok(Explained { explanation: scores.explain(node_id), paid: None, differences })
    }
}

/// The mixnet contract that a network's description names.
///
/// # Errors
/// [`ClientError::NoContract`], [`ClientError::Address`].
pub fn mixnet_of(network: &Network, ledger: Arc<dyn Ledger>) -> Result<Mixnet, ClientError> {
    let address = network.details.contracts.mixnet_contract_address.as_deref();
    let address = address.ok_or(ClientError::NoContract { name: variable::MIXNET_CONTRACT_ADDRESS })?;
    let address = parse_address(address, ledger.prefix())?;
    Ok(Mixnet::new(ledger, address))
}

/// Whom the writer of a sheet may have taken for the monitors: those of `now`, or those of its time. Else a member that leaves or
/// changes its identity would make all earlier sheets unprovable. All its reports must be of one of these, so nobody votes twice.
pub fn monitors_of<'a>(sheet: &Sheet, now: Monitors, dkg: &'a Dkg, mixnet: &'a Mixnet) -> BoxStream<'a, Monitors> {
    let at = move |height| async move {
        let then = Dkg::new(dkg.ledger().at(height).ok()?, dkg.address().clone());
        Monitors::read(&then, mixnet.address().as_ref()).await.ok()
    };
    stream::iter([now]).chain(stream::iter([sheet.height, sheet.height.saturating_sub(LAG)]).filter_map(at)).boxed()
}

/// The sheet with a hash, from whichever API has it first: those that are silent or lie keep nobody waiting.
pub async fn fetch_sheet(apis: &[NymApiClient], epoch: EpochId, hash: &str) -> Option<Sheet> {
    let path = format!("v1/epochs/{epoch}/sheets/{hash}");
    let mut answers: FuturesUnordered<_> = apis.iter().map(|api| api.get_bytes(&path, MAX_SHEET_LENGTH)).collect();
    loop {
        if let Some(sheet) = answers.next().await?.ok().and_then(|(_, bytes)| Sheet::from_bytes(&bytes, hash)) {
            return Some(sheet);
        }
    }
}

#[async_trait]
impl Evidence for Published {
    async fn sheet(&self, epoch: EpochId, holder: &Holder) -> Option<Sheet> {
        fetch_sheet(&self.apis, epoch, &holder.sheet).await
    }

    async fn recompute(&self, epoch: EpochId, sheet: &Sheet) -> Result<Scores, String> {
        let (mut failure, mut candidates) =
            (String::new(), monitors_of(sheet, self.monitors.clone(), &self.dkg, &self.mixnet));
        while let Some(monitors) = candidates.next().await {
            for api in &self.apis {
                match api.reports(&sheet.reports, &monitors).await {
                    Ok(reports) => return Ok(Scores::compute(epoch, &reports)),
                    Err(error) => failure = error.to_string(),
                }
            }
        }
        Err(format!("cannot fetch all reports listed in its reward inputs: {failure}"))
    }
}

impl fmt::Display for Explained {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reports = self.explanation.reports.len();
        write!(f, "{}recomputed from {reports} reports that members of the quorum have signed", self.explanation)?;
        if let Some(paid) = &self.paid {
            let (operator, delegates) = (paid.operator.to_uint_floor(), paid.delegates.to_uint_floor());
            let performance = paid.performance.value();
            write!(
                f,
                "\npaid for {performance}: {operator} base units to its operator, {delegates} to its delegators"
            )?;
        }
        self.differences.iter().try_for_each(|difference| write!(f, "\nDIFFERENCE: {difference}"))
    }
}
