//! What the mixnet contract's admin does, and what anybody can do in the rewarders' place.

use clap::Subcommand;
use nym_governance::ContractKind;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::EpochState;
use nyxd_client::SigningClient;
use nyxd_client::mixnet::Mixnet;

use super::quorum::refusals;
use super::{NodeArgs, Ran};
use crate::mixnet::exits;
use crate::output::{Done, Output, progress};
use crate::{CliError, Session};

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
        match self.send(session, &mixnet).await {
            Err(CliError::Client(error)) if refusals::is_about_sender(&error) => {
                let (client, contract) = (mixnet.ledger(), (ContractKind::Mixnet, mixnet.address()));
                let multisig = session.network()?.details.contracts.multisig_contract_address;
                let multisig = multisig.and_then(|address| client.queries().address(&address).ok());
                let advice = refusals::on_admin(client.queries(), contract, client.address(), multisig.as_ref()).await;
                Err(refusals::with_advice(error, advice).into())
            }
            ran => ran,
        }
    }

    async fn send(self, session: &Session, mixnet: &Mixnet<SigningClient>) -> Ran {
        let (sent, outcome) = match self {
            Self::RemoveNode(node) => {
                let node_id = node.name()?.resolve(mixnet).await?;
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

/// Rewards or queued requests in one transaction.
const BATCH: u32 = 25;

/// The contract refuses every step for which the rewarders still have time.
pub(super) async fn advance_epoch(session: &Session) -> Ran {
    session.refuse_preview("this command sends several transactions")?;
    let mixnet = session.mixnet_transactions()?;
    let epoch = mixnet.epoch_transition().await?.epoch;
    loop {
        let sent = mixnet
            .execute(&ExecuteMsg::AdvanceEpoch { epoch, limit: BATCH }, Vec::new(), "advancing the epoch")
            .await?;
        let transition = mixnet.epoch_transition().await?;
        if transition.epoch != epoch {
            return Output::of(&Done::new(format!("epoch {epoch} has ended"), &sent));
        }
        if let EpochState::RoleAssignment { .. } = transition.state
            && mixnet.epoch_approvals().await?.is_some_and(|approvals| approvals.deadline > transition.now)
        {
            let outcome =
                format!("the requests of epoch {epoch} are executed; the signers still have time to choose roles");
            return Output::of(&Done::new(outcome, &sent));
        }
        progress(&format!("epoch {epoch}: {}", transition.state));
    }
}

pub(super) async fn complete_exits(session: &Session, address: Option<String>, all: bool) -> Ran {
    session.refuse_preview("this command sends several transactions")?;
    let staker = (!all).then(|| session.address_or_own(address.as_deref())).transpose()?;
    Output::of(&exits::complete(&session.mixnet_transactions()?, staker.as_ref()).await?)
}
