//! Reading leases. Times are Unix seconds of the block.
#![allow(clippy::missing_errors_doc, reason = "they fail where storage cannot be read, or as said")]

use cosmwasm_std::{Deps, Order, StdResult, Storage};
use cw_storage_plus::Bound;
use nym_contracts_common::page_limit;

use crate::state::{CLAIMS, Index, NONCES, leases};
use crate::{ContractError, Lease, LeaseId, LeasesResponse, PAGE, Standing, Subject};

/// The lease with a number, expired or not; [`ContractError::NotFound`] without one.
pub fn by_id<S: Subject>(storage: &dyn Storage, id: LeaseId) -> Result<Lease<S>, ContractError> {
    leases().may_load(storage, id)?.ok_or(ContractError::NotFound(S::NOUN))
}

/// The lease that holds a claim, expired or not.
pub fn by_claim<S: Subject>(storage: &dyn Storage, claim: &str) -> StdResult<Option<Lease<S>>> {
    CLAIMS.may_load(storage, claim)?.map(|id| leases().load(storage, id)).transpose()
}

/// The leases of an account or an address, expired or not.
pub fn by_index<S: Subject>(storage: &dyn Storage, index: &Index, key: &str) -> StdResult<Vec<Lease<S>>> {
    ids(storage, index, key)?.into_iter().map(|id| leases().load(storage, id)).collect()
}

pub(crate) fn ids(storage: &dyn Storage, index: &Index, key: &str) -> StdResult<Vec<LeaseId>> {
    // Longer than any account or address; storage would panic at a prefix of 64 kB.
    if key.len() > 255 {
        return Ok(Vec::new());
    }
    index.prefix(key.to_owned()).keys(storage, None, None, Order::Ascending).collect()
}

/// A page of all leases.
pub fn page<S: Subject>(
    storage: &dyn Storage,
    now: u64,
    start_after: Option<LeaseId>,
    limit: Option<u32>,
) -> StdResult<LeasesResponse<S>> {
    let leases: Vec<_> = leases::<S>()
        .range_raw(storage, start_after.map(Bound::exclusive), None, Order::Ascending)
        .take(per_page(limit))
        .map(|entry| entry.map(|(_, lease)| Standing { expired: lease.is_expired(now), lease }))
        .collect::<StdResult<_>>()?;
    Ok(LeasesResponse { start_next_after: leases.last().map(|last| last.lease.id), leases })
}

/// How many leases a page reads.
pub fn per_page(limit: Option<u32>) -> usize {
    page_limit(limit, PAGE.0, PAGE.1)
}

/// Those that have not expired, in their published form: that has no place for an expiry.
pub fn in_force<S, Published: From<Lease<S>>>(leases: impl IntoIterator<Item = Lease<S>>, now: u64) -> Vec<Published> {
    leases.into_iter().filter(|lease| !lease.is_expired(now)).map(Published::from).collect()
}

/// The same for one; [`ContractError::NotFound`] if it has expired.
pub fn one_in_force<S: Subject, Published: From<Lease<S>>>(
    lease: Lease<S>,
    now: u64,
) -> Result<Published, ContractError> {
    in_force([lease], now).pop().ok_or(ContractError::NotFound(S::NOUN))
}

/// The nonce of an account's next signature.
pub fn signing_nonce(deps: Deps, address: &str) -> StdResult<u32> {
    Ok(NONCES.may_load(deps.storage, &deps.api.addr_validate(address)?)?.unwrap_or_default())
}
