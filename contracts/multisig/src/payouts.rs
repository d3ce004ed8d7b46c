//! The queue of passed payouts, which share the ecash contract's daily limit (`docs/protocol/governance.md` §2.1).

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{
    CosmosMsg, Deps, DepsMut, Env, MessageInfo, Order, ReplyOn, Response, StdResult, Storage, WasmMsg, from_json,
};
use cw_storage_plus::{Bound, Item, Map};
use cw3::{Proposal, Status};

use crate::contract::execute;
use crate::error::GovernanceError;
use crate::execution::has_lapsed;
use crate::msg::ExecuteMsg;
use crate::state::{CONFIG, PROPOSALS};

/// Lapsed payouts that one message looks at and removes.
const MAX_LAPSED: usize = 16;

/// When a payout passed, in Unix seconds, and its proposal.
type Place = (u64, u64);

/// The tickets of each queued payout, in the order of payment.
const QUEUE: Map<Place, u16> = Map::new("payout_queue");
/// By proposal, when a queued payout passed.
const QUEUED_AT: Map<u64, u64> = Map::new("payout_queued_at");
/// Absent while the queue is empty. The ecash contract reads it.
const PAYOUT_QUEUE: Item<PayoutQueue> = Item::new("payout_queue_totals");

#[cw_serde]
struct PayoutQueue {
    tickets: u64,
    first_passed_at: u64,
}

#[cw_serde]
enum Payment {
    #[serde(rename = "pay_for_tickets")]
    Plain { n: u16 },
    #[serde(rename = "pay_for_tickets_to")]
    ToPayee { n: u16 },
    #[serde(rename = "pay_for_dated_tickets")]
    Dated { n: u16 },
}

#[cw_serde]
enum EcashQuery {
    GetPayoutLimit {},
}

#[cw_serde]
struct Limit {
    payable_from: u64,
    exhausted_until: u64,
    tickets: u64,
}

/// Queues a payout that a vote has just passed.
#[inline(never)]
pub(crate) fn enqueue_if_passed(storage: &mut dyn Storage, env: &Env, id: u64) -> StdResult<()> {
    let proposal = PROPOSALS.load(storage, id)?;
    if proposal.status != Status::Passed || QUEUED_AT.has(storage, id) {
        return Ok(());
    }
    let Some(tickets) = tickets_of(storage, &proposal)? else { return Ok(()) };
    let now = env.block.time.seconds();
    QUEUE.save(storage, (now, id), &tickets)?;
    QUEUED_AT.save(storage, id, &now)?;
    let mut queue = PAYOUT_QUEUE.may_load(storage)?.unwrap_or(PayoutQueue { tickets: 0, first_passed_at: now });
    queue.tickets += u64::from(tickets);
    PAYOUT_QUEUE.save(storage, &queue)
}

/// Takes a proposal out of the queue, if it is there.
#[inline(never)]
pub(crate) fn dequeue(storage: &mut dyn Storage, id: u64) -> StdResult<()> {
    let Some(passed_at) = QUEUED_AT.may_load(storage, id)? else { return Ok(()) };
    let tickets = PAYOUT_QUEUE.load(storage)?.tickets - u64::from(QUEUE.load(storage, (passed_at, id))?);
    QUEUED_AT.remove(storage, id);
    QUEUE.remove(storage, (passed_at, id));
    let first = QUEUE.keys(storage, None, None, Order::Ascending).next().transpose()?;
    let Some((first_passed_at, _)) = first else {
        PAYOUT_QUEUE.remove(storage);
        return Ok(());
    };
    PAYOUT_QUEUE.save(storage, &PayoutQueue { tickets, first_passed_at })
}

/// Until when the limit has held a queued payout back, in Unix seconds.
#[inline(never)]
pub(crate) fn held_until(deps: Deps, id: u64) -> StdResult<Option<u64>> {
    if !QUEUED_AT.has(deps.storage, id) {
        return Ok(None);
    }
    Ok(limit(deps)?.map(|limit| limit.exhausted_until))
}

/// Refuses a payout that could keep an earlier one waiting, and otherwise takes it out of the queue. One that is not queued comes last.
#[inline(never)]
pub(crate) fn take_turn(mut deps: DepsMut, env: &Env, id: u64) -> Result<(), GovernanceError> {
    let Some(queue) = PAYOUT_QUEUE.may_load(deps.storage)? else { return Ok(()) };
    let Some(own) = tickets_of(deps.storage, &PROPOSALS.load(deps.storage, id)?)? else { return Ok(()) };
    let place = QUEUED_AT.may_load(deps.storage, id)?.map(|passed_at| (passed_at, id));
    let all = queue.tickets + if place.is_some() { 0 } else { u64::from(own) };
    if all > u64::from(own)
        && limit(deps.as_ref())?.is_some_and(|limit| limit.tickets < all)
        && let Some(first) = first_alive(deps.branch(), env, place)?
    {
        return Err(GovernanceError::EarlierPayout { first });
    }
    Ok(dequeue(deps.storage, id)?)
}

/// Executes the first payout. If the ecash contract or the bank refuses it although the limit allows it, it loses its place.
///
/// Only members may send this, because a contract could make any call fail by nesting it too deeply.
#[inline(never)]
pub(crate) fn advance(mut deps: DepsMut, env: Env, info: MessageInfo) -> Result<Response, GovernanceError> {
    let group = CONFIG.load(deps.storage)?.group_addr;
    group.is_voting_member(&deps.querier, &info.sender, None)?.ok_or(GovernanceError::NotAVoter)?;
    let before = PAYOUT_QUEUE.may_load(deps.storage)?;
    let is_open = limit(deps.as_ref())?.is_some_and(|limit| limit.payable_from <= env.block.time.seconds());
    let Some(id) = first_alive(deps.branch(), &env, None)?.filter(|_| is_open) else {
        if PAYOUT_QUEUE.may_load(deps.storage)? == before {
            return Err(GovernanceError::NoPayoutDue);
        }
        return Ok(Response::new().add_attribute("action", "advance_payouts"));
    };
    dequeue(deps.storage, id)?;
    let mut response = execute(deps, env, info, ExecuteMsg::Execute { proposal_id: id })?;
    for message in &mut response.messages {
        message.id = id;
        message.reply_on = ReplyOn::Error;
    }
    Ok(response)
}

/// Leaves a payout that [`advance`] could not pay as passed, outside the queue.
pub(crate) fn note_failure(storage: &mut dyn Storage, id: u64) -> StdResult<Response> {
    let proposal = PROPOSALS.load(storage, id)?;
    PROPOSALS.save(storage, id, &Proposal { status: Status::Passed, ..proposal })?;
    Ok(Response::new().add_attribute("failed_payout", id.to_string()))
}

/// The first payout before a place that has not lapsed. Those before it leave the queue. It gives up after [`MAX_LAPSED`] of
/// them, so that the backlog of members who were removed holds nobody up.
#[inline(never)]
fn first_alive(deps: DepsMut, env: &Env, before: Option<Place>) -> StdResult<Option<u64>> {
    let places = QUEUE.keys(deps.storage, None, before.map(Bound::exclusive), Order::Ascending);
    for (_, id) in places.take(MAX_LAPSED).collect::<StdResult<Vec<Place>>>()? {
        if !has_lapsed(deps.as_ref(), env, id, &PROPOSALS.load(deps.storage, id)?)? {
            return Ok(Some(id));
        }
        dequeue(deps.storage, id)?;
    }
    Ok(None)
}

/// `None` for a proposal that is no payout.
#[inline(never)]
fn tickets_of(storage: &dyn Storage, proposal: &Proposal) -> StdResult<Option<u16>> {
    let [CosmosMsg::Wasm(WasmMsg::Execute { msg, .. })] = proposal.msgs.as_slice() else { return Ok(None) };
    let Ok(Payment::Plain { n } | Payment::ToPayee { n } | Payment::Dated { n }) = from_json(msg) else {
        return Ok(None);
    };
    Ok((proposal.proposer == CONFIG.load(storage)?.coconut_bandwidth_addr).then_some(n))
}

/// An ecash contract that does not answer has older code. Its payouts have no order.
#[inline(never)]
fn limit(deps: Deps) -> StdResult<Option<Limit>> {
    let ecash = CONFIG.load(deps.storage)?.coconut_bandwidth_addr;
    Ok(deps.querier.query_wasm_smart(ecash, &EcashQuery::GetPayoutLimit {}).ok())
}
