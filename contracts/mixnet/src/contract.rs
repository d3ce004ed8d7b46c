//! Entry points: what a chain calls.

#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{Addr, Binary, Coin, Decimal, Deps, DepsMut, Env, MessageInfo, Reply, Response, Uint128};
use nym_contracts_common::{check_and_bump_contract_version, store_build_information};

use crate::cache::Cache;
use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION, INITIAL_MINIMUM_PLEDGE, PACKAGE_NAME};
use crate::error::ContractError;
use crate::msg::{EpochProposal, ExecuteMsg, InstantiateMsg, MigrateMsg, OnBehalf, QueryMsg};
use crate::state::{
    ADMIN, CUMULATIVE_EPOCH_WORK, EPOCH_STATUS, INTERVAL, LAST_EPOCH_EVENT, LAST_EXECUTED_EPOCH_EVENT,
    LAST_EXECUTED_INTERVAL_EVENT, LAST_INTERVAL_EVENT, OWED, PENDING_POOL_CHANGE, REWARDING_PARAMS, STATE,
};
use crate::types::{
    ConfigScoreParams, ContractState, ContractStateParams, DelegationsParams, EpochState, EpochStatus, Interval,
    IntervalRewardParams, OperatorsParams, PendingPoolChange, RewardingParams,
};
use crate::vesting::Party;
use crate::{
    admin, approvals, delegations, directory, epochs, exits, funds, handover, intervals, key_rotation, listeners,
    migration, moves, nodes, params, payments, pledges, queries, removals, rewarders, rewards, roles, settings,
    stake_table, stakes, undo, versions, vesting,
};

/// Begins a contract (`docs/protocol/mixnet-contract.md` §2.1).
///
/// # Errors
/// When an address is malformed or a parameter impossible.
pub fn instantiate(
    mut deps: DepsMut,
    env: Env,
    info: MessageInfo,
    msg: InstantiateMsg,
) -> Result<Response, ContractError> {
    let interval = Interval::beginning(msg.epochs_in_interval, msg.epoch_duration, env.block.time.seconds())?;
    let initial = &msg.initial_rewarding_params;
    let rewarding_params = RewardingParams {
        interval: IntervalRewardParams::initial(initial, msg.epochs_in_interval)?,
        rewarded_set: initial.rewarded_set_params,
    };
    let state = ContractState {
        owner: Some(info.sender.clone()),
        rewarding_validator_address: deps.api.addr_validate(&msg.rewarding_validator_address)?,
        vesting_contract_address: deps.api.addr_validate(&msg.vesting_contract_address)?,
        node_families_contract_address: match &msg.node_families_contract_address {
            Some(address) => deps.api.addr_validate(address)?,
            None => Addr::unchecked(""),
        },
        params: ContractStateParams {
            delegations_params: DelegationsParams::default(),
            operators_params: OperatorsParams {
                minimum_pledge: Coin {
                    denom: msg.rewarding_denom.clone(),
                    amount: Uint128::new(INITIAL_MINIMUM_PLEDGE),
                },
                profit_margin: msg.profit_margin,
                interval_operating_cost: msg.interval_operating_cost,
            },
            config_score_params: ConfigScoreParams {
                version_weights: msg.version_score_weights,
                version_score_formula_params: msg.version_score_params,
            },
        },
        rewarding_denom: msg.rewarding_denom,
    };
    params::ensure_valid(&rewarding_params)?;
    settings::ensure_valid(&state)?;
    let status =
        EpochStatus { being_advanced_by: state.rewarding_validator_address.clone(), state: EpochState::InProgress };

    ADMIN.set(deps.branch(), Some(info.sender.clone()))?;
    removals::update_multisig(deps.branch(), &info, msg.multisig_address.as_deref())?;
    STATE.save(deps.storage, &state)?;
    INTERVAL.save(deps.storage, &interval)?;
    EPOCH_STATUS.save(deps.storage, &status)?;
    for counter in [LAST_EPOCH_EVENT, LAST_EXECUTED_EPOCH_EVENT, LAST_INTERVAL_EVENT, LAST_EXECUTED_INTERVAL_EVENT] {
        counter.save(deps.storage, &0)?;
    }
    REWARDING_PARAMS.save(deps.storage, &rewarding_params)?;
    PENDING_POOL_CHANGE.save(deps.storage, &PendingPoolChange::default())?;
    CUMULATIVE_EPOCH_WORK.save(deps.storage, &Decimal::zero())?;
    OWED.save(deps.storage, &Decimal::zero())?;
    rewards::note_initial_emission(deps.storage)?;
    stakes::add_up(deps.storage)?;
    roles::initialise(deps.storage)?;
    versions::initialise(deps.storage, &env, msg.current_nym_node_version)?;
    key_rotation::initialise(deps.storage, msg.key_validity_in_epochs)?;
    approvals::require(deps.storage, true)?;
    directory::commit_roles(deps.storage)?;
    cw2::set_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, PACKAGE_NAME, CONTRACT_VERSION)?;
    Ok(Response::new())
}

/// Carries out a message (`docs/protocol/mixnet-contract.md` §3, §5.2).
///
/// # Errors
/// When the message is refused; each reason is a [`ContractError`].
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    if !takes_funds(&msg) {
        funds::none(&info.funds)?;
    }
    let mut cache = Cache::new(deps.storage);
    let deps = DepsMut { storage: &mut cache, api: deps.api, querier: deps.querier };
    let response = dispatch(deps, &env, info, msg);
    cache.flush();
    response
}

/// Exports the entry points whose messages are read through a tree.
#[cfg(all(feature = "entry-points", target_arch = "wasm32"))]
mod export {
    use super::{ContractError, DepsMut, Env, InstantiateMsg, MessageInfo, MigrateMsg, Response};
    use crate::msg::tree::ViaTree;

    #[cosmwasm_std::entry_point]
    fn instantiate(
        deps: DepsMut,
        env: Env,
        info: MessageInfo,
        msg: ViaTree<InstantiateMsg>,
    ) -> Result<Response, ContractError> {
        super::instantiate(deps, env, info, msg.0)
    }

    #[cosmwasm_std::entry_point]
    fn migrate(deps: DepsMut, env: Env, msg: ViaTree<MigrateMsg>) -> Result<Response, ContractError> {
        super::migrate(deps, env, msg.0)
    }
}

#[inline(never)]
fn dispatch(deps: DepsMut, env: &Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    // The handlers are `#[inline(never)]`: merged into this function they need more local variables
    // than the 100 that a chain allows.
    let party = &Party::from(&info);
    match msg {
        ExecuteMsg::BondNymNode { node, cost_params, owner_signature } => {
            nodes::bond_nym_node(deps, env, party, node, cost_params, &owner_signature)
        }
        ExecuteMsg::UnbondNymNode {} => nodes::unbond_nym_node(deps, env, party),
        ExecuteMsg::UpdateNodeConfig { update } => nodes::update_node_config(deps, party, update),
        ExecuteMsg::PledgeMore {} => pledges::pledge_more(deps, env, party),
        ExecuteMsg::DecreasePledge { decrease_by } => pledges::decrease_pledge(deps, env, party, decrease_by),
        ExecuteMsg::UpdateCostParams { new_costs } => pledges::update_cost_params(deps, env, party, new_costs),
        ExecuteMsg::WithdrawOperatorReward {} => rewards::withdraw_operator_reward(deps, party),
        ExecuteMsg::Delegate { node_id } => delegations::delegate(deps, env, party, node_id),
        ExecuteMsg::Undelegate { node_id } => delegations::undelegate(deps, env, party, node_id),
        ExecuteMsg::WithdrawDelegatorReward { node_id } => rewards::withdraw_delegator_reward(deps, party, node_id),

        ExecuteMsg::BeginEpochTransition {} => epochs::begin_epoch_transition(deps, env, &info),
        ExecuteMsg::RewardNode { node_id, params } => rewards::reward_node(deps, env, &info, node_id, params),
        ExecuteMsg::ReconcileEpochEvents { limit } => epochs::reconcile_epoch_events(deps, env, &info, limit),
        ExecuteMsg::AssignRoles { assignment } => roles::assign_roles(deps, env, &info, assignment),

        ExecuteMsg::UpdateAdmin { admin } => admin::update_admin(deps, info, &admin),
        ExecuteMsg::UpdateRewardingValidatorAddress { address } => {
            admin::update_rewarding_validator_address(deps, &info, &address)
        }
        ExecuteMsg::UpdateContractStateParams { update } => settings::update_contract_state_params(deps, &info, update),
        ExecuteMsg::UpdateCurrentNymNodeSemver { current_version } => {
            versions::update_current_nym_node_semver(deps, env, &info, current_version)
        }
        ExecuteMsg::UpdateActiveSetDistribution { update, force_immediately } => {
            params::update_active_set_distribution(deps, env, &info, update, force_immediately)
        }
        ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately } => {
            params::update_rewarding_params(deps, env, &info, updated_params, force_immediately)
        }
        ExecuteMsg::UpdateIntervalConfig { epochs_in_interval, epoch_duration_secs, force_immediately } => {
            intervals::update_interval_config(
                deps,
                env,
                &info,
                epochs_in_interval,
                epoch_duration_secs,
                force_immediately,
            )
        }
        other => execute_addition(deps, env, info, other),
    }
}

/// Whether coins belong to a message.
const fn takes_funds(msg: &ExecuteMsg) -> bool {
    matches!(
        msg,
        ExecuteMsg::BondNymNode { .. }
            | ExecuteMsg::BondMixnode { .. }
            | ExecuteMsg::BondGateway { .. }
            | ExecuteMsg::PledgeMore {}
            | ExecuteMsg::Delegate { .. }
            | ExecuteMsg::BondNymNodeOnBehalf { .. }
            | ExecuteMsg::BondMixnodeOnBehalf { .. }
            | ExecuteMsg::BondGatewayOnBehalf { .. }
            | ExecuteMsg::PledgeMoreOnBehalf(_)
            | ExecuteMsg::DelegateToMixnodeOnBehalf(_)
    )
}

/// Messages that the reference does not have (`docs/protocol/mixnet-contract.md` §3.6).
#[inline(never)]
fn execute_addition(deps: DepsMut, env: &Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    match msg {
        ExecuteMsg::TakeEpochTransition { epoch, sheet } => {
            rewarders::take_epoch_transition(deps, env, &info, epoch, sheet)
        }
        ExecuteMsg::UpdateRewarders(update) => rewarders::update_rewarders(deps, &info, &update),
        ExecuteMsg::WithdrawUnpaid { owner } => payments::withdraw_unpaid(deps, &info, owner.as_deref()),
        ExecuteMsg::ReturnDelegations { node_id, limit } => removals::return_delegations(deps, env, node_id, limit),
        ExecuteMsg::RemoveNymNode { node_id } => removals::remove_nym_node(deps, env, &info, node_id),
        ExecuteMsg::UpdateMultisig { address } => removals::update_multisig(deps, &info, address.as_deref()),
        ExecuteMsg::ProposeNodeRemoval { node_id, reason } => {
            removals::propose_node_removal(deps, env, &info, node_id, &reason)
        }
        ExecuteMsg::CarryOutNodeRemoval { node_id, until } => {
            removals::carry_out_node_removal(deps, env, &info, node_id, until)
        }
        ExecuteMsg::UpdateKeyValidity { epochs } => key_rotation::update_key_validity(deps, &info, epochs),
        ExecuteMsg::CancelRequest { request } => undo::cancel_request(deps, &Party::from(&info), request),
        ExecuteMsg::OfferNode { to } => handover::offer_node(deps, env, &info, to.as_deref()),
        ExecuteMsg::AcceptNode { node_id } => handover::accept_node(deps, env, &info, node_id),
        ExecuteMsg::UpdateIdentityKey { identity_key, owner_signature } => {
            handover::update_identity_key(deps, &Party::from(&info), identity_key, &owner_signature)
        }
        ExecuteMsg::OfferAdmin { admin } => admin::offer_admin(deps, &info, admin.as_deref()),
        ExecuteMsg::AcceptAdmin {} => admin::accept_admin(deps, info),
        ExecuteMsg::CompleteExit { event_id } => exits::complete(deps, env, event_id),
        ExecuteMsg::UndelegatePart { node_id, amount } => {
            moves::request(deps, env, info.sender, (node_id, None), Some(amount))
        }
        ExecuteMsg::Redelegate { node_id, to_node_id, amount } => {
            moves::request(deps, env, info.sender, (node_id, Some(to_node_id)), amount)
        }
        ExecuteMsg::CancelMove { event_id } => moves::cancel(deps, &info.sender, event_id),
        ExecuteMsg::UpdateStakeFloors { layer, entry, exit } => {
            stake_table::update_floors(deps, &info, [layer, entry, exit])
        }
        other => execute_approval(deps, env, info, other),
    }
}

/// Messages that approve and advance an epoch (`docs/protocol/epochs.md` §2).
#[inline(never)]
fn execute_approval(deps: DepsMut, env: &Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    match msg {
        ExecuteMsg::RequireEpochApprovals { required } => approvals::update_requirement(deps, &info, required),
        ExecuteMsg::ProposeEpoch { epoch, sheet, height, performances } => {
            let proposal =
                EpochProposal { epoch, proposer: info.sender, sheet, height, performances, approvals: Vec::new() };
            approvals::propose(deps, env, proposal)
        }
        ExecuteMsg::ApproveEpoch { epoch, proposer } => {
            approvals::approve_epoch(deps, env, &info.sender, epoch, &proposer)
        }
        ExecuteMsg::ApproveRoles { epoch, roles, scores } => {
            approvals::approve_roles(deps, env, &info, epoch, roles, &scores)
        }
        ExecuteMsg::AdvanceEpoch { epoch, limit } => approvals::advance(deps, env, epoch, limit),
        ExecuteMsg::ApproveDescriptions { epoch, hash } => {
            approvals::approve_descriptions(deps, env, &info.sender, epoch, hash)
        }
        legacy => execute_legacy(deps, env, info, legacy),
    }
}

/// Messages about what no longer exists, and of the vesting contract (`docs/protocol/mixnet-contract.md` §5.2).
#[inline(never)]
fn execute_legacy(deps: DepsMut, env: &Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    let owner = info.sender.clone();
    match msg {
        ExecuteMsg::BondMixnode { mix_node, cost_params, owner_signature } => {
            nodes::bond_mixnode(deps, env, &Party::from(&info), mix_node, cost_params, &owner_signature)
        }
        ExecuteMsg::BondGateway { gateway, owner_signature } => {
            nodes::bond_gateway(deps, env, &Party::from(&info), gateway, &owner_signature)
        }
        ExecuteMsg::UnbondMixnode {} | ExecuteMsg::UpdateMixnodeConfig { .. } | ExecuteMsg::MigrateMixnode {} => {
            Err(ContractError::NoAssociatedMixNodeBond { owner })
        }
        ExecuteMsg::UnbondGateway {} | ExecuteMsg::UpdateGatewayConfig { .. } | ExecuteMsg::MigrateGateway { .. } => {
            Err(ContractError::NoAssociatedGatewayBond { owner })
        }
        ExecuteMsg::MigrateVestedMixNode {} => vesting::migrate_node(deps, owner),
        ExecuteMsg::MigrateVestedDelegation { mix_id } => vesting::migrate_delegation(deps, env, owner, mix_id),
        ExecuteMsg::AdminMigrateVestedMixNode(OnBehalf { owner }) => {
            ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
            let owner = deps.api.addr_validate(&owner)?;
            vesting::migrate_node(deps, owner)
        }
        ExecuteMsg::AdminMigrateVestedDelegation(entry) => vesting::migrate_delegations(deps, env, &info, &[entry]),
        ExecuteMsg::AdminBatchMigrateVestedDelegations { entries } => {
            vesting::migrate_delegations(deps, env, &info, &entries)
        }
        on_behalf => vesting::execute_on_behalf(deps, env, info, on_behalf),
    }
}

/// Hears that a payment failed (`docs/protocol/mixnet-contract.md` §8.8).
///
/// # Errors
/// When nobody asked for the reply.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn reply(deps: DepsMut, _env: Env, reply: Reply) -> Result<Response, ContractError> {
    if reply.id == listeners::FAILED_CALL {
        return Ok(Response::new());
    }
    payments::answered(deps.storage, reply)
}

/// Answers a question (`docs/protocol/mixnet-contract.md` §4, §5.1).
///
/// # Errors
/// When an address is malformed or storage contradicts itself.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> Result<Binary, ContractError> {
    queries::answer(deps, &env, msg)
}

/// Moves the contract to this code (`docs/protocol/mixnet-contract.md` §2.2).
///
/// # Errors
/// When the stored contract is another or newer one, or the address is malformed.
pub fn migrate(mut deps: DepsMut, env: Env, msg: MigrateMsg) -> Result<Response, ContractError> {
    store_build_information(deps.storage, PACKAGE_NAME, CONTRACT_VERSION)?;
    check_and_bump_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    listeners::keep(deps.storage)?;
    if msg.unsafe_skip_state_updates == Some(false) || msg.key_validity_in_epochs.is_some() {
        key_rotation::reset(deps.storage, msg.key_validity_in_epochs)?;
    }
    if let Some(address) = msg.vesting_contract_address {
        vesting::replace_contract(deps.branch(), &address)?;
    }
    if let Some(address) = msg.node_families_contract_address {
        let mut state = STATE.load(deps.storage)?;
        state.node_families_contract_address = deps.api.addr_validate(&address)?;
        STATE.save(deps.storage, &state)?;
    }
    let response = migration::convert(deps.storage, &env)?;
    handover::migrate_offers(deps.storage, &env)?;
    rewards::note_initial_emission(deps.storage)?;
    directory::rebuild(deps.storage)?;
    Ok(response)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::testing::{mock_dependencies, mock_env};
    use cosmwasm_std::{SubMsgResult, coin};
    use nym_contracts_common::Percent;

    use super::*;
    use crate::state::{EPOCH_EVENTS, REWARDING};
    use crate::types::{NodeCostParams, NodeRewarding, PendingEpochEventData, PendingEpochEventKind};

    /// What scenarios cannot reach, because it needs the storage of other code. What else is refused is tested beside the
    /// check.
    #[test]
    fn newer_contracts_cannot_be_migrated_from() {
        let mut deps = mock_dependencies();
        cw2::set_contract_version(&mut deps.storage, CONTRACT_NAME, "99.0.0").unwrap();
        let refusal = migrate(deps.as_mut(), mock_env(), MigrateMsg::default()).unwrap_err();
        assert!(matches!(refusal, ContractError::FailedMigration(_)), "{refusal}");
        assert!(refusal.to_string().contains("the stored version 99.0.0 is newer"), "{refusal}");
    }

    /// Storage of code that did not count what it owes.
    #[test]
    fn what_older_code_owes_is_added_up() {
        let mut deps = mock_dependencies();
        cw2::set_contract_version(&mut deps.storage, CONTRACT_NAME, CONTRACT_VERSION).unwrap();
        let pledge = coin(100, "unym");
        let costs = NodeCostParams { profit_margin_percent: Percent::zero(), interval_operating_cost: pledge.clone() };
        let mut node = NodeRewarding::bonded(costs, &pledge, 0).unwrap();
        node.delegates = Decimal::percent(750);
        REWARDING.save(&mut deps.storage, 1, &node).unwrap();
        let owner = deps.api.addr_make("owner");
        for (id, kind) in [
            (1, PendingEpochEventKind::Delegate { owner, node_id: 1, amount: coin(20, "unym"), proxy: None }),
            (2, PendingEpochEventKind::NymNodePledgeMore { node_id: 1, amount: coin(3, "unym") }),
            (3, PendingEpochEventKind::NymNodeDecreasePledge { node_id: 1, decrease_by: coin(1, "unym") }),
        ] {
            EPOCH_EVENTS.save(&mut deps.storage, id, &PendingEpochEventData { created_at: 1, kind }).unwrap();
        }
        for _ in 0..2 {
            migrate(deps.as_mut(), mock_env(), MigrateMsg::default()).unwrap();
            assert_eq!(OWED.load(&deps.storage).unwrap(), Decimal::percent(13_050));
        }
    }

    #[test]
    fn replies_that_nobody_asked_for_are_refused() {
        let mut deps = mock_dependencies();
        let answer = |id| Reply { id, payload: Binary::default(), gas_used: 0, result: SubMsgResult::Err("no".into()) };
        assert_eq!(reply(deps.as_mut(), mock_env(), answer(7)), Err(ContractError::UnknownReply { id: 7 }));
        assert!(reply(deps.as_mut(), mock_env(), answer(1)).is_err(), "no payment came with it");
    }
}
