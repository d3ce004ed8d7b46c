//! The table of nodes with what a delegator compares: names, countries, saturation, scores and yields.

mod costs;
mod realised;
mod terms;

use std::collections::BTreeMap;

use cosmwasm_std::Decimal;
pub use costs::{CostRise, queued_costs};
use nym_mixnet_contract::types::{NodeCostParams, NodeId, NodeRewarding, NymNodeDetails, Role};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{ClientError, Ledger};
pub use realised::Realised;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use terms::Terms;

/// In characters.
pub const LONGEST_NAME: usize = 64;
const MAX_DAYS: usize = 30;

/// A bonded node and what it does in this epoch.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct Node {
    /// The contract's records.
    #[serde(flatten)]
    pub details: NymNodeDetails,
    /// Its role in this epoch, if it has one.
    pub role: Option<Role>,
}

/// What a nym-api knows of a node. Scores are in hundredths.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Profile {
    /// The node.
    pub node_id: NodeId,
    /// Its operator's text.
    pub name: Option<String>,
    /// Two letters of ISO 3166.
    pub country: Option<String>,
    /// `None` if it is not measured.
    pub score: Option<u8>,
    /// What it is paid by.
    pub performance: Option<u8>,
    /// The last score of each day, the oldest first.
    pub history: Vec<Option<u8>>,
}

/// What the table is made of.
#[derive(Clone, Debug)]
pub struct Sources {
    /// As from [`bonded`].
    pub nodes: Vec<Node>,
    /// With the amount that the yields are for.
    pub terms: Terms,
    /// As from [`queued_costs`].
    pub queued_costs: BTreeMap<NodeId, NodeCostParams>,
    /// The yields of a node without one assume a score of 1.
    pub profiles: BTreeMap<NodeId, Profile>,
    /// Empty without a history.
    pub realised: BTreeMap<NodeId, Vec<Realised>>,
}

/// A row of the table of nodes.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Listed {
    /// What the chain says.
    #[serde(flatten)]
    pub node: Node,
    /// What follows from that and the scores.
    #[serde(flatten)]
    pub figures: Figures,
    /// One for each window. It is empty without a history, and on the node's first day.
    pub realised: Vec<Realised>,
}

/// What delegators compare. Scores, saturation and yields are shares of 1.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Figures {
    /// Its operator's text.
    pub name: Option<String>,
    /// Two letters of ISO 3166, as its operator says.
    pub country: Option<String>,
    /// Stake above 1 earns nothing more.
    pub saturation: Option<Decimal>,
    /// Null if it is not measured.
    pub score: Option<Decimal>,
    /// The last score of each day, the oldest first.
    pub score_history: Vec<Option<Decimal>>,
    /// For a year, without compounding, in this epoch's role. Null for a node that is leaving.
    pub expected_yield: Option<Decimal>,
    /// The same as a gateway or in a layer.
    pub yield_if_active: Option<Decimal>,
    /// Both yields use its costs.
    pub cost_rise: Option<CostRise>,
}

/// All bonded nodes, by ascending ID.
pub async fn bonded(mixnet: &Mixnet<impl Ledger>) -> Result<Vec<Node>, ClientError> {
    let (set, all) = tokio::try_join!(mixnet.rewarded_set(), mixnet.all_nodes_detailed())?;
    let roles = set.roles();
    let node = |details: NymNodeDetails| Node { role: roles.get(&details.bond_information.node_id).copied(), details };
    Ok(all.into_iter().map(node).collect())
}

impl Sources {
    /// A row for each node, in their order.
    pub fn rows(self) -> Vec<Listed> {
        let Self { nodes, terms, mut queued_costs, mut profiles, mut realised } = self;
        let row = |node: Node| {
            let node_id = node.details.bond_information.node_id;
            let costs = &node.details.rewarding_details.cost_params;
            let cost_rise = queued_costs.remove(&node_id).and_then(|queued| CostRise::new(node_id, costs, queued));
            let figures = Figures::new(&node, profiles.remove(&node_id).unwrap_or_default(), &terms, cost_rise);
            Listed { node, figures, realised: realised.remove(&node_id).unwrap_or_default() }
        };
        nodes.into_iter().map(row).collect()
    }
}

impl Figures {
    /// Those of one node.
    pub fn new(node: &Node, profile: Profile, terms: &Terms, cost_rise: Option<CostRise>) -> Self {
        let (bond, stake) = (&node.details.bond_information, &node.details.rewarding_details);
        let share = |hundredths: u8| Decimal::percent(hundredths.min(100).into());
        let performance = profile.performance.map_or(Decimal::one(), share);
        let cost_params = cost_rise.as_ref().map_or_else(|| stake.cost_params.clone(), CostRise::highest);
        let coming = NodeRewarding { cost_params, ..stake.clone() };
        let yearly = |role| terms.yearly(&coming, role, performance).filter(|_| !bond.is_unbonding);
        Self {
            name: profile.name.map(|name| name.chars().take(LONGEST_NAME).collect()),
            country: profile.country.filter(|code| code.len() == 2),
            saturation: stake.uncapped_saturation(&terms.params).ok(),
            score: profile.score.map(share),
            score_history: profile.history.into_iter().take(MAX_DAYS).map(|day| day.map(share)).collect(),
            expected_yield: yearly(node.role),
            yield_if_active: yearly(Some(Role::Layer1)),
            cost_rise,
        }
    }
}
