//! `mixnet delegators list`: an account's delegations, with everything that is about to change them.

use std::fmt;

use nym_mixnet_contract::msg::PendingMove;
use nyxd_client::AccountId;
use nyxd_client::mixnet::Mixnet;
use serde::Serialize;

use super::costs::{self, CostRise};
use super::delegators::{self, Delegations};
use super::moments::OVERDUE_EXITS;
use super::moves;
use super::names::NodeNames;
use crate::CliError;
use crate::output::{display_amount, progress, table};

/// Adds to [`Delegations`], which callers construct and which therefore cannot get more fields.
#[derive(Serialize)]
pub(crate) struct Portfolio {
    #[serde(flatten)]
    list: Delegations,
    pending_moves: Vec<PendingMove>,
    cost_rises: Vec<CostRise>,
    #[serde(skip)]
    names: NodeNames,
}

impl Portfolio {
    pub(crate) async fn read(mixnet: &Mixnet, delegator: &AccountId) -> Result<Self, CliError> {
        let list = delegators::list(mixnet, delegator).await?;
        let pending_moves = moves::pending(mixnet, Some(delegator)).await?;
        let mut nodes: Vec<_> = list.delegations.iter().map(|standing| standing.delegation.node_id).collect();
        nodes.extend(list.pending.iter().map(|request| request.node_id));
        nodes.extend(pending_moves.iter().filter_map(|queued| queued.to_node_id));
        let is_leaving = list.pending.iter().any(|request| request.amount.is_none())
            || pending_moves.iter().any(|queued| queued.to_node_id.is_none());
        if is_leaving && moves::is_an_exit_overdue(mixnet).await? {
            progress(OVERDUE_EXITS);
        }
        Ok(Self { cost_rises: costs::rises(mixnet, &nodes).await?, list, pending_moves, names: NodeNames::default() })
    }

    pub(crate) fn with_names(self, names: NodeNames) -> Self {
        Self { names, ..self }
    }
}

impl fmt::Display for Portfolio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rows = self.list.rows();
        if rows.is_empty() {
            return fmt::Display::fmt(&self.list, f);
        }
        let row = |node: String, amount: String, what: String| [node, amount, "-".to_owned(), String::new(), what];
        for queued in &self.pending_moves {
            let lapses = self.list.pending.iter().any(|request| request.undelegates(queued.node_id));
            let what = match queued.to_node_id {
                Some(to) if lapses => format!("not moved to node {to}, because all is undelegated"),
                Some(to) => format!("moved to node {to} at the end of the epoch"),
                None => "undelegated at the end of the epoch".to_owned(),
            };
            let amount = queued.amount.as_ref().map(|amount| display_amount(amount, self.list.exponent));
            rows.push(row(queued.node_id.to_string(), amount.unwrap_or_else(|| "all".to_owned()), what));
        }
        for rise in &self.cost_rises {
            let (node, what) = (rise.node_id.to_string(), format!("{} at the end of the interval", rise.describe()));
            let is_free =
                |cells: &[String; 5]| cells[0].split(' ').next() == Some(node.as_str()) && cells[4].is_empty();
            match rows.iter().position(is_free) {
                Some(index) => rows[index][4] = what,
                None => rows.push(row(node, "-".to_owned(), what)),
            }
        }
        for [node, ..] in &mut rows {
            let node_id = node.split(' ').next().and_then(|id| id.parse().ok());
            node.extend(node_id.map(|node_id| self.names.suffix(node_id)));
        }
        f.write_str(&table(&Delegations::HEADS, rows))
    }
}
