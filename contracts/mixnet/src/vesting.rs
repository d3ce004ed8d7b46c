//! What the vesting contract does for its accounts, with tokens that are still locked
//! (`docs/protocol/quorum-contracts.md` §7.5).
//!
//! Who acts on a bond or a delegation comes the way it was made. Coins go back that way, together with a message that says
//! what they are: an account that could have them sent to itself would have unlocked them.

use cosmwasm_std::{
    Addr, Coin, Deps, DepsMut, Empty, Env, Event, MessageInfo, Response, StdResult, Storage, Uint128, WasmMsg,
    to_json_binary,
};

use crate::addition::Addition;
use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::msg::{DelegatorOnBehalf, ExecuteMsg, OnBehalf, TrackingMsg, VestedDelegation};
use crate::nodes::{ensure_bonded, ensure_no_pledge_change};
use crate::payments::waits_for_vesting;
use crate::queue::ensure_epoch_in_progress;
use crate::state::{ADMIN, BOND_PROXIES, DELEGATING, FORMER_VESTING, REWARDING, STATE, UNDELEGATING, delegations};
use crate::types::{DelegationKey, NodeConfigUpdate, NodeId, NymNodeBond, delegation_key};
use crate::{delegations as requests, nodes, pledges, rewards};

/// Who asks for something: an account, by itself or through the vesting contract.
pub(crate) struct Party {
    /// The account.
    pub(crate) owner: Addr,
    /// The vesting contract.
    pub(crate) proxy: Option<Addr>,
    /// What came with the message.
    pub(crate) funds: Vec<Coin>,
}

impl From<&MessageInfo> for Party {
    fn from(info: &MessageInfo) -> Self {
        Party { owner: info.sender.clone(), proxy: None, funds: info.funds.clone() }
    }
}

impl Party {
    /// An account by itself, without coins.
    pub(crate) const fn own(owner: Addr) -> Self {
        Party { owner, proxy: None, funds: Vec::new() }
    }

    /// The operator of a node.
    pub(crate) fn operator(storage: &dyn Storage, bond: &NymNodeBond) -> StdResult<Self> {
        Ok(Party { proxy: BOND_PROXIES.may_load(storage, bond.node_id)?, ..Party::own(bond.owner.clone()) })
    }

    /// Adds the attributes from which an account's history can be read (`docs/protocol/mixnet-contract.md` §3.9).
    #[inline(never)]
    pub(crate) fn report(&self, event: Event, node_id: NodeId, principal: &Coin, reward: Uint128) -> Event {
        let event = event
            .add_attribute(attributes::ACCOUNT, &self.owner)
            .add_attribute(attributes::NODE, node_id.to_string())
            .add_attribute(attributes::PRINCIPAL, principal.to_string())
            .add_attribute(attributes::REWARD, Coin::new(reward, &principal.denom).to_string());
        match &self.proxy {
            Some(proxy) => event.add_attribute(attributes::PROXY, proxy),
            None => event,
        }
    }

    /// Where the party's delegation to a node is kept.
    pub(crate) fn delegation_key(&self, node_id: NodeId) -> DelegationKey {
        delegation_key(node_id, &self.owner, self.proxy.as_ref())
    }
}

/// Carries out what the vesting contract asks for in the name of an account.
#[inline(never)]
pub(crate) fn execute_on_behalf(
    deps: DepsMut,
    env: &Env,
    info: MessageInfo,
    msg: ExecuteMsg,
) -> Result<Response, ContractError> {
    let (new, present) =
        (|owner: &str| new_stake(deps.as_ref(), &info, owner), |owner: &str| stake(deps.as_ref(), &info, owner));
    match msg {
        ExecuteMsg::BondNymNodeOnBehalf { node, cost_params, owner_signature, owner } => {
            let party = new(&owner)?;
            nodes::bond_nym_node(deps, env, &party, node, cost_params, &owner_signature)
        }
        ExecuteMsg::BondMixnodeOnBehalf { mix_node, cost_params, owner_signature, owner } => {
            let party = new(&owner)?;
            nodes::bond_mixnode(deps, env, &party, mix_node, cost_params, &owner_signature)
        }
        ExecuteMsg::BondGatewayOnBehalf { gateway, owner, owner_signature } => {
            let party = new(&owner)?;
            nodes::bond_gateway(deps, env, &party, gateway, &owner_signature)
        }
        ExecuteMsg::PledgeMoreOnBehalf(OnBehalf { owner }) => {
            let party = new(&owner)?;
            pledges::pledge_more(deps, env, &party)
        }
        ExecuteMsg::DelegateToMixnodeOnBehalf(DelegatorOnBehalf { mix_id, delegate }) => {
            let party = new(&delegate)?;
            requests::delegate(deps, env, &party, mix_id)
        }
        ExecuteMsg::DecreasePledgeOnBehalf { owner, decrease_by } => {
            let party = present(&owner)?;
            pledges::decrease_pledge(deps, env, &party, decrease_by)
        }
        ExecuteMsg::UnbondMixnodeOnBehalf(OnBehalf { owner })
        | ExecuteMsg::UnbondGatewayOnBehalf(OnBehalf { owner }) => {
            let party = present(&owner)?;
            nodes::unbond_nym_node(deps, env, &party)
        }
        ExecuteMsg::UpdateMixnodeCostParamsOnBehalf { new_costs, owner } => {
            let party = present(&owner)?;
            pledges::update_cost_params(deps, env, &party, new_costs)
        }
        ExecuteMsg::UpdateMixnodeConfigOnBehalf { new_config, owner } => {
            let (party, port) = (present(&owner)?, Some(new_config.http_api_port));
            nodes::update_node_config(deps, &party, reached_at(new_config.host, port))
        }
        ExecuteMsg::UpdateGatewayConfigOnBehalf { new_config, owner } => {
            let party = present(&owner)?;
            nodes::update_node_config(deps, &party, reached_at(new_config.host, None))
        }
        ExecuteMsg::UndelegateFromMixnodeOnBehalf(DelegatorOnBehalf { mix_id, delegate }) => {
            let party = present(&delegate)?;
            requests::undelegate(deps, env, &party, mix_id)
        }
        ExecuteMsg::WithdrawOperatorRewardOnBehalf(OnBehalf { owner }) => {
            let party = present(&owner)?;
            rewards::withdraw_operator_reward(deps, &party)
        }
        ExecuteMsg::WithdrawDelegatorRewardOnBehalf { mix_id, owner } => {
            let party = present(&owner)?;
            rewards::withdraw_delegator_reward(deps, &party, mix_id)
        }
        // Without its text, which would need a tenth of the code that a chain takes.
        _ => Err(ContractError::InconsistentState { comment: "nobody carries out this message".to_owned() }),
    }
}

fn reached_at(host: String, custom_http_port: Option<u16>) -> NodeConfigUpdate {
    NodeConfigUpdate { host: Some(host), custom_http_port, restore_default_http_port: false }
}

/// For whom the vesting contract stakes more. What could not be paid back to it comes first: it keeps that as staked, and
/// could not tell it from the new stake.
///
/// Networks without such a contract have named any account, which must not be able to bond nodes in others' names.
fn new_stake(deps: Deps, info: &MessageInfo, owner: &str) -> Result<Party, ContractError> {
    let vesting_contract = STATE.load(deps.storage)?.vesting_contract_address;
    if info.sender != vesting_contract || deps.querier.query_wasm_contract_info(&info.sender).is_err() {
        let received = info.sender.clone();
        return Err(ContractError::ProxyIsNotVestingContract { received, vesting_contract });
    }
    let owner = deps.api.addr_validate(owner)?;
    if waits_for_vesting(deps.storage, &owner) {
        return Err(ContractError::UnpaidBefore { owner });
    }
    Ok(Party { owner, proxy: Some(vesting_contract), funds: info.funds.clone() })
}

/// For whom the vesting contract acts on a stake that it has made. One that was replaced can still do that: nobody else
/// could give the stake back.
fn stake(deps: Deps, info: &MessageInfo, owner: &str) -> Result<Party, ContractError> {
    let (received, vesting_contract) = (info.sender.clone(), STATE.load(deps.storage)?.vesting_contract_address);
    if received != vesting_contract && !FORMER_VESTING.has(deps.storage, received.clone()) {
        return Err(ContractError::ProxyIsNotVestingContract { received, vesting_contract });
    }
    Ok(Party { owner: deps.api.addr_validate(owner)?, proxy: Some(received), funds: info.funds.clone() })
}

/// Names another vesting contract. The one before can take back what it has staked.
pub(crate) fn replace_contract(deps: DepsMut, address: &str) -> StdResult<()> {
    let mut state = STATE.load(deps.storage)?;
    let new = deps.api.addr_validate(address)?;
    if new == state.vesting_contract_address {
        return Ok(());
    }
    let former = std::mem::replace(&mut state.vesting_contract_address, new);
    FORMER_VESTING.save(deps.storage, former, &Empty {})?;
    STATE.save(deps.storage, &state)
}

/// Makes a node that was bonded through the vesting contract the account's own. That contract refuses while it would
/// unlock anything.
#[inline(never)]
pub(crate) fn migrate_node(deps: DepsMut, owner: Addr) -> Result<Response, ContractError> {
    ensure_epoch_in_progress(deps.storage)?;
    let bond = nodes::find_bond_of_owner(deps.storage, &owner)?;
    let proxy = match &bond {
        Some(bond) => BOND_PROXIES.may_load(deps.storage, bond.node_id)?,
        None => None,
    };
    let (Some(bond), Some(proxy)) = (bond, proxy) else {
        return Err(ContractError::NoAssociatedMixNodeBond { owner });
    };
    bond.ensure_not_unbonding()?;
    ensure_no_pledge_change(deps.storage, bond.node_id)?;
    BOND_PROXIES.remove(deps.storage, bond.node_id);
    let response = tell(&proxy, &TrackingMsg::TrackMigratedMixnode { owner: owner.to_string() })?;
    let (party, event) =
        (Party { proxy: Some(proxy), ..Party::own(owner) }, Event::new(events::VESTED_STAKE_MIGRATION));
    Ok(response.add_event(party.report(event, bond.node_id, &bond.original_pledge, Uint128::zero())))
}

/// Makes a delegation through the vesting contract the account's own, on the same terms.
#[inline(never)]
pub(crate) fn migrate_delegation(
    deps: DepsMut,
    env: &Env,
    owner: Addr,
    node_id: NodeId,
) -> Result<Response, ContractError> {
    ensure_epoch_in_progress(deps.storage)?;
    let proxy = STATE.load(deps.storage)?.vesting_contract_address;
    let from = delegation_key(node_id, &owner, Some(&proxy));
    let Some(vested) = delegations().may_load(deps.storage, from.clone())? else {
        return Err(ContractError::NotAVestingDelegation { owner, node_id });
    };
    ensure_bonded(deps.storage, node_id)?;
    for place in [DELEGATING, UNDELEGATING] {
        if let Some(pending_event_id) = place.may_load(deps.storage, from.clone())? {
            return Err(ContractError::PendingDelegationChange { node_id, pending_event_id });
        }
    }
    let mut node = REWARDING.load(deps.storage, node_id)?;
    let whole = Coin { amount: node.undelegate(&vested)?, denom: vested.amount.denom.clone() };
    let party = Party::own(owner.clone());
    let addition = Addition::new(deps.storage, env, node, &party, node_id, &whole)?;
    delegations().replace(deps.storage, from, None, Some(&vested))?;
    addition.save(deps.storage, env.block.height, &party, &whole)?;
    let response = tell(&proxy, &TrackingMsg::TrackMigratedDelegation { owner: owner.into_string(), mix_id: node_id })?;
    let (event, reward) =
        (Event::new(events::VESTED_STAKE_MIGRATION), whole.amount - vested.amount.amount + addition.reward);
    Ok(response.add_event(Party { proxy: Some(proxy), ..party }.report(event, node_id, &vested.amount, reward)))
}

/// The admin does the same for others. The vesting contract refuses what is locked, whoever asks.
#[inline(never)]
pub(crate) fn migrate_delegations(
    mut deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    entries: &[VestedDelegation],
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let mut response = Response::new();
    for entry in entries {
        let owner = deps.api.addr_validate(&entry.owner)?;
        let migrated = migrate_delegation(deps.branch(), env, owner, entry.mix_id)?;
        response.messages.extend(migrated.messages);
        response.events.extend(migrated.events);
    }
    Ok(response)
}

fn tell(proxy: &Addr, message: &TrackingMsg) -> Result<Response, ContractError> {
    let (contract_addr, msg) = (proxy.to_string(), to_json_binary(message)?);
    Ok(Response::new().add_message(WasmMsg::Execute { contract_addr, msg, funds: vec![] }))
}
