//! The epoch sheet, and the roles that follow from it (`docs/protocol/epochs.md` §3, §4).

use std::collections::{BTreeMap, BTreeSet};

use cosmwasm_std::Decimal;
use futures::{FutureExt as _, TryStreamExt as _};
use nym_api_requests::directory::SupportedRoles;
use nym_mixnet_contract::directory::encode_scores;
use nym_mixnet_contract::selection::{Candidate, select_gateways_first, select_rewarded_set};
use nym_mixnet_contract::types::{EpochId, Holder, NodeId, Performance, RewardedSetParams, RoleAssignment};
use nyxd_client::Ledger as _;
use rand_chacha::ChaCha20Rng;
use rand_chacha::rand_core::SeedableRng as _;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::gateway_roles::fill_gateway_roles;
use crate::scores::{ReportHash, Scores};
use crate::{EpochError, History, Mixnet, Stakes};

/// Keeps seeds apart from every other use of the same hash.
const SEED_LABEL: &[u8] = b"nym role selection v1";

/// The roles that nodes offer to fill, by their number.
pub type Offers = BTreeMap<NodeId, SupportedRoles>;

/// All that a rewarder goes by in one transition.
///
/// It signs the hash with its account before the seed exists. Stakes are part of it for that reason: were they read later,
/// anybody could see the seed and then withdraw rewards until the draw suits them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Sheet {
    /// The epoch that ends.
    pub epoch: u32,
    /// The block after which nodes and stakes were read.
    pub height: u64,
    /// The monitors' reports that the scores follow from.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub reports: Vec<ReportHash>,
    /// Every bonded node, by its number.
    #[cfg_attr(feature = "openapi", schema(value_type = BTreeMap<String, Row>))]
    pub nodes: BTreeMap<NodeId, Row>,
}

/// What a sheet says of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Row {
    /// The score that it is paid by, from 0 to 1.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub paying: Performance,
    /// The score that it is chosen by. The two differ for nodes that nobody has measured.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub choosing: Performance,
    /// Its share of the saturation point, at most 1.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub saturation: Decimal,
    /// The roles that it offers. Absent if it did not describe itself or is down: then it gets none.
    pub offers: Option<SupportedRoles>,
}

impl Sheet {
    /// The sheet of the stakes after the block of this height.
    pub fn new(height: u64, stakes: &Stakes, scores: &Scores, offers: &Offers) -> Self {
        let row = |(&node_id, &saturation)| {
            let (paying, choosing) = (scores.paying(node_id), scores.choosing(node_id));
            let offers = offers.get(&node_id).copied().filter(|_| !scores.is_down(node_id));
            (node_id, Row { paying, choosing, saturation, offers })
        };
        let nodes = stakes.saturation.iter().map(row).collect();
        Self { epoch: stakes.epoch, height, reports: scores.reports().to_vec(), nodes }
    }

    /// Reads a sheet; `None` unless it is the one with this hash.
    pub fn from_bytes(bytes: &[u8], hash: &str) -> Option<Self> {
        let sheet: Self = serde_json::from_slice(bytes).ok()?;
        // With larger numbers the weights of a draw could overflow.
        let is_in_range = sheet.nodes.values().all(|row| row.saturation <= Decimal::one());
        (is_in_range && sheet.hash() == hash).then_some(sheet)
    }

    /// Its compact JSON, as it is kept, served and hashed.
    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a sheet has a JSON form")
    }

    /// SHA-256 of its bytes, in hex.
    pub fn hash(&self) -> String {
        hex::encode(Sha256::digest(self.to_bytes()))
    }

    /// The performance that a node is paid for: none if it is not bonded.
    pub fn paying(&self, node_id: NodeId) -> Performance {
        self.nodes.get(&node_id).map_or(Performance::zero(), |row| row.paying)
    }

    /// The scores that clients choose nodes by: 0 for those that can get no role.
    pub(crate) fn score_table(&self) -> Vec<u8> {
        let score = |row: &Row| row.offers.map_or(0, |_| row.paying.round_to_integer());
        encode_scores(&self.nodes.iter().map(|(node_id, row)| (*node_id, score(row))).collect())
    }

    /// The roles that the holder of this sheet has to assign in the block of this height, and those that earlier releases draw.
    pub(crate) async fn draws(
        &self,
        mixnet: &Mixnet,
        history: &dyn History,
        holder: &Holder,
        sizes: &RewardedSetParams,
        height: u64,
    ) -> Result<[Vec<RoleAssignment>; 3], EpochError> {
        let bonded = mixnet.nodes().map_ok(|bond| bond.node_id).try_collect::<BTreeSet<NodeId>>().boxed();
        let (chain_id, hash, mut bonded) =
            futures::try_join!(mixnet.ledger().chain_id(), history.block_hash(holder.height), bonded)?;
        let seed = seed(&chain_id, self.epoch, &hash);
        // Who has left since was there all the same. The contract remembers that for ever.
        for &node_id in self.nodes.keys() {
            if bonded.contains(&node_id) {
                continue;
            }
            // Numbers are given in a row: behind one that never was, a sheet can only have more inventions.
            let Some(left) = mixnet.unbonded_node(node_id).await? else { break };
            bonded.extend((left.unbonding_height >= height).then_some(node_id));
        }
        Ok(self.draw(seed, sizes, &bonded))
    }

    fn draw(&self, seed: [u8; 32], sizes: &RewardedSetParams, bonded: &BTreeSet<NodeId>) -> [Vec<RoleAssignment>; 3] {
        let candidate = |&node_id: &NodeId| {
            let row = self.nodes.get(&node_id)?;
            Some(row.candidate(node_id, row.offers?))
        };
        let candidates: Vec<_> = bonded.iter().filter_map(candidate).collect();
        let [shared, oldest] = [select_rewarded_set, select_gateways_first]
            .map(|select| select(&candidates, sizes, &mut ChaCha20Rng::from_seed(seed)));
        [fill_gateway_roles(shared.clone(), &candidates, sizes), shared, oldest]
    }
}

impl Row {
    pub(crate) fn candidate(&self, node_id: NodeId, offers: SupportedRoles) -> Candidate {
        Candidate {
            node_id,
            saturation: self.saturation,
            performance: self.choosing,
            entry_gateway: offers.entry,
            exit_gateway: offers.exit_nr && offers.exit_ipr,
            mixnode: offers.mixnode,
        }
    }
}

/// A block's proposer has some influence on its hash. A signature of the quorum would leave nobody any, but the only key that
/// the quorum has is the one of tickets, which must sign nothing else.
fn seed(chain_id: &str, epoch: EpochId, block_hash: &[u8]) -> [u8; 32] {
    Sha256::digest([SEED_LABEL, chain_id.as_bytes(), &epoch.to_be_bytes(), block_hash].concat()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Members of different releases check each other: a dependency that draws otherwise would have them name the innocent.
    #[test]
    fn the_draw_is_the_same_in_every_release() {
        let saturation = (1..=12).map(|node_id| (node_id, Decimal::percent(u64::from(node_id)))).collect();
        let any = SupportedRoles { mixnode: true, entry: true, exit_nr: true, exit_ipr: true };
        let offers = (1..=12).map(|node_id| (node_id, any)).collect();
        let sheet = Sheet::new(9, &Stakes { epoch: 7, saturation }, &Scores::compute(7, &[]), &offers);
        let sizes = RewardedSetParams { entry_gateways: 2, exit_gateways: 2, mixnodes: 3, standby: 1 };
        let [drawn, earlier, oldest] = sheet.draw(seed("nyx", 7, &[1; 32]), &sizes, &(1..=12).collect());
        assert_eq!([&drawn; 2], [&earlier, &oldest]);
        let drawn: Vec<_> = drawn.into_iter().map(|assignment| assignment.nodes).collect();
        assert_eq!(format!("{drawn:?}"), "[[10, 11], [8, 12], [7], [5], [3], [6]]");
    }
}
