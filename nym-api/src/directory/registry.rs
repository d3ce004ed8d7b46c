//! What the mixnet contract says.

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use nym_api_requests::directory::RewardedSet;
use nym_topology::StakeTable;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::directory::{COMMITMENT_KEY, SCORES_KEY, STAKES_KEY};
use nyxd_client::mixnet::contract::msg::{PagedNymNodeBondsResponse, QueryMsg};
use nyxd_client::mixnet::contract::types::{
    Interval, KeyRotationState, NodeId, NymNodeBond, NymNodeDetails, RewardingParams, Role, RoleAssignment,
};
use nyxd_client::{ClientError, Ledger};
use serde::{Deserialize, Serialize};

/// Nodes are asked four times in an epoch, so that a packet key which is announced in the last epoch of the one before it is
/// known in time, but …
const ASKED_PER_EPOCH: u32 = 4;
/// … not more often than this …
const MOST_OFTEN: Duration = Duration::from_secs(10);
/// … and not less.
const LEAST_OFTEN: Duration = Duration::from_secs(15 * 60);

/// Nodes, roles and epoch, all of the same epoch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Registry {
    pub(crate) interval: Interval,
    pub(crate) key_rotation: KeyRotationState,
    pub(crate) rewarding_params: RewardingParams,
    pub(crate) rewarded_set: RewardedSet,
    /// By ascending number.
    pub(crate) nodes: Vec<NymNodeDetails>,
    /// The approved score table; empty without one.
    #[serde(default)]
    pub(crate) scores: Vec<u8>,
    /// The contract's digest and epoch, as it stores them; empty if it keeps none.
    #[serde(default)]
    pub(crate) commitment: Vec<u8>,
    /// The epoch's table of stakes, if the contract keeps one.
    #[serde(default)]
    pub(crate) stakes: Option<StakeTable>,
}

impl Registry {
    /// Reads everything at one height, which it returns too. A node may not have that state yet, or no more: then its latest is read.
    pub(crate) async fn read(mixnet: &Mixnet<Arc<dyn Ledger>>) -> Result<(Option<Self>, u64), ClientError> {
        let (ledger, height) = (mixnet.ledger(), mixnet.ledger().latest_block().await?.height);
        if let Some(pinned) = ledger.pinned(height) {
            match Self::read_epoch(&Mixnet::new(pinned, mixnet.address().clone())).await {
                Err(ClientError::Chain(_) | ClientError::Refused { .. } | ClientError::Behind { .. }) => {}
                read => return Ok((read?, height)),
            }
        }
        Ok((Self::read_epoch(mixnet).await?, height))
    }

    /// `None` if an epoch began meanwhile. Roles change in the very transaction that begins one, so they are never mixed.
    async fn read_epoch(mixnet: &Mixnet<Arc<dyn Ledger>>) -> Result<Option<Self>, ClientError> {
        let interval = mixnet.current_interval().await?.interval;
        let set = mixnet.rewarded_set().await?;
        let registry = Self {
            interval,
            commitment: mixnet.ledger().stored(mixnet.address(), COMMITMENT_KEY).await?,
            scores: mixnet.ledger().stored(mixnet.address(), SCORES_KEY).await?,
            stakes: StakeTable::new(mixnet.ledger().stored(mixnet.address(), STAKES_KEY).await?),
            key_rotation: mixnet.key_rotation_state().await?,
            rewarding_params: mixnet.rewarding_params().await?,
            rewarded_set: RewardedSet {
                // Clients expect the number since the network began, as the interval has it.
                epoch_id: interval.current_epoch_absolute_id(),
                entry_gateways: set.entry_gateways,
                exit_gateways: set.exit_gateways,
                layer1: set.layer1,
                layer2: set.layer2,
                layer3: set.layer3,
                standby: set.standby,
            },
            nodes: mixnet.nodes_detailed().try_collect().await?,
        };
        let is_same_epoch = mixnet.current_interval().await?.interval == interval;
        Ok(is_same_epoch.then_some(registry))
    }

    /// Whether an epoch has begun or a bond has changed since. Without a digest, only new bonds are noticed.
    pub(crate) async fn is_outdated(&self, mixnet: &Mixnet<Arc<dyn Ledger>>) -> Result<bool, ClientError> {
        if !self.commitment.is_empty() {
            return Ok(mixnet.ledger().stored(mixnet.address(), COMMITMENT_KEY).await? != self.commitment);
        }
        if mixnet.current_interval().await?.interval != self.interval {
            return Ok(true);
        }
        // Numbers of nodes only rise.
        let start_after = self.bonds().last().map(|bond| bond.node_id);
        let question = QueryMsg::GetNymNodeBondsPaged { limit: Some(1), start_after };
        Ok(!mixnet.ask::<PagedNymNodeBondsResponse>(&question).await?.nodes.is_empty())
    }

    /// The roles in the order of assignment.
    pub(crate) fn roles(&self) -> Vec<RoleAssignment> {
        let set = &self.rewarded_set;
        let lists = [&set.exit_gateways, &set.entry_gateways, &set.layer1, &set.layer2, &set.layer3, &set.standby];
        Role::IN_ORDER_OF_ASSIGNMENT
            .into_iter()
            .zip(lists)
            .map(|(role, nodes)| RoleAssignment { role, nodes: nodes.clone() })
            .collect()
    }

    /// Who is bonded.
    pub(crate) fn bonds(&self) -> impl DoubleEndedIterator<Item = &NymNodeBond> {
        self.nodes.iter().map(|node| &node.bond_information)
    }

    /// The bond with this identity key, in base58.
    pub(crate) fn bond_of(&self, identity: &str) -> Option<&NymNodeBond> {
        self.bonds().find(|bond| bond.node.identity_key == identity)
    }

    /// A bonded node.
    pub(crate) fn node(&self, node_id: NodeId) -> Option<&NymNodeDetails> {
        let place = self.nodes.binary_search_by_key(&node_id, |node| node.bond_information.node_id);
        self.nodes.get(place.ok()?)
    }

    /// How often nodes are asked for their description.
    pub(crate) fn describe_every(&self) -> Duration {
        (self.interval.epoch_length() / ASKED_PER_EPOCH).clamp(MOST_OFTEN, LEAST_OFTEN)
    }
}
