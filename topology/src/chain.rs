//! What the mixnet contract says, as far as two endpoints of the chain agree.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use futures::{StreamExt, TryStreamExt};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::types::{Interval, KeyRotationState, NodeId, NymNode, Role};
use nyxd_client::{AccountId, Block, ClientError, Config, QueryClient};
use serde::{Deserialize, Serialize};

use crate::{ChainSource, Confirmation, TopologyError};

/// Endpoints that are asked; more than two let one be away or lie.
const MOST_ENDPOINTS: usize = 4;
/// Nodes that are read; there are some hundreds.
const MOST_NODES: usize = 10_000;
/// For one reading of everything.
const PATIENCE: Duration = Duration::from_secs(60);
/// How often endpoints are compared: one may know a block that the other does not know yet.
const ATTEMPTS: u64 = 3;
const PAUSE: Duration = Duration::from_millis(500);
/// Blocks that the compared one may lie before the latest that an endpoint knows. Otherwise one that lags, or says so, would have
/// the others confirm what is long over.
const MOST_BEHIND: u64 = 20;

/// The registry of nodes on the chain.
#[derive(Debug)]
pub(crate) struct Chain {
    endpoints: Vec<QueryClient>,
    contract: AccountId,
}

/// When it is.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Epoch {
    pub(crate) interval: Interval,
    pub(crate) key_rotation: KeyRotationState,
}

/// Who is there, and what for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Registry {
    pub(crate) epoch: Epoch,
    pub(crate) roles: BTreeMap<NodeId, Role>,
    pub(crate) bonds: BTreeMap<NodeId, NymNode>,
}

type Read<T> = Result<T, ClientError>;

impl Chain {
    pub(crate) fn new(source: ChainSource, request_timeout: Duration) -> Result<Self, ClientError> {
        let connect = |url| QueryClient::connect(Config { request_timeout, ..Config::new(url) });
        let endpoints = source.endpoints.into_iter().take(MOST_ENDPOINTS).map(connect).collect::<Result<_, _>>()?;
        Ok(Self { endpoints, contract: source.contract })
    }

    pub(crate) async fn epoch(&self) -> Result<(Epoch, Confirmation), TopologyError> {
        self.agreed(&|mixnet| Box::pin(async move { read_epoch(&mixnet).await })).await
    }

    pub(crate) async fn registry(&self) -> Result<(Registry, Confirmation), TopologyError> {
        self.agreed(&|mixnet| Box::pin(async move { read_registry(&mixnet).await })).await
    }

    pub(crate) async fn agreed<T: PartialEq>(
        &self,
        read: &(dyn Fn(Mixnet) -> BoxFuture<'static, Read<T>> + Sync),
    ) -> Result<(T, Confirmation), TopologyError> {
        let compare = async {
            let mut result = self.compare(read, 0).await;
            for back in 1..ATTEMPTS {
                if result.is_ok() {
                    break;
                }
                tokio::time::sleep(PAUSE).await;
                result = self.compare(read, back).await;
            }
            result
        };
        tokio::time::timeout(PATIENCE, compare).await.unwrap_or(Err(TopologyError::Slow(PATIENCE)))
    }

    /// Asks all for the same height: the latest that two of them know, or so many blocks before.
    async fn compare<T: PartialEq>(
        &self,
        read: &(dyn Fn(Mixnet) -> BoxFuture<'static, Read<T>> + Sync),
        back: u64,
    ) -> Result<(T, Confirmation), TopologyError> {
        let (mut there, mut silence) = (Vec::new(), None);
        for (endpoint, latest) in
            self.endpoints.iter().zip(join_all(self.endpoints.iter().map(QueryClient::latest_block)).await)
        {
            match latest {
                Ok(latest) => there.push((endpoint, latest)),
                Err(error) => silence = Some(error),
            }
        }
        there.sort_by_key(|(_, latest)| std::cmp::Reverse(latest.height));
        let Some((_, common)) = there.get(1).or(there.first()) else {
            return Err(silence.map_or(TopologyError::NoSource, TopologyError::Chain));
        };
        let height = common.height.saturating_sub(back).max(1);
        let ask = |(endpoint, latest): &(&QueryClient, Block)| {
            let (mixnet, behind) = (endpoint.at(height), latest.height.saturating_sub(height));
            let mixnet = mixnet.map(|endpoint| Mixnet::new(endpoint, self.contract.clone()));
            async move { if behind > MOST_BEHIND { Ok(Err(behind)) } else { read(mixnet?).await.map(Ok) } }
        };
        let (mut answers, mut reason) = (Vec::new(), format!("at height {height}"));
        for answer in join_all(there.iter().map(ask)).await {
            match answer {
                Ok(Ok(answer)) => answers.push(answer),
                Ok(Err(behind)) => reason = format!("one is {behind} blocks behind"),
                Err(error) if there.len() == 1 => return Err(error.into()),
                Err(error) => reason = error.to_string(),
            }
        }
        if there.len() == 1
            && let Some(answer) = answers.pop()
        {
            return Ok((answer, Confirmation::OneEndpoint));
        }
        while let Some(answer) = answers.pop() {
            if answers.contains(&answer) {
                return Ok((answer, Confirmation::TwoEndpoints));
            }
        }
        Err(TopologyError::Disagreement(reason))
    }
}

async fn read_epoch(mixnet: &Mixnet) -> Read<Epoch> {
    let (current, key_rotation) = tokio::try_join!(mixnet.current_interval(), mixnet.key_rotation_state())?;
    Ok(Epoch { interval: current.interval, key_rotation })
}

async fn read_registry(mixnet: &Mixnet) -> Read<Registry> {
    let bonds = mixnet.nodes().take(MOST_NODES).map_ok(|bond| (bond.node_id, bond.node)).try_collect();
    let (epoch, set, bonds) = tokio::try_join!(read_epoch(mixnet), mixnet.rewarded_set(), bonds)?;
    Ok(Registry { epoch, roles: set.roles(), bonds })
}
