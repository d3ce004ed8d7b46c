//! A running network in words: as a table, as one line and as JSON.

use std::collections::BTreeMap;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use cosmwasm_std::Decimal;
use nym_mixnet_contract::constants::NYM;
use nym_mixnet_contract::types::{NodeId, NymNodeDetails, Role};
use serde_json::{Value, json};

use super::epochs::Roles;
use super::layout::shortened;
use super::quorum::Standing;
use super::traffic::Traffic;
use crate::words::{nym, signers};

/// How the network stands at the begin of an epoch.
pub struct View<'a> {
    /// Height of the chain.
    pub height: u64,
    /// Absolute number of the current epoch.
    pub epoch: u32,
    /// Nodes as they stand.
    pub nodes: &'a [NymNodeDetails],
    /// Who has which role.
    pub roles: &'a Roles,
    /// What each node got last.
    pub rewards: &'a BTreeMap<NodeId, Decimal>,
    /// How the quorum stands, if there is one.
    pub quorum: Option<Standing>,
    /// Where the RPC answers.
    pub rpc: &'a str,
}

impl View<'_> {
    /// A heading, and a line for each node.
    pub fn table(&self) -> Vec<String> {
        let mut table = Table::new();
        table.load_preset(NOTHING).set_header(["node", "owner", "role", "stake", "last reward"]);
        for column in [0, 3, 4] {
            if let Some(column) = table.column_mut(column) {
                column.set_cell_alignment(CellAlignment::Right);
            }
        }
        for node in self.nodes {
            let node_id = node.bond_information.node_id;
            let stake = node.rewarding_details.operator + node.rewarding_details.delegates;
            table.add_row([
                node_id.to_string(),
                shortened(node.bond_information.owner.as_str()),
                self.roles.get(&node_id).map_or("-", |role| role_name(*role)).to_owned(),
                rounded(stake),
                self.rewards.get(&node_id).map_or_else(|| "-".to_owned(), |reward| rounded(*reward)),
            ]);
        }
        table.lines().collect()
    }

    /// What stands below the table.
    pub fn footer(&self, traffic: &Traffic) -> Vec<String> {
        [traffic.to_string()].into_iter().chain(self.quorum.map(standing)).collect()
    }

    /// All in one line.
    pub fn line(&self, traffic: &Traffic) -> String {
        format!(
            "epoch {} at height {}: {} nodes, {} with a role, last rewards {}; {}",
            self.epoch,
            self.height,
            self.nodes.len(),
            self.roles.len(),
            nym(self.rewards.values().sum::<Decimal>().to_uint_floor()),
            self.footer(traffic).join("; ")
        )
    }

    /// Roles and rewards are by node, rewards in base units.
    pub fn json(&self, traffic: &Traffic) -> Value {
        let roles: BTreeMap<_, _> = self.roles.iter().map(|(node_id, role)| (node_id, role_name(*role))).collect();
        json!({
            "epoch": self.epoch,
            "height": self.height,
            "nodes": self.nodes.len(),
            "roles": roles,
            "last_rewards": self.rewards,
            "traffic": traffic,
            "quorum": self.quorum,
        })
    }
}

fn standing(quorum: Standing) -> String {
    let keys = match quorum.generation {
        Some(epoch) => format!("keys of DKG epoch {epoch}"),
        None => "no keys in service".to_owned(),
    };
    let silent = match quorum.signers - quorum.answering {
        0 => String::new(),
        silent => format!(" ({silent} offline)"),
    };
    format!(
        "{}{silent}, {keys}{}, {} ticketbooks sold, {} tickets spent",
        signers(quorum.signers),
        if quorum.ceremony { ", DKG in progress" } else { "" },
        quorum.deposits,
        quorum.spent
    )
}

/// Rounded down to a hundredth, so that the table fits a narrow window.
fn rounded(units: Decimal) -> String {
    let units = units.to_uint_floor().u128();
    nym(units - units % (NYM / 100))
}

fn role_name(role: Role) -> &'static str {
    match role {
        Role::EntryGateway => "entry",
        Role::ExitGateway => "exit",
        Role::Layer1 => "layer 1",
        Role::Layer2 => "layer 2",
        Role::Layer3 => "layer 3",
        Role::Standby => "standby",
    }
}
