//! One node at a glance: what its operator asks once a week.

use std::fmt;

use cosmwasm_std::Coin;
use nym_files::format_time;
use nym_history::nodes::{Figures, Node};
use nym_mixnet_contract::msg::NodeOffer;
use nym_mixnet_contract::types::{
    NodeCostParams, NymNodeDetails, PendingEpochEventKind, PendingIntervalEventKind, Role,
};
use nyxd_client::Ledger;
use nyxd_client::mixnet::Mixnet;
use serde::Serialize;

use super::listing::percent;
use super::moments::{epoch_end, interval_end};
use super::report::Score;
use crate::CliError;
use crate::output::for_people;

/// A node, what it has earned, and what will change.
#[derive(Serialize)]
pub struct Overview {
    /// The contract's records and its role.
    #[serde(flatten)]
    pub node: Node,
    /// What its operator can claim now.
    pub claimable_reward: Option<Coin>,
    /// What waits, and when it counts, in words.
    pub queued: Vec<String>,
    /// Who can take it over.
    pub offer: Option<NodeOffer>,
    /// Set by [`Overview::with_figures`], as is the score.
    #[serde(flatten)]
    pub(super) figures: Option<Figures>,
    #[serde(skip)]
    pub(super) score: Option<Score>,
}

impl fmt::Display for Overview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NymNodeDetails { bond_information: bond, rewarding_details: rewarding, .. } = &self.node.details;
        let port = bond.node.custom_http_port.map(|port| format!(":{port}")).unwrap_or_default();
        let host = nym_files::escape(&bond.node.host);
        writeln!(f, "node {} at {host}{port}, identity {}", bond.node_id, bond.node.identity_key)?;
        writeln!(f, "owner    {}", bond.owner)?;
        if let Some(NodeOffer { to, until, .. }) = &self.offer {
            writeln!(f, "offered  to {to} until {}", format_time(*until))?;
        }
        match self.node.role {
            Some(role) => writeln!(f, "role     {role} in this epoch")?,
            None => {
                writeln!(f, "role     none in this epoch: roles are assigned each epoch, by stake and performance")?
            }
        }
        let shown =
            |amount: cosmwasm_std::Decimal| for_people(&Coin::new(amount.to_uint_floor(), &bond.original_pledge.denom));
        writeln!(f, "pledge   {}", for_people(&bond.original_pledge))?;
        let (operator, delegates) = (rewarding.operator, rewarding.delegates);
        writeln!(
            f,
            "stake    {}\n         (operator {}, delegators {})",
            shown(operator + delegates),
            shown(operator),
            shown(delegates)
        )?;
        match &self.claimable_reward {
            Some(reward) if !reward.amount.is_zero() => writeln!(f, "reward   {} to claim", for_people(reward))?,
            _ => writeln!(f, "reward   nothing to claim yet")?,
        }
        write!(f, "keeps    {}", describe_costs(&rewarding.cost_params))?;
        for queued in &self.queued {
            write!(f, "\nqueued   {queued}")?;
        }
        let (Some(figures), Some(score)) = (&self.figures, &self.score) else { return Ok(()) };
        let Figures { name, saturation, expected_yield, yield_if_active, .. } = figures;
        if let Some(name) = name {
            write!(f, "\nname     {}, as the node says", nym_files::quote(name))?;
        }
        write!(f, "\nscore    {score}")?;
        if saturation.is_some() {
            write!(f, "\nsize     {} saturation", percent(*saturation))?;
        }
        if expected_yield.is_some() {
            write!(f, "\nyield    {} a year for a new delegation", percent(*expected_yield))?;
            if yield_if_active.is_some() && yield_if_active != expected_yield {
                write!(f, ", and {} with an active role", percent(*yield_if_active))?;
            }
        }
        Ok(())
    }
}

/// What an operator keeps, in words.
pub(super) fn describe_costs(costs: &NodeCostParams) -> String {
    let cost = for_people(&costs.interval_operating_cost);
    let percent = costs.profit_margin_percent.value() * cosmwasm_std::Decimal::percent(10_000);
    format!("{cost} an interval first, then {percent} % of the rest")
}

/// A bonded node at a glance. `offers` are those of all nodes.
pub(crate) async fn overview(
    mixnet: &Mixnet,
    details: NymNodeDetails,
    role: Option<Role>,
    offers: &[NodeOffer],
) -> Result<Overview, CliError> {
    let node_id = details.bond_information.node_id;
    let (pledge_change, new_costs, reward) = tokio::join!(
        queued_pledge_change(mixnet, &details),
        queued_costs(mixnet, &details),
        mixnet.pending_node_operator_reward(node_id),
    );
    let unbonding = details.bond_information.is_unbonding.then(|| "it unbonds".to_owned());
    let mut queued: Vec<String> = unbonding.into_iter().chain(pledge_change?).collect();
    if !queued.is_empty() {
        let when = epoch_end(mixnet).await;
        queued = queued.iter().map(|change| format!("{change} {when}")).collect();
    }
    if let Some(new_costs) = new_costs? {
        queued.push(format!("the operator keeps {} {}", describe_costs(&new_costs), interval_end(mixnet).await));
    }
    let claimable_reward = reward?.amount_earned;
    let offer = offers.iter().find(|offer| offer.node_id == node_id).cloned();
    Ok(Overview { node: Node { details, role }, claimable_reward, queued, offer, figures: None, score: None })
}

async fn queued_pledge_change(mixnet: &Mixnet, details: &NymNodeDetails) -> Result<Option<String>, CliError> {
    let Some(event) = details.pending_changes.pledge_change else { return Ok(None) };
    Ok(match mixnet.pending_epoch_event(event).await?.map(|event| event.kind) {
        Some(PendingEpochEventKind::NymNodePledgeMore { amount, .. }) => {
            Some(format!("the pledge grows by {}", for_people(&amount)))
        }
        Some(PendingEpochEventKind::NymNodeDecreasePledge { decrease_by, .. }) => {
            Some(format!("the pledge shrinks by {}", for_people(&decrease_by)))
        }
        _ => None,
    })
}

/// What an operator has asked to keep from the next interval on.
pub(super) async fn queued_costs(
    mixnet: &Mixnet<impl Ledger>,
    details: &NymNodeDetails,
) -> Result<Option<NodeCostParams>, CliError> {
    let Some(event) = details.pending_changes.cost_params_change else { return Ok(None) };
    Ok(match mixnet.pending_interval_event(event).await?.map(|event| event.kind) {
        Some(PendingIntervalEventKind::ChangeNymNodeCostParams { new_costs, .. }) => Some(new_costs),
        _ => None,
    })
}
