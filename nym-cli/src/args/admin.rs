//! What the mixnet contract's admin does.

use clap::Subcommand;

use super::{NodeArgs, Ran};
use crate::Session;
use crate::output::{Done, Output};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Force a node to unbond at the end of the epoch; no stake is slashed
    RemoveNode(NodeArgs),
    /// Set the multisig whose members may vote to remove nodes
    UpdateMultisig {
        /// Multisig contract address; omit to disable removal by vote
        address: Option<String>,
    },
    /// Set how long Sphinx keys are valid, starting at the next key rotation
    UpdateKeyValidity {
        /// Validity in epochs, 3 to 720
        epochs: u32,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let mixnet = session.mixnet_transactions()?;
        let (sent, outcome) = match self {
            Self::RemoveNode(node) => {
                let node_id = node.name()?.resolve(&mixnet).await?;
                (mixnet.remove_node(node_id).await?, format!("node {node_id} unbonds at the end of the epoch"))
            }
            Self::UpdateMultisig { address } => {
                let multisig = address.as_deref().map(|given| session.address_or_own(Some(given))).transpose()?;
                let outcome = format!("{} may vote to remove nodes", address.as_deref().unwrap_or("nobody"));
                (mixnet.update_multisig(multisig.as_ref()).await?, outcome)
            }
            Self::UpdateKeyValidity { epochs } => {
                let outcome = format!("Sphinx keys are valid for {epochs} epochs, starting at the next rotation");
                (mixnet.update_key_validity(epochs).await?, outcome)
            }
        };
        Output::of(&Done::new(outcome, &sent))
    }
}
