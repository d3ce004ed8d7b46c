//! The stakes that the worker has read (`docs/protocol/hops.md` §2).

use std::collections::HashMap;

use nym_client_core::topology::{HopKind, HopStake};
use nym_client_core::{Floors, NodeIdentity, NodeStake, Stakes};
use serde::Deserialize;
use serde_json::{Value, json};

/// `Stakes` in `../src/worker/stakes.ts`. Nodes are given by identity.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ReadStakes {
    Committed { floors: [u64; 3], amounts: Vec<u64>, nodes: HashMap<String, CommittedStake> },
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

impl From<ReadStakes> for Stakes {
    fn from(read: ReadStakes) -> Self {
        match read {
            ReadStakes::Committed { floors: [layer, entry, exit], amounts, nodes } => {
                let nodes = nodes.into_iter().filter_map(|(text, stake)| {
                    let CommittedStake { amount, counts_in_layer, counts_as_entry, counts_as_exit } = stake;
                    Some((identity(&text)?, NodeStake { amount, counts_in_layer, counts_as_entry, counts_as_exit }))
                });
                Self::committed(Floors { layer, entry, exit }, nodes).with_table(amounts)
            }
            ReadStakes::Reported(nodes) => {
                Self::reported(nodes.into_iter().filter_map(|(text, amount)| Some((identity(&text)?, amount))))
            }
            ReadStakes::Unknown => Self::default(),
        }
    }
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

pub fn identity(text: &str) -> Option<[u8; 32]> {
    Some(text.parse::<NodeIdentity>().ok()?.to_bytes())
}
