//! The mixnet contract: operators, delegators, and what anybody may ask.

pub(crate) mod costs;
pub(crate) mod delegators;
pub(crate) mod exits;
pub(crate) mod listing;
pub(crate) mod moments;
pub(crate) mod moves;
pub(crate) mod names;
pub(crate) mod operators;
mod overview;
pub(crate) mod query;
pub(crate) mod realised;
pub(crate) mod report;
pub(crate) mod statement;

use nym_mixnet_contract::types::{NodeId, NymNodeDetails};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, Ledger};
pub(crate) use overview::{Overview, overview};

use crate::CliError;

/// How a node is named in commands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeName {
    /// By its number.
    Id(NodeId),
    /// By its identity key, base58.
    Identity(String),
    /// By both, which have to be of the same node.
    Both(NodeId, String),
    /// By the account that has bonded it.
    Owner(AccountId),
}

impl NodeName {
    /// The node's number. An identity is looked for among the bonded nodes.
    ///
    /// # Errors
    /// [`CliError::Value`] for what is no identity key, [`CliError::NotFound`] when no bonded node has it.
    pub async fn resolve(&self, mixnet: &Mixnet<impl Ledger>) -> Result<NodeId, CliError> {
        match self {
            Self::Id(node_id) => Ok(*node_id),
            Self::Identity(_) | Self::Both(..) | Self::Owner(_) => {
                Ok(self.details(mixnet).await?.bond_information.node_id)
            }
        }
    }

    /// The bonded node.
    ///
    /// # Errors
    /// As [`NodeName::resolve`].
    pub async fn details(&self, mixnet: &Mixnet<impl Ledger>) -> Result<NymNodeDetails, CliError> {
        let (found, what) = match self {
            Self::Id(node_id) | Self::Both(node_id, _) => {
                (mixnet.node(*node_id).await?, format!("bonded node {node_id}"))
            }
            Self::Identity(identity) => {
                nym_contracts_common::decode_identity_key(identity)
                    .map_err(|reason| CliError::value("the identity key", identity, reason))?;
                (mixnet.node_by_identity(identity).await?, format!("bonded node with identity {identity}"))
            }
            Self::Owner(owner) => (mixnet.owned_node(owner).await?, format!("bonded node of {owner}")),
        };
        let hint = "`nym-cli mixnet query nodes` lists the nodes that are bonded";
        let Some(found) = found else {
            return Err(report::unbonded(mixnet, self).await.unwrap_or(CliError::NotFound { what, hint }));
        };
        let bonded = &found.bond_information.node.identity_key;
        if let Self::Both(node_id, identity) = self
            && identity != bonded
        {
            let reason = format!("node {node_id} has {bonded}; give either --mix-id or --identity-key");
            return Err(CliError::value("the identity key", identity, reason));
        }
        Ok(found)
    }
}
