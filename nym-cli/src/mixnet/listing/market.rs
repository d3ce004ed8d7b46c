//! What each bonded node would pay for a given stake, from the same sources and formulas as the node list.

use std::collections::BTreeMap;

use cosmwasm_std::Decimal;
use futures::future::select_ok;
use nym_history::nodes::{CostRise, LONGEST_NAME, Terms, queued_costs};
use nym_mixnet_contract::types::{NodeId, NodeRewarding, Role};
use nyxd_client::mixnet::Mixnet;
use serde::Serialize;
use serde::de::DeserializeOwned;
use url::Url;

use super::{MOST_APIS, OPTIONAL_HISTORY_TIMEOUT, PATIENCE, ask, profiles};
use crate::CliError;
use crate::mixnet::query::{self, NodeKind};
use crate::mixnet::{costs, names, realised};

/// The days that [`Offer::active_share`] covers.
pub(crate) const RECENT_DAYS: u16 = 7;

/// All bonded nodes.
pub(crate) struct Market {
    pub(crate) nodes: BTreeMap<NodeId, Offer>,
    /// Why there are no names and scores.
    pub(crate) missing_scores: Option<String>,
    terms: Terms,
}

/// A bonded node. Scores and shares are fractions of 1.
#[derive(Serialize)]
pub(crate) struct Offer {
    pub(crate) node_id: NodeId,
    pub(crate) name: Option<String>,
    pub(crate) role: Option<Role>,
    pub(crate) is_leaving: bool,
    pub(crate) score: Option<Decimal>,
    /// What it is paid by: its score, or the value for nodes without one.
    pub(crate) performance: Option<Decimal>,
    pub(crate) saturation: Option<Decimal>,
    /// The share of the recent epochs in which it was a mixnode or a gateway.
    pub(crate) active_share: Option<Decimal>,
    /// A queued rise of its costs, in words.
    pub(crate) cost_rise: Option<String>,
    /// With the higher of the present and the queued costs.
    #[serde(skip)]
    stake: NodeRewarding,
}

impl Offer {
    pub(crate) fn is_active(&self) -> bool {
        self.role.is_some_and(|role| role.is_active())
    }

    /// `node 3 "Alice"`. The name is its operator's text.
    pub(crate) fn label(&self) -> String {
        format!("node {}", names::label(self.node_id, self.name.as_deref()))
    }
}

impl Market {
    /// It fails only if the chain does.
    pub(crate) async fn read(mixnet: &Mixnet, apis: &[Url]) -> Result<Self, CliError> {
        let (nodes, terms, queued, profiles, history) = tokio::join!(
            query::nodes(mixnet, NodeKind::Any),
            Terms::read(mixnet, 0),
            queued_costs(mixnet),
            profiles(apis),
            realised::download(apis, RECENT_DAYS, OPTIONAL_HISTORY_TIMEOUT),
        );
        let mut terms = terms?;
        terms.amount = 0;
        let mut queued = queued?;
        let history = history.unwrap_or_default();
        let missing_scores = profiles.as_ref().err().cloned();
        let mut profiles = profiles.unwrap_or_default();
        let share = |hundredths: u8| Decimal::percent(hundredths.min(100).into());
        let offers = nodes?.into_iter().map(|node| {
            let (bond, mut stake) = (node.details.bond_information, node.details.rewarding_details);
            let (node_id, profile) = (bond.node_id, profiles.remove(&bond.node_id).unwrap_or_default());
            let rise = queued.remove(&node_id).and_then(|costs| CostRise::new(node_id, &stake.cost_params, costs));
            if let Some(rise) = &rise {
                stake.cost_params = rise.highest();
            }
            let recent = history.get(&node_id).into_iter().flatten().find(|window| window.window_days == RECENT_DAYS);
            let offer = Offer {
                node_id,
                name: profile.name.map(|name| name.chars().take(LONGEST_NAME).collect()),
                role: node.role,
                is_leaving: bond.is_unbonding,
                score: profile.score.map(share),
                performance: profile.performance.map(share),
                saturation: stake.uncapped_saturation(&terms.params).ok(),
                active_share: recent.and_then(|window| window.active_share),
                cost_rise: rise.as_ref().map(costs::describe),
                stake,
            };
            (node_id, offer)
        });
        Ok(Self { nodes: offers.collect(), missing_scores, terms })
    }

    /// A delegated token's yearly yield once the node has `added` base units more: that of an active role, times the
    /// share of epochs in which the node had one, if that is known. `None` without its performance.
    pub(crate) fn yearly(&self, offer: &Offer, added: u128) -> Option<Decimal> {
        let mut stake = offer.stake.clone();
        stake.add_delegation(added.into()).ok()?;
        let if_active = self.terms.yearly(&stake, Some(Role::Layer1), offer.performance?)?;
        // The history ends with the last whole day, so it may lack the first role of a node that has one now.
        let share = offer.active_share.filter(|share| !(share.is_zero() && offer.is_active()));
        Some(if_active.saturating_mul(share.unwrap_or(Decimal::one())))
    }
}

/// A route's answer from the first nym-api that gives one.
pub(crate) async fn from_any_api<T: DeserializeOwned>(apis: &[Url], route: &str, what: &str) -> Result<T, String> {
    if apis.is_empty() {
        return Err("the network names no nym-api".to_owned());
    }
    let requests =
        Vec::from_iter(apis.iter().take(MOST_APIS).map(|api| Box::pin(ask::<T>(api, route, what, PATIENCE))));
    Ok(select_ok(requests).await?.0)
}

/// A fraction as a percentage with one decimal.
pub(crate) fn percent(share: Decimal) -> String {
    super::percent(Some(share))
}
