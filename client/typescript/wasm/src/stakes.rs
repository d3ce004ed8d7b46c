//! The stakes that the worker has read, and the choice of gateways by them (`docs/protocol/hops.md` §2).

use std::collections::HashMap;

use nym_client_core::topology::{HopKind, HopStake};
use nym_client_core::{Floors, NodeIdentity, NodeStake, Stakes};
use rand::Rng;
use serde::Deserialize;
use serde_json::{Value, json};

/// `Stakes` in `../src/worker/stakes.ts`. Nodes are given by identity.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ReadStakes {
    Committed { floors: [u64; 3], nodes: HashMap<String, CommittedStake> },
    Reported(HashMap<String, u64>),
    Unknown,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CommittedStake {
    amount: u64,
    counts_in_layer: bool,
    counts_as_entry: bool,
    counts_as_exit: bool,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum GatewayHop {
    Entry,
    Exit,
}

/// A gateway that can serve as a hop.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Candidate {
    identity: String,
    performance: u8,
    /// By the user's settings.
    is_allowed: bool,
}

impl From<ReadStakes> for Stakes {
    fn from(read: ReadStakes) -> Self {
        match read {
            ReadStakes::Committed { floors: [layer, entry, exit], nodes } => {
                let nodes = nodes.into_iter().filter_map(|(text, stake)| {
                    let CommittedStake { amount, counts_in_layer, counts_as_entry, counts_as_exit } = stake;
                    Some((identity(&text)?, NodeStake { amount, counts_in_layer, counts_as_entry, counts_as_exit }))
                });
                Self::committed(Floors { layer, entry, exit }, nodes)
            }
            ReadStakes::Reported(nodes) => {
                Self::reported(nodes.into_iter().filter_map(|(text, amount)| Some((identity(&text)?, amount))))
            }
            ReadStakes::Unknown => Self::default(),
        }
    }
}

/// The indices of the allowed candidates in the order in which to try them, and the hop's stake.
pub fn order(stakes: &Stakes, hop: GatewayHop, candidates: &[Candidate], minimum: u8, rng: &mut impl Rng) -> Value {
    let hop = match hop {
        GatewayHop::Entry => HopKind::Entry,
        GatewayHop::Exit => HopKind::Exit,
    };
    let nodes = candidates.iter().enumerate();
    let nodes = nodes.filter_map(|(index, node)| Some((index, identity(&node.identity)?, node.performance)));
    let pool = stakes.pool(hop, nodes, minimum).narrowed(|index| candidates[*index].is_allowed);
    json!({ "order": pool.order(rng), "report": report(pool.report()) })
}

/// `HopStake` in `../src/page/options.ts`.
pub fn report(stake: HopStake) -> Value {
    let hop = match stake.hop {
        HopKind::Entry => "entry".to_owned(),
        HopKind::Layer(layer) => format!("layer{layer}"),
        HopKind::Exit => "exit".to_owned(),
        other => other.to_string(),
    };
    json!({ "hop": hop, "stake": stake.stake, "floor": stake.floor, "narrowed": stake.narrowed, "warning": stake.warning() })
}

fn identity(text: &str) -> Option<[u8; 32]> {
    Some(text.parse::<NodeIdentity>().ok()?.to_bytes())
}
