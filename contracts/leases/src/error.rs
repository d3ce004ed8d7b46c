//! Refusals.

use cosmwasm_std::{Addr, Coin, StdError};
use cw_controllers::AdminError;
use nym_contracts_common::handover::HandoverError;
use thiserror::Error;

use crate::{LeaseId, MOST_LEASES};

/// Why a message or a question is refused.
#[derive(Debug, Error, PartialEq)]
#[allow(missing_docs, reason = "each says it in its message")]
pub enum ContractError {
    #[error(transparent)]
    Std(#[from] StdError),
    #[error(transparent)]
    Admin(#[from] AdminError),
    #[error(transparent)]
    Handover(#[from] HandoverError),
    #[error("this message takes no coins: send it without")]
    UnexpectedFunds,
    #[error("the deposit is {0}: send exactly that")]
    WrongDeposit(Coin),
    #[error("ask for a deposit above zero, in a denomination of 3 to 128 characters")]
    MalformedDeposit,
    #[error("a term lasts one day at least")]
    NoTerm,
    #[error("a name has 1 to 63 characters: a to z and digits, with a single - or _ between them")]
    MalformedName,
    #[error("an address is IDENTITY.ENCRYPTION@GATEWAY, three public keys in base58")]
    MalformedAddress,
    #[error("only the client itself can sign for its address: the identity key has to be the address's first part")]
    OtherIdentity,
    #[error("the signature is not the identity key's over this sender, deposit and entry with nonce {0}: sign again")]
    WrongSignature(u32),
    #[error(
        "this name, or one that looks like it, is already registered as number {id} until {until} (Unix time): choose another"
    )]
    Taken { id: LeaseId, until: u64 },
    #[error("{0} has {MOST_LEASES} entries already: delete one first")]
    TooMany(String),
    #[error("sweep {MOST_LEASES} entries at most at once")]
    LongSweep,
    #[error("all entry ids are used up: use another contract")]
    NoNumber,
    #[error("{0} not found: it was never entered, was deleted, or has expired")]
    NotFound(&'static str),
    #[error("unauthorized: only its owner {0} can do that")]
    NotOwner(Addr),
}
