//! Entry points: what a chain calls.

#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{Binary, Deps, DepsMut, Env, MessageInfo, Response, StdError};
use nym_contracts_common::{check_and_bump_contract_version, handover, store_build_information};
use nym_mixnet_contract::msg::{ExecuteMsg as MixnetMsg, OnBehalf};

use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION, PACKAGE_NAME};
use crate::error::ContractError;
use crate::msg::{ExecuteMsg, InstantiateMsg, MigrateMsg, QueryMsg};
use crate::state::{ADMIN, DENOM, LAST_ACCOUNT, MIXNET};
use crate::tracking::Returned;
use crate::{accounts, events, queries, staking, tracking};

/// Begins a contract.
///
/// # Errors
/// When the address of the mixnet contract is malformed.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn instantiate(
    mut deps: DepsMut,
    _env: Env,
    info: MessageInfo,
    msg: InstantiateMsg,
) -> Result<Response, ContractError> {
    cw_utils::nonpayable(&info)?;
    let mixnet = deps.api.addr_validate(&msg.mixnet_contract_address)?;
    ADMIN.set(deps.branch(), Some(info.sender))?;
    MIXNET.save(deps.storage, &mixnet)?;
    DENOM.save(deps.storage, &msg.mix_denom)?;
    cw2::set_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, PACKAGE_NAME, CONTRACT_VERSION)?;
    Ok(Response::new())
}

/// Carries out a message (`docs/protocol/quorum-contracts.md` §7.1, §7.4).
///
/// # Errors
/// When the message is refused; each reason is a [`ContractError`].
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    if !takes_funds(&msg) {
        cw_utils::nonpayable(&info)?;
    }
    let (env, info) = (&env, &info);
    match msg {
        ExecuteMsg::CreateAccount { owner_address, staking_address, vesting_spec, cap } => {
            let (staker, specification) = (staking_address.as_deref(), vesting_spec.unwrap_or_default());
            accounts::create(deps, env, info, &owner_address, staker, specification, cap)
        }
        ExecuteMsg::UpdateLockedPledgeCap { address, cap } => accounts::update_cap(deps, info, &address, cap),
        ExecuteMsg::UpdateMixnetAddress { address } => update_mixnet(deps, info, &address),
        ExecuteMsg::OfferAdmin { admin } => {
            ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
            Ok(handover::offer_admin(deps, &info.sender, admin.as_deref())?)
        }
        ExecuteMsg::AcceptAdmin {} => {
            let accepted = handover::accept_admin(deps.storage, &info.sender)?;
            ADMIN.set(deps, Some(info.sender.clone()))?;
            Ok(accepted)
        }
        ExecuteMsg::WithdrawVestedCoins { amount } => accounts::withdraw(deps, env, info, amount),
        ExecuteMsg::TransferOwnership { to_address } => accounts::transfer(deps, env, info, &to_address),
        ExecuteMsg::UpdateStakingAddress { to_address } => {
            accounts::update_staking_address(deps, info, to_address.as_deref())
        }
        other => stake(deps, env, info, other),
    }
}

/// Whether coins belong to a message.
const fn takes_funds(msg: &ExecuteMsg) -> bool {
    matches!(
        msg,
        ExecuteMsg::CreateAccount { .. }
            | ExecuteMsg::TrackReward { .. }
            | ExecuteMsg::TrackUndelegation { .. }
            | ExecuteMsg::TrackUnbondMixnode { .. }
            | ExecuteMsg::TrackDecreasePledge { .. }
            | ExecuteMsg::TrackUnbondGateway { .. }
    )
}

/// Messages that go on to the mixnet contract.
#[inline(never)]
fn stake(deps: DepsMut, env: &Env, info: &MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    match msg {
        ExecuteMsg::DelegateToMixnode { mix_id, amount, on_behalf_of } => {
            staking::delegate(deps, env, info, mix_id, amount, on_behalf_of.as_deref())
        }
        ExecuteMsg::UndelegateFromMixnode { mix_id, on_behalf_of } => {
            staking::undelegate(deps, info, mix_id, on_behalf_of.as_deref())
        }
        ExecuteMsg::BondNymNode { node, cost_params, owner_signature, amount } => {
            staking::bond(deps, env, info, amount, false, |owner| MixnetMsg::BondNymNodeOnBehalf {
                node,
                cost_params,
                owner_signature,
                owner,
            })
        }
        ExecuteMsg::BondMixnode { mix_node, cost_params, owner_signature, amount } => {
            staking::bond(deps, env, info, amount, false, |owner| MixnetMsg::BondMixnodeOnBehalf {
                mix_node,
                cost_params,
                owner_signature,
                owner,
            })
        }
        ExecuteMsg::BondGateway { gateway, owner_signature, amount } => {
            staking::bond(deps, env, info, amount, true, |owner| MixnetMsg::BondGatewayOnBehalf {
                gateway,
                owner,
                owner_signature,
            })
        }
        ExecuteMsg::PledgeMore { amount } => staking::pledge_more(deps, env, info, amount),
        ExecuteMsg::DecreasePledge { amount } => staking::decrease_pledge(deps, info, amount),
        ExecuteMsg::UnbondMixnode {} => {
            let message = |owner| MixnetMsg::UnbondMixnodeOnBehalf(OnBehalf { owner });
            staking::unbond(deps, info, message, events::MIXNODE_UNBONDING)
        }
        ExecuteMsg::UnbondGateway {} => {
            let message = |owner| MixnetMsg::UnbondGatewayOnBehalf(OnBehalf { owner });
            staking::unbond(deps, info, message, events::GATEWAY_UNBONDING)
        }
        ExecuteMsg::UpdateMixnodeConfig { new_config } => {
            let message = |owner| MixnetMsg::UpdateMixnodeConfigOnBehalf { new_config, owner };
            staking::hand_on(deps, info, message, Some(events::UPDATE_MIXNODE_CONFIG))
        }
        ExecuteMsg::UpdateGatewayConfig { new_config } => {
            let message = |owner| MixnetMsg::UpdateGatewayConfigOnBehalf { new_config, owner };
            staking::hand_on(deps, info, message, Some(events::UPDATE_GATEWAY_CONFIG))
        }
        ExecuteMsg::UpdateMixnodeCostParams { new_costs } => {
            let message = |owner| MixnetMsg::UpdateMixnodeCostParamsOnBehalf { new_costs, owner };
            staking::hand_on(deps, info, message, Some(events::UPDATE_MIXNODE_COST_PARAMS))
        }
        ExecuteMsg::ClaimOperatorReward {} => {
            staking::hand_on(deps, info, |owner| MixnetMsg::WithdrawOperatorRewardOnBehalf(OnBehalf { owner }), None)
        }
        ExecuteMsg::ClaimDelegatorReward { mix_id } => {
            staking::hand_on(deps, info, |owner| MixnetMsg::WithdrawDelegatorRewardOnBehalf { mix_id, owner }, None)
        }
        other => track(deps, env, info, other),
    }
}

/// Messages of the mixnet contract.
#[inline(never)]
fn track(deps: DepsMut, env: &Env, info: &MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    let (owner, amount, what, event) = match msg {
        ExecuteMsg::TrackReward { amount, address } => (address, amount, Returned::Reward, events::TRACK_REWARD),
        ExecuteMsg::TrackUndelegation { owner, mix_id, amount } => {
            (owner, amount, Returned::Delegation { mix_id }, events::TRACK_UNDELEGATION)
        }
        ExecuteMsg::TrackUnbondMixnode { owner, amount } => {
            (owner, amount, Returned::Pledge, events::TRACK_MIXNODE_UNBOND)
        }
        ExecuteMsg::TrackUnbondGateway { owner, amount } => {
            (owner, amount, Returned::Pledge, events::TRACK_GATEWAY_UNBOND)
        }
        ExecuteMsg::TrackDecreasePledge { owner, amount } => {
            (owner, amount, Returned::Pledge, events::TRACK_PLEDGE_DECREASE)
        }
        ExecuteMsg::TrackMigratedMixnode { owner } => return tracking::migrated(deps, env, info, &owner, None),
        ExecuteMsg::TrackMigratedDelegation { owner, mix_id } => {
            return tracking::migrated(deps, env, info, &owner, Some(mix_id));
        }
        _ => return Err(StdError::generic_err("nobody carries out this message").into()),
    };
    tracking::returned(deps, info, &owner, &amount, what, event)
}

/// Completes a deployment. Later the address is fixed, because it receives the accounts' stakes and reports their return.
fn update_mixnet(deps: DepsMut, info: &MessageInfo, address: &str) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let (old, new) = (MIXNET.load(deps.storage)?, deps.api.addr_validate(address)?);
    if new != old && LAST_ACCOUNT.exists(deps.storage) && deps.querier.query_wasm_contract_info(old).is_ok() {
        let reason = "this contract has accounts, so only new code can give it another mixnet contract";
        return Err(StdError::generic_err(reason).into());
    }
    MIXNET.save(deps.storage, &new)?;
    Ok(Response::new())
}

/// Answers a question (`docs/protocol/quorum-contracts.md` §7.3).
///
/// # Errors
/// When there is no such account, or an address is malformed.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> Result<Binary, ContractError> {
    queries::answer(deps, &env, msg)
}

/// Moves the contract to this code.
///
/// # Errors
/// When the stored contract is another or newer one.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn migrate(deps: DepsMut, _env: Env, _msg: MigrateMsg) -> Result<Response, ContractError> {
    store_build_information(deps.storage, PACKAGE_NAME, CONTRACT_VERSION)?;
    check_and_bump_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    Ok(Response::new())
}
