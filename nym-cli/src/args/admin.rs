//! What the mixnet contract's admin does.

use clap::Subcommand;

use super::{NodeArgs, Ran};
use crate::Session;
use crate::output::{Done, Output};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Let a node leave at the end of the epoch; nobody loses stake
    RemoveNode(NodeArgs),
    /// Say whose members may vote nodes out
    UpdateMultisig {
        /// The multisig contract; nobody may any more if there is none given
        address: Option<String>,
    },
    /// Change how long packet keys are valid, from their next change on
    UpdateKeyValidity {
        /// Epochs, 3 to 720
        epochs: u32,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let mixnet = session.mixnet_transactions()?;
        let (sent, outcome) = match self {
            Self::RemoveNode(node) => {
                let node_id = node.name()?.resolve(&mixnet).await?;
                (mixnet.remove_node(node_id).await?, format!("node {node_id} leaves at the end of the epoch"))
            }
            Self::UpdateMultisig { address } => {
                let multisig = address.as_deref().map(|given| session.address_or_own(Some(given))).transpose()?;
                let outcome = format!("{} votes on nodes", address.as_deref().unwrap_or("nobody"));
                (mixnet.update_multisig(multisig.as_ref()).await?, outcome)
            }
            Self::UpdateKeyValidity { epochs } => {
                let outcome = format!("packet keys are valid for {epochs} epochs from their next change on");
                (mixnet.update_key_validity(epochs).await?, outcome)
            }
        };
        Output::of(&Done::new(outcome, &sent))
    }
}
