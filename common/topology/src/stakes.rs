//! The stakes by which clients choose their hops (`docs/protocol/hops.md` §1).

use std::io::{Read as _, Write as _};

use cosmwasm_std::Binary;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use nym_api_requests::{ClientError, NymApiClient};
use nym_client_core::{Floors, NodeStake, Stakes};
use nyxd_client::mixnet::contract::constants::NYM;
use nyxd_client::mixnet::contract::directory::Hash;
use nyxd_client::mixnet::contract::stake_table;
use nyxd_client::mixnet::contract::types::{NymNodeDetails, RewardingParams};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::Node;
use crate::asking::identity;
use crate::body::MOST_NODES;
use crate::descriptions::Descriptions;

/// Bytes of a table, and of what it is downloaded as. It has two numbers of at most five bytes for each node.
pub(crate) const MAX_TABLE_LENGTH: usize = 10 * MOST_NODES + 1024;

/// An epoch's table, as the mixnet contract stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StakeTable(Binary);

/// What a nym-api says of the stakes, on a network whose contract has no table.
#[derive(Debug, Default)]
pub struct ReportedStakes {
    /// With the epoch in which they were read.
    last: Option<(u32, Stakes)>,
}

impl StakeTable {
    /// The value of the contract's key. `None` if it is absent or malformed.
    pub fn new(bytes: Vec<u8>) -> Option<Self> {
        stake_table::decode(&bytes).map(|_| Self(bytes.into()))
    }

    pub(crate) fn hash(&self) -> Hash {
        Sha256::digest(&self.0).into()
    }

    /// In NYM.
    pub(crate) fn amounts(&self) -> std::collections::BTreeMap<crate::NodeId, u64> {
        stake_table::decode(&self.0).map(|(_, amounts)| amounts).unwrap_or_default()
    }

    pub(crate) fn compress(&self) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(&self.0).and_then(|()| encoder.finish()).expect("a vector takes all bytes")
    }

    pub(crate) fn decompress(file: &[u8]) -> Option<Self> {
        let mut bytes = Vec::new();
        GzDecoder::new(file).take(MAX_TABLE_LENGTH as u64).read_to_end(&mut bytes).ok()?;
        Self::new(bytes)
    }

    /// The stakes of these nodes, which `descriptions` has described. A node that was bonded during the epoch has none yet.
    pub(crate) fn stakes(&self, nodes: &[Node], descriptions: &Descriptions) -> Stakes {
        let Some(([layer, entry, exit], amounts)) = stake_table::decode(&self.0) else { return Stakes::default() };
        let stake = |node: &Node| {
            let roles = descriptions.confirmed_roles(node);
            let is_exit = !node.exits.is_empty() || node.vpn.as_ref().is_some_and(|vpn| vpn.is_exit);
            let stake = NodeStake {
                amount: amounts.get(&node.node_id).copied().unwrap_or(0),
                counts_in_layer: roles.is_some_and(|roles| roles.mixnode_enabled),
                counts_as_entry: roles.is_some_and(|roles| roles.gateway_enabled),
                counts_as_exit: roles.is_some() && is_exit,
            };
            (node.identity, stake)
        };
        // Servers that take a node's address away must not take its `wss://` port too.
        let signed = nodes.iter().filter(|node| node.entry.is_some() && descriptions.is_whole(node.node_id));
        Stakes::committed(Floors { layer, entry, exit }, nodes.iter().map(stake))
            .with_table(amounts.values().copied())
            .with_signed_entries(signed.map(|node| node.identity))
    }
}

impl ReportedStakes {
    /// Reads them once in an epoch, from the first nym-api that answers. After a failure the last ones stay.
    pub async fn refresh(&mut self, apis: &[NymApiClient], epoch: u32) {
        for api in apis {
            if self.last.as_ref().is_some_and(|(read_in, _)| *read_in == epoch) {
                return;
            }
            match reported_stakes(api).await {
                Ok(stakes) => self.last = Some((epoch, stakes)),
                Err(error) => tracing::debug!(%error, "cannot fetch the stakes from a nym-api"),
            }
        }
    }

    /// Unknown until a nym-api has answered.
    pub fn stakes(&self) -> Stakes {
        self.last.as_ref().map(|(_, stakes)| stakes.clone()).unwrap_or_default()
    }
}

/// The stakes that a nym-api reports, capped at saturation. Nothing is verified.
///
/// # Errors
/// It does not answer.
pub async fn reported_stakes(api: &NymApiClient) -> Result<Stakes, ClientError> {
    let params: Option<RewardingParams> = api.get_json("v1/epoch/reward_params", &[]).await?;
    let stake = |NymNodeDetails { bond_information: bond, rewarding_details: node, .. }: NymNodeDetails| {
        let amount = node.operator.saturating_add(node.delegates);
        let amount = params.map_or(amount, |params| amount.min(params.interval.stake_saturation_point));
        Some((identity(&bond.node.identity_key)?, (amount.to_uint_floor().u128() / NYM).try_into().ok()?))
    };
    Ok(Stakes::reported(api.bonded_nodes().await?.into_iter().filter_map(stake)))
}
