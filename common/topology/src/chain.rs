//! What the mixnet contract says: proved, or as far as two endpoints of the chain agree (`docs/protocol/topology.md` §4, §5).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use cosmwasm_std::HexBinary;
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt};
use nym_net::Route;
use nym_network::TrustAnchor;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::directory::{COMMITMENT_KEY, Commitment, Hash, SCORES_KEY, STAKES_KEY};
use nyxd_client::mixnet::contract::types::{Interval, KeyRotationState, NodeId, NymNode, Role, RoleAssignment};
use nyxd_client::{
    AccountId, Answer, Block, ClientError, Config, Doubt, Evidence, LightClient, Policy, ProofError, QueryClient,
    RelayedProof, Round, redacted,
};
use parking_lot::Mutex;
use rand::seq::SliceRandom as _;
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

use crate::body::{Committed, MOST_NODES};
use crate::stakes::StakeTable;
use crate::{ChainSource, TopologyError};

const MAX_ENDPOINTS: usize = 8;
/// For one reading, with all its pages and attempts.
const TIMEOUT: Duration = Duration::from_secs(120);
/// How often endpoints are compared: one may know a block that the other does not know yet.
const ATTEMPTS: u64 = 3;
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// Blocks that the compared one may lie before the latest that an endpoint knows. Otherwise one that lags, or says so, would have
/// the others confirm what is long over.
const MAX_BLOCKS_BEHIND: u64 = 20;

/// The registry of nodes on the chain.
#[derive(Debug)]
pub(crate) struct Chain {
    endpoints: Vec<QueryClient>,
    /// Indices of the endpoints; those that answered last time come first.
    order: Mutex<Vec<usize>>,
    pub(crate) contract: AccountId,
    light: Option<LightClient>,
}

/// An epoch, and the schedule of packet keys.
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
    /// The hash of the table of stakes, if the contract keeps one.
    pub(crate) stakes: Option<Hash>,
}

/// An epoch's bonds, roles and scores.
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

/// An answer, why it is believed, and the approximate height of its state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Agreed<T> {
    pub(crate) value: T,
    pub(crate) evidence: Evidence,
    pub(crate) height: u64,
}

type Read<T> = Result<T, ClientError>;
type Reader<'a, T> = &'a (dyn Fn(Mixnet) -> BoxFuture<'static, Read<T>> + Sync);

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
    pub(crate) fn new(
        source: ChainSource,
        request_timeout: Duration,
        trust_file: Option<PathBuf>,
        route: &Route,
    ) -> Read<Self> {
        let (mut endpoints, mut anchor) = (Vec::new(), None);
        for url in source.endpoints.into_iter().take(MAX_ENDPOINTS) {
            let invalid = |error: nym_network::InvalidTrustAnchor| ClientError::Endpoint {
                url: redacted(&url),
                reason: error.to_string(),
            };
            anchor = anchor.or(TrustAnchor::of(&url).map_err(invalid)?);
            endpoints
                .push(QueryClient::connect_via(Config { request_timeout, ..Config::new(url) }, [], route)?.cacheable());
        }
        // So that clients spread over the endpoints.
        let mut order: Vec<_> = (0..endpoints.len()).collect();
        order.shuffle(&mut rand::thread_rng());
        let witnesses = order.iter().map(|index| endpoints[*index].clone()).collect();
        let light = anchor.map(|anchor| LightClient::new(anchor, trust_file).with_witnesses(witnesses));
        Ok(Self { endpoints, order: Mutex::new(order), contract: source.contract, light })
    }

    /// Goes on from the block that an `earlier` client of this chain has verified.
    pub(crate) fn trusting(self, earlier: std::sync::Arc<Self>) -> Self {
        let witnesses = self.order.lock().iter().map(|index| self.endpoints[*index].clone()).collect();
        let light = std::sync::Arc::into_inner(earlier).and_then(|earlier| earlier.light);
        Self { light: light.map(|light| light.with_witnesses(witnesses)).or(self.light), ..self }
    }

    pub(crate) fn has_anchor(&self) -> bool {
        self.light.is_some()
    }

    /// The head after block `height`, or the latest one. It is proved if there is a trust anchor and the contract keeps a digest.
    pub(crate) async fn head(&self, height: Option<u64>) -> Result<Agreed<Head>, TopologyError> {
        if let Some(light) = &self.light
            && let Some(proved) = with_timeout(self.proved_head(light, height)).await?
        {
            return Ok(proved);
        }
        self.agreed(Policy::TOPOLOGY, &|mixnet| Box::pin(read_head(mixnet, height))).await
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

    /// The latest value at a key of any contract. Without a trust anchor, one of several endpoints is not enough.
    pub(crate) async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<(Block, Vec<u8>), TopologyError> {
        let read = async |endpoint: &QueryClient| {
            Ok((endpoint.latest_block().await?, endpoint.raw_query(contract, key).await?))
        };
        let (answer, _) = with_timeout(async {
            match &self.light {
                Some(light) => self.proved(light, None, contract, key).await,
                None => self.ask::<Vec<u8>>(Policy::NAMES, &|endpoint| Box::pin(read(endpoint)), &mut None).await,
            }
        })
        .await?;
        Ok((answer.block, answer.value))
    }

    /// Everything, page by page, from a contract without a digest.
    pub(crate) async fn registry(&self) -> Result<Agreed<Registry>, TopologyError> {
        self.agreed(Policy::TOPOLOGY, &|mixnet| Box::pin(read_registry(mixnet))).await
    }

    /// The same for a digest that no server has. Any endpoint will do; `None` if the contract has moved on.
    pub(crate) async fn registry_of(&self, digest: Hash, height: u64) -> Result<Option<Registry>, TopologyError> {
        let (order, mut result) = (self.order.lock().clone(), Ok(None));
        for endpoint in order.into_iter().map(|index| &self.endpoints[index]) {
            let latest = Mixnet::new(endpoint.clone(), self.contract.clone());
            for mixnet in [at(&latest, Some(height))?, latest] {
                match with_timeout(async { Ok(read_registry(mixnet).await?) }).await {
                    // The digest does not cover what the endpoint says about the kind of contract.
                    Ok(read) if read.digest() == digest => return Ok(Some(Registry { is_upstream: false, ..read })),
                    other => result = other.map(|_| None),
                }
            }
        }
        result
    }

    /// The table with this hash, which the contract had after block `height`. Any endpoint will do.
    pub(crate) async fn stakes(&self, hash: Hash, height: u64) -> Result<StakeTable, TopologyError> {
        let order = self.order.lock().clone();
        let mut failure = None;
        for endpoint in order.into_iter().map(|index| &self.endpoints[index]) {
            for (ledger, is_latest) in [(endpoint.at(height)?, false), (endpoint.clone(), true)] {
                match ledger.raw_query(&self.contract, STAKES_KEY).await.map(StakeTable::new) {
                    Ok(Some(table)) if table.hash() == hash => return Ok(table),
                    // An earlier state may rightly be pruned.
                    Err(error) if is_latest => failure = Some(TopologyError::from(error)),
                    _ => {}
                }
            }
        }
        let unserved = "nobody serves the table of stakes that the mixnet contract names";
        Err(failure.unwrap_or_else(|| TopologyError::Disagreement(unserved.into())))
    }

    pub(crate) async fn agreed<T: PartialEq + Send>(
        &self,
        policy: Policy,
        read: Reader<'_, T>,
    ) -> Result<Agreed<T>, TopologyError> {
        with_timeout(async {
            let mut pinned = None;
            for _ in 1..ATTEMPTS {
                let result = self.compare(policy, read, &mut pinned).await;
                if matches!(result, Ok(_) | Err(TopologyError::Unconfirmed)) {
                    return result;
                }
                sleep(RETRY_PAUSE).await;
            }
            self.compare(policy, read, &mut pinned).await
        })
        .await
    }

    /// Compares the latest states, or those after block `pinned`.
    async fn compare<T: PartialEq + Send>(
        &self,
        policy: Policy,
        read: Reader<'_, T>,
        pinned: &mut Option<u64>,
    ) -> Result<Agreed<T>, TopologyError> {
        let height = pinned.take();
        let ask = async |endpoint: &QueryClient| {
            let (block, latest) =
                (endpoint.latest_block().await?, Mixnet::new(endpoint.clone(), self.contract.clone()));
            let near = height.filter(|height| (*height..=height + MAX_BLOCKS_BEHIND).contains(&block.height));
            Ok((block, read(at(&latest, near)?).await?))
        };
        let (answer, evidence) = self.ask(policy, &|endpoint| Box::pin(ask(endpoint)), pinned).await?;
        Ok(Agreed { value: answer.value, evidence, height: height.unwrap_or(answer.block.height) })
    }

    /// `None` if the contract keeps no digest.
    async fn proved_head(
        &self,
        light: &LightClient,
        height: Option<u64>,
    ) -> Result<Option<Agreed<Head>>, TopologyError> {
        let (answer, evidence) = self.proved(light, height, &self.contract, COMMITMENT_KEY).await?;
        if let (None, Err(error)) = (height, answer.block.ensure_recent()) {
            tracing::warn!(%error, "the node list is proved, but may be out of date");
        }
        let head = (!answer.value.is_empty()).then(|| parse_head(&answer.value)).transpose()?;
        Ok(head.map(|value| Agreed { value, evidence, height: answer.block.height.saturating_sub(1) }))
    }

    async fn proved(
        &self,
        light: &LightClient,
        height: Option<u64>,
        contract: &AccountId,
        key: &[u8],
    ) -> Result<(Answer<Vec<u8>>, Evidence), TopologyError> {
        let read = async |endpoint: &QueryClient| {
            let prove = async {
                let state = match height {
                    Some(height) => light.state_after(endpoint, height).await?,
                    None => light.last_state(endpoint).await?.0,
                };
                Ok((state.block(), state.stored(contract, key).await?))
            };
            prove.await.map_err(|error: ProofError| error.at(endpoint))
        };
        let policy = if height.is_some() { Policy::PAST_PROOF } else { Policy::LATEST_PROOF };
        self.ask::<Vec<u8>>(policy, &|endpoint| Box::pin(read(endpoint)), &mut None).await
    }

    /// If the answers differ, `pinned` becomes a height that all those endpoints know.
    async fn ask<'a, T: PartialEq + Send>(
        &'a self,
        policy: Policy,
        question: &(dyn Fn(&'a QueryClient) -> BoxFuture<'a, Read<(Block, T)>> + Sync),
        pinned: &mut Option<u64>,
    ) -> Result<(Answer<T>, Evidence), TopologyError> {
        let order = self.order.lock().clone();
        let requests: Vec<_> = order.into_iter().map(|index| (index, question(&self.endpoints[index]))).collect();
        let Round { verdict, others, mut failures, .. } = policy.gather(requests).await;
        let answers = others.iter().chain(verdict.iter().map(|(answer, _)| answer));
        let answered: Vec<_> = answers.map(|answer| answer.endpoint).collect();
        self.order.lock().sort_by_key(|index| !answered.contains(index));
        for (_, silence) in &failures {
            tracing::debug!(%silence, "a chain endpoint is passed over");
        }
        verdict.map_err(|doubt| match doubt {
            Doubt::Silent => failures.pop().map_or(TopologyError::NoSource, |(_, error)| error.into()),
            Doubt::Unconfirmed => TopologyError::Unconfirmed,
            Doubt::Stale(age) => {
                let error = ProofError::Stale { seconds: age.cast_signed() };
                TopologyError::Disagreement(format!("only one answers, and {error}"))
            }
            Doubt::Behind(lag) => TopologyError::Disagreement(format!("two are {lag} s behind a third")),
            Doubt::Disagreement(lowest, highest) if highest - lowest >= MAX_BLOCKS_BEHIND => {
                TopologyError::Disagreement(format!("one is {} blocks behind", highest - lowest))
            }
            Doubt::Disagreement(lowest, _) => {
                // A status names a block before its state can be read.
                *pinned = Some(lowest.saturating_sub(1).max(1));
                TopologyError::Disagreement(format!("at height {lowest}"))
            }
        })
    }
}

async fn with_timeout<T>(read: impl Future<Output = Result<T, TopologyError>>) -> Result<T, TopologyError> {
    timeout(TIMEOUT, read).await.unwrap_or(Err(TopologyError::Slow(TIMEOUT)))
}

fn at(mixnet: &Mixnet, height: Option<u64>) -> Read<Mixnet> {
    let Some(height) = height else { return Ok(mixnet.clone()) };
    Ok(Mixnet::new(mixnet.ledger().at(height)?, mixnet.address().clone()))
}

fn parse_head(stored: &[u8]) -> Read<Head> {
    let malformed = |reason: String| ClientError::Answer { what: "the directory's digest".into(), reason };
    let Commitment { interval, key_rotation, digest, descriptions, stakes, .. } =
        serde_json::from_slice(stored).map_err(|error| malformed(error.to_string()))?;
    let hash = |hash: Option<HexBinary>| {
        hash.map(|hash| hash.to_array()).transpose().map_err(|error| malformed(error.to_string()))
    };
    let epoch = Epoch { interval, key_rotation };
    Ok(Head { epoch, digest: hash(Some(digest))?, descriptions: hash(descriptions)?, stakes: hash(stakes)? })
}

async fn read_head(mixnet: Mixnet, height: Option<u64>) -> Read<Head> {
    let mixnet = at(&mixnet, height)?;
    let stored = mixnet.ledger().raw_query(mixnet.address(), COMMITMENT_KEY).await?;
    if stored.is_empty() {
        Ok(Head { epoch: read_epoch(&mixnet).await?, digest: None, descriptions: None, stakes: None })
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
