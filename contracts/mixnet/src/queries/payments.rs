//! What the contract has, owes, and could not pay.

use cosmwasm_std::{Binary, Coin, Decimal, Deps, Env, Order, StdError, StdResult, to_json_binary};
use cw_controllers::AdminResponse;
use nym_contracts_common::handover::OFFERED_ADMIN;

use super::{after, limit_of};
use crate::constants::pages;
use crate::msg::{NodeRoleResponse, PagedUnpaidResponse, QueryMsg, SolvencyResponse, UnpaidResponse};
use crate::state::{MULTISIG, OWED, PENDING_POOL_CHANGE, REWARDING_PARAMS, STATE, TOTALS, UNPAID, UNPAID_VESTED};
use crate::{approvals, epochs, exits, handover, key_rotation, moves, rewarders, rewards, roles};

/// Answers a question that the reference does not have (`docs/protocol/mixnet-contract.md` §4.1).
#[inline(never)]
pub(super) fn answer_addition(deps: Deps, env: &Env, question: &QueryMsg) -> StdResult<Binary> {
    match question {
        QueryMsg::GetSolvency {} => to_json_binary(&solvency(deps, env)?),
        QueryMsg::GetUnpaid { address } => {
            let owner = deps.api.addr_validate(address)?;
            let amounts = UNPAID.may_load(deps.storage, owner.clone())?.unwrap_or_default();
            to_json_binary(&UnpaidResponse { owner, amounts })
        }
        QueryMsg::GetUnpaidPaged { limit, start_after } => {
            let start_after = start_after.as_deref().map(|address| deps.api.addr_validate(address)).transpose()?;
            let payments = UNPAID
                .range(deps.storage, after(start_after), None, Order::Ascending)
                .take(limit_of(*limit, pages::UNPAID))
                .map(|entry| entry.map(|(owner, amounts)| UnpaidResponse { owner, amounts }))
                .collect::<StdResult<Vec<_>>>()?;
            let start_next_after = payments.last().map(|payment| payment.owner.to_string());
            to_json_binary(&PagedUnpaidResponse { payments, start_next_after })
        }
        QueryMsg::GetUnpaidVested { address } => {
            let owner = deps.api.addr_validate(address)?;
            let kept = UNPAID_VESTED.prefix(owner.clone()).range(deps.storage, None, None, Order::Ascending);
            let (_, most) = pages::UNPAID;
            let amounts =
                kept.take(limit_of(Some(most), pages::UNPAID)).map(|entry| entry.map(|(_, kept)| kept.amount));
            to_json_binary(&UnpaidResponse { owner, amounts: amounts.collect::<StdResult<Vec<_>>>()? })
        }
        QueryMsg::GetOfferedAdmin {} => {
            let admin = OFFERED_ADMIN.may_load(deps.storage)?.map(String::from);
            to_json_binary(&AdminResponse { admin })
        }
        QueryMsg::GetNodeOffers { limit, start_after } => {
            to_json_binary(&handover::offers(deps.storage, env, *start_after, limit_of(*limit, pages::OFFERS))?)
        }
        QueryMsg::GetRewarders {} => to_json_binary(&rewarders::settings(deps.storage)?),
        QueryMsg::GetEpochTransition {} => to_json_binary(&rewarders::transition(deps, env)?),
        QueryMsg::GetWorkFactors {} => {
            to_json_binary(&rewards::work_due(deps.storage, &REWARDING_PARAMS.load(deps.storage)?, 0)?)
        }
        QueryMsg::GetMultisig {} => to_json_binary(&MULTISIG.may_load(deps.storage)?),
        QueryMsg::GetKeyValidity {} => to_json_binary(&key_rotation::validity(deps.storage)?),
        QueryMsg::GetTotals {} => to_json_binary(&TOTALS.load(deps.storage)?),
        QueryMsg::GetNodeRole { node_id } => {
            let epoch_id = roles::active_metadata(deps.storage)?.epoch_id;
            to_json_binary(&NodeRoleResponse { epoch_id, role: roles::role_of(deps.storage, *node_id)? })
        }
        QueryMsg::GetEpochApprovals {} => to_json_binary(&approvals::query(deps, env)?),
        QueryMsg::GetOldestExit {} => to_json_binary(&exits::oldest(deps.storage)?),
        QueryMsg::GetPendingMoves { owner, start_after, limit } => {
            to_json_binary(&moves::page(deps, owner.as_deref(), *start_after, *limit)?)
        }
        QueryMsg::GetUptime {} => to_json_binary(&epochs::uptime(deps.storage)?),
        _ => Err(StdError::generic_err("this question has no answer")),
    }
}

fn solvency(deps: Deps, env: &Env) -> StdResult<SolvencyResponse> {
    let denom = STATE.load(deps.storage)?.rewarding_denom;
    // Rewards of the interval in progress leave the pool when it ends, and belong to others already.
    let given = PENDING_POOL_CHANGE.load(deps.storage)?.removed;
    let pool = REWARDING_PARAMS.load(deps.storage)?.interval.reward_pool.saturating_sub(given);
    let owed = OWED.may_load(deps.storage)?.unwrap_or_default();
    let coin = |amount: Decimal| Coin { denom: denom.clone(), amount: amount.to_uint_ceil() };
    Ok(SolvencyResponse {
        balance: deps.querier.query_balance(&env.contract.address, &denom)?,
        reward_pool: coin(pool),
        owed: coin(owed),
    })
}
