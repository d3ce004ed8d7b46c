//! What one commit writes.

use std::collections::BTreeMap;

use nym_mixnet_contract::types::NodeId;
use serde::{Deserialize, Serialize};

use crate::stakes::{Costs, Key, Node, Position};
use crate::{Coverage, Gap, Holdings, MovementKind, NetworkEpoch, NetworkFigures, NodeEpoch};

/// A role is stored as its index here.
pub(crate) const ROLES: [&str; 5] = ["mix", "entry", "exit", "standby", "unknown"];

/// Where the replay stands. With the last row of each node and position, this is all that it needs to continue.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// Its gaps are kept in their table.
    pub(crate) coverage: Coverage,
    pub(crate) mixnet: String,
    pub(crate) hash: String,
    pub(crate) last_row: i64,
    pub(crate) is_check_due: bool,
    /// Whether the balances were ever compared with the chain's.
    pub(crate) has_balances: bool,
    /// The block time of the last comparison that followed a new difference, and how many there were by then.
    pub(crate) reported: (i64, i64),
    pub(crate) roles: Roles,
    /// Set while roles are being assigned.
    pub(crate) next_roles: Option<Roles>,
    pub(crate) day: NetworkFigures,
    /// `None` if the start of the epoch was missed.
    pub(crate) epoch: Option<NetworkFigures>,
    /// The time of the first block whose changes of costs were recorded. A release that records none drops it.
    #[serde(default)]
    pub(crate) costs_since: Option<i64>,
    /// The same for nodes' tickets: the time of the last block without such a record, or 0.
    #[serde(default)]
    pub(crate) tickets_after: Option<i64>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Roles {
    pub(crate) by_node: BTreeMap<NodeId, usize>,
    pub(crate) counts: [Option<i64>; 4],
}

/// The keys of the maps end with the day, unless they say otherwise.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    pub(crate) rows: Vec<Row>,
    /// With the change of its reward that rows account for.
    pub(crate) positions: BTreeMap<(Key, i64), (Position, i128)>,
    pub(crate) nodes: BTreeMap<(NodeId, i64), NodeChange>,
    pub(crate) node_epochs: Vec<(NodeId, NodeEpoch)>,
    pub(crate) days: BTreeMap<i64, NetworkFigures>,
    pub(crate) epochs: Vec<NetworkEpoch>,
    pub(crate) gaps: Vec<Gap>,
    /// By node and height.
    pub(crate) costs: BTreeMap<(NodeId, i64), CostRow>,
    /// Tickets and income, by node, time and height.
    pub(crate) tickets: BTreeMap<(NodeId, i64, i64), (i64, i128)>,
}

/// A row of the table `node_cost`, without its key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CostRow {
    pub(crate) time: i64,
    pub(crate) kind: &'static str,
    pub(crate) costs: Costs,
}

/// A row of the table `movement`.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) account: String,
    pub(crate) time: i64,
    pub(crate) id: i64,
    pub(crate) height: i64,
    pub(crate) kind: MovementKind,
    pub(crate) node: Option<NodeId>,
    pub(crate) is_vested: bool,
    pub(crate) counterparty: Option<String>,
    pub(crate) change: Holdings,
    pub(crate) fee: i128,
    pub(crate) hash: Option<String>,
    pub(crate) memo: Option<String>,
}

/// A node's last state, and what is added to its day.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct NodeChange {
    pub(crate) node: Node,
    pub(crate) operator_reward: i128,
    pub(crate) delegator_reward: i128,
    pub(crate) epochs: [i64; ROLES.len()],
}
