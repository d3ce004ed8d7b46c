//! Whether all who can act in a state have acted, so that nobody has to wait for its deadline, and whether those who
//! have are enough to go on.

use cosmwasm_std::{Addr, BlockInfo, Deps, Order, StdResult, Storage};
use cw3::Status;
use nym_contracts_common::quorum::{is_undecided, proposal_status};

use crate::constants::MAX_MEMBERS;
use crate::error::ContractError;
use crate::state::{
    COMPLETE_DEALINGS, EPOCH_DEALERS, GENERATIONS, IS_REPAIR, KEYS_IN_SERVICE, RULES, SHARE_PROPOSALS, STATE, THRESHOLD,
};
use crate::types::{CeremonyFailure, Epoch, EpochId, EpochState, ProposalId};

/// Members asked for at a time: as many as the group gives.
const MEMBERS_PER_PAGE: u32 = 30;

/// Whether all have acted. To be asked before the deadline only: afterwards the answer changes nothing, and of all
/// questions to this contract it is the one that takes most gas in a large group.
pub(crate) fn is_complete(deps: Deps, block: &BlockInfo, epoch: &Epoch) -> Result<bool, ContractError> {
    let progress = &epoch.state_progress;
    Ok(match epoch.state {
        EpochState::WaitingInitialisation | EpochState::InProgress => false,
        EpochState::PublicKeySubmission { .. } => have_all_members_registered(deps, epoch)?,
        EpochState::DealingExchange { resharing } => {
            let dealers = if resharing { progress.registered_resharing_dealers } else { progress.registered_dealers };
            let expected = u64::from(STATE.load(deps.storage)?.key_size) * u64::from(dealers);
            expected > 0 && u64::from(progress.submitted_dealings) == expected
        }
        EpochState::VerificationKeySubmission { .. } => {
            progress.registered_dealers > 0 && progress.submitted_key_shares == progress.registered_dealers
        }
        EpochState::VerificationKeyValidation { .. } => {
            are_all_proposals(deps, block, epoch, |status| !is_undecided(status))?
        }
        EpochState::VerificationKeyFinalization { .. } => {
            // One that was executed has accepted its key, or its transaction would have failed.
            progress.verified_keys == progress.submitted_key_shares
                || are_all_proposals(deps, block, epoch, |status| {
                    matches!(status, Status::Executed | Status::Rejected)
                })?
        }
    })
}

/// Why the ceremony cannot go on from its state, if it cannot.
pub(crate) fn obstacle(deps: Deps, epoch: &Epoch) -> Result<Option<CeremonyFailure>, ContractError> {
    let (storage, progress) = (deps.storage, &epoch.state_progress);
    Ok(match epoch.state {
        EpochState::WaitingInitialisation | EpochState::InProgress | EpochState::VerificationKeyValidation { .. } => {
            None
        }
        EpochState::PublicKeySubmission { resharing } => {
            let (registered, needed) = (progress.registered_dealers, needed_dealers(deps, &voting_members(deps)?)?);
            let needed = needed.max(needed_holders(deps, registered)?);
            if registered < needed {
                return Ok(Some(CeremonyFailure::TooFewDealers { registered, needed }));
            }
            let holders = progress.registered_resharing_dealers;
            old_threshold(storage, resharing)?
                .filter(|&needed| holders < needed)
                .map(|needed| CeremonyFailure::TooFewResharingDealers { registered: holders, needed })
        }
        EpochState::DealingExchange { resharing } => {
            let needed = match old_threshold(storage, resharing)? {
                Some(needed) => needed,
                None => threshold(storage)?,
            };
            rarest_dealing(storage, epoch.epoch_id)?
                .filter(|&(_, submitted)| submitted < needed)
                .map(|(dealing_index, submitted)| CeremonyFailure::TooFewDealings { dealing_index, submitted, needed })
        }
        EpochState::VerificationKeySubmission { .. } => {
            let (submitted, needed) = (progress.submitted_key_shares, threshold(storage)?);
            (submitted < needed).then_some(CeremonyFailure::TooFewKeyShares { submitted, needed })
        }
        EpochState::VerificationKeyFinalization { .. } => {
            let verified = progress.verified_keys;
            let needed = threshold(storage)?.max(needed_holders(deps, progress.registered_dealers)?);
            (verified < needed).then_some(CeremonyFailure::TooFewVerifiedKeys { verified, needed })
        }
    })
}

/// Shares that sign together in a ceremony with so many dealers.
pub(crate) fn threshold_of(deps: Deps, dealers: u32) -> StdResult<u64> {
    Ok(threshold_among(dealers, voting_members(deps)?.accounts.len()))
}

/// The shares that a member's resharing with so many dealers has to end with; 0 for the admin's.
fn needed_holders(deps: Deps, dealers: u32) -> StdResult<u32> {
    if !IS_REPAIR.exists(deps.storage) {
        return Ok(0);
    }
    let in_service = GENERATIONS.load(deps.storage, KEYS_IN_SERVICE.load(deps.storage)?)?;
    let members = voting_members(deps)?.accounts.len();
    Ok(count(holders_after_repair(dealers, members, in_service.progress.verified_keys, in_service.threshold)))
}

/// As many shares, and as many spare ones, as the key in service has with its `holders` and `threshold`. A group that has become
/// too small for that needs all that it can have.
#[must_use]
pub fn holders_after_repair(dealers: u32, members: usize, holders: u32, threshold: u64) -> u64 {
    let all = u32::try_from(members).expect("a few hundred members were looked at");
    let spare =
        u64::from(holders).saturating_sub(threshold).min(u64::from(all).saturating_sub(threshold_among(all, members)));
    (threshold_among(dealers, members) + spare).max(holders.min(all).into())
}

/// Two thirds of the dealers, rounded up, and more than half of the members: whoever keeps a third of the members away
/// from registration must not leave a minority with the key.
#[must_use]
pub fn threshold_among(dealers: u32, members: usize) -> u64 {
    let majority = members / 2 + 1;
    (2 * u64::from(dealers)).div_ceil(3).max(u64::try_from(majority).expect("a few hundred members were looked at"))
}

/// The members that can vote.
struct VotingMembers {
    accounts: Vec<Addr>,
    /// Whether the whole group was looked at.
    are_all: bool,
}

/// Two thirds of the voting members, and the minimum of the rules.
fn needed_dealers(deps: Deps, members: &VotingMembers) -> Result<u32, ContractError> {
    let share = (2 * members.accounts.len()).div_ceil(3);
    let share = u32::try_from(share).expect("a few hundred members were looked at");
    Ok(share.max(RULES.load(deps.storage)?.minimum_dealers))
}

fn have_all_members_registered(deps: Deps, epoch: &Epoch) -> Result<bool, ContractError> {
    let members = voting_members(deps)?;
    let is_registered = |member| EPOCH_DEALERS.has(deps.storage, (epoch.epoch_id, member));
    Ok(members.are_all
        && epoch.state_progress.registered_dealers >= needed_dealers(deps, &members)?
        && members.accounts.iter().all(is_registered))
}

/// Looks at the first [`MAX_MEMBERS`] members of the group.
fn voting_members(deps: Deps) -> StdResult<VotingMembers> {
    let group = STATE.load(deps.storage)?.group_addr;
    let (mut accounts, mut looked_at, mut start_after) = (Vec::new(), 0, None);
    loop {
        let page = group.list_members(&deps.querier, start_after, Some(MEMBERS_PER_PAGE))?;
        let are_all = page.is_empty();
        if are_all || looked_at >= MAX_MEMBERS {
            return Ok(VotingMembers { accounts, are_all });
        }
        start_after = page.last().map(|last| last.addr.clone());
        looked_at += page.len();
        let voting = page.into_iter().filter(|member| member.weight > 0);
        // The group has validated its members' addresses.
        accounts.extend(voting.map(|member| Addr::unchecked(member.addr)));
    }
}

/// The threshold of the keys that are shared anew: as many holders of them are needed. `None` for fresh keys.
fn old_threshold(storage: &dyn Storage, resharing: bool) -> Result<Option<u32>, ContractError> {
    if !resharing {
        return Ok(None);
    }
    let epoch_id = KEYS_IN_SERVICE.may_load(storage)?.ok_or(ContractError::NothingToReshare)?;
    Ok(Some(count(GENERATIONS.load(storage, epoch_id)?.threshold)))
}

fn threshold(storage: &dyn Storage) -> StdResult<u32> {
    Ok(count(THRESHOLD.load(storage)?))
}

/// Thresholds are counts of dealers, which are counted with 32 bits.
fn count(threshold: u64) -> u32 {
    u32::try_from(threshold).unwrap_or(u32::MAX)
}

/// The dealing that fewest dealers completed, and how many did.
fn rarest_dealing(storage: &dyn Storage, epoch_id: EpochId) -> StdResult<Option<(u32, u32)>> {
    let mut rarest = None;
    for dealing_index in 0..STATE.load(storage)?.key_size {
        let complete = COMPLETE_DEALINGS.may_load(storage, (epoch_id, dealing_index))?.unwrap_or_default();
        if rarest.is_none_or(|(_, fewest)| complete < fewest) {
            rarest = Some((dealing_index, complete));
        }
    }
    Ok(rarest)
}

/// Whether the proposals of all verification keys of the epoch stand as `expected`. Of more than [`MAX_MEMBERS`] it is not
/// found out.
fn are_all_proposals(
    deps: Deps,
    block: &BlockInfo,
    epoch: &Epoch,
    expected: impl Fn(Status) -> bool,
) -> Result<bool, ContractError> {
    let multisig = STATE.load(deps.storage)?.multisig_addr;
    let proposals: Vec<(Addr, ProposalId)> = SHARE_PROPOSALS
        .prefix(epoch.epoch_id)
        .range(deps.storage, None, None, Order::Ascending)
        .take(MAX_MEMBERS)
        .collect::<StdResult<_>>()?;
    // Shares that code before this one had stored have no recorded proposal.
    if u32::try_from(proposals.len()).ok() != Some(epoch.state_progress.submitted_key_shares) {
        return Ok(false);
    }
    for (_, proposal_id) in proposals {
        if !expected(proposal_status(deps.querier, &multisig, block, proposal_id)?) {
            return Ok(false);
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_minority_of_the_members_can_sign() {
        // (dealers, members): six of nine registered, and four of them would have held the key.
        let thresholds = [(6, 9), (9, 9), (1, 1), (2, 2), (2, 3), (3, 3), (3, 4), (4, 4), (200, 300), (300, 300)]
            .map(|(dealers, members)| threshold_among(dealers, members));
        assert_eq!(thresholds, [5, 6, 1, 2, 2, 2, 3, 3, 151, 200]);
        for members in 1..=MAX_MEMBERS {
            let fewest = u32::try_from((2 * members).div_ceil(3)).unwrap_or(u32::MAX);
            let threshold = threshold_among(fewest, members);
            assert!(threshold <= u64::from(fewest) && 2 * threshold > members as u64, "{members} members");
        }
    }
}
