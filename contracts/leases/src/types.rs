//! Leases, and the messages that are the same in both contracts.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin, Uint128};
use nym_contracts_common::{decode_identity_key, decode_signing_key};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ContractError, DAY};

/// Number of a lease, from 1. None is given twice.
pub type LeaseId = u32;

/// Characters of 32 bytes in base58, at most.
const LONGEST_KEY: usize = 44;

/// What is leased: a name, or a place in the directory of services.
pub trait Subject: Serialize + DeserializeOwned {
    /// What it is called, also in the document that is signed.
    const NOUN: &'static str;
    /// The `message_type` of that document.
    const MESSAGE_TYPE: &'static str;

    /// The client, as `IDENTITY.ENCRYPTION@GATEWAY`.
    fn address(&self) -> String;

    /// Who signs.
    fn identity_key(&self) -> &str;

    /// What no two leases may have in common, if there is such a thing.
    ///
    /// # Errors
    /// When it is malformed.
    fn claim(&self) -> Result<Option<String>, ContractError>;
}

/// The three keys of `IDENTITY.ENCRYPTION@GATEWAY`.
///
/// # Errors
/// [`ContractError::MalformedAddress`] for whatever a client could not send to.
pub fn address_keys(address: &str) -> Result<[&str; 3], ContractError> {
    let (client, gateway) = address.split_once('@').ok_or(ContractError::MalformedAddress)?;
    let (identity, encryption) = client.split_once('.').ok_or(ContractError::MalformedAddress)?;
    let keys = [identity, encryption, gateway];
    let are_keys = keys.iter().all(|key| key.len() <= LONGEST_KEY)
        && decode_identity_key(encryption).is_ok()
        && [identity, gateway].iter().all(|key| decode_signing_key(key).is_ok());
    are_keys.then_some(keys).ok_or(ContractError::MalformedAddress)
}

/// An entry, whose it is, and for how long.
#[cw_serde]
pub struct Lease<S> {
    /// Its number.
    pub id: LeaseId,
    /// What the client has signed.
    pub subject: S,
    /// Who has paid, and may renew or delete it.
    pub owner: Addr,
    /// The block in which it was entered.
    pub block_height: u64,
    /// What was paid for this term.
    pub deposit: Coin,
    /// The first second of this term, in Unix time.
    pub since: u64,
    /// The first second after it.
    pub expires_at: u64,
}

impl<S> Lease<S> {
    /// Whether its term is over at this Unix time.
    pub fn is_expired(&self, now: u64) -> bool {
        now >= self.expires_at
    }

    /// Until when it can be renewed. A forgotten name falls silent before somebody else can get its messages.
    pub fn reserved_until(&self) -> u64 {
        self.expires_at + (self.expires_at - self.since).div_ceil(12 * DAY) * DAY
    }

    /// The end of the last whole day of the term that has passed.
    pub(crate) fn used_until(&self, now: u64) -> u64 {
        self.since + now.min(self.expires_at).saturating_sub(self.since) / DAY * DAY
    }

    /// What is left of the deposit.
    pub(crate) fn unused(&self, now: u64) -> Uint128 {
        self.deposit.amount.multiply_ratio(self.expires_at - self.used_until(now), self.expires_at - self.since)
    }
}

/// A lease at the time of a question.
#[cw_serde]
pub struct Standing<S> {
    /// The lease.
    pub lease: Lease<S>,
    /// Its term is over: nobody is to use it.
    pub expired: bool,
}

/// A page of leases, expired ones among them.
#[cw_serde]
pub struct LeasesResponse<S> {
    /// By number.
    pub leases: Vec<Standing<S>>,
    /// The last number.
    pub start_next_after: Option<LeaseId>,
}

/// The sender becomes the admin.
#[cw_serde]
pub struct InstantiateMsg {
    /// What a term costs.
    pub deposit_required: Coin,
    /// Days of a term; 365 unless said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub term_days: Option<u16>,
}

/// Nothing has to be said.
#[cw_serde]
pub struct MigrateMsg {}

/// What the admin has set.
#[cw_serde]
pub struct ConfigResponse {
    /// What a term costs.
    pub deposit_required: Coin,
}
