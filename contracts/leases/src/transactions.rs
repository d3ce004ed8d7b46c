//! Leases begin, are renewed, and end. Times are Unix seconds of the block.
#![allow(clippy::missing_errors_doc, reason = "`ContractError` says each refusal")]

use cosmwasm_std::{Addr, BankMsg, Coin, DepsMut, Empty, Env, Event, MessageInfo, Response, Storage};

use crate::queries::{by_claim, by_id, ids};
use crate::state::{ADMIN, BY_ADDRESS, BY_OWNER, CLAIMS, DEPOSIT, Index, LAST_ID, NONCES, TERM_DAYS, leases};
use crate::{
    ContractError, DAY, InstantiateMsg, LEASE_BEGUN, LEASE_SETTLED, Lease, LeaseId, MOST_LEASES, OwnerSignature,
    Subject, USUAL_TERM_DAYS, address_keys, payload,
};

type Done<T = Response> = Result<T, ContractError>;

/// Sets the admin, the deposit and the term.
pub fn instantiate(mut deps: DepsMut, info: &MessageInfo, msg: &InstantiateMsg) -> Done {
    if !info.funds.is_empty() {
        return Err(ContractError::UnexpectedFunds);
    }
    if msg.term_days == Some(0) {
        return Err(ContractError::NoTerm);
    }
    TERM_DAYS.save(deps.storage, &msg.term_days.unwrap_or(USUAL_TERM_DAYS))?;
    ADMIN.set(deps.branch(), Some(info.sender.clone()))?;
    update_deposit(deps, &info.sender, &msg.deposit_required)
}

/// The admin sets what terms cost from now on.
pub fn update_deposit(deps: DepsMut, sender: &Addr, deposit: &Coin) -> Done {
    ADMIN.assert_admin(deps.as_ref(), sender)?;
    if deposit.amount.is_zero() || !(3..=128).contains(&deposit.denom.len()) {
        return Err(ContractError::MalformedDeposit);
    }
    DEPOSIT.save(deps.storage, deposit)?;
    Ok(Response::new().add_attribute("deposit_required", deposit.to_string()))
}

/// Enters what a client has signed for the sender.
#[inline(never)]
pub fn begin<S: Subject>(
    mut deps: DepsMut,
    env: &Env,
    info: MessageInfo,
    subject: S,
    signature: &OwnerSignature,
) -> Done {
    let (claim, deposit) = (subject.claim()?, deposit_in(deps.storage, &info.funds)?);
    ensure_signed(deps.branch(), &info.sender, &deposit, &subject, signature)?;
    let (storage, now) = (deps.storage, env.block.time.seconds());
    let id = LAST_ID.may_load(storage)?.unwrap_or_default().checked_add(1).ok_or(ContractError::NoNumber)?;
    LAST_ID.save(storage, &id)?;
    let response = match claim {
        Some(claim) => take_claim::<S>(storage, now, &claim, id)?,
        None => Response::new(),
    };
    add_to(storage, &BY_OWNER, info.sender.to_string(), id)?;
    add_to(storage, &BY_ADDRESS, subject.address(), id)?;
    let (block_height, expires_at) = (env.block.height, end_of_term(storage, now)?);
    save(storage, &Lease { id, subject, owner: info.sender, block_height, deposit, since: now, expires_at }, response)
}

/// The owner pays for a whole new term, and gets back what is left of the old one.
#[inline(never)]
pub fn renew<S: Subject>(storage: &mut dyn Storage, now: u64, info: &MessageInfo, id: LeaseId) -> Done {
    let old = by_id::<S>(storage, id)?;
    ensure_owner(&old, &info.sender)?;
    if now >= old.reserved_until() {
        return Err(ContractError::NotFound(S::NOUN));
    }
    let (deposit, since) = (deposit_in(storage, &info.funds)?, old.used_until(now));
    let (response, expires_at) = (settle(&old, now, Response::new()), end_of_term(storage, since)?);
    save(storage, &Lease { deposit, since, expires_at, ..old }, response)
}

/// The owner gives leases up, and gets back what is left of their deposits.
#[inline(never)]
pub fn delete<S: Subject>(storage: &mut dyn Storage, now: u64, sender: &Addr, own: &[Lease<S>]) -> Done {
    if own.is_empty() {
        return Err(ContractError::NotFound(S::NOUN));
    }
    own.iter().try_fold(Response::new(), |response, lease| {
        ensure_owner(lease, sender)?;
        remove(storage, now, lease, response)
    })
}

/// Removes those of these leases that cannot be renewed any more. Others are passed over: two may sweep at once.
#[inline(never)]
pub fn sweep<S: Subject>(storage: &mut dyn Storage, now: u64, ids: &[LeaseId]) -> Done {
    if ids.len() > MOST_LEASES {
        return Err(ContractError::LongSweep);
    }
    ids.iter().try_fold(Response::new(), |response, id| match leases::<S>().may_load(storage, *id)? {
        Some(lease) if now >= lease.reserved_until() => remove(storage, now, &lease, response),
        _ => Ok(response),
    })
}

fn deposit_in(storage: &dyn Storage, funds: &[Coin]) -> Done<Coin> {
    let deposit = DEPOSIT.load(storage)?;
    match funds {
        [sent] if *sent == deposit => Ok(deposit),
        _ => Err(ContractError::WrongDeposit(deposit)),
    }
}

/// The client at the address has signed for the sender, who uses up a nonce. With any other key, strangers could put names on an
/// address, and fill its places.
#[inline(never)]
fn ensure_signed<S: Subject>(
    deps: DepsMut,
    sender: &Addr,
    deposit: &Coin,
    subject: &S,
    signature: &OwnerSignature,
) -> Done<()> {
    if address_keys(&subject.address())?[0] != subject.identity_key() {
        return Err(ContractError::OtherIdentity);
    }
    let key = nym_contracts_common::decode_identity_key(subject.identity_key())
        .map_err(|_| ContractError::MalformedAddress)?;
    let nonce = NONCES.may_load(deps.storage, sender)?.unwrap_or_default();
    let documents = payload(nonce, sender.clone(), deposit.clone(), subject).into_plaintexts()?;
    let signature = signature.0.as_bytes();
    let is_signed = |document: &Vec<u8>| deps.api.ed25519_verify(document, signature, &key) == Ok(true);
    if signature.len() != nym_contracts_common::ED25519_SIGNATURE_LENGTH || !documents.iter().any(is_signed) {
        return Err(ContractError::WrongSignature(nonce));
    }
    Ok(NONCES.save(deps.storage, sender, &nonce.checked_add(1).ok_or(ContractError::NoNumber)?)?)
}

fn ensure_owner<S>(lease: &Lease<S>, sender: &Addr) -> Done<()> {
    if lease.owner == sender { Ok(()) } else { Err(ContractError::NotOwner(lease.owner.clone())) }
}

/// Gives a claim to lease `id`.
#[inline(never)]
fn take_claim<S: Subject>(storage: &mut dyn Storage, now: u64, claim: &str, id: LeaseId) -> Done {
    let response = match by_claim::<S>(storage, claim)? {
        Some(holder) if now < holder.reserved_until() => {
            return Err(ContractError::Taken { id: holder.id, until: holder.reserved_until() });
        }
        Some(lapsed) => remove(storage, now, &lapsed, Response::new())?,
        None => Response::new(),
    };
    CLAIMS.save(storage, claim, &id)?;
    Ok(response)
}

fn add_to(storage: &mut dyn Storage, index: &Index, key: String, id: LeaseId) -> Done<()> {
    if ids(storage, index, &key)?.len() >= MOST_LEASES {
        return Err(ContractError::TooMany(key));
    }
    Ok(index.save(storage, (key, id), &Empty {})?)
}

fn end_of_term(storage: &dyn Storage, since: u64) -> Done<u64> {
    Ok(since + u64::from(TERM_DAYS.load(storage)?) * DAY)
}

fn save<S: Subject>(storage: &mut dyn Storage, lease: &Lease<S>, response: Response) -> Done {
    leases().save(storage, lease.id, lease)?;
    let event = Event::new(LEASE_BEGUN)
        .add_attribute("id", lease.id.to_string())
        .add_attribute("owner", &lease.owner)
        .add_attribute("expires_at", lease.expires_at.to_string());
    Ok(response.add_event(event))
}

fn remove<S: Subject>(storage: &mut dyn Storage, now: u64, lease: &Lease<S>, response: Response) -> Done {
    leases::<S>().remove(storage, lease.id);
    BY_OWNER.remove(storage, (lease.owner.to_string(), lease.id));
    BY_ADDRESS.remove(storage, (lease.subject.address(), lease.id));
    if let Some(claim) = lease.subject.claim()? {
        CLAIMS.remove(storage, &claim);
    }
    // The day that has begun counts, or entries that are replaced daily would cost nothing. A renewal takes it into the new term.
    Ok(settle(lease, now + DAY, response))
}

/// Returns what is left of a deposit. The rest is burnt: whoever received it could hold every name for nothing.
fn settle<S>(lease: &Lease<S>, now: u64, mut response: Response) -> Response {
    let unused = lease.unused(now);
    let [returned, burnt] =
        [unused, lease.deposit.amount - unused].map(|amount| Coin::new(amount, &lease.deposit.denom));
    let event = Event::new(LEASE_SETTLED)
        .add_attribute("id", lease.id.to_string())
        .add_attribute("returned", returned.to_string())
        .add_attribute("burnt", burnt.to_string());
    if !returned.amount.is_zero() {
        response = response.add_message(BankMsg::Send { to_address: lease.owner.to_string(), amount: vec![returned] });
    }
    if !burnt.amount.is_zero() {
        response = response.add_message(BankMsg::Burn { amount: vec![burnt] });
    }
    response.add_event(event)
}
