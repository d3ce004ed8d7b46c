//! Entry points: what a chain calls.

use cosmwasm_schema::cw_serde;
#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{
    Addr, Binary, Deps, DepsMut, Env, MessageInfo, Order, Reply, Response, StdResult, Storage, Timestamp,
};
use cw_storage_plus::Item;
use cw4::Cw4Contract;
use nym_contracts_common::{administration, check_and_bump_contract_version, store_build_information};

use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION, MAX_KEY_SIZE, OUTGOING_KEYS_SECS, PACKAGE_NAME};
use crate::error::ContractError;
use crate::msg::{ExecuteMsg, InstantiateMsg, MigrateMsg, QueryMsg};
use crate::state::{
    ADMIN, DEALER_INDEX, ENCRYPTION_KEYS, EPOCH_DEALERS, EPOCH_THRESHOLDS, GENERATIONS, Generation, HISTORICAL_EPOCH,
    KEYS_IN_SERVICE, LAST_EPOCH_ID, MULTISIG, RULES, STATE, save_epoch, vk_shares,
};
use crate::types::{
    CeremonyRules, DealerRegistrationDetails, Epoch, EpochId, EpochState, State, StateProgress, TimeConfiguration,
};
use crate::{ceremony, dealers, dealings, queries, settings, shares};

/// Begins a contract (`docs/protocol/quorum-contracts.md` §4.1).
///
/// # Errors
/// When an address is malformed or a setting impossible.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn instantiate(
    mut deps: DepsMut,
    env: Env,
    info: MessageInfo,
    msg: InstantiateMsg,
) -> Result<Response, ContractError> {
    ensure_no_coins(&info)?;
    let (times, rules) = (msg.time_configuration.unwrap_or_default(), msg.ceremony_rules.unwrap_or_default());
    settings::ensure_possible_times(&times)?;
    settings::ensure_possible_rules(&rules)?;
    if !(1..=MAX_KEY_SIZE).contains(&msg.key_size) {
        return Err(ContractError::ImpossibleKeySize { key_size: msg.key_size, maximum: MAX_KEY_SIZE });
    }
    let state = State {
        mix_denom: msg.mix_denom,
        multisig_addr: deps.api.addr_validate(&msg.multisig_addr)?,
        group_addr: Cw4Contract(deps.api.addr_validate(&msg.group_addr)?),
        key_size: msg.key_size,
    };
    ADMIN.set(deps.branch(), Some(info.sender))?;
    MULTISIG.set(deps.branch(), Some(state.multisig_addr.clone()))?;
    STATE.save(deps.storage, &state)?;
    RULES.save(deps.storage, &rules)?;
    let epoch = Epoch { time_configuration: times, ..Epoch::default() };
    save_epoch(deps.storage, &epoch, env.block.height)?;
    cw2::set_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, PACKAGE_NAME, CONTRACT_VERSION)?;
    Ok(Response::new())
}

/// Carries out a message (`docs/protocol/quorum-contracts.md` §4.4, §15.2).
///
/// # Errors
/// When the message is refused; each reason is a [`ContractError`].
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    ensure_no_coins(&info)?;
    // The handlers are `#[inline(never)]`: merged into this function they need more local variables than the 100 that
    // a chain allows.
    let env = &env;
    match msg {
        ExecuteMsg::InitiateDkg {} => ceremony::initiate(deps, env, &info),
        ExecuteMsg::AdvanceEpochState {} => ceremony::advance(deps, env),
        ExecuteMsg::TriggerReset {} => ceremony::trigger(deps, env, &info, false),
        ExecuteMsg::TriggerResharing {} => ceremony::trigger(deps, env, &info, true),
        ExecuteMsg::CancelCeremony {} => ceremony::cancel(deps, env, &info),

        ExecuteMsg::RegisterDealer { bte_key_with_proof, identity_key, announce_address, resharing } => {
            let details = DealerRegistrationDetails {
                bte_public_key_with_proof: bte_key_with_proof,
                ed25519_identity: identity_key,
                announce_address,
            };
            dealers::register(deps, env, &info, &details, resharing)
        }
        ExecuteMsg::CommitDealingsMetadata { dealing_index, chunks, resharing } => {
            dealings::commit_metadata(deps, &info, dealing_index, &chunks, resharing)
        }
        ExecuteMsg::CommitDealingsChunk { chunk } => dealings::commit_chunk(deps, env, &info, &chunk),
        ExecuteMsg::CommitVerificationKeyShare { share, resharing } => {
            shares::commit_share(deps, env, &info, share, resharing)
        }
        ExecuteMsg::VerifyVerificationKeyShare { owner, resharing } => {
            shares::verify_share(deps, env, &info, &owner, resharing)
        }
        ExecuteMsg::TransferOwnership { transfer_to } => dealers::transfer_ownership(deps, env, &info, &transfer_to),
        ExecuteMsg::UpdateAnnounceAddress { new_address } => {
            dealers::update_announce_address(deps, env, &info, new_address)
        }
        ExecuteMsg::UpdateIdentityKey { identity_key } => dealers::update_identity_key(deps, env, &info, &identity_key),
        ExecuteMsg::PruneDealings { limit } => dealings::prune_dealings(deps, limit),

        ExecuteMsg::UpdateAdmin { admin } => administration::update_admin(&ADMIN, deps, info, &admin),
        ExecuteMsg::OfferAdmin { admin } => administration::offer_admin(&ADMIN, deps, &info, admin.as_deref()),
        ExecuteMsg::AcceptAdmin {} => administration::accept_admin(&ADMIN, deps, info),
        ExecuteMsg::EndKeyGeneration { epoch_id } => ceremony::end_generation(deps, env, &info, epoch_id),
        ExecuteMsg::UpdateTimeConfiguration { time_configuration } => {
            settings::update_times(deps, env, &info, time_configuration)
        }
        ExecuteMsg::UpdateCeremonyRules { ceremony_rules } => settings::update_rules(deps, &info, &ceremony_rules),
        ExecuteMsg::ProposeAdminAction { action } => settings::propose_admin_action(deps, env, &info, action),
        ExecuteMsg::CarryOutAdminAction { action, changes, until } => {
            settings::carry_out_admin_action(deps, env, info, action, changes, until)
        }
    }
}

/// Nothing here costs anything, and no message could give coins back.
fn ensure_no_coins(info: &MessageInfo) -> Result<(), ContractError> {
    if info.funds.is_empty() { Ok(()) } else { Err(ContractError::NoCoinsTaken) }
}

/// Hears from the multisig which number a proposal got.
///
/// # Errors
/// When it does not tell.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn reply(deps: DepsMut, _env: Env, reply: Reply) -> Result<Response, ContractError> {
    shares::answered(deps, reply)
}

/// Answers a question (`docs/protocol/quorum-contracts.md` §4.8, §15.2).
///
/// # Errors
/// When an address is malformed or storage contradicts itself.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> Result<Binary, ContractError> {
    queries::answer(deps, &env, msg)
}

/// Moves the contract to this code. Storage that code without this record has left is completed: the number of the last
/// ceremony, and the keys in service.
///
/// # Errors
/// When the stored contract is another or newer one.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn migrate(deps: DepsMut, env: Env, MigrateMsg {}: MigrateMsg) -> Result<Response, ContractError> {
    store_build_information(deps.storage, PACKAGE_NAME, CONTRACT_VERSION)?;
    check_and_bump_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    if !RULES.exists(deps.storage) {
        RULES.save(deps.storage, &CeremonyRules::default())?;
    }
    // A ceremony may be between its states; what was before it is unknown then, and no keys are named.
    let Some(mut epoch) = HISTORICAL_EPOCH.may_load(deps.storage)? else { return Ok(Response::new()) };
    let upstream = UPSTREAM_EPOCH.load(deps.storage)?;
    // Upstream's code allows this, because it never renews the state. Our signers would pay to renew it in every block.
    if epoch.time_configuration.in_progress_time_secs == 0 {
        epoch.time_configuration.in_progress_time_secs = TimeConfiguration::default().in_progress_time_secs;
        save_epoch(deps.storage, &epoch, env.block.height)?;
    }
    if epoch.state != EpochState::WaitingInitialisation && !LAST_EPOCH_ID.exists(deps.storage) {
        LAST_EPOCH_ID.save(deps.storage, &epoch.epoch_id)?;
    }
    remember_encryption_keys(deps.storage, epoch.epoch_id)?;
    if epoch.state.is_in_progress()
        && !KEYS_IN_SERVICE.exists(deps.storage)
        && let Some(threshold) = EPOCH_THRESHOLDS.may_load(deps.storage, epoch.epoch_id)?
    {
        // Networks for tests are begun with keys and without a ceremony that would have counted them.
        if epoch.state_progress.verified_keys == 0 {
            epoch.state_progress.verified_keys = verified_keys(deps.storage, epoch.epoch_id);
            save_epoch(deps.storage, &epoch, env.block.height)?;
        }
        ceremony::put_into_service(deps.storage, &epoch, threshold, false, env.block.time)?;
        keep_replaced_keys(deps.storage, &epoch, &upstream, env.block.time)?;
    }
    Ok(Response::new())
}

/// The fields of the stored epoch that only upstream's later code writes. Our first write of the epoch drops them.
#[cw_serde]
struct UpstreamEpoch {
    ceremony_concluded_at: Option<Timestamp>,
    /// A forced reset can leave a later epoch whose shares were verified, and never in service.
    outgoing_keys: Option<EpochId>,
}

const UPSTREAM_EPOCH: Item<UpstreamEpoch> = Item::new("historical_epoch");

#[inline(never)]
fn verified_keys(storage: &dyn Storage, epoch_id: EpochId) -> u32 {
    let shares = vk_shares();
    let all = shares.idx.epoch_id.prefix(epoch_id).range(storage, None, None, Order::Ascending);
    u32::try_from(all.filter(|share| share.as_ref().is_ok_and(|(_, share)| share.verified)).count()).unwrap_or(u32::MAX)
}

/// Ticketbooks of the keys before may still be valid. Code that keeps no time of their replacement replaced them at the latest when
/// it last set the deadline.
#[inline(never)]
fn keep_replaced_keys(
    storage: &mut dyn Storage,
    epoch: &Epoch,
    upstream: &UpstreamEpoch,
    now: Timestamp,
) -> StdResult<()> {
    let deadline = epoch.deadline.unwrap_or_default().seconds();
    let renewed_at = Timestamp::from_seconds(deadline.saturating_sub(epoch.time_configuration.in_progress_time_secs));
    let retired = upstream.ceremony_concluded_at.unwrap_or(renewed_at).min(now);
    if retired.plus_seconds(OUTGOING_KEYS_SECS) <= now {
        return Ok(());
    }
    for epoch_id in (0..upstream.outgoing_keys.map_or(epoch.epoch_id, |outgoing| outgoing + 1)).rev() {
        let progress = StateProgress { verified_keys: verified_keys(storage, epoch_id), ..StateProgress::default() };
        let is_reached = |threshold: &u64| (1..=progress.verified_keys.into()).contains(threshold);
        if let Some(threshold) = EPOCH_THRESHOLDS.may_load(storage, epoch_id)?.filter(is_reached) {
            let (in_service_since, retired_at) = (retired, Some(retired));
            let keys =
                Generation { threshold, resharing: false, progress, in_service_since, retired_at, ended_at: None };
            return GENERATIONS.save(storage, epoch_id, &keys);
        }
    }
    Ok(())
}

/// Code without this record let everybody register the keys of others. Whoever is a dealer now keeps its own; of two with
/// the same one the first in the list does, as nobody knows better.
fn remember_encryption_keys(storage: &mut dyn Storage, epoch_id: EpochId) -> Result<(), ContractError> {
    let dealers: Vec<(Addr, DealerRegistrationDetails)> =
        EPOCH_DEALERS.prefix(epoch_id).range(storage, None, None, Order::Ascending).collect::<StdResult<_>>()?;
    for (dealer, details) in dealers {
        let key = dealers::encryption_key_of(&details);
        if let (Some(key), Some(node_index)) = (key, DEALER_INDEX.may_load(storage, &dealer)?)
            && !ENCRYPTION_KEYS.has(storage, &key)
        {
            ENCRYPTION_KEYS.save(storage, &key, &node_index)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::testing::{mock_dependencies, mock_env};
    use cosmwasm_std::{SubMsgResult, Timestamp};

    use super::*;
    use crate::state::{GENERATIONS, THRESHOLD};
    use crate::types::ContractVKShare;

    /// What scenarios cannot reach, because it needs the storage of other code. What else is refused is tested beside the
    /// check.
    #[test]
    fn newer_contracts_cannot_be_migrated_from() {
        let mut deps = mock_dependencies();
        cw2::set_contract_version(&mut deps.storage, CONTRACT_NAME, "99.0.0").unwrap();
        let refusal = migrate(deps.as_mut(), mock_env(), MigrateMsg {}).unwrap_err();
        assert!(refusal.to_string().contains("the stored version 99.0.0 is newer"), "{refusal}");
    }

    /// Two verified shares and another.
    fn store_shares(storage: &mut dyn Storage, epoch_id: EpochId) {
        for (name, verified) in [("a", true), ("b", true), ("c", false)] {
            let owner = Addr::unchecked(name);
            let share = ContractVKShare {
                share: "2".into(),
                announce_address: "https://signer.example".into(),
                node_index: 1,
                owner: owner.clone(),
                epoch_id,
                verified,
            };
            vk_shares().save(storage, (&owner, epoch_id), &share).unwrap();
        }
    }

    /// As upstream's 0.2.1 stores its epoch after a ceremony that was reset, and another.
    #[test]
    fn keys_that_upstreams_contract_has_replaced_keep_their_days() {
        const EPOCH: &str = r#"{"state":"in_progress","epoch_id":2,"state_progress":{"registered_dealers":1,
            "registered_resharing_dealers":0,"submitted_dealings":5,"submitted_key_shares":1,"verified_keys":1},
            "time_configuration":{"public_key_submission_time_secs":30,"dealing_exchange_time_secs":900,
            "verification_key_submission_time_secs":900,"verification_key_validation_time_secs":70,
            "verification_key_finalization_time_secs":120,"in_progress_time_secs":0},"deadline":null,
            "ceremony_concluded_at":"1799490000000000000","keys_in_service":2,"outgoing_keys":0}"#;
        let concluded_at = Timestamp::from_nanos(1_799_490_000_000_000_000);
        for (days, is_kept) in [(7, true), (8, false)] {
            let (mut deps, mut env) = (mock_dependencies(), mock_env());
            cw2::set_contract_version(&mut deps.storage, CONTRACT_NAME, "0.2.1").unwrap();
            deps.storage.set(UPSTREAM_EPOCH.as_slice(), EPOCH.as_bytes());
            for epoch_id in 0..=2 {
                EPOCH_THRESHOLDS.save(&mut deps.storage, epoch_id, &1).unwrap();
                store_shares(&mut deps.storage, epoch_id);
            }
            env.block.time = concluded_at.plus_days(days);
            migrate(deps.as_mut(), env, MigrateMsg {}).unwrap();
            let replaced = GENERATIONS.may_load(&deps.storage, 0).unwrap();
            assert_eq!(replaced.and_then(|keys| keys.retired_at), is_kept.then_some(concluded_at));
            settings::ensure_possible_times(&HISTORICAL_EPOCH.load(&deps.storage).unwrap().time_configuration).unwrap();
        }
    }

    /// Networks for tests are begun by code that writes keys without a ceremony
    /// (`docs/protocol/quorum-contracts.md` §11.3).
    #[test]
    fn keys_that_other_code_has_written_are_put_into_service() {
        let mut deps = mock_dependencies();
        cw2::set_contract_version(&mut deps.storage, CONTRACT_NAME, "0.1.0").unwrap();
        let (state, deadline) = (EpochState::InProgress, Some(Timestamp::from_seconds(10_000_000_000)));
        save_epoch(&mut deps.storage, &Epoch { state, deadline, ..Epoch::default() }, 7).unwrap();
        THRESHOLD.save(&mut deps.storage, &2).unwrap();
        EPOCH_THRESHOLDS.save(&mut deps.storage, 0, &2).unwrap();
        store_shares(&mut deps.storage, 0);
        for _ in 0..2 {
            migrate(deps.as_mut(), mock_env(), MigrateMsg {}).unwrap();
        }
        assert_eq!(KEYS_IN_SERVICE.load(&deps.storage).unwrap(), 0);
        let generation = GENERATIONS.load(&deps.storage, 0).unwrap();
        assert_eq!((generation.threshold, generation.progress.verified_keys), (2, 2));
        // The next ceremony gets a number of its own.
        assert_eq!(LAST_EPOCH_ID.load(&deps.storage).unwrap(), 0);
        assert_eq!(RULES.load(&deps.storage).unwrap(), CeremonyRules::default());
    }

    #[test]
    fn replies_that_nobody_asked_for_are_refused() {
        let mut deps = mock_dependencies();
        let answer = |id| Reply { id, payload: Binary::default(), gas_used: 0, result: SubMsgResult::Err("no".into()) };
        assert_eq!(reply(deps.as_mut(), mock_env(), answer(7)), Err(ContractError::UnknownReply { id: 7 }));
        assert!(matches!(reply(deps.as_mut(), mock_env(), answer(1)), Err(ContractError::ProposalReply(_))));
    }
}
