//! Names and what they stand for.

use std::fmt;
use std::str::FromStr;

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin};
use nym_leases::{ContractError, Lease, LeaseId, Subject, address_keys};

/// Characters of a name at most.
const LONGEST_NAME: usize = 63;

/// What a name has in common with those that look like it. Of all these, one can be registered.
///
/// # Errors
/// [`ContractError::MalformedName`]. No name has a dot, so none seems to be a part of another, or an address.
pub fn outline(name: &str) -> Result<String, ContractError> {
    let is_word =
        |word: &str| !word.is_empty() && word.bytes().all(|letter| matches!(letter, b'a'..=b'z' | b'0'..=b'9'));
    if name.len() > LONGEST_NAME || !name.split(['-', '_']).all(is_word) {
        return Err(ContractError::MalformedName);
    }
    let alike = [('0', "o"), ('1', "l"), ('_', "-"), ('m', "rn"), ('w', "vv")];
    Ok(alike.into_iter().fold(name.to_owned(), |name, (letter, look)| name.replace(letter, look)))
}

/// A name for an address.
#[cw_serde]
pub struct NameDetails {
    /// 1 to 63 characters: a to z and digits, with a single `-` or `_` between them.
    pub name: String,
    /// What it stands for.
    pub address: Address,
    /// Who signs: the address's `client_id`.
    pub identity_key: String,
}

impl NameDetails {
    /// A name for `IDENTITY.ENCRYPTION@GATEWAY`.
    ///
    /// # Errors
    /// When the name or the address is none.
    pub fn new(name: &str, address: &str) -> Result<Self, ContractError> {
        outline(name)?;
        let Address::NymAddress(keys) = address.parse()?;
        Ok(Self { name: name.to_owned(), identity_key: keys.client_id.clone(), address: Address::NymAddress(keys) })
    }
}

impl Subject for NameDetails {
    const NOUN: &'static str = "name";
    const MESSAGE_TYPE: &'static str = "name-register";

    fn address(&self) -> String {
        self.address.to_string()
    }

    fn identity_key(&self) -> &str {
        &self.identity_key
    }

    fn claim(&self) -> Result<Option<String>, ContractError> {
        outline(&self.name).map(Some)
    }
}

/// What a name stands for.
#[cw_serde]
pub enum Address {
    /// A client of the mixnet.
    NymAddress(NymAddressInner),
}

/// The keys of a client's address, in base58.
#[cw_serde]
pub struct NymAddressInner {
    /// Who the client is.
    pub client_id: String,
    /// What messages are encrypted for.
    pub client_enc: String,
    /// Its gateway.
    pub gateway_id: String,
}

impl FromStr for Address {
    type Err = ContractError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let [client_id, client_enc, gateway_id] = address_keys(text)?.map(str::to_owned);
        Ok(Self::NymAddress(NymAddressInner { client_id, client_enc, gateway_id }))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::NymAddress(NymAddressInner { client_id, client_enc, gateway_id }) = self;
        write!(formatter, "{client_id}.{client_enc}@{gateway_id}")
    }
}

/// A name that is in force.
#[cw_serde]
pub struct RegisteredName {
    /// Its number.
    pub id: LeaseId,
    /// The name and its address.
    pub name: NameDetails,
    /// Who has registered it.
    pub owner: Addr,
    /// In which block.
    pub block_height: u64,
    /// What was paid for this term.
    pub deposit: Coin,
}

impl From<Lease<NameDetails>> for RegisteredName {
    fn from(Lease { id, subject, owner, block_height, deposit, .. }: Lease<NameDetails>) -> Self {
        Self { id, name: subject, owner, block_height, deposit }
    }
}
