use std::iter::once;

use clap::Subcommand;
use cosmwasm_std::{Coin, Decimal};
use nym_contracts_common::Percent;
use nym_epochs::Published;
use nym_files::format_span;
use nym_mixnet_contract::types::NodeId;
use nyxd_client::mixnet::Mixnet;
use serde_json::json;
use url::Url;

use super::{NodeArgs, Ran};
use crate::mixnet::names::NodeNames;
use crate::mixnet::query::{self, NodeKind, Whose};
use crate::mixnet::report::{self, Score};
use crate::mixnet::{NodeName, Overview, listing};
use crate::output::{Output, for_people};
use crate::unused::GlobalOption;
use crate::{CliError, Session};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// List bonded nodes, or show one by its identity key
    ///
    /// Yield is what a new delegation of 1000 NYM earns in a year, without compounding, if the node keeps this epoch's role
    /// and score. "If active" assumes a role as a gateway or in a layer. History has one bar for each day's score. Names and
    /// countries are the operators' own words. If a rise of the margin or cost is queued, the yields use the new values.
    ///
    /// If a nym-api keeps a history, "Realised" is what a delegation did earn, per year, followed by the number of days if
    /// fewer are known. "In role" is the share of epochs in which the node was a mixnode or a gateway. Standby, which earns
    /// far less, does not count.
    Nodes {
        /// The node's identity key
        identity_key: Option<String>,
        #[command(flatten)]
        view: listing::View,
    },
    /// List the mixnodes of the current epoch
    Mixnodes {
        /// The node's identity key
        identity_key: Option<String>,
        #[command(flatten)]
        view: listing::View,
    },
    /// List the entry and exit gateways of the current epoch
    Gateways {
        /// The node's identity key
        identity_key: Option<String>,
        #[command(flatten)]
        view: listing::View,
    },
    /// Show a bonded node's role, stake, rewards, score, saturation, yield and pending changes
    Node {
        /// Node ID, identity key or owner address [default: your node]
        node: Option<String>,
    },
    /// Show the number of nodes and delegations, and the total stake
    Totals,
    /// Estimate a node's reward for this epoch in its current role, with its score
    EstimatedReward {
        /// Node ID, identity key or owner address [default: your node]
        node: Option<String>,
        /// Performance score to assume, from 0 to 1 [default: the node's score, or 1 if no nym-api has it]
        #[arg(long, value_name = "SHARE")]
        performance: Option<Percent>,
    },
    /// Show how long Sphinx keys are valid and when they next rotate
    KeyValidity,
    /// Show the reward parameters
    RewardingParams,
    /// Show the current interval and epoch
    Epoch {
        /// Verify a past epoch instead, by recomputing its rewards and the role assignment at its end
        #[arg(long, value_name = "NUMBER")]
        verify: Option<u32>,
    },
    /// Recompute a node's performance score from the network monitors' signed reports
    Score {
        /// Node ID, identity key or owner address [default: your node]
        node: Option<String>,
        /// Show the score and reward of a past epoch [default: the current score]
        #[arg(long, value_name = "NUMBER")]
        epoch: Option<u32>,
    },
    /// Compare the rewards paid for an epoch with those computed from the scores
    Rewards {
        /// Epoch number, counted from the network's start
        #[arg(long, value_name = "NUMBER")]
        epoch: u32,
        /// Fail unless every reward matches the signed reports
        #[arg(long)]
        recompute: bool,
    },
    /// List the nodes that have a role in the current epoch
    RewardedSet,
    /// List requests that are pending until the end of the epoch or interval
    PendingEvents,
    /// List delegations: all, to one node, or from one account
    Delegations {
        /// Node ID
        #[arg(long, alias = "mix-id", value_name = "ID", conflicts_with = "delegator")]
        node_id: Option<u32>,
        /// The node's identity key
        #[arg(long, value_name = "BASE58", conflicts_with = "delegator")]
        identity_key: Option<String>,
        /// Delegator address
        #[arg(long, value_name = "ADDRESS")]
        delegator: Option<String>,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let mixnet = session.mixnet()?;
        let shown = |amount: Decimal| for_people(&Coin::new(amount.to_uint_floor(), mixnet.ledger().mix_denom()));
        match self {
            Self::Nodes { identity_key: None, view } => nodes(session, NodeKind::Any, view).await,
            Self::Mixnodes { identity_key: None, view } => nodes(session, NodeKind::Mixnodes, view).await,
            Self::Gateways { identity_key: None, view } => nodes(session, NodeKind::Gateways, view).await,
            Self::Nodes { identity_key: Some(identity), .. }
            | Self::Mixnodes { identity_key: Some(identity), .. }
            | Self::Gateways { identity_key: Some(identity), .. } => node(session, NodeName::Identity(identity)).await,
            Self::Node { node: given } => node(session, name_of(session, given)?).await,
            Self::Score { node, epoch } => {
                let node_id = name_of(session, node)?.resolve(&mixnet).await?;
                let mut explained = published(session).await?.explain(node_id, epoch).await?;
                let output = Output::json(&explained)?;
                let paid = explained.paid.take().map(|paid| {
                    let (operator, delegates) = (shown(paid.operator), shown(paid.delegates));
                    let performance = paid.performance.value();
                    format!("\npaid for {performance}: {operator} to its operator, {delegates} to its delegators")
                });
                output
                    .with_text(format!("{explained}{}", paid.unwrap_or_default()))
                    .if_it_holds(explained.differences.is_empty())
            }
            Self::Rewards { epoch, recompute } => {
                let audit = published(session).await?.audit(epoch).await?;
                let names = NodeNames::download(&apis(session)?).await;
                let suffixes = once(String::new()).chain(audit.rewards.iter().map(|paid| names.suffix(paid.node_id)));
                let rows = audit.reward_table();
                let rows: Vec<_> = rows.lines().zip(suffixes).map(|(row, name)| format!("{row}{name}")).collect();
                let text = format!("{}\n{audit}", rows.join("\n"));
                Output::json(&audit)?.with_text(text).if_it_holds(!recompute || audit.holds())
            }
            Self::Epoch { verify: Some(epoch) } => {
                let audit = published(session).await?.audit(epoch).await?;
                Output::of(&audit)?.if_it_holds(audit.holds())
            }
            Self::Totals => {
                let totals = mixnet.totals().await?;
                let nodes = format!("{} nodes with {} of operator stake", totals.nodes, shown(totals.operators));
                let text = format!("{nodes}, {} delegations with {}", totals.delegations, shown(totals.delegates));
                Ok(Output::json(&totals)?.with_text(text))
            }
            Self::EstimatedReward { node, performance } => {
                let node_id = name_of(session, node)?.resolve(&mixnet).await?;
                let score = match performance {
                    Some(given) => Score::Given(given),
                    None => Score::read(&apis(session)?, node_id).await,
                };
                estimated_reward(&mixnet, node_id, &score, shown).await
            }
            Self::KeyValidity => {
                let (keys, now) = tokio::try_join!(mixnet.key_validity(), mixnet.current_interval())?;
                let length = i64::try_from(now.interval.epoch_length().as_secs()).unwrap_or(i64::MAX);
                let between =
                    keys.next_rotation_start.saturating_sub(now.interval.current_epoch_absolute_id().saturating_add(1));
                let left = now.interval.seconds_until_epoch_end(now.current_blocktime);
                let text = format!(
                    "keys rotate in epoch {} (in about {}), then every {} epochs ({})",
                    keys.next_rotation_start,
                    format_span(length.saturating_mul(between.into()).saturating_add(left)),
                    keys.epochs,
                    format_span(length.saturating_mul(keys.epochs.into()))
                );
                Ok(Output::json(&keys)?.with_text(text))
            }
            Self::RewardingParams => {
                let params = query::rewarding_params(&mixnet).await?;
                Output::json(&params).map(|output| output.with_text(query::rewarding_params_table(&params, shown)))
            }
            Self::Epoch { verify: None } => Output::of(&query::epoch(&mixnet).await?),
            Self::RewardedSet => {
                let (set, names) = tokio::join!(mixnet.rewarded_set(), NodeNames::read(session));
                let set = set?;
                Ok(Output::json(&set)?.with_text(query::rewarded_set_text(&set, &names)))
            }
            Self::PendingEvents => {
                let (queue, names) = tokio::join!(query::Queue::read(&mixnet), NodeNames::read(session));
                let queue = queue?;
                Ok(Output::json(&queue)?.with_text(query::pending_events_text(&mixnet, &queue, &names).await))
            }
            Self::Delegations { node_id, identity_key, delegator } => {
                let whose = match (node_id, identity_key, delegator) {
                    (None, None, Some(delegator)) => Whose::Delegator(mixnet.ledger().address(&delegator)?),
                    (None, None, None) => Whose::All,
                    (mix_id, identity_key, _) => {
                        Whose::Node(NodeArgs { mix_id, identity_key }.name()?.resolve(&mixnet).await?)
                    }
                };
                let (found, names) = tokio::join!(query::delegations(&mixnet, &whose), NodeNames::read(session));
                let found = found?;
                Output::list(&found, query::delegations_table(&found, &names))
            }
        }
    }
}

async fn estimated_reward(mixnet: &Mixnet, node_id: NodeId, score: &Score, shown: impl Fn(Decimal) -> String) -> Ran {
    crate::mixnet::costs::warn_of_rises(mixnet, &[node_id]).await;
    let performance = score.performance();
    let (mut json, text) = if mixnet.is_upstream().await? {
        let amount = mixnet.estimated_operator_reward(node_id, performance, None).await?.detailed_estimation_amount;
        let operator = shown(amount.unwrap_or_default());
        let text = format!("{operator} for its operator; upstream's contract has no estimate for all delegators");
        (json!({"operator": amount}), text)
    } else {
        let reward = mixnet.estimated_node_reward(node_id, performance, None).await?;
        let (operator, delegates) = (shown(reward.operator), shown(reward.delegates));
        let text = match mixnet.node_role(node_id).await?.role {
            Some(role) => format!("as {role}: {operator} for its operator, {delegates} for its delegators"),
            None => match report::unbonded(mixnet, &NodeName::Id(node_id)).await {
                Some(left) => left.to_string(),
                None => format!("node {node_id} has no role in this epoch, and earns nothing"),
            },
        };
        (json!(reward), text)
    };
    json["performance"] = json!(performance);
    json["performance_source"] = score.source().into();
    Ok(Output::json(&json)?.with_text(format!("{text}\nscore: {score}")))
}

fn apis(session: &Session) -> Result<Vec<Url>, CliError> {
    Ok(session.network_using(&[GlobalOption::NymApiUrl])?.details.nym_apis().cloned().collect())
}

async fn published(session: &Session) -> Result<Published, CliError> {
    Ok(Published::find(&session.network()?, session.queries()?).await?)
}

fn name_of(session: &Session, given: Option<String>) -> Result<NodeName, CliError> {
    let Some(given) = given else { return Ok(NodeName::Owner(session.address_or_own(None)?)) };
    let given = given.trim();
    Ok(match (given.parse(), session.queries()?.address(given)) {
        (Ok(number), _) => NodeName::Id(number),
        (_, Ok(owner)) => NodeName::Owner(owner),
        _ => NodeName::Identity(given.to_owned()),
    })
}

async fn nodes(session: &Session, kind: NodeKind, view: listing::View) -> Ran {
    let mixnet = session.mixnet()?;
    let exponent = mixnet.ledger().config().chain.mix_denom.display_exponent;
    let found = listing::list(&mixnet, kind, apis(session)?, exponent, view).await?;
    Output::list(&found, listing::nodes_table(&found, view))
}

async fn node(session: &Session, name: NodeName) -> Result<Output, CliError> {
    let mixnet = session.mixnet()?;
    Output::of(&Overview::with_figures(&mixnet, name.details(&mixnet).await?, &apis(session)?).await?)
}
