//! Reading the columns that several tables share.

use std::fmt::Display;

use cosmwasm_std::Decimal;
use sqlx::Row as _;
use sqlx::any::AnyRow;

use crate::stakes::{Key, Node, Position};
use crate::{HistoryError, NetworkFigures, NodeFigures, Result};

pub(super) fn damaged(reason: impl Display) -> HistoryError {
    HistoryError::Unusable(format!("a stored value is invalid: {reason}"))
}

pub(super) fn integer<T: TryFrom<i64>>(row: &AnyRow, column: &str) -> Result<T> {
    T::try_from(row.try_get(column)?).map_err(|_| damaged(column))
}

fn decimal(row: &AnyRow, column: &str) -> Result<Decimal> {
    row.try_get::<String, _>(column)?.parse().map_err(damaged)
}

pub(super) fn position(row: &AnyRow) -> Result<(Key, Position)> {
    let (is_operator, is_vested) = (integer::<i64>(row, "is_operator")? != 0, integer::<i64>(row, "is_vested")? != 0);
    let key = Key { node: integer(row, "node_id")?, is_operator, account: row.try_get("account")?, is_vested };
    let (principal, queued) = (integer(row, "principal")?, integer(row, "queued")?);
    Ok((key, Position { principal, queued, unit_reward: decimal(row, "entry_unit_reward")? }))
}

pub(super) fn node(row: &AnyRow) -> Result<Node> {
    Ok(Node {
        operator: decimal(row, "exact_pledged")?,
        delegates: decimal(row, "exact_delegated")?,
        unit_reward: decimal(row, "unit_reward")?,
        delegations: integer(row, "delegations")?,
    })
}

pub(super) fn node_figures(row: &AnyRow) -> Result<NodeFigures> {
    Ok(NodeFigures {
        pledged: integer(row, "pledged")?,
        delegated: integer(row, "delegated")?,
        delegations: row.try_get("delegations")?,
        operator_reward: integer(row, "operator_reward")?,
        delegator_reward: integer(row, "delegator_reward")?,
    })
}

pub(super) fn network_figures(row: &AnyRow) -> Result<NetworkFigures> {
    Ok(NetworkFigures {
        nodes: row.try_get("nodes")?,
        sums: node_figures(row)?,
        mixnodes: row.try_get("mixnodes")?,
        entries: row.try_get("entries")?,
        exits: row.try_get("exits")?,
        ticketbooks: row.try_get("ticketbooks")?,
        tickets: row.try_get("tickets")?,
    })
}
