use clap::Subcommand;
use cosmwasm_std::Decimal;
use nym_contracts_common::Percent;
use nym_epochs::Published;

use super::{NodeArgs, Ran};
use crate::mixnet::query::{self, NodeKind, Whose};
use crate::mixnet::{NodeName, overview};
use crate::output::{Output, display_number};
use crate::{CliError, Session};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Bonded nodes, or the one with an identity
    Nodes {
        /// The node's identity key
        identity_key: Option<String>,
    },
    /// Nodes in the mixing layers of this epoch
    Mixnodes {
        /// The node's identity key
        identity_key: Option<String>,
    },
    /// Entry and exit gateways of this epoch
    Gateways {
        /// The node's identity key
        identity_key: Option<String>,
    },
    /// One bonded node: host, role, stake, rewards, what is queued; one's own if none is named
    Node {
        /// Its number, its identity key, or the account that has bonded it
        node: Option<String>,
    },
    /// How many nodes and delegations there are, and what is staked
    Totals,
    /// What a node would earn in this epoch, in the role that it has
    EstimatedReward {
        /// Its number, its identity key, or the account that has bonded it; one's own if none is named
        node: Option<String>,
        /// Its score, from 0 to 1
        #[arg(long, value_name = "SHARE", default_value = "1")]
        performance: Percent,
    },
    /// How long packet keys are valid, and when they change next
    KeyValidity,
    /// Parameters of rewarding
    RewardingParams,
    /// The current interval and epoch
    Epoch {
        /// Instead, repeat the rewards and the choice of roles at the end of this epoch
        #[arg(long, value_name = "NUMBER")]
        verify: Option<u32>,
    },
    /// A node's score, recomputed from the monitors' signed reports
    Score {
        /// Its number, its identity key, or the account that has bonded it; one's own if none is named
        node: Option<String>,
        /// An epoch that is over, with what was paid for it [default: now]
        #[arg(long, value_name = "NUMBER")]
        epoch: Option<u32>,
    },
    /// What each node was paid for an epoch, beside what its score gives
    Rewards {
        /// The epoch, counted since the network began
        #[arg(long, value_name = "NUMBER")]
        epoch: u32,
        /// Fail unless every reward follows from the signed reports
        #[arg(long)]
        recompute: bool,
    },
    /// The nodes that have a role in this epoch
    RewardedSet,
    /// Requests that wait for the end of the epoch or the interval
    PendingEvents,
    /// Delegations: all, to one node, or of one account
    Delegations {
        /// The node's number
        #[arg(long, alias = "mix-id", value_name = "ID", conflicts_with = "delegator")]
        node_id: Option<u32>,
        /// The node's identity key
        #[arg(long, value_name = "BASE58", conflicts_with = "delegator")]
        identity_key: Option<String>,
        /// The account
        #[arg(long, value_name = "ADDRESS")]
        delegator: Option<String>,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let mixnet = session.mixnet()?;
        let exponent = mixnet.ledger().config().chain.mix_denom.display_exponent;
        let unit = &mixnet.ledger().config().chain.mix_denom.display;
        let shown = |amount: Decimal| format!("{} {unit}", display_number(amount.to_uint_floor().u128(), exponent));
        match self {
            Self::Nodes { identity_key: None } => nodes(session, NodeKind::Any).await,
            Self::Mixnodes { identity_key: None } => nodes(session, NodeKind::Mixnodes).await,
            Self::Gateways { identity_key: None } => nodes(session, NodeKind::Gateways).await,
            Self::Nodes { identity_key: Some(identity) }
            | Self::Mixnodes { identity_key: Some(identity) }
            | Self::Gateways { identity_key: Some(identity) } => node(session, NodeName::Identity(identity)).await,
            Self::Node { node: given } => node(session, name_of(session, given)?).await,
            Self::Score { node, epoch } => {
                let node_id = name_of(session, node)?.resolve(&mixnet).await?;
                let explained = published(session).await?.explain(node_id, epoch).await?;
                Output::of(&explained)?.if_it_holds(explained.differences.is_empty())
            }
            Self::Rewards { epoch, recompute } => {
                let audit = published(session).await?.audit(epoch).await?;
                let text = format!("{}{audit}", audit.reward_table());
                Output::json(&audit)?.with_text(text).if_it_holds(!recompute || audit.holds())
            }
            Self::Epoch { verify: Some(epoch) } => {
                let audit = published(session).await?.audit(epoch).await?;
                Output::of(&audit)?.if_it_holds(audit.holds())
            }
            Self::Totals => {
                let totals = mixnet.totals().await?;
                let nodes = format!("{} nodes with {} of their operators", totals.nodes, shown(totals.operators));
                let text = format!("{nodes}, {} delegations with {}", totals.delegations, shown(totals.delegates));
                Ok(Output::json(&totals)?.with_text(text))
            }
            Self::EstimatedReward { node, performance } => {
                let node_id = name_of(session, node)?.resolve(&mixnet).await?;
                let reward = mixnet.estimated_node_reward(node_id, performance, None).await?;
                let (operator, delegates) = (shown(reward.operator), shown(reward.delegates));
                let text = match mixnet.node_role(node_id).await?.role {
                    Some(role) => format!("as {role}: {operator} for its operator, {delegates} for its delegators"),
                    None => format!("node {node_id} has no role in this epoch, and earns nothing"),
                };
                Ok(Output::json(&reward)?.with_text(text))
            }
            Self::KeyValidity => {
                let keys = mixnet.key_validity().await?;
                let text =
                    format!("keys change in epoch {}, then every {} epochs", keys.next_rotation_start, keys.epochs);
                Ok(Output::json(&keys)?.with_text(text))
            }
            Self::RewardingParams => {
                let params = query::rewarding_params(&mixnet).await?;
                Output::json(&params).map(|output| output.with_text(query::rewarding_params_table(&params)))
            }
            Self::Epoch { verify: None } => Output::of(&query::epoch(&mixnet).await?),
            Self::RewardedSet => {
                let set = mixnet.rewarded_set().await?;
                Output::json(&set).map(|output| output.with_text(query::rewarded_set_text(&set)))
            }
            Self::PendingEvents => {
                let events = query::pending_events(&mixnet).await?;
                Ok(Output::json(&events)?.with_text(query::pending_events_text(&mixnet, &events, exponent).await))
            }
            Self::Delegations { node_id, identity_key, delegator } => {
                let whose = match (node_id, identity_key, delegator) {
                    (None, None, Some(delegator)) => Whose::Delegator(mixnet.ledger().address(&delegator)?),
                    (None, None, None) => Whose::All,
                    (mix_id, identity_key, _) => {
                        Whose::Node(NodeArgs { mix_id, identity_key }.name()?.resolve(&mixnet).await?)
                    }
                };
                let found = query::delegations(&mixnet, &whose).await?;
                let text = query::delegations_table(&found, exponent);
                Output::list(&found, text)
            }
        }
    }
}

async fn published(session: &Session) -> Result<Published, CliError> {
    Ok(Published::find(&session.network()?, session.queries()?).await?)
}

fn name_of(session: &Session, given: Option<String>) -> Result<NodeName, CliError> {
    let Some(given) = given else { return Ok(NodeName::Owner(session.address_or_own(None)?)) };
    Ok(match (given.parse(), session.queries()?.address(&given)) {
        (Ok(number), _) => NodeName::Id(number),
        (_, Ok(owner)) => NodeName::Owner(owner),
        _ => NodeName::Identity(given),
    })
}

async fn nodes(session: &Session, kind: NodeKind) -> Ran {
    let mixnet = session.mixnet()?;
    let found = query::nodes(&mixnet, kind).await?;
    let text = query::nodes_table(&found, mixnet.ledger().config().chain.mix_denom.display_exponent);
    Output::list(&found, text)
}

async fn node(session: &Session, name: NodeName) -> Result<Output, CliError> {
    let mixnet = session.mixnet()?;
    let exponent = mixnet.ledger().config().chain.mix_denom.display_exponent;
    Output::of(&overview(&mixnet, name.details(&mixnet).await?, exponent).await?)
}
