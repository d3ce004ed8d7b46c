//! Why stake on a node earns little, and whether another node would pay more for it.

use std::collections::BTreeMap;

use cosmwasm_std::Decimal;
use nym_mixnet_contract::types::NodeId;

use crate::mixnet::listing::market::{Market, Offer, RECENT_DAYS, percent};

/// At this score, a node has an eighth of its full weight in the draw of roles.
const MIN_SCORE: Decimal = Decimal::percent(90);
/// Unclaimed rewards alone take a full node a little above 1.
const MAX_SATURATION: Decimal = Decimal::percent(110);
/// A node that was active in this share of the epochs has only lost one draw if it has no role.
pub(super) const USUALLY_ACTIVE: Decimal = Decimal::percent(50);
/// Yields are estimates, so a smaller gain is no reason to move.
const MIN_GAIN: Decimal = Decimal::percent(110);

/// The worst reason why a node pays little, as a clause. `yearly` is what it pays.
pub(super) fn weakness(node: &Offer, yearly: Decimal) -> Option<String> {
    let low_score = node.performance.filter(|score| *score < MIN_SCORE);
    let seldom_active = node.active_share.filter(|share| *share < USUALLY_ACTIVE && !node.is_active());
    if let Some(score) = low_score {
        Some(format!("its score is {score}"))
    } else if let Some(share) = seldom_active {
        Some(format!("it was active in {} of the epochs of the last {RECENT_DAYS} days", percent(share)))
    } else if let Some(rise) = &node.cost_rise {
        Some(format!("its costs rise at the end of the interval ({rise})"))
    } else if yearly.is_zero() {
        Some("the operator's cost and margin take the whole reward".to_owned())
    } else {
        let saturation = node.saturation.filter(|saturation| *saturation > MAX_SATURATION)?;
        Some(format!("it is at {} of saturation", percent(saturation)))
    }
}

/// Finds better nodes. It counts the moves that it has advised, so that together they do not overfill one node.
pub(super) struct Adviser<'a> {
    market: &'a Market,
    advised: BTreeMap<NodeId, u128>,
}

impl<'a> Adviser<'a> {
    pub(super) fn new(market: &'a Market) -> Self {
        Self { market, advised: BTreeMap::new() }
    }

    /// The active node with a good score that would pay most for `amount` and its yield, if that is clearly above `yearly`.
    pub(super) fn better(&mut self, from: NodeId, amount: u128, yearly: Decimal) -> Option<(&'a Offer, Decimal)> {
        let market = self.market;
        let candidates = market.nodes.values().filter(|node| {
            node.node_id != from && node.is_active() && !node.is_leaving && node.performance >= Some(MIN_SCORE)
        });
        // One that had no role in the recent days has won a single draw, and its yield assumes that it wins all.
        let paid = candidates.filter(|node| node.active_share != Some(Decimal::zero())).filter_map(|node| {
            let advised = self.advised.get(&node.node_id).copied().unwrap_or(0);
            Some((node, market.yearly(node, amount.saturating_add(advised))?))
        });
        let best =
            paid.max_by_key(|(_, there)| *there).filter(|(_, there)| *there > yearly.saturating_mul(MIN_GAIN))?;
        let advised = self.advised.entry(best.0.node_id).or_default();
        *advised = advised.saturating_add(amount);
        Some(best)
    }
}
