//! What following the topology costs a client, the servers that it asks, and the chain.

mod cached;
mod day;
mod nginx;

use anyhow::Result;
use nym_mixnet_contract::msg::ApprovalMsg;

use crate::row::{Goal, Row};
use crate::{Options, epochs};

/// All rows about the topology.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let mut rows = Vec::from(gas(options).await?);
    rows.extend(cached::measure(options).await?);
    rows.extend(day::measure(options).await?);
    Ok(rows)
}

/// Two epochs of one network: with approvals, and decided by one member.
async fn gas(options: &Options) -> Result<[Row; 3]> {
    let mut network = epochs::seven_members(options).await?;
    // The members have their descriptions, and gas does not depend on whether they run.
    futures::future::join_all(network.nodes.drain(..).map(localnet::Node::stop)).await;
    let (_, with) = epochs::turn(&network).await?;
    let admin = network.mixnet_of(network.accounts.admin("mixnet"));
    admin.send_approval(&ApprovalMsg::RequireEpochApprovals { required: false }, "no approvals").await?;
    let (_, without) = epochs::turn(&network).await?;
    network.discard().await?;
    Ok([
        Row::figure("gas of an epoch of 240 nodes and 7 members, no approvals", without, "M"),
        Row::figure("  with approvals", with, "M"),
        Row::new("  the latter by the former", with / without, "times", Goal::AtMost(1.3)),
    ])
}
