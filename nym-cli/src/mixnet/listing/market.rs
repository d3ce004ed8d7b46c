//! What bonded nodes would pay for a given stake, from the same sources and formulas as the node list.

use std::collections::BTreeMap;

use cosmwasm_std::Decimal;
use nym_history::nodes::{LONGEST_NAME, Profile, Realised, Terms};
use nym_mixnet_contract::msg::NodeWithQueuedCosts;
use nym_mixnet_contract::types::{NodeId, NodeRewarding, Role};
use serde::Serialize;
use url::Url;

use super::profiles;
use crate::mixnet::realised::Histories;
use crate::mixnet::{costs, names};

/// The days that [`Offer::active_share`] covers.
pub(crate) const RECENT_DAYS: u16 = 7;

/// What the nym-apis say of all nodes.
pub(crate) struct Ratings {
    profiles: Result<BTreeMap<NodeId, Profile>, String>,
    history: BTreeMap<NodeId, Vec<Realised>>,
}

/// The bonded nodes that were added to it.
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

impl Ratings {
    pub(crate) async fn read<'a>(apis: &[Url], histories: impl Future<Output = &'a Histories>) -> Self {
        let (profiles, history) = tokio::join!(profiles(apis), async { histories.await.realised().await });
        Self { profiles, history: history.unwrap_or_default() }
    }
}

impl Market {
    pub(crate) fn new(mut terms: Terms, ratings: &Ratings) -> Self {
        terms.amount = 0;
        Self { nodes: BTreeMap::new(), missing_scores: ratings.profiles.as_ref().err().cloned(), terms }
    }

    pub(crate) fn add(&mut self, nodes: &[NodeWithQueuedCosts], ratings: &Ratings) {
        let roles = self.terms.set.roles();
        let share = |hundredths: u8| Decimal::percent(hundredths.min(100).into());
        for node in nodes {
            let node_id = node.details.bond_information.node_id;
            let profile = ratings.profiles.as_ref().ok().and_then(|profiles| profiles.get(&node_id));
            let rise = costs::rise_of(node);
            let mut stake = node.details.rewarding_details.clone();
            if let Some(rise) = &rise {
                stake.cost_params = rise.highest();
            }
            let recent =
                ratings.history.get(&node_id).into_iter().flatten().find(|window| window.window_days == RECENT_DAYS);
            let offer = Offer {
                node_id,
                name: profile
                    .and_then(|profile| profile.name.as_ref())
                    .map(|name| name.chars().take(LONGEST_NAME).collect()),
                role: roles.get(&node_id).copied(),
                is_leaving: node.details.bond_information.is_unbonding,
                score: profile.and_then(|profile| profile.score).map(share),
                performance: profile.and_then(|profile| profile.performance).map(share),
                saturation: stake.uncapped_saturation(&self.terms.params).ok(),
                active_share: recent.and_then(|window| window.active_share),
                cost_rise: rise.as_ref().map(costs::describe),
                stake,
            };
            self.nodes.insert(node_id, offer);
        }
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

/// A fraction as a percentage with one decimal.
pub(crate) fn percent(share: Decimal) -> String {
    super::percent(Some(share))
}
