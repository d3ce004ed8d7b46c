//! What users do on each of the two forks.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use cosmwasm_std::{Addr, Coin, Order, Uint128};
use nym_ecash::TICKETBOOK_SIZE;
use nym_mixnet_contract::state::{LAST_EPOCH_EVENT, STATE, UNPAID, UNPAID_VESTED};
use nyxd_client::MAX_TRANSACTION_GAS;
use nyxd_client::ecash::contract::state::CONFIG;
use nyxd_client::multisig::contract::state::{PROPOSAL_COUNT, RULES};
use nyxd_client::vesting::contract::state::BALANCES;
use nyxlet::modules::bank;
use serde::Deserialize;
use serde_json::json;

use super::epoch;
use super::stage::{Done, ECASH, MIXNET, MULTISIG, Stage, VESTING};
use super::stakers::{Stake, Stakers};

/// With the proposal, the run may use this multiple of the gas without it, and one block's more.
const GAS_FACTOR: u64 = 4;
/// What the new accounts begin with, in base units.
const FUNDS: u128 = 1_000_000_000_000;
/// What the new delegator stakes, unless the minimum is higher.
const DELEGATION: Uint128 = Uint128::new(1_000_000_000);
const DAY: u64 = 86_400;
/// The longest pause of payouts, and a day for their limit.
const MAX_PAYOUT_WAIT: u64 = 6 * DAY;

/// New accounts. They are random, so that no code can treat them better than others.
pub(super) struct Cast {
    delegator: Addr,
    buyer: Addr,
    gateway: Addr,
}

/// By step, how often it has failed and the first reason.
#[derive(Default)]
pub(super) struct Failures(pub(super) BTreeMap<&'static str, (usize, String)>);

impl Cast {
    pub(super) fn new() -> Self {
        let account = || Addr::unchecked(nyxlet::address::encode(&rand::random::<[u8; 20]>()));
        Self { delegator: account(), buyer: account(), gateway: account() }
    }

    pub(super) fn names(&self) -> [(&str, &str); 3] {
        [
            (self.delegator.as_str(), "a new delegator"),
            (self.buyer.as_str(), "a ticketbook's buyer"),
            (self.gateway.as_str(), "the gateway that redeems it"),
        ]
    }
}

impl Failures {
    fn note(&mut self, step: &'static str, result: Done) {
        if let Err(error) = result {
            self.0.entry(step).or_insert_with(|| (0, error.to_string())).0 += 1;
        }
    }
}

/// Runs both forks at once. The one without the proposal sets the other's allowance of gas when it ends.
pub(super) fn run_both(
    without: &mut Stage<'_>,
    with: &mut Stage<'_>,
    stakers: &Stakers,
    cast: &Cast,
) -> (Failures, Failures) {
    let allowance = with.allowance.clone();
    let executed = with.gas_used();
    std::thread::scope(|scope| {
        let other = scope.spawn(|| run(with, stakers, cast, |_| {}));
        let failures = run(without, stakers, cast, |step| tracing::info!("{step}"));
        let gas = without.gas_used().saturating_mul(GAS_FACTOR);
        allowance.store(gas.saturating_add(executed + MAX_TRANSACTION_GAS), Ordering::Relaxed);
        (failures, other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}

fn run(stage: &mut Stage<'_>, stakers: &Stakers, cast: &Cast, tell: fn(&str)) -> Failures {
    let mut failures = Failures::default();
    let before = holdings(stage, &stakers.denom);
    for account in [&cast.delegator, &cast.buyer] {
        let funded = stage.sandbox.set_balance(account.as_str(), &bank::Coin::new(FUNDS, &stakers.denom));
        failures.note("funding new accounts", funded.map_err(Into::into));
    }
    // First, because the refund depends on the day.
    for (contract, number, lease) in &stakers.leases {
        let message = json!({"delete_id": {*number: lease.id}});
        failures.note("ending a lease", stage.call(&lease.owner, contract, &message));
    }

    tell("an epoch pays rewards, and a ticketbook is bought and redeemed");
    let node_id = stakers.operators[0].node_id;
    let newcomer = Stake { owner: cast.delegator.clone(), node_id, is_vested: false };
    failures.note("delegating", delegate(stage, &newcomer, &stakers.denom));
    failures.note("ending an epoch", epoch::turn(stage));
    failures.note("leaving while no epoch ends", leave_out_of_turn(stage, &newcomer));
    claim(stage, stakers, &mut failures);
    failures.note("buying and redeeming a ticketbook", use_tickets(stage, cast, &stakers.operators[0].owner));

    tell("every staker leaves");
    for stake in &stakers.delegators {
        failures.note("undelegating", undelegate(stage, stake));
    }
    for Stake { owner, is_vested, .. } in &stakers.operators {
        let (contract, name) = if *is_vested { (VESTING, "unbond_mixnode") } else { (MIXNET, "unbond_nym_node") };
        failures.note("unbonding", stage.call(owner, contract, &json!({name: {}})));
    }
    tell("an epoch returns the stakes");
    failures.note("ending an epoch", epoch::turn(stage));
    failures.note("withdrawing what was not paid", withdraw_unpaid(stage));

    tell("another proposal passes, and vested coins are withdrawn");
    failures.note("passing another proposal", govern(stage));
    withdraw_vested(stage, stakers, &mut failures);

    // Otherwise two forks in which nobody is paid would agree.
    let after = holdings(stage, &stakers.denom);
    for Stake { owner, .. } in stakers.stakes() {
        if after.get(owner.as_str()) <= before.get(owner.as_str()) {
            failures.note("getting a stake back", Err(format!("{owner} has received nothing").into()));
        }
    }
    failures
}

fn holdings(stage: &Stage<'_>, denom: &str) -> BTreeMap<String, u128> {
    stage.sandbox.balances().into_iter().filter_map(|held| Some((held.address, *held.coins.get(denom)?))).collect()
}

fn delegate(stage: &mut Stage<'_>, stake: &Stake, denom: &str) -> Done {
    let minimum = STATE.load(&stage.stored(MIXNET))?.params.delegations_params.minimum_delegation;
    let amount = minimum.map_or(DELEGATION, |minimum| minimum.amount.max(DELEGATION));
    stage.pay(&stake.owner, MIXNET, &json!({"delegate": {"node_id": stake.node_id}}), &Coin::new(amount, denom))
}

fn undelegate(stage: &mut Stage<'_>, Stake { owner, node_id, is_vested }: &Stake) -> Done {
    if *is_vested {
        return stage.call(owner, VESTING, &json!({"undelegate_from_mixnode": {"mix_id": node_id}}));
    }
    stage.call(owner, MIXNET, &json!({"undelegate": {"node_id": node_id}}))
}

/// It leaves before it earns, so it takes nothing from the others' rewards.
fn leave_out_of_turn(stage: &mut Stage<'_>, stake: &Stake) -> Done {
    let requested = undelegate(stage, stake);
    stage.wait_until(stage.now() + DAY);
    requested?;
    let event_id = LAST_EPOCH_EVENT.load(&stage.stored(MIXNET))?;
    stage.call(&stake.owner, MIXNET, &json!({"complete_exit": {"event_id": event_id}}))
}

/// Every operator claims, and one delegator of each node. The others get their rewards with their stakes.
fn claim(stage: &mut Stage<'_>, stakers: &Stakers, failures: &mut Failures) {
    for Stake { owner, node_id, is_vested } in &stakers.operators {
        if !is_vested {
            failures.note("claiming rewards", stage.call(owner, MIXNET, &json!({"withdraw_operator_reward": {}})));
        }
        let first = stakers.delegators.partition_point(|stake| stake.node_id < *node_id);
        if let Some(stake) = stakers.delegators.get(first).filter(|stake| stake.node_id == *node_id && !stake.is_vested)
        {
            let message = json!({"withdraw_delegator_reward": {"node_id": node_id}});
            failures.note("claiming rewards", stage.call(&stake.owner, MIXNET, &message));
        }
    }
}

fn withdraw_unpaid(stage: &mut Stage<'_>) -> Done {
    let mixnet = stage.stored(MIXNET);
    let vested = UNPAID_VESTED.keys(&mixnet, None, None, Order::Ascending).map(|key| key.map(|(owner, _)| owner));
    let owners: Vec<Addr> =
        UNPAID.keys(&mixnet, None, None, Order::Ascending).chain(vested).collect::<Result<_, _>>()?;
    for owner in owners {
        // One message pays several, and the bank shows what is missing.
        let _is_paid = stage.call_large(&owner, MIXNET, &json!({"withdraw_unpaid": {}}));
    }
    Ok(())
}

/// The contracts see the deposit and the payout. The tickets between them need the signers' keys.
fn use_tickets(stage: &mut Stage<'_>, cast: &Cast, operator: &Addr) -> Done {
    #[derive(Deserialize)]
    struct Limit {
        payable_from: u64,
    }
    let price = CONFIG.load(&stage.stored(ECASH))?.deposit_amount;
    let key = ed25519_dalek::SigningKey::from_bytes(&rand::random()).verifying_key();
    let deposit = json!({"deposit_ticket_book_funds": {"identity_key": bs58::encode(key.as_bytes()).into_string()}});
    stage.pay(&cast.buyer, ECASH, &deposit, &price)?;

    let Limit { payable_from } = stage.query(ECASH, &json!({"get_payout_limit": {}}))?;
    stage.wait_until(payable_from.min(stage.now() + MAX_PAYOUT_WAIT));
    let commitment = bs58::encode(rand::random::<[u8; 32]>()).into_string();
    let payout = json!({"commitment_bs58": commitment, "number_of_tickets": TICKETBOOK_SIZE, "payee": operator});
    stage.call(&stage.members()?[0], ECASH, &json!({ "request_payout_to": payout }))?;
    let id = PROPOSAL_COUNT.load(&stage.stored(MULTISIG))?;
    stage.vote(id)?;

    // A network may pay only operators. The payout is set apart, because a lower price is no loss of this one's stake.
    let held = |stage: &Stage<'_>| holdings(stage, &price.denom).remove(operator.as_str()).unwrap_or(0);
    let before = held(stage);
    stage.execute_proposal(id)?;
    for (account, amount) in [(&cast.gateway, held(stage).saturating_sub(before)), (operator, before)] {
        stage.sandbox.set_balance(account.as_str(), &bank::Coin::new(amount, &price.denom))?;
    }
    Ok(())
}

/// The quorum can still decide, and stakers still get their time to leave. The proposal changes no rule.
fn govern(stage: &mut Stage<'_>) -> Done {
    let keep_rules =
        cosmwasm_std::wasm_execute(stage.contracts.address(MULTISIG), &json!({"update_rules": {}}), vec![])?;
    let proposal = json!({"propose_governance": {"description": "", "msgs": [{"wasm": keep_rules}]}});
    stage.call(&stage.governor(stage.members()?.remove(0))?, MULTISIG, &proposal)?;
    let id = PROPOSAL_COUNT.load(&stage.stored(MULTISIG))?;
    stage.vote(id)?;
    let delay = RULES.may_load(&stage.stored(MULTISIG))?.unwrap_or_default().delay_secs;
    if delay > 0 {
        stage.sandbox.advance(delay, delay - 1);
        if stage.execute_proposal(id).is_ok() {
            return Err("it can be executed before its delay is over".into());
        }
    }
    stage.wait_until(0);
    stage.execute_proposal(id)
}

/// Last, because it waits for the end of every schedule.
fn withdraw_vested(stage: &mut Stage<'_>, stakers: &Stakers, failures: &mut Failures) {
    let periods = stakers.vesting.iter().filter_map(|account| account.periods.last());
    stage.wait_until(periods.map(|last| last.start_time.saturating_add(last.period_seconds)).max().unwrap_or(0));
    for account in &stakers.vesting {
        let balance = BALANCES.load(&stage.stored(VESTING), account.storage_key).unwrap_or_default();
        if !balance.is_zero() {
            let message = json!({"withdraw_vested_coins": {"amount": Coin::new(balance, &account.coin.denom)}});
            failures.note("withdrawing vested coins", stage.call(&account.owner_address, VESTING, &message));
        }
    }
}
