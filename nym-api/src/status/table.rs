//! The table of nodes, as `nym-cli mixnet query nodes` computes it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cosmwasm_std::Uint128;
use nym_history::nodes::{Listed, Profile, Realised, Sources, Terms, bonded, queued_costs};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::types::{Interval, NodeId};
use nyxd_client::{AccountId, Block, ClientError, QueryClient};
use schemars::JsonSchema;
use serde::Serialize;

use crate::directory::Document;
use crate::error::ApiResult;
use crate::scores::Days;
use crate::service::Roles;
use crate::tasks;
use crate::workers::Busy;

/// The table does without realised yields while they are being computed.
const HISTORY_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Every bonded node, with what a delegator compares.
#[derive(Serialize, JsonSchema)]
pub(crate) struct NodeTable {
    /// The block whose state this is.
    height: u64,
    /// Its time, in Unix seconds.
    time: u64,
    /// That of the roles, counted from the network's start.
    epoch: u32,
    /// When queued costs take effect, in Unix seconds.
    interval_end: i64,
    /// The new delegation that the expected yields are for, in base units.
    amount: Uint128,
    /// The UTC days of each `score_history`.
    score_days: Vec<String>,
    /// By ascending ID.
    nodes: Vec<Listed>,
}

/// What one read has found.
pub(crate) struct Reading {
    block: Block,
    interval: Interval,
    score_days: Vec<String>,
    sources: Sources,
}

/// A read, and its response to a request without parameters.
pub(crate) struct Table {
    pub(crate) reading: Reading,
    pub(crate) usual: Document,
}

impl Reading {
    /// The response for a delegation of `amount` base units, and for `only` one node. It takes time in proportion to the nodes.
    pub(crate) fn document(&self, amount: Option<u128>, only: Option<NodeId>) -> Document {
        let mut sources = self.sources.clone();
        let amount = amount.unwrap_or(sources.terms.amount);
        sources.terms.amount = amount;
        sources.nodes.retain(|node| only.is_none_or(|node_id| node_id == node.details.bond_information.node_id));
        Document::json_only(&NodeTable {
            height: self.block.height,
            time: self.block.time,
            epoch: self.interval.current_epoch_absolute_id(),
            interval_end: self.interval.interval_end_unix(),
            amount: Uint128::new(amount),
            score_days: self.score_days.clone(),
            nodes: sources.rows(),
        })
    }
}

pub(super) async fn read(roles: Arc<Roles>, node: QueryClient) -> ApiResult<Table> {
    let days = roles.scores.all_days();
    let profiles = profiles(&roles, &days)?;
    let address = roles.directory.mixnet()?.address().clone();
    let (block, interval, chain) = match read_chain(&node, &address).await {
        // A node may not have the state of its latest block yet.
        Err(ClientError::Chain(_) | ClientError::Refused { .. } | ClientError::Behind { .. }) => {
            nym_io::supervisor::sleep(RETRY_PAUSE).await;
            read_chain(&node, &address).await?
        }
        read => read?,
    };
    let realised = realised(&roles).await.unwrap_or_default();
    let sources = Sources { profiles, realised, ..chain };
    let reading = Reading { block, interval, score_days: days.keys().cloned().collect(), sources };
    let encode = move || {
        let usual = reading.document(None, None);
        // Compressed here, so that no handler has to.
        usual.json.gzip();
        Table { reading, usual }
    };
    Ok(tasks::blocking(encode).await.map_err(|_| Busy)?)
}

/// All of the latest block, and without profiles and realised yields.
async fn read_chain(node: &QueryClient, address: &AccountId) -> Result<(Block, Interval, Sources), ClientError> {
    let block = node.latest_block().await?;
    let mixnet: Mixnet = Mixnet::new(node.at(block.height)?, address.clone());
    let exponent = mixnet.ledger().config().chain.mix_denom.display_exponent;
    let (current, terms, nodes, queued_costs) = futures::try_join!(
        mixnet.current_interval(),
        Terms::read(&mixnet, exponent),
        bonded(&mixnet),
        queued_costs(&mixnet)
    )?;
    Ok((
        block,
        current.interval,
        Sources { nodes, terms, queued_costs, profiles: BTreeMap::new(), realised: BTreeMap::new() },
    ))
}

fn profiles(roles: &Roles, days: &Days) -> ApiResult<BTreeMap<NodeId, Profile>> {
    let snapshot = roles.directory.snapshot()?;
    let scores = roles.directory.scores();
    let profiles = snapshot.registry().bonds().map(|bond| {
        let node_id = bond.node_id;
        let said = snapshot.description(node_id);
        let profile = Profile {
            node_id,
            name: said.and_then(|said| said.name.clone()),
            country: said.and_then(|said| said.country()),
            score: scores.nodes().get(&node_id).map(|node| node.score.get()),
            performance: Some(scores.listing(node_id).get()),
            history: days.values().map(|nodes| nodes.get(&node_id).map(|[score, _]| score.get())).collect(),
        };
        (node_id, profile)
    });
    Ok(profiles.collect())
}

async fn realised(roles: &Roles) -> Option<BTreeMap<NodeId, Vec<Realised>>> {
    let store = roles.history.as_ref()?;
    let (yields, _) = tokio::time::timeout(HISTORY_TIMEOUT, roles.yields.get(store)).await.ok()?.ok()?;
    Some(yields.realised.clone())
}
