//! What the contract owes, and how it pays (`docs/protocol/mixnet-contract.md` §8.8).
//!
//! Nobody sends the payments at the end of an epoch, so nobody can send them again: one that fails must neither hold up
//! the others nor be lost. It is kept for its recipient, and paid when anybody sends `withdraw_unpaid`.
//!
//! What the vesting contract has staked goes back to it in a message that says for whom and for what. The coins come with
//! that message: if it fails, they have not left, and are kept as well.

use cosmwasm_std::{
    Addr, BankMsg, Coin, Coins, CosmosMsg, Decimal, DepsMut, Event, MessageInfo, Order, Reply, Response, StdError,
    StdResult, Storage, SubMsg, SubMsgResult, Uint128, WasmMsg, from_json, to_json_binary,
};

use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::msg::TrackingMsg;
use crate::state::{EPOCH_EVENTS, OWED, TOTALS, UNPAID, UNPAID_VESTED};
use crate::types::{Matter, NodeId, Payment, PendingEpochEventKind};
use crate::vesting::Party;

/// The number of the reply to a payment.
const FAILED_PAYMENT: u64 = 1;

/// Characters of a failure that are reported.
const LONGEST_REASON: usize = 200;

/// The most gas that the vesting contract may use to hear of a payment at the end of an epoch; it needs a fifth of it. Without a limit it
/// could use up that of the whole transaction, and no epoch would end any more.
const TRACKING_GAS: u64 = 1_000_000;

/// Payments to the vesting contract that one `withdraw_unpaid` makes.
const TRACKED_AT_ONCE: usize = 30;

impl Payment {
    /// A payment to whom a message acts for.
    pub(crate) fn to(party: &Party, amount: Coin, matter: Matter) -> Self {
        Payment { owner: party.owner.clone(), amount, proxy: party.proxy.clone(), matter }
    }

    fn message(&self) -> StdResult<CosmosMsg> {
        let funds = vec![self.amount.clone()];
        let Some(proxy) = &self.proxy else {
            return Ok(BankMsg::Send { to_address: self.owner.to_string(), amount: funds }.into());
        };
        let (owner, amount) = (self.owner.to_string(), self.amount.clone());
        let message = match self.matter {
            Matter::Delegation { node_id } => TrackingMsg::TrackUndelegation { owner, mix_id: node_id, amount },
            Matter::Pledge => TrackingMsg::TrackUnbondMixnode { owner, amount },
            Matter::PartOfPledge => TrackingMsg::TrackDecreasePledge { owner, amount },
            Matter::Reward => TrackingMsg::TrackReward { amount, address: owner },
        };
        Ok(WasmMsg::Execute { contract_addr: proxy.to_string(), msg: to_json_binary(&message)?, funds }.into())
    }
}

/// Notes coins that came in and stay somebody's.
pub(crate) fn receive(storage: &mut dyn Storage, amount: Uint128) -> StdResult<()> {
    owe(storage, whole(amount))
}

/// Notes what has become somebody's, in base units.
pub(crate) fn owe(storage: &mut dyn Storage, amount: Decimal) -> StdResult<()> {
    let owed = OWED.may_load(storage)?.unwrap_or_default();
    OWED.save(storage, &owed.saturating_add(amount))
}

fn settle(storage: &mut dyn Storage, amount: Uint128) -> StdResult<()> {
    let owed = OWED.may_load(storage)?.unwrap_or_default();
    OWED.save(storage, &owed.saturating_sub(whole(amount)))
}

pub(crate) fn whole(amount: Uint128) -> Decimal {
    Decimal::from_atomics(amount, 0).unwrap_or(Decimal::MAX)
}

/// The payment that a message of the recipient asks for; none when there is nothing to pay, which a chain would refuse.
/// If it fails, so does the message, and everything is as before.
#[inline(never)]
pub(crate) fn pay(storage: &mut dyn Storage, payment: &Payment) -> StdResult<Option<CosmosMsg>> {
    if payment.amount.amount.is_zero() {
        return Ok(None);
    }
    settle(storage, payment.amount.amount)?;
    payment.message().map(Some)
}

/// Pays back coins that were queued for a node.
#[inline(never)]
pub(crate) fn refund(
    storage: &mut dyn Storage,
    party: &Party,
    node_id: NodeId,
    amount: Coin,
    matter: Matter,
) -> StdResult<Response> {
    let event = party.report(Event::new(events::REFUND), node_id, &amount, Uint128::zero());
    Ok(Response::new().add_messages(pay(storage, &Payment::to(party, amount, matter))?).add_event(event))
}

/// The payment that nobody waits for; if it fails, it is kept for the recipient. None overtakes another that the vesting
/// contract has to hear of for the same owner: it takes stakes in their order from what it counts.
#[inline(never)]
pub(crate) fn pay_or_keep(storage: &mut dyn Storage, payment: &Payment) -> StdResult<Option<SubMsg>> {
    if payment.proxy.is_some() && !payment.amount.amount.is_zero() && waits_for_vesting(storage, &payment.owner) {
        keep_for_vesting(storage, payment)?;
        return Ok(None);
    }
    let message = pay(storage, payment)?;
    let payload = to_json_binary(payment)?;
    Ok(message.map(|message| {
        let message = SubMsg::reply_on_error(message, FAILED_PAYMENT).with_payload(payload);
        if payment.proxy.is_some() { message.with_gas_limit(TRACKING_GAS) } else { message }
    }))
}

/// Hears that a payment failed, and keeps it.
#[inline(never)]
pub(crate) fn answered(storage: &mut dyn Storage, reply: Reply) -> Result<Response, ContractError> {
    if reply.id != FAILED_PAYMENT {
        return Err(ContractError::UnknownReply { id: reply.id });
    }
    let SubMsgResult::Err(reason) = reply.result else {
        return Ok(Response::new());
    };
    let payment: Payment = from_json(&reply.payload)?;
    receive(storage, payment.amount.amount)?;
    let event = Event::new(events::FAILED_PAYMENT)
        .add_attribute(attributes::OWNER, &payment.owner)
        .add_attribute(attributes::AMOUNT, payment.amount.to_string())
        // A chain says little here; an engine of tests may say a lot.
        .add_attribute(attributes::ERROR_MESSAGE, reason.chars().take(LONGEST_REASON).collect::<String>());
    if payment.proxy.is_some() {
        keep_for_vesting(storage, &payment)?;
        return Ok(Response::new().add_event(event));
    }
    let Payment { owner, amount, .. } = payment;
    let mut kept =
        Coins::try_from(UNPAID.may_load(storage, owner.clone())?.unwrap_or_default()).map_err(StdError::from)?;
    kept.add(amount)?;
    UNPAID.save(storage, owner, &kept.into_vec())?;
    Ok(Response::new().add_event(event))
}

/// Whether something that was staked for an owner could not be given back to the vesting contract yet.
pub(crate) fn waits_for_vesting(storage: &dyn Storage, owner: &Addr) -> bool {
    UNPAID_VESTED.prefix(owner.clone()).keys_raw(storage, None, None, Order::Ascending).next().is_some()
}

/// Keeps a payment by itself, since the vesting contract has to hear of each.
fn keep_for_vesting(storage: &mut dyn Storage, payment: &Payment) -> StdResult<()> {
    let owner = payment.owner.clone();
    let last = UNPAID_VESTED.prefix(owner.clone()).keys(storage, None, None, Order::Descending).next();
    let number = last.transpose()?.map_or(0, |last: u32| last.saturating_add(1));
    UNPAID_VESTED.save(storage, (owner, number), payment)
}

/// Pays what could not be paid when it was due, to whom it belongs; after that, what the vesting contract has to hear of.
/// If that refuses, nothing has changed.
#[inline(never)]
pub(crate) fn withdraw_unpaid(
    deps: DepsMut,
    info: &MessageInfo,
    owner: Option<&str>,
) -> Result<Response, ContractError> {
    let owner = match owner {
        Some(owner) => deps.api.addr_validate(owner)?,
        None => info.sender.clone(),
    };
    let payments = match UNPAID.may_load(deps.storage, owner.clone())? {
        Some(amounts) => {
            UNPAID.remove(deps.storage, owner.clone());
            let own = |amount| Payment { owner: owner.clone(), amount, proxy: None, matter: Matter::Reward };
            amounts.into_iter().map(own).collect()
        }
        None => {
            let kept = UNPAID_VESTED.prefix(owner.clone()).range(deps.storage, None, None, Order::Ascending);
            let kept = kept.take(TRACKED_AT_ONCE).collect::<StdResult<Vec<_>>>()?;
            kept.iter().for_each(|(number, _)| UNPAID_VESTED.remove(deps.storage, (owner.clone(), *number)));
            kept.into_iter().map(|(_, payment)| payment).collect::<Vec<_>>()
        }
    };
    if payments.is_empty() {
        return Err(ContractError::NothingUnpaid { owner });
    }
    let mut response = Response::new();
    for payment in payments {
        let event = Event::new(events::WITHDRAW_UNPAID)
            .add_attribute(attributes::OWNER, &owner)
            .add_attribute(attributes::AMOUNT, payment.amount.to_string());
        response = response.add_event(event).add_messages(pay(deps.storage, &payment)?);
    }
    Ok(response)
}

/// Adds up what a contract owes whose code did not keep count yet.
#[inline(never)]
pub(crate) fn count(storage: &mut dyn Storage) -> StdResult<()> {
    if OWED.may_load(storage)?.is_some() {
        return Ok(());
    }
    let staked = TOTALS.load(storage)?;
    let mut owed = staked.operators.saturating_add(staked.delegates);
    for event in EPOCH_EVENTS.range(storage, None, None, Order::Ascending) {
        if let PendingEpochEventKind::Delegate { amount, .. }
        | PendingEpochEventKind::NymNodePledgeMore { amount, .. } = event?.1.kind
        {
            owed = owed.saturating_add(whole(amount.amount));
        }
    }
    OWED.save(storage, &owed)
}
