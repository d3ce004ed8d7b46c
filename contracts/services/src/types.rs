//! Services and where they are.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin};
use nym_leases::{ContractError, Lease, LeaseId, Subject, address_keys};

/// What a client offers.
#[cw_serde]
pub struct ServiceDetails {
    /// Where it is reached.
    pub nym_address: NymAddress,
    /// What it does.
    pub service_type: ServiceType,
    /// Who signs: the first part of the address.
    pub identity_key: String,
}

impl ServiceDetails {
    /// A service at `IDENTITY.ENCRYPTION@GATEWAY`.
    ///
    /// # Errors
    /// When the address is none.
    pub fn new(service_type: ServiceType, address: &str) -> Result<Self, ContractError> {
        let identity_key = address_keys(address)?[0].to_owned();
        Ok(Self { nym_address: NymAddress::Address(address.to_owned()), service_type, identity_key })
    }
}

impl Subject for ServiceDetails {
    const NOUN: &'static str = "service";
    const MESSAGE_TYPE: &'static str = "service-provider-announce";

    fn address(&self) -> String {
        let NymAddress::Address(address) = &self.nym_address;
        address.clone()
    }

    fn identity_key(&self) -> &str {
        &self.identity_key
    }

    fn claim(&self) -> Result<Option<String>, ContractError> {
        Ok(None)
    }
}

/// Where a service is reached.
#[cw_serde]
pub enum NymAddress {
    /// `IDENTITY.ENCRYPTION@GATEWAY`.
    Address(String),
}

/// What a service does.
#[cw_serde]
pub enum ServiceType {
    /// It opens connections to the internet for others.
    NetworkRequester,
}

/// An announcement that is in force.
#[cw_serde]
pub struct Service {
    /// Its number.
    pub service_id: LeaseId,
    /// What is offered, and where.
    pub service: ServiceDetails,
    /// Who has announced it.
    pub announcer: Addr,
    /// In which block.
    pub block_height: u64,
    /// What was paid for this term.
    pub deposit: Coin,
}

impl From<Lease<ServiceDetails>> for Service {
    fn from(Lease { id, subject, owner, block_height, deposit, .. }: Lease<ServiceDetails>) -> Self {
        Self { service_id: id, service: subject, announcer: owner, block_height, deposit }
    }
}
