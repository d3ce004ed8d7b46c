//! An account's delegations: what it holds, and which stake earns little.

use std::cmp::Reverse;

use cosmwasm_std::{Coin, Decimal, coin};
use nym_mixnet_contract::types::NodeId;
use nym_program::{Check, Verdict};
use nyxd_client::AccountId;
use serde::Serialize;

use super::advice::{Adviser, weakness};
use super::report::Commands;
use super::{Facts, Reader};
use crate::CliError;
use crate::mixnet::listing::market::{Market, Offer, percent};
use crate::mixnet::{delegators, moves};
use crate::output::for_people;

const NAME: &str = "delegation";

#[derive(Serialize)]
pub(super) struct Delegator {
    delegated: Coin,
    pub(super) unclaimed: Coin,
    /// The largest first.
    positions: Vec<Position>,
    /// What the end of the epoch takes from a node, in words.
    queued: Vec<String>,
    #[serde(skip)]
    can_move: bool,
}

/// Stake that is on a node or queued for it, less what is queued to leave.
#[derive(Serialize)]
struct Position {
    node_id: NodeId,
    amount: Coin,
    is_vesting: bool,
    is_queued: bool,
}

impl Delegator {
    pub(super) async fn read(reader: &Reader<'_>, address: &AccountId) -> Result<Option<Self>, CliError> {
        let mixnet = reader.mixnet()?;
        let (delegations, pending) = tokio::try_join!(
            delegators::with_rewards(&mixnet, address),
            delegators::pending_requests(&mixnet, address)
        )?;
        if delegations.is_empty() && pending.is_empty() {
            return Ok(None);
        }
        let (moves, can_move) = tokio::join!(moves::pending(&mixnet, Some(address)), reader.can_move());
        let moves = moves?;
        // Undelegating is possible on every contract.
        let can_move = can_move.unwrap_or(false);
        let tokens = |amount: u128| coin(amount, &reader.network.details.chain_details.mix_denom.base);
        let (mut delegated, mut unclaimed, mut positions, mut queued) = (0, 0, Vec::new(), Vec::new());
        for standing in &delegations {
            let (node_id, is_vesting) = (standing.delegation.node_id, standing.delegation.proxy.is_some());
            let mut left = standing.delegation.amount.amount.u128();
            delegated = left.saturating_add(delegated);
            unclaimed =
                standing.pending_reward.as_ref().map_or(0, |reward| reward.amount.u128()).saturating_add(unclaimed);
            let is_returned = pending.iter().any(|request| {
                request.node_id == node_id && request.amount.is_none() && request.proxy.is_some() == is_vesting
            });
            let exits = if is_returned {
                vec![(left, None)]
            } else {
                let own = moves.iter().filter(|queued| queued.node_id == node_id && !is_vesting);
                own.map(|queued| (queued.amount.as_ref().map_or(left, |part| part.amount.u128()), queued.to_node_id))
                    .collect()
            };
            for (amount, target) in exits {
                let amount = amount.min(left);
                left -= amount;
                let target = target.map_or_else(|| "the account".to_owned(), |target| format!("node {target}"));
                queued.push(format!("{} go from node {node_id} to {target}", for_people(&tokens(amount))));
            }
            positions.extend((left > 0).then(|| Position {
                node_id,
                amount: tokens(left),
                is_vesting,
                is_queued: false,
            }));
        }
        positions.extend(pending.into_iter().filter_map(|request| {
            let is_vesting = request.proxy.is_some();
            Some(Position { node_id: request.node_id, amount: request.amount?, is_vesting, is_queued: true })
        }));
        positions.sort_by_key(|position| Reverse(position.amount.amount));
        Ok(Some(Self { delegated: tokens(delegated), unclaimed: tokens(unclaimed), positions, queued, can_move }))
    }

    pub(super) fn node_ids(&self) -> Vec<NodeId> {
        self.positions.iter().map(|position| position.node_id).collect()
    }

    /// Whether [`judge`] will look for a better node.
    pub(super) fn needs_advice(&self, market: &Market) -> bool {
        self.positions.iter().any(|position| {
            let node = market.nodes.get(&position.node_id);
            node.and_then(|node| weakness(node, position.yearly(market, node)?)).is_some()
        })
    }
}

pub(super) fn judge(delegator: &Delegator, facts: &Facts, commands: &Commands) -> Vec<Check> {
    let [delegated, unclaimed] = [&delegator.delegated, &delegator.unclaimed].map(for_people);
    let mut checks =
        vec![Check::good("holdings", format!("{delegated} delegated, and {unclaimed} of unclaimed rewards"))];
    match &facts.market {
        Err(reason) => checks.push(commands.unread("yields", reason)),
        Ok(market) => {
            checks.extend(market.missing_scores.as_ref().map(|reason| commands.unread("scores", reason)));
            let mut adviser = Adviser::new(market);
            let judged = |position: &Position| position.judge(market, &mut adviser, delegator.can_move, commands);
            let mut positions = Vec::from_iter(delegator.positions.iter().map(judged));
            positions.sort_by_key(|check| Reverse(check.result));
            checks.extend(positions);
        }
    }
    checks.extend(delegator.queued.iter().map(|exit| Check::good("queued", format!("{exit} at the end of the epoch"))));
    checks
}

impl Position {
    fn yearly(&self, market: &Market, node: &Offer) -> Option<Decimal> {
        market.yearly(node, if self.is_queued { self.amount.amount.u128() } else { 0 })
    }

    fn judge(&self, market: &Market, adviser: &mut Adviser<'_>, can_move: bool, commands: &Commands) -> Check {
        let (node_id, amount) = (self.node_id, self.amount.amount.u128());
        let kind = if self.is_vesting { " of vesting tokens" } else { "" };
        let stake = format!("{}{kind} {}", for_people(&self.amount), if self.is_queued { "queued for" } else { "on" });
        let leave = commands.transaction(&match (self.is_vesting, self.is_queued) {
            (true, _) => format!("mixnet delegators undelegate-vesting --mix-id {node_id}"),
            (false, true) => format!("mixnet delegators cancel delegate --mix-id {node_id}"),
            (false, false) => format!("mixnet delegators undelegate --mix-id {node_id}"),
        });
        let Some(node) = market.nodes.get(&node_id) else {
            return Check::bad(NAME, format!("{stake} node {node_id} earn nothing: it has unbonded")).with_next(leave);
        };
        let stake = format!("{stake} {}", node.label());
        if node.is_leaving {
            return Check::doubtful(NAME, format!("{stake} will earn nothing: it unbonds at the end of the epoch"))
                .with_next(leave);
        }
        let Some(yearly) = self.yearly(market, node) else {
            let rise = node.cost_rise.as_ref().map(|rise| format!("; its costs rise ({rise})")).unwrap_or_default();
            let detail = format!("{stake}: its score is unknown{rise}");
            return Check::unknown(NAME, detail).with_next(commands.query(&format!("mixnet query score {node_id}")));
        };
        let earns = if yearly.is_zero() { "nothing".to_owned() } else { format!("about {} a year", percent(yearly)) };
        let compare = commands.query("mixnet query nodes --sort yield");
        let Some(cause) = weakness(node, yearly) else {
            if node.is_active() || node.active_share.is_some() {
                return Check::good(NAME, format!("{stake} earn {earns}"));
            }
            let detail =
                format!("{stake}: it has no active role in this epoch, and no history says how often it has one");
            return Check::unknown(NAME, detail).with_next(compare);
        };
        let found = format!("{stake} earn {earns}: {cause}");
        let result = if yearly.is_zero() && node.cost_rise.is_none() { Verdict::Bad } else { Verdict::Doubtful };
        match adviser.better(node_id, amount, yearly) {
            Some((target, there)) => {
                let words = format!("mixnet delegators redelegate --mix-id {node_id} --to-mix-id {}", target.node_id);
                let next =
                    if can_move && !self.is_vesting && !self.is_queued { commands.transaction(&words) } else { leave };
                Check::new(NAME, result, format!("{found}; {} would pay about {}", target.label(), percent(there)))
                    .with_next(next)
            }
            None if yearly.is_zero() => {
                Check::new(NAME, result, format!("{found}; no active node with a good score would pay more"))
                    .with_next(compare)
            }
            None => Check::good(NAME, format!("{found}, but no other node would pay clearly more")),
        }
    }
}
