//! What the mixnet contract says: proved, or as far as two endpoints of the chain agree (`docs/protocol/topology.md` §4, §5).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{StreamExt, TryStreamExt};
use nym_network::TrustAnchor;
use nyxd_client::internals::{RelayedProof, ensure_recent, last_state, with_witnesses};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::directory::{COMMITMENT_KEY, Commitment, Hash, SCORES_KEY};
use nyxd_client::mixnet::contract::types::{Interval, KeyRotationState, NodeId, NymNode, Role, RoleAssignment};
use nyxd_client::{AccountId, Block, ClientError, Config, LightClient, ProofError, QueryClient, redacted};
use parking_lot::Mutex;
use rand::seq::SliceRandom as _;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::body::{Committed, MOST_NODES};
use crate::topology::now;
use crate::{ChainSource, Confirmation, TopologyError};

/// Endpoints that are used. Two are asked at first, or one for a proof.
const MOST_ENDPOINTS: usize = 8;
/// For one reading of everything.
const PATIENCE: Duration = Duration::from_secs(120);
/// How often endpoints are compared: one may know a block that the other does not know yet.
const ATTEMPTS: u64 = 3;
const PAUSE: Duration = Duration::from_millis(500);
/// After this one more endpoint is asked. Once one has answered, the others get at least so long.
const SLOW: Duration = Duration::from_secs(3);
/// Blocks that the compared one may lie before the latest that an endpoint knows. Otherwise one that lags, or says so, would have
/// the others confirm what is long over.
const MOST_BEHIND: u64 = 20;
/// Seconds by which an endpoint's latest block may be older than another's.
const MOST_LAG: u64 = 60;

/// The registry of nodes on the chain.
#[derive(Debug)]
pub(crate) struct Chain {
    endpoints: Vec<QueryClient>,
    /// Indices of the endpoints; those that answered last time come first.
    order: Mutex<Vec<usize>>,
    contract: AccountId,
    light: Option<LightClient>,
}

/// When it is.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Epoch {
    pub(crate) interval: Interval,
    pub(crate) key_rotation: KeyRotationState,
}

/// The epoch, and the digest of its registry if the contract keeps one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Head {
    pub(crate) epoch: Epoch,
    pub(crate) digest: Option<Hash>,
    /// The hash of the approved descriptions, if the epoch has any.
    pub(crate) descriptions: Option<Hash>,
}

/// Who is there, and what for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Registry {
    pub(crate) epoch: Epoch,
    pub(crate) roles: BTreeMap<NodeId, Role>,
    pub(crate) bonds: BTreeMap<NodeId, NymNode>,
    /// The roles as the contract lists and hashes them.
    #[serde(default)]
    pub(crate) lists: Vec<RoleAssignment>,
    /// The approved score table; empty without one.
    #[serde(default)]
    pub(crate) scores: Vec<u8>,
    /// The contract is upstream's, whose nym-apis pass on no signatures.
    #[serde(default)]
    pub(crate) is_upstream: bool,
}

/// An answer, who gave it, and about when.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Agreed<T> {
    pub(crate) value: T,
    pub(crate) confirmation: Confirmation,
    pub(crate) height: u64,
}

type Read<T> = Result<T, ClientError>;
type Reader<'a, T> = &'a (dyn Fn(Mixnet) -> BoxFuture<'static, Read<T>> + Sync);
/// Each endpoint's latest block and answer.
type Answers<T> = Vec<(Block, T)>;

impl Registry {
    pub(crate) fn new(epoch: Epoch, Committed { bonds, roles: lists, scores }: Committed) -> Self {
        let roles = lists.iter().flat_map(|list| list.nodes.iter().map(|node_id| (*node_id, list.role))).collect();
        Self { epoch, roles, bonds, lists, scores, is_upstream: false }
    }

    pub(crate) fn digest(&self) -> Hash {
        nyxd_client::mixnet::contract::directory::digest(&self.bonds, &self.lists, &self.scores)
    }
}

impl Chain {
    /// With a trust anchor, the latest verified block is kept in `trust_file`.
    pub(crate) fn new(source: ChainSource, request_timeout: Duration, trust_file: Option<PathBuf>) -> Read<Self> {
        let (mut endpoints, mut anchor) = (Vec::new(), None);
        for url in source.endpoints.into_iter().take(MOST_ENDPOINTS) {
            let invalid = |error: nym_network::InvalidTrustAnchor| ClientError::Endpoint {
                url: redacted(&url),
                reason: error.to_string(),
            };
            anchor = anchor.or(TrustAnchor::of(&url).map_err(invalid)?);
            endpoints.push(QueryClient::connect(Config { request_timeout, ..Config::new(url) })?.cacheable());
        }
        // So that clients spread over the endpoints.
        let mut order: Vec<_> = (0..endpoints.len()).collect();
        order.shuffle(&mut rand::thread_rng());
        let witnesses = order.iter().map(|index| endpoints[*index].clone()).collect();
        let light = anchor.map(|anchor| with_witnesses(LightClient::new(anchor, trust_file), witnesses));
        Ok(Self { endpoints, order: Mutex::new(order), contract: source.contract, light })
    }

    pub(crate) fn has_anchor(&self) -> bool {
        self.light.is_some()
    }

    /// One small value, with a proof if there is a trust anchor and the contract keeps a digest.
    pub(crate) async fn head(&self) -> Result<Agreed<Head>, TopologyError> {
        if let Some(light) = &self.light
            && let Some(proved) = patiently(self.proved_head(light)).await?
        {
            return Ok(proved);
        }
        self.agreed(&|mixnet| Box::pin(read_head(mixnet))).await
    }

    /// The same as it was after an earlier block.
    pub(crate) async fn head_at(&self, height: u64) -> Result<Agreed<Head>, TopologyError> {
        let Some(light) = &self.light else {
            let pinned = move |mixnet: Mixnet| async move { read_head(at(&mixnet, height)?).await };
            return self.agreed(&|mixnet| Box::pin(pinned(mixnet))).await;
        };
        let read = async |endpoint: &QueryClient| {
            let state = light.state_after(endpoint, height).await.map_err(|error| error.at(endpoint))?;
            let stored = state.stored(&self.contract, COMMITMENT_KEY).await.map_err(|error| error.at(endpoint))?;
            Ok((state.block(), parse_head(&stored)?))
        };
        let (mut answers, error) = self.ask(1, &|endpoint| Box::pin(read(endpoint)), &|_| true).await;
        let (_, value) = answers.pop().ok_or(error)?;
        Ok(Agreed { value, confirmation: Confirmation::TwoEndpoints, height })
    }

    /// A proof of this head for a gateway's clients: of the latest block, or else of the state after block `height`. `None` if the
    /// chain had another head at both.
    pub(crate) async fn proof_of(&self, head: &Head, height: u64) -> Result<Option<RelayedProof>, TopologyError> {
        let (order, mut result) = (self.order.lock().clone(), Ok(None));
        for index in order {
            let endpoint = &self.endpoints[index];
            for after in [None, Some(height)] {
                let fetch = async {
                    let proof = RelayedProof::fetch(endpoint, after, &self.contract, COMMITMENT_KEY).await?;
                    if let Some(light) = &self.light {
                        proof.verify(light, &self.contract, COMMITMENT_KEY).await?;
                    }
                    Ok::<_, ProofError>(proof)
                };
                match fetch.await {
                    Ok(proof) if parse_head(proof.value()).is_ok_and(|proved| proved == *head) => {
                        return Ok(Some(proof));
                    }
                    Ok(_) => result = Ok(None),
                    Err(error) => {
                        result = Err(error.at(endpoint).into());
                        break;
                    }
                }
            }
        }
        result
    }

    /// What a gateway's proof says, and of which block.
    pub(crate) async fn verify(&self, proof: &RelayedProof) -> Result<(Head, Block), ProofError> {
        let light = self.light.as_ref().ok_or_else(|| ProofError::Invalid("there is no trust anchor".into()))?;
        let block = proof.verify(light, &self.contract, COMMITMENT_KEY).await?;
        Ok((parse_head(proof.value())?, block))
    }

    /// Everything, page by page, from a contract without a digest.
    pub(crate) async fn registry(&self) -> Result<Agreed<Registry>, TopologyError> {
        self.agreed(&|mixnet| Box::pin(read_registry(mixnet))).await
    }

    /// The same for a digest that no server has. Any endpoint will do; `None` if the contract has moved on.
    pub(crate) async fn registry_of(&self, digest: Hash, height: u64) -> Result<Option<Registry>, TopologyError> {
        let (order, mut result) = (self.order.lock().clone(), Ok(None));
        for endpoint in order.into_iter().map(|index| &self.endpoints[index]) {
            let latest = Mixnet::new(endpoint.clone(), self.contract.clone());
            for mixnet in [at(&latest, height)?, latest] {
                match patiently(async { Ok(read_registry(mixnet).await?) }).await {
                    // The digest does not cover what the endpoint says about the kind of contract.
                    Ok(read) if read.digest() == digest => return Ok(Some(Registry { is_upstream: false, ..read })),
                    other => result = other.map(|_| None),
                }
            }
        }
        result
    }

    pub(crate) async fn agreed<T: PartialEq + Send>(&self, read: Reader<'_, T>) -> Result<Agreed<T>, TopologyError> {
        patiently(async {
            let mut height = None;
            for _ in 1..ATTEMPTS {
                if let Ok(agreed) = self.compare(read, &mut height).await {
                    return Ok(agreed);
                }
                sleep(PAUSE).await;
            }
            self.compare(read, &mut height).await
        })
        .await
    }

    /// Compares the latest states, or those after block `pinned`. If they differ, it names a block that all know there.
    async fn compare<T: PartialEq + Send>(
        &self,
        read: Reader<'_, T>,
        pinned: &mut Option<u64>,
    ) -> Result<Agreed<T>, TopologyError> {
        let height = pinned.take();
        let ask = async |endpoint: &QueryClient| {
            let (block, latest) =
                (endpoint.latest_block().await?, Mixnet::new(endpoint.clone(), self.contract.clone()));
            let near = height.filter(|height| (*height..=height + MOST_BEHIND).contains(&block.height));
            Ok((block, read(near.map_or(Ok(latest.clone()), |height| at(&latest, height))?).await?))
        };
        let is_settled = |answers: &Answers<T>| pair(answers).is_some_and(|at| is_recent(answers[at].0));
        let (mut answers, error) = self.ask(2, &|endpoint| Box::pin(ask(endpoint)), &is_settled).await;
        // A block from the future counts as one of now, so that no endpoint can make the others look old.
        let newest = answers.iter().map(|(block, _)| block.time).max().ok_or(error)?.min(now());
        let is_current = |(block, _): &(Block, T)| block.time.saturating_add(MOST_LAG) >= newest;
        match pair(&answers) {
            None => answers.retain(is_current),
            // Either the two lag, or the third lies about the time.
            Some(at) if !is_current(&answers[at]) => {
                let lag = newest - answers[at].0.time;
                return Err(TopologyError::Disagreement(format!("two are {lag} s behind a third")));
            }
            Some(_) => {}
        }
        let confirmation = if answers.len() == 1 { Confirmation::OneEndpoint } else { Confirmation::TwoEndpoints };
        if let Some(at) = pair(&answers).or((answers.len() == 1).then_some(0)) {
            let (block, value) = answers.swap_remove(at);
            return Ok(Agreed { value, confirmation, height: height.unwrap_or(block.height) });
        }
        let heights = || answers.iter().map(|(block, _)| block.height);
        let (lowest, highest) = (heights().min().unwrap_or(0), heights().max().unwrap_or(0));
        if highest - lowest >= MOST_BEHIND {
            return Err(TopologyError::Disagreement(format!("one is {} blocks behind", highest - lowest)));
        }
        // A status names a block before its state can be read.
        *pinned = Some(lowest.saturating_sub(1).max(1));
        Err(TopologyError::Disagreement(format!("at height {lowest}")))
    }

    /// `None` if the contract keeps no digest.
    async fn proved_head(&self, light: &LightClient) -> Result<Option<Agreed<Head>>, TopologyError> {
        let read = async |endpoint: &QueryClient| {
            let prove = async {
                let (state, _) = last_state(light, endpoint).await?;
                Ok((state.block(), state.stored(&self.contract, COMMITMENT_KEY).await?))
            };
            prove.await.map_err(|error: ProofError| error.at(endpoint))
        };
        let is_settled = |answers: &Answers<Vec<u8>>| answers.iter().any(|(block, _)| is_recent(*block));
        let (answers, error) = self.ask(1, &|endpoint| Box::pin(read(endpoint)), &is_settled).await;
        let is_unconfirmed = answers.len() < self.endpoints.len().min(2);
        let (block, stored) = answers.into_iter().max_by_key(|(block, _)| block.height).ok_or(error)?;
        // The mixnet goes on while the chain is halted. But one endpoint of several could replay an old block.
        match ensure_recent(block) {
            Err(error) if is_unconfirmed => {
                return Err(TopologyError::Disagreement(format!("only one answers, and {error}")));
            }
            Err(error) => tracing::warn!(%error, "the node list is proved, but may be out of date"),
            Ok(()) => {}
        }
        let (confirmation, height) = (Confirmation::TwoEndpoints, block.height.saturating_sub(1));
        let head = (!stored.is_empty()).then(|| parse_head(&stored)).transpose()?;
        Ok(head.map(|value| Agreed { value, confirmation, height }))
    }

    /// Asks `at_first` endpoints, and one more for each that fails, is slow or does not settle the matter. The error is for the
    /// case that none has answered.
    async fn ask<'a, T: Send>(
        &'a self,
        at_first: usize,
        question: &(dyn Fn(&'a QueryClient) -> BoxFuture<'a, Read<(Block, T)>> + Sync),
        is_settled: &(dyn Fn(&Answers<T>) -> bool + Sync),
    ) -> (Answers<T>, TopologyError) {
        let (start, order) = (Instant::now(), self.order.lock().clone());
        let begin = |index: usize| {
            let answer = question(&self.endpoints[index]);
            async move { (index, answer.await) }
        };
        let mut waiting = order.into_iter();
        let mut asked: FuturesUnordered<_> = waiting.by_ref().take(at_first).map(begin).collect();
        let (mut answers, mut answered, mut error) = (Vec::new(), Vec::new(), TopologyError::NoSource);
        let (mut patience, mut due) = (SLOW, start + SLOW);
        while !asked.is_empty() {
            tokio::select! {
                Some((index, answer)) = asked.next() => match answer {
                    Ok(answer) => {
                        answers.push(answer);
                        answered.push(index);
                        if is_settled(&answers) {
                            break;
                        } else if answers.len() == 1 {
                            patience = SLOW.max(2 * start.elapsed());
                            due = Instant::now() + patience;
                        }
                        if !asked.is_empty() {
                            continue;
                        }
                    }
                    Err(silence) => {
                        tracing::debug!(%silence, "a chain endpoint is passed over");
                        error = silence.into();
                    }
                },
                () = sleep_until(due) => if waiting.len() == 0 && !answers.is_empty() {
                    break;
                },
            }
            asked.extend(waiting.next().map(begin));
            due = Instant::now() + patience;
        }
        self.order.lock().sort_by_key(|index| !answered.contains(index));
        (answers, error)
    }
}

async fn patiently<T>(read: impl Future<Output = Result<T, TopologyError>>) -> Result<T, TopologyError> {
    timeout(PATIENCE, read).await.unwrap_or(Err(TopologyError::Slow(PATIENCE)))
}

/// The most recent answer that two endpoints have given.
fn pair<T: PartialEq>(answers: &Answers<T>) -> Option<usize> {
    let is_shared = |at: &usize| answers.iter().filter(|(_, answer)| *answer == answers[*at].1).count() > 1;
    (0..answers.len()).filter(is_shared).max_by_key(|at| answers[*at].0.time)
}

fn is_recent(block: Block) -> bool {
    block.time.saturating_add(MOST_LAG) >= now()
}

fn at(mixnet: &Mixnet, height: u64) -> Read<Mixnet> {
    Ok(Mixnet::new(mixnet.ledger().at(height)?, mixnet.address().clone()))
}

fn parse_head(stored: &[u8]) -> Read<Head> {
    let malformed = |reason: String| ClientError::Answer { what: "the directory's digest".into(), reason };
    let Commitment { interval, key_rotation, digest, descriptions, .. } =
        serde_json::from_slice(stored).map_err(|error| malformed(error.to_string()))?;
    let digest = digest.to_array().map_err(|error| malformed(error.to_string()))?;
    let descriptions =
        descriptions.map(|hash| hash.to_array()).transpose().map_err(|error| malformed(error.to_string()))?;
    Ok(Head { epoch: Epoch { interval, key_rotation }, digest: Some(digest), descriptions })
}

async fn read_head(mixnet: Mixnet) -> Read<Head> {
    let stored = mixnet.ledger().raw_query(mixnet.address(), COMMITMENT_KEY).await?;
    if stored.is_empty() {
        Ok(Head { epoch: read_epoch(&mixnet).await?, digest: None, descriptions: None })
    } else {
        parse_head(&stored)
    }
}

async fn read_epoch(mixnet: &Mixnet) -> Read<Epoch> {
    let (current, key_rotation) = tokio::try_join!(mixnet.current_interval(), mixnet.key_rotation_state())?;
    Ok(Epoch { interval: current.interval, key_rotation })
}

async fn read_registry(mixnet: Mixnet) -> Read<Registry> {
    let stored = |key| mixnet.ledger().raw_query(mixnet.address(), key);
    let (epoch, set) = (read_epoch(&mixnet).await?, mixnet.rewarded_set().await?);
    let (scores, is_upstream) = (stored(SCORES_KEY).await?, mixnet.is_upstream().await?);
    let bonds = mixnet.nodes().take(MOST_NODES).map_ok(|bond| (bond.node_id, bond.node)).try_collect().await?;
    let roles = set.by_role().map(|(role, nodes)| RoleAssignment { role, nodes: nodes.clone() }).collect();
    Ok(Registry { is_upstream, ..Registry::new(epoch, Committed { bonds, roles, scores }) })
}
