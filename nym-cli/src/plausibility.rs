//! Values that the chain accepts, but that are probably typing mistakes. Each gets a warning. A person who has typed the
//! command is also asked, while a script continues.

use cosmwasm_std::{Coin, Decimal, coin};
use nym_files::{Reach, check_host};
use nym_mixnet_contract::rewards::work_factors;
use nym_mixnet_contract::types::RewardingParams;
use nym_network::ChainDetails;

use crate::output::{confirm, for_people, is_typed, number_for_people, say};
use crate::{Amount, CliError, Session};

/// As [`Amount::coin`], and says what a number without a unit means.
pub(crate) fn checked_coin(session: &Session, amount: &Amount, chain: &ChainDetails) -> Result<Coin, CliError> {
    let (read, denom) = (amount.coin(chain)?, &chain.mix_denom);
    let (units, base, display) = (read.amount.u128(), &denom.base, &denom.display);
    if amount.has_unit() || units == 0 {
        return Ok(read);
    }
    let tokens = number_for_people(&read);
    let meaning = format!("a number without a unit is in {base}, so {units} is {tokens}{display}");
    if units.ilog10() < denom.display_exponent {
        warn_and_ask(session, &format!("{meaning}; add the unit that you mean, {base} or {display}"))?;
    } else {
        say(&format!("note: {meaning}"));
    }
    Ok(read)
}

/// An operating cost in base units. It is compared with what a node can earn, unless that query fails.
pub(crate) async fn checked_cost(session: &Session, given: Option<&Amount>) -> Result<Option<u128>, CliError> {
    let Some(amount) = given else { return Ok(None) };
    let cost = session.stake(amount)?;
    let Ok(mixnet) = session.mixnet() else { return Ok(Some(cost)) };
    let max = mixnet.rewarding_params().await.ok().as_ref().and_then(max_interval_reward);
    if let Some(max) = max.filter(|max| cost > *max) {
        let denom = session.chain()?.mix_denom.base;
        let [cost, max] = [cost, max].map(|units| for_people(&coin(units, &denom)));
        warn_and_ask(
            session,
            &format!(
                "a node earns at most {max} in an interval, so an operating cost of {cost} leaves its delegators nothing"
            ),
        )?;
    }
    Ok(Some(cost))
}

/// Checks that the network can reach a node's host. A malformed one is refused where the message is built.
pub(crate) fn check_reach(session: &Session, host: &str) -> Result<(), CliError> {
    let network = session.network_using(&[])?.details;
    let mut servers = network.nym_apis().chain(network.endpoints.iter().map(|endpoint| &endpoint.nyxd_url));
    let is_public = servers.any(|url| Reach::of_url(url) == Reach::Everybody);
    let problem = match Reach::of_host(host) {
        Reach::Nobody if check_host(host).is_ok() => "nobody can reach",
        Reach::Local if is_public => "only its own machine or network can reach",
        _ => return Ok(()),
    };
    warn_and_ask(
        session,
        &format!("{problem} {host}, so the node would earn nothing: give its public address or DNS name"),
    )
}

/// The reward of an active node with a saturating pledge and a full score (`docs/protocol/mixnet-contract.md` §9.3).
fn max_interval_reward(RewardingParams { interval, rewarded_set }: &RewardingParams) -> Option<u128> {
    let work = work_factors(interval.active_set_work_factor, rewarded_set).ok()?.active;
    let (alpha, size) = (interval.sybil_resistance.value(), rewarded_set.rewarded_set_size()?);
    let pledge_bonus = alpha.checked_div(Decimal::from_ratio(size, 1_u32)).ok()?;
    let share = work.checked_add(pledge_bonus).ok()?.checked_div(Decimal::one() + alpha).ok()?;
    let budget = interval.reward_pool.checked_mul(interval.interval_pool_emission.value()).ok()?;
    Some(budget.checked_mul(share).ok()?.to_uint_floor().u128())
}

/// Warns, and asks if a person has typed a command that sends.
pub(crate) fn warn_and_ask(session: &Session, warning: &str) -> Result<(), CliError> {
    say(&format!("warning: {warning}"));
    if session.mode.sends() && is_typed() {
        confirm("Continue?").map_err(|_| CliError::Usage("not confirmed: nothing was sent"))?;
    }
    Ok(())
}
