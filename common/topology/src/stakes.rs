//! The stakes by which clients choose their hops (`docs/protocol/hops.md` §1).

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};

use cosmwasm_std::Binary;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use nym_api_requests::{ClientError, NymApiClient};
use nym_client_core::{Floors, NodeStake, Stakes};
use nyxd_client::mixnet::contract::directory::Hash;
use nyxd_client::mixnet::contract::types::{NodeId, NymNodeDetails, RewardingParams};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::Node;
use crate::asking::identity;
use crate::body::MOST_NODES;
use crate::descriptions::Descriptions;

/// Bytes of a table, and of what it is downloaded as. It has two numbers of at most five bytes for each node.
pub(crate) const MAX_TABLE_LENGTH: usize = 10 * MOST_NODES + 1024;
/// Base units in a NYM.
const TOKEN: u128 = 1_000_000;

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
        Some(Self(bytes.into())).filter(|table| table.decode().is_some())
    }

    /// The floors, and each node's stake in NYM.
    pub fn decode(&self) -> Option<(Floors, BTreeMap<NodeId, u64>)> {
        let number = |digits: &[u8]| {
            let is_whole = digits.len() <= 5 && digits.last().is_some_and(|last| *last < 0x80);
            is_whole.then(|| digits.iter().rev().fold(0, |number: u64, digit| number << 7 | u64::from(digit & 0x7f)))
        };
        let numbers: Vec<u64> = self.0.split_inclusive(|byte| *byte < 0x80).map(number).collect::<Option<_>>()?;
        let (&[layer, entry, exit], nodes) = numbers.split_first_chunk()?;
        let (mut node_id, mut stakes): (NodeId, _) = (0, BTreeMap::new());
        for pair in nodes.chunks(2) {
            node_id = node_id.checked_add(pair[0].try_into().ok()?)?;
            stakes.insert(node_id, *pair.get(1)?);
        }
        Some((Floors { layer, entry, exit }, stakes))
    }

    pub(crate) fn hash(&self) -> Hash {
        Sha256::digest(&self.0).into()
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
        let Some((floors, amounts)) = self.decode() else { return Stakes::default() };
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
        Stakes::committed(floors, nodes.iter().map(stake))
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
        Some((identity(&bond.node.identity_key)?, (amount.to_uint_floor().u128() / TOKEN).try_into().ok()?))
    };
    Ok(Stakes::reported(api.bonded_nodes().await?.into_iter().filter_map(stake)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_is_three_floors_and_pairs_of_distance_and_stake() {
        let decoded = |bytes: &[u8]| StakeTable::new(bytes.to_vec()).and_then(|table| table.decode());
        let floors = Floors { layer: 0, entry: 300, exit: 5 };
        assert_eq!(
            decoded(&[0, 0xac, 2, 5, 1, 100, 0xab, 2, 0xff, 0xff, 0xff, 0xff, 0x0f]),
            Some((floors, BTreeMap::from([(1, 100), (300, u32::MAX.into())])))
        );
        let too_long = [0, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0];
        let beyond_the_ids = [0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f, 1, 1, 1];
        for malformed in [&[][..], &[0, 0], &[0, 0, 0, 1], &[0, 0, 0, 1, 0x80], &too_long, &beyond_the_ids] {
            assert_eq!(decoded(malformed), None, "{malformed:?}");
        }
    }
}
