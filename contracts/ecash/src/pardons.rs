//! What the quorum takes back: a key on the blacklist, a withheld deposit (`docs/protocol/quorum-contracts.md` §15.1).
//!
//! Honest programs have spent tickets twice through mistakes of their own, and credential proxies have signed for
//! customers who turned out to be double spenders. Programs do not vote on it, people do.

use cosmwasm_std::{Binary, Checksum, DepsMut, Env, Event, MessageInfo, Response, Storage, Timestamp, to_json_string};
use nym_contracts_common::quorum::{Proposed, to_itself};

use crate::blacklist::{forget_proposals_against, proposals_against};
use crate::constants::{PARDON_PROPOSAL_TITLE, SPENDING_TRAILER_LENGTH, events};
use crate::error::ContractError;
use crate::forfeits::forget_proposals_about;
use crate::msg::Pardon;
use crate::proposals::{ensure_member, send};
use crate::state::{BLACKLIST, BLACKLIST_PROPOSALS, FORFEITED, MULTISIG, PARDONED, PendingProposal, RELEASED};
use crate::types::{DepositId, DoubleSpendEvidence, Pardoned, ProposalId, ProposalKind};

/// Julian day of 1 January 1970.
const EPOCH_JULIAN_DAY: i64 = 2_440_588;
/// Days on which providers take a ticket of a day: that one, and the next for an hour after midnight.
const DAYS_TO_SPEND: i64 = 2;

/// Proposes to forgive.
#[inline(never)]
pub(crate) fn propose_pardon(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    pardon: &Pardon,
) -> Result<Response, ContractError> {
    ensure_member(deps.as_ref(), &info.sender)?;
    match pardon {
        Pardon::RemoveFromBlacklist { public_key, proposal_id } => {
            ensure_blacklisted_by(deps.storage, public_key, *proposal_id)?;
        }
        Pardon::ReleaseDeposit { deposit_id } => ensure_forfeited(deps.storage, *deposit_id)?,
    }
    let (message, description) = (to_itself(env, pardon)?, to_json_string(pardon)?);
    let proposed = Proposed { title: PARDON_PROPOSAL_TITLE, description, message, latest: None };
    send(deps, proposed, &PendingProposal::Plain { kind: ProposalKind::Pardon })
}

/// Takes a key off the blacklist.
#[inline(never)]
pub(crate) fn remove_from_blacklist(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    public_key: &str,
    proposal_id: ProposalId,
) -> Result<Response, ContractError> {
    MULTISIG.assert_admin(deps.as_ref(), &info.sender)?;
    // An old pardon that nobody carried out does not forgive what came later.
    ensure_blacklisted_by(deps.storage, public_key, proposal_id)?;
    BLACKLIST.remove(deps.storage, public_key);
    let mut forgiven = PARDONED.may_load(deps.storage, public_key)?.map_or_else(Vec::new, |earlier| earlier.forgiven);
    for (_, proposal_id) in proposals_against(deps.storage, public_key)? {
        let DoubleSpendEvidence { first, second } = BLACKLIST_PROPOSALS.load(deps.storage, proposal_id)?.evidence;
        forgiven.extend([first, second].iter().map(hash));
    }
    forgiven.sort_unstable_by(|one, other| one.as_slice().cmp(other.as_slice()));
    forgiven.dedup();
    forget_proposals_against(deps.storage, public_key)?;
    let pardoned = Pardoned { at: env.block.time, height: env.block.height, forgiven };
    PARDONED.save(deps.storage, public_key, &pardoned)?;
    Ok(Response::new().add_event(Event::new(events::PARDONED).add_attribute(events::PUBLIC_KEY, public_key)))
}

/// Gives a withheld deposit back, for good: its evidence is still at the signers, who would propose to withhold it again.
#[inline(never)]
pub(crate) fn release_deposit(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    deposit_id: DepositId,
) -> Result<Response, ContractError> {
    MULTISIG.assert_admin(deps.as_ref(), &info.sender)?;
    ensure_forfeited(deps.storage, deposit_id)?;
    FORFEITED.remove(deps.storage, deposit_id);
    forget_proposals_about(deps.storage, deposit_id)?;
    RELEASED.save(deps.storage, deposit_id, &env.block.height)?;
    let event = Event::new(events::RELEASED).add_attribute(events::DEPOSIT_ID, deposit_id.to_string());
    Ok(Response::new().add_event(event))
}

/// Refuses evidence that was there when the key was pardoned. Signers have kept it, and would accuse the key again.
///
/// What was made two days before the pardon or earlier is old: providers take no ticket of such a day any more. Of later
/// days only what had been shown is forgiven, or a pardoned key could double-spend for the rest of the day.
pub(crate) fn ensure_not_pardoned(
    storage: &dyn Storage,
    public_key: &str,
    evidence: &DoubleSpendEvidence,
) -> Result<(), ContractError> {
    let Some(pardoned) = PARDONED.may_load(storage, public_key)? else { return Ok(()) };
    let spendings = [&evidence.first, &evidence.second];
    let latest = spendings.into_iter().filter_map(spend_day).max();
    let was_over = latest.is_some_and(|day| day + DAYS_TO_SPEND <= julian_day(pardoned.at));
    if was_over || spendings.into_iter().all(|spending| pardoned.forgiven.contains(&hash(spending))) {
        return Err(ContractError::AlreadyPardoned { key: public_key.to_owned(), height: pardoned.height });
    }
    Ok(())
}

fn ensure_blacklisted_by(
    storage: &dyn Storage,
    public_key: &str,
    proposal_id: ProposalId,
) -> Result<(), ContractError> {
    match BLACKLIST.may_load(storage, public_key)? {
        Some(entry) if entry.is_final() && entry.proposal_id == proposal_id => Ok(()),
        _ => Err(ContractError::NotBlacklistedBy { key: public_key.to_owned(), proposal_id }),
    }
}

fn ensure_forfeited(storage: &dyn Storage, deposit_id: DepositId) -> Result<(), ContractError> {
    if FORFEITED.has(storage, deposit_id) { Ok(()) } else { Err(ContractError::NotForfeited { deposit_id }) }
}

fn hash(spending: &Binary) -> Binary {
    Checksum::generate(spending).as_slice().into()
}

/// The Julian day on which a spending says that it was made. Whether it was is found out by the signers.
fn spend_day(spending: &Binary) -> Option<i64> {
    let trailer: &[u8; SPENDING_TRAILER_LENGTH] = spending.as_slice().last_chunk()?;
    let day: &[u8; 4] = trailer.first_chunk()?;
    Some(i64::from(i32::from_be_bytes(*day)))
}

fn julian_day(time: Timestamp) -> i64 {
    let days = i64::try_from(time.seconds() / 86_400).expect("seconds in 64 bits are few enough days");
    EPOCH_JULIAN_DAY + days
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_day_of_a_spending_stands_before_its_key_generation() {
        let mut spending = vec![9; 100];
        spending.extend(2_460_000i32.to_be_bytes());
        spending.extend(7u64.to_be_bytes());
        assert_eq!(spend_day(&spending.into()), Some(2_460_000));
        assert_eq!(spend_day(&vec![1; 11].into()), None);
        // 25 February 2023
        assert_eq!(julian_day(Timestamp::from_seconds(1_677_283_200)), 2_460_001);
    }
}
