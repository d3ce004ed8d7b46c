//! Answers to questions (`docs/protocol/quorum-contracts.md` §7.3).

use cosmwasm_std::{Binary, Coin, Deps, Env, Order, StdError, StdResult, Timestamp, Uint128, to_json_binary};
use cw_controllers::AdminResponse;
use cw_storage_plus::Bound;
use nym_contracts_common::handover::OFFERED_ADMIN;
use nym_contracts_common::{ContractBuildInformation, page_limit};
use nym_mixnet_contract::types::NodeId;

use crate::accounts;
use crate::constants::{CONTRACT_VERSION, PACKAGE_NAME, pages};
use crate::error::ContractError;
use crate::msg::{
    AccountVestingCoins, AccountsResponse, AllDelegationsResponse, BaseVestingAccountInfo, DelegationTimesResponse,
    OriginalVestingResponse, QueryMsg, VestingCoinsResponse,
};
use crate::standing::Standing;
use crate::state::{ACCOUNTS, ADMIN, DELEGATIONS, GATEWAY_PLEDGES, PLEDGES};
use crate::types::{Account, AccountId, VestingDelegation};

/// Answers a question.
pub(crate) fn answer(deps: Deps, env: &Env, question: QueryMsg) -> Result<Binary, ContractError> {
    let storage = deps.storage;
    let answer = match question {
        QueryMsg::Admin {} => to_json_binary(&ADMIN.query_admin(deps)?),
        QueryMsg::GetOfferedAdmin {} => {
            let admin = OFFERED_ADMIN.may_load(storage)?.map(String::from);
            to_json_binary(&AdminResponse { admin })
        }
        QueryMsg::GetContractVersion {} => {
            to_json_binary(&ContractBuildInformation::of(PACKAGE_NAME, CONTRACT_VERSION))
        }
        QueryMsg::GetCW2ContractVersion {} => to_json_binary(&cw2::get_contract_version(storage)?),
        QueryMsg::GetAccountsPaged { start_next_after, limit } => {
            let (accounts, start_next_after) = page_of_accounts(deps, start_next_after, limit)?;
            let info = |account: Account| BaseVestingAccountInfo {
                account_id: account.storage_key,
                owner: account.owner_address,
            };
            let accounts = accounts.into_iter().map(info).collect();
            to_json_binary(&AccountsResponse { accounts, start_next_after })
        }
        QueryMsg::GetAccountsVestingCoinsPaged { start_next_after, limit } => {
            let (accounts, start_next_after) = page_of_accounts(deps, start_next_after, limit)?;
            let vesting = |account: Account| {
                let amount = account.coin.amount.saturating_sub(account.vested(env.block.time));
                AccountVestingCoins {
                    account_id: account.storage_key,
                    owner: account.owner_address,
                    still_vesting: Coin { amount, denom: account.coin.denom },
                }
            };
            let accounts = accounts.into_iter().map(vesting).collect();
            to_json_binary(&VestingCoinsResponse { accounts, start_next_after })
        }
        QueryMsg::GetAllDelegations { start_after, limit } => {
            to_json_binary(&page_of_delegations(deps, start_after, limit)?)
        }
        about_an_account => return of_account(deps, env, about_an_account),
    };
    Ok(answer?)
}

#[inline(never)]
fn of_account(deps: Deps, env: &Env, question: QueryMsg) -> Result<Binary, ContractError> {
    let now = env.block.time;
    let account = |owner: &str| accounts::of(deps.storage, &deps.api.addr_validate(owner)?);
    let amount = |owner: &str, time: Option<Timestamp>, of: fn(&Standing) -> Uint128| {
        let account = account(owner)?;
        let amount = of(&Standing::of(deps.storage, &account, time.unwrap_or(now))?);
        Ok::<_, ContractError>(to_json_binary(&Coin { amount, denom: account.coin.denom })?)
    };
    let answer = match question {
        QueryMsg::LockedCoins { vesting_account_address: owner, block_time } => {
            return amount(&owner, block_time, Standing::locked);
        }
        QueryMsg::SpendableCoins { vesting_account_address: owner, block_time } => {
            return amount(&owner, block_time, Standing::spendable);
        }
        QueryMsg::GetVestedCoins { vesting_account_address: owner, block_time } => {
            return amount(&owner, block_time, |standing| standing.vested);
        }
        QueryMsg::GetVestingCoins { vesting_account_address: owner, block_time } => {
            return amount(&owner, block_time, Standing::vesting);
        }
        QueryMsg::GetSpendableVestedCoins { vesting_account_address: owner } => {
            return amount(&owner, None, Standing::spendable_vested);
        }
        QueryMsg::GetSpendableRewardCoins { vesting_account_address: owner } => {
            return amount(&owner, None, Standing::spendable_rewards);
        }
        QueryMsg::GetDelegatedCoins { vesting_account_address: owner } => {
            return amount(&owner, None, |standing| standing.delegated);
        }
        QueryMsg::GetPledgedCoins { vesting_account_address: owner } => {
            return amount(&owner, None, |standing| standing.pledged);
        }
        QueryMsg::GetStakedCoins { vesting_account_address: owner } => return amount(&owner, None, Standing::staked),
        QueryMsg::GetWithdrawnCoins { vesting_account_address: owner } => {
            return amount(&owner, None, |standing| standing.withdrawn);
        }
        QueryMsg::GetHistoricalVestingStakingReward { vesting_account_address: owner } => {
            let account = account(&owner)?;
            let earned = Standing::of(deps.storage, &account, now)?.earned().ok_or(ContractError::Underflow)?;
            to_json_binary(&Coin { amount: earned, denom: account.coin.denom })
        }
        QueryMsg::GetStartTime { vesting_account_address: owner } => to_json_binary(&account(&owner)?.start_time),
        QueryMsg::GetEndTime { vesting_account_address: owner } => {
            let account = account(&owner)?;
            to_json_binary(&account.periods.last().map_or(account.start_time, |period| period.end()))
        }
        QueryMsg::GetOriginalVesting { vesting_account_address: owner } => {
            let account = account(&owner)?;
            to_json_binary(&OriginalVestingResponse {
                number_of_periods: u32::try_from(account.periods.len()).unwrap_or(u32::MAX),
                period_duration: account.periods.first().map_or(0, |period| period.period_seconds),
                amount: account.coin,
            })
        }
        QueryMsg::GetAccount { address } => to_json_binary(&account(&address)?),
        QueryMsg::GetMixnode { address } => {
            to_json_binary(&PLEDGES.may_load(deps.storage, account(&address)?.storage_key)?)
        }
        QueryMsg::GetGateway { address } => {
            to_json_binary(&GATEWAY_PLEDGES.may_load(deps.storage, account(&address)?.storage_key)?)
        }
        QueryMsg::GetCurrentVestingPeriod { address } => to_json_binary(&account(&address)?.period(now)),
        about_a_delegation => return of_delegation(deps, about_a_delegation),
    };
    Ok(answer?)
}

#[inline(never)]
fn of_delegation(deps: Deps, question: QueryMsg) -> Result<Binary, ContractError> {
    let account = |owner: &str| accounts::of(deps.storage, &deps.api.addr_validate(owner)?);
    let delegations = |account: &Account, mix_id: NodeId| {
        let all = DELEGATIONS.prefix((account.storage_key, mix_id)).range(deps.storage, None, None, Order::Ascending);
        all.collect::<StdResult<Vec<(u64, Uint128)>>>()
    };
    let answer = match question {
        QueryMsg::GetDelegation { address, mix_id, block_timestamp_secs } => {
            let account = account(&address)?;
            let (account_id, owner) = (account.storage_key, account.owner_address);
            let amount = DELEGATIONS
                .may_load(deps.storage, (account_id, mix_id, block_timestamp_secs))?
                .ok_or(ContractError::NoSuchDelegation { owner, mix_id })?;
            to_json_binary(&VestingDelegation { account_id, mix_id, block_timestamp: block_timestamp_secs, amount })
        }
        QueryMsg::GetTotalDelegationAmount { address, mix_id } => {
            let account = account(&address)?;
            let amount = delegations(&account, mix_id)?.into_iter().map(|(_, amount)| amount).sum();
            to_json_binary(&Coin { amount, denom: account.coin.denom })
        }
        QueryMsg::GetDelegationTimes { address, mix_id } => {
            let account = account(&address)?;
            let delegation_timestamps = delegations(&account, mix_id)?.into_iter().map(|(time, _)| time).collect();
            let (account_id, owner) = (account.storage_key, account.owner_address);
            to_json_binary(&DelegationTimesResponse { owner, account_id, mix_id, delegation_timestamps })
        }
        _ => Err(StdError::generic_err("this question has no answer")),
    };
    Ok(answer?)
}

/// Accounts and where the next page starts, if there is one.
fn page_of_accounts(
    deps: Deps,
    start_after: Option<String>,
    limit: Option<u32>,
) -> StdResult<(Vec<Account>, Option<cosmwasm_std::Addr>)> {
    let start = start_after.map(|owner| deps.api.addr_validate(&owner)).transpose()?.map(Bound::exclusive);
    let limit = page_limit(limit, pages::ACCOUNTS.0, pages::ACCOUNTS.1);
    let accounts = ACCOUNTS
        .range(deps.storage, start, None, Order::Ascending)
        .take(limit)
        .map(|entry| entry.map(|(_, account)| account))
        .collect::<StdResult<Vec<_>>>()?;
    let next = accounts.last().filter(|_| accounts.len() == limit).map(|account| account.owner_address.clone());
    Ok((accounts, next))
}

fn page_of_delegations(
    deps: Deps,
    start_after: Option<(AccountId, NodeId, u64)>,
    limit: Option<u32>,
) -> StdResult<AllDelegationsResponse> {
    let limit = page_limit(limit, pages::DELEGATIONS.0, pages::DELEGATIONS.1);
    let delegations = DELEGATIONS
        .range(deps.storage, start_after.map(Bound::exclusive), None, Order::Ascending)
        .take(limit)
        .map(|entry| {
            let ((account_id, mix_id, block_timestamp), amount) = entry?;
            Ok(VestingDelegation { account_id, mix_id, block_timestamp, amount })
        })
        .collect::<StdResult<Vec<_>>>()?;
    let next = delegations.last().filter(|_| delegations.len() == limit);
    let start_next_after = next.map(|last| (last.account_id, last.mix_id, last.block_timestamp));
    Ok(AllDelegationsResponse { delegations, start_next_after })
}
