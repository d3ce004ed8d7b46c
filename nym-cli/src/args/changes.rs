//! What operators and delegators put right: requests taken back, nodes with another owner or identity.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use cosmwasm_std::Addr;
use futures::TryStreamExt;
use nym_mixnet_contract::signing::SigningPayload;
use nym_mixnet_contract::types::{NymNode, QueuedRequest};

use super::{NodeArgs, Ran};
use crate::mixnet::moments::send;
use crate::mixnet::{moves, operators};
use crate::output::Output;
use crate::vesting::signature_over;
use crate::{CliError, Done, Receipt, Session, identity_key};

/// What operators put right.
#[derive(Debug, Subcommand)]
pub(super) enum Operating {
    /// Cancel a request that is pending until the end of the epoch or interval
    Cancel {
        /// Request to cancel
        #[arg(value_enum)]
        request: Request,
    },
    /// Offer the node, its pledge and its rewards to another account for seven days; nothing changes until it accepts
    Offer {
        /// Address of the new owner; omit to withdraw the offer
        #[arg(long, value_name = "ADDRESS")]
        to: Option<String>,
    },
    /// Accept ownership of a node that was offered to your account
    Accept {
        /// Node ID
        #[arg(long, alias = "mix-id", value_name = "ID")]
        node_id: u32,
    },
    /// Replace the node's identity key; restart the node with the new key afterwards
    UpdateIdentityKey {
        /// The new private key file
        #[arg(long, value_name = "PEM")]
        private_key: PathBuf,
    },
}

/// Requests of operators.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Request {
    /// A pending pledge change
    Pledge,
    /// A pending change of profit margin or operating cost
    CostParameters,
    /// A pending unbonding
    Unbond,
}

/// Requests of delegators.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum DelegatorRequest {
    /// A pending delegation
    Delegate,
    /// A pending undelegation: the whole one if there is one, otherwise all partial ones
    Undelegate,
    /// All pending redelegations from the node
    Redelegate,
}

/// A delegator's request that is taken back.
#[derive(Debug, Args)]
pub(super) struct Delegating {
    /// Request to cancel
    #[arg(value_enum)]
    request: DelegatorRequest,
    #[command(flatten)]
    node: NodeArgs,
}

impl Delegating {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let transactions = session.mixnet_transactions()?;
        let node_id = self.node.name()?.resolve(&transactions).await?;
        let cancel = async |request: QueuedRequest| send(|| transactions.cancel_request(request)).await;
        let (what, sent) = match self.request {
            DelegatorRequest::Delegate => ("delegation to", cancel(QueuedRequest::Delegation { node_id }).await?),
            DelegatorRequest::Undelegate => match moves::cancel_parts(&transactions, node_id).await? {
                Some(sent) => ("partial undelegations from", sent),
                None => {
                    moves::warn_of_redelegations(&transactions, node_id, |_| true).await;
                    ("whole undelegation from", cancel(QueuedRequest::Undelegation { node_id }).await?)
                }
            },
            DelegatorRequest::Redelegate => {
                ("redelegations from", moves::cancel_redelegations(&transactions, node_id).await?)
            }
        };
        Output::of(&Done::new(format!("cancelled the queued {what} node {node_id}"), &sent))
    }
}

impl Operating {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let transactions = session.mixnet_transactions()?;
        let done = match self {
            Self::Cancel { request } => {
                let (what, request) = match request {
                    Request::Pledge => ("change of the pledge", QueuedRequest::PledgeChange),
                    Request::CostParameters => ("change of the costs", QueuedRequest::CostParamsChange),
                    Request::Unbond => ("unbonding", QueuedRequest::Unbonding),
                };
                Done::new(format!("cancelled the queued {what}"), &send(|| transactions.cancel_request(request)).await?)
            }
            Self::Offer { to } => {
                let to = to.map(|to| session.address_or_own(Some(&to))).transpose()?;
                let node_id = operators::owned(&transactions).await?.bond_information.node_id;
                if let Some(to) = &to
                    && let Some(owned) = transactions.owned_node(to).await?
                {
                    let reason = format!("it owns node {}, and can own no second", owned.bond_information.node_id);
                    return Err(CliError::value("the account", to, reason));
                }
                let outcome = match &to {
                    Some(to) => format!(
                        "{to} gets node {node_id} with its pledge and rewards if it runs this within seven days: \
                         nym-cli mixnet operators nymnode accept --node-id {node_id}"
                    ),
                    None => format!("the offer of node {node_id} is withdrawn"),
                };
                Done::new(outcome, &transactions.offer_node(to.as_ref()).await?)
            }
            Self::Accept { node_id } => {
                let owner = transactions.ledger().address();
                let outcome =
                    format!("{owner} owns node {node_id} with its pledge and rewards: see nym-cli mixnet query node");
                Done::new(outcome, &transactions.accept_node(node_id).await?)
            }
            Self::UpdateIdentityKey { private_key } => {
                let owner = transactions.ledger().address();
                let owned = transactions.owned_node(owner).await?.ok_or_else(|| CliError::NotFound {
                    what: format!("a node of {owner}"),
                    hint: "use the account that bonded it",
                })?;
                let identity_key = identity_key::public_text(&identity_key::read_private_key(&private_key)?);
                let (bond, costs) = (owned.bond_information, owned.rewarding_details.cost_params);
                let node = NymNode { identity_key: identity_key.clone(), ..bond.node };
                let nonce = transactions.signing_nonce(owner).await?;
                let sender = Addr::unchecked(owner.as_ref());
                let document = SigningPayload::nym_node_bonding(nonce, sender, bond.original_pledge, node, costs);
                let signature = signature_over(&document, Some(&private_key), None)?;
                let outcome = format!(
                    "install {} as data/ed25519_identity in the node's folder and restart the node: \
                     its identity is {identity_key} from now on",
                    private_key.display()
                );
                Done::new(outcome, &transactions.update_identity_key(&identity_key, signature).await?)
            }
        };
        Output::of(&done)
    }
}

/// Gives all delegators of a node that has left their stake back, in as many transactions as that takes.
pub(super) async fn return_delegations(session: &Session, node_id: u32) -> Ran {
    session.refuse_preview("each transaction of this command depends on the one before; any account can send them")?;
    let (mixnet, mut receipts) = (session.mixnet_transactions()?, Vec::new());
    while mixnet.node_delegations(node_id).try_next().await?.is_some() {
        receipts.push(Receipt::from(&mixnet.return_delegations(node_id, None).await?));
    }
    Output::list(&receipts, format!("nothing is delegated to node {node_id} any more"))
}
